//! Feeds `WatchPlace` streams. One task per event and partner polls all watched visitors once a second, regardless of
//! the number of streams, and notifies the streams whose position has changed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_core::ids::{SaleId, VisitorId};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1::Place;
use onsale_units::lock;
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::Code;

use super::VISITORS_MAX;
use super::reader::Rooms;
use crate::staleness;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A poller stops after this many polls without any watcher.
const IDLE_POLLS_MAX: u32 = 5;
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// How long reads may go unanswered before the streams end.
const UNANSWERED_MAX: Duration = Duration::from_secs(10);

/// An event and a partner ID.
type Key = (SaleId, u32);

/// A node's watch lists, each of which has its own polling task.
#[derive(Clone, Default)]
pub(crate) struct Watchers(Arc<Mutex<BTreeMap<Key, Arc<WatchList>>>>);

#[derive(Default)]
struct WatchList {
    watches: Mutex<Vec<Watch>>,
}

struct Watch {
    visitor: VisitorId,
    sender: watch::Sender<Place>,
}

impl Watchers {
    /// Subscribes to a visitor's position, starting from `current`.
    pub fn watch(
        &self,
        rooms: &Rooms,
        reader: ReaderIdentity,
        sale: SaleId,
        visitor: VisitorId,
        current: Place,
    ) -> watch::Receiver<Place> {
        let (sender, receiver) = watch::channel(current);
        let key = (sale, reader.partner.0);
        let mut lists = lock(&self.0);
        let list = lists.entry(key).or_insert_with(|| {
            let list = Arc::new(WatchList::default());
            tokio::spawn(poll(self.clone(), list.clone(), rooms.clone(), reader, sale));
            list
        });
        lock(&list.watches).push(Watch { visitor, sender });
        receiver
    }
}

impl WatchList {
    /// Empties the list, and returns the entries whose stream is still open.
    fn take(&self) -> Vec<Watch> {
        let mut watches = std::mem::take(&mut *lock(&self.watches));
        watches.retain(|it| !it.sender.is_closed());
        watches
    }

    fn put_back(&self, mut watches: Vec<Watch>) {
        let mut newer = lock(&self.watches);
        watches.append(&mut newer);
        *newer = watches;
    }
}

/// Polls the list's visitors until it stays empty.
async fn poll(watchers: Watchers, list: Arc<WatchList>, rooms: Rooms, reader: ReaderIdentity, sale: SaleId) {
    let mut idle_polls = 0;
    let mut answered_at = Instant::now();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let watches = list.take();
        if watches.is_empty() {
            idle_polls += 1;
            answered_at = Instant::now();
        } else {
            idle_polls = 0;
        }
        for batch in watches.chunks(VISITORS_MAX) {
            let visitors = batch.iter().map(|it| it.visitor).collect();
            let deadline = Instant::now() + READ_TIMEOUT;
            let places = rooms.places(reader, sale, visitors, deadline).await;
            if let Err(status) = &places
                && matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded)
            {
                // The next poll tries again.
                break;
            }
            answered_at = Instant::now();
            if let Ok(places) = places {
                for (watch, place) in batch.iter().zip(places) {
                    watch.sender.send_if_modified(|current| {
                        let is_new = *current != place;
                        *current = place;
                        is_new
                    });
                }
            }
        }
        // Keep the watches only while reads are answered and this node is up to date. Dropping them ends their streams.
        if answered_at.elapsed() < UNANSWERED_MAX && staleness::check(&rooms.port, sale).is_ok() {
            list.put_back(watches);
        }
        let mut lists = lock(&watchers.0);
        if idle_polls >= IDLE_POLLS_MAX && lock(&list.watches).is_empty() {
            lists.remove(&(sale, reader.partner.0));
            return;
        }
    }
}
