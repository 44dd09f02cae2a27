//! Keeps the passes of waiting rooms from expiring while this node sheds the calls that admitted visitors need.
//!
//! A pass is extended by as long as the shedding has lasted, so brief shedding hardly delays the expiry of unused
//! passes. Every shedding node does this for the events that it stores, whichever node leads them.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::future::join_all;
use onsale_actors::codec::record;
use onsale_actors::sale::SaleHandle;
use onsale_actors::sales::Sales;
use onsale_api::shedding::Class;
use onsale_core::features::Feature;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use tokio::time::{Instant, sleep, timeout};

use super::Shedder;

const CHECK_EVERY: Duration = Duration::from_millis(500);
/// How often all events are searched for waiting rooms during shedding.
const SEARCH_EVERY: Duration = Duration::from_secs(10);
/// The shortest extension. It covers several failed attempts to extend the pass again.
const KEEP_MIN: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(3);
/// A pass that would gain less is left until later, because each command rewrites all passes that it keeps.
const GAIN_MIN_MS: u64 = 2_000;

/// Runs until it is dropped.
pub(super) async fn keep_while_shedding(shedder: Arc<Shedder>, sales: Arc<Sales>) {
    let is_shedding = || shedder.depth.load(Relaxed) >= Class::Polls.depth();
    loop {
        sleep(CHECK_EVERY).await;
        let began = Instant::now();
        while is_shedding() {
            let (rooms, searched) = (sales_with_waiting_room(&sales).await, Instant::now());
            while is_shedding() && searched.elapsed() < SEARCH_EVERY {
                let for_ms = (began.elapsed() + KEEP_MIN).as_millis() as u64;
                join_all(rooms.iter().map(|sale| timeout(TIMEOUT, extend_passes(&shedder, sale, for_ms)))).await;
                sleep(CHECK_EVERY).await;
            }
        }
    }
}

async fn sales_with_waiting_room(sales: &Sales) -> Vec<SaleHandle> {
    let reads = sales.in_memory().into_iter().map(|handle| async move {
        let read = handle.read(|sale| sale.room().is_some() && sale.has(Feature::KeptPasses));
        // An event that is too busy to answer may well have one.
        let has_room = timeout(TIMEOUT, read).await.map_or(true, |read| read.unwrap_or(false));
        has_room.then_some(handle)
    });
    join_all(reads).await.into_iter().flatten().collect()
}

async fn extend_passes(shedder: &Shedder, handle: &SaleHandle, for_ms: u64) {
    let is_due = move |sale: &Sale, now_ms: u64| {
        let room = sale.room().filter(|_| sale.has(Feature::KeptPasses));
        room.is_some_and(|room| {
            let slack_ms = GAIN_MIN_MS.min(u64::from(room.plan().pass_ttl_ms) / 8);
            room.has_pass_to_keep(for_ms, now_ms.saturating_sub(slack_ms))
        })
    };
    let request = crate::input::node_request(Service::KeepPasses { for_ms });
    let mut bytes = Vec::new();
    if record::encode(&request, &mut bytes).is_ok() && handle.read_now(is_due).await.unwrap_or(false) {
        // The answer does not matter, because the next check reads the passes again.
        shedder.gateway.execute_all(handle.id(), &[bytes.into()], Instant::now() + TIMEOUT).await;
    }
}
