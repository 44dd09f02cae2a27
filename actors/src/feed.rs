//! Streams the changes of all sales on a node to its search index. It never blocks a sale: if the reader falls behind,
//! changes are dropped, and the reader gets a gap marker and reloads that sale.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};

use onsale_core::change::{Change, Fact};
use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

#[derive(Clone, Debug)]
pub enum FeedItem {
    Changes {
        sale: SaleId,
        changes: Arc<[Change]>,
        room: Reservation,
    },
    /// Changes of this sale were dropped, so the reader must reload its state.
    Gap {
        sale: SaleId,
    },
}

/// The queue capacity that a batch of changes occupies, released on drop. The default value occupies none.
#[derive(Clone, Debug, Default)]
pub struct Reservation {
    _permit: Option<Arc<OwnedSemaphorePermit>>,
}

/// The maximum number of queued batches: one second's worth from a thousand busy sales.
const FEED_MAX: usize = 65_536;
/// The maximum number of queued changes, about 40 MB.
const CHANGES_MAX: usize = 500_000;

/// The maximum number of dropped hold endings to keep. It matches the number of buyers whose behaviour a node tracks.
const DROPPED_ENDINGS_MAX: usize = 1 << 16;

/// The most recent dropped changes that ended a hold. Unlike orders, they cannot be recovered from the sale's state.
#[derive(Clone, Default)]
pub struct DroppedHoldEndings(Arc<Mutex<VecDeque<Fact>>>);

impl DroppedHoldEndings {
    pub fn keep(&self, changes: &[Change]) {
        let mut facts = lock(&self.0);
        for Change { fact, .. } in changes {
            if matches!(fact, Fact::HoldReleased { .. } | Fact::HoldExpired { .. } | Fact::OrderPlaced { .. }) {
                if facts.len() == DROPPED_ENDINGS_MAX {
                    facts.pop_front();
                }
                facts.push_back(*fact);
            }
        }
    }

    pub fn take(&self) -> VecDeque<Fact> {
        std::mem::take(&mut lock(&self.0))
    }
}

/// Sales whose gap has not been reported yet. It is bounded by the number of sales on the node.
type Gaps = Arc<Mutex<BTreeSet<SaleId>>>;

#[derive(Clone)]
pub(crate) struct FeedSender {
    sender: Arc<std::sync::OnceLock<mpsc::Sender<FeedItem>>>,
    capacity: Arc<Semaphore>,
    gaps: Gaps,
    pub dropped_endings: DroppedHoldEndings,
}

impl Default for FeedSender {
    fn default() -> FeedSender {
        FeedSender {
            sender: Arc::default(),
            capacity: Arc::new(Semaphore::new(CHANGES_MAX)),
            gaps: Gaps::default(),
            dropped_endings: DroppedHoldEndings::default(),
        }
    }
}

impl FeedSender {
    /// Starts the feed. Returns `None` if it already has a reader.
    pub fn subscribe(&self) -> Option<mpsc::Receiver<FeedItem>> {
        let (sender, receiver) = mpsc::channel(FEED_MAX);
        self.sender.set(sender).ok().map(|()| receiver)
    }

    /// Queues a sale's changes or, if there is no space, records a gap. Earlier gaps are reported first.
    pub fn offer(&self, sale: SaleId, changes: &[Change]) {
        let Some(sender) = self.sender.get() else {
            return;
        };
        let Ok(mut gaps) = self.gaps.lock() else {
            return;
        };
        // Stop as soon as the channel is full, so that a lagging reader costs the sales nothing.
        while let Some(gapped) = gaps.first().copied()
            && sender.try_send(FeedItem::Gap { sale: gapped }).is_ok()
        {
            gaps.pop_first();
        }
        if gaps.contains(&sale) || !self.send(sender, sale, changes) {
            gaps.insert(sale);
            self.dropped_endings.keep(changes);
        }
    }

    /// Queues a copy of the changes. Returns `false` if the feed is full.
    fn send(&self, sender: &mpsc::Sender<FeedItem>, sale: SaleId, changes: &[Change]) -> bool {
        let count = changes.len().min(CHANGES_MAX) as u32;
        let Ok(slot) = sender.try_reserve() else {
            return false;
        };
        let Ok(permit) = Arc::clone(&self.capacity).try_acquire_many_owned(count) else {
            return false;
        };
        slot.send(FeedItem::Changes {
            sale,
            changes: changes.into(),
            room: Reservation { _permit: Some(Arc::new(permit)) },
        });
        true
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::{BuyerId, HoldId, PartnerId, Revision};

    use super::*;

    #[test]
    fn unread_changes_are_bounded_regardless_of_batch_size() {
        let sender = FeedSender::default();
        let mut reader = sender.subscribe().expect("the first reader");
        let change = Change { revision: Revision(1), at_ms: 1, fact: Fact::RulesSet };
        let half: Arc<[Change]> = vec![change; CHANGES_MAX / 2].into();
        for _ in 0..3 {
            sender.offer(SaleId(1), &half);
        }
        sender.offer(SaleId(2), &half);
        for _ in 0..2 {
            let item = reader.try_recv().expect("there was room for two");
            assert!(matches!(item, FeedItem::Changes { sale, .. } if sale.0 == 1));
        }
        let item = reader.try_recv().expect("a gap takes no room");
        assert!(matches!(item, FeedItem::Gap { sale: SaleId(1) }));
        assert!(reader.try_recv().is_err());
        // Reading has freed the capacity.
        sender.offer(SaleId(3), &half);
        let item = reader.try_recv().expect("the other gap is reported first");
        assert!(matches!(item, FeedItem::Gap { sale: SaleId(2) }));
        let item = reader.try_recv().expect("there is room again");
        assert!(matches!(item, FeedItem::Changes { sale, .. } if sale.0 == 3));
    }

    #[test]
    fn most_recent_hold_endings_survive_a_gap() {
        let sender = FeedSender::default();
        let _reader = sender.subscribe();
        let expired = |hold: usize| Change {
            revision: Revision(1),
            at_ms: 1,
            fact: Fact::HoldExpired { hold: HoldId(hold as u128), buyer: BuyerId(1), partner: PartnerId(1) },
        };
        let changes: Vec<Change> = (0..CHANGES_MAX).map(expired).collect();
        sender.offer(SaleId(1), &changes);
        assert!(sender.dropped_endings.take().is_empty(), "there was room");
        sender.offer(SaleId(1), &changes);
        let latest = changes[CHANGES_MAX - DROPPED_ENDINGS_MAX..].iter().map(|change| change.fact);
        assert!(latest.eq(sender.dropped_endings.take()));
    }
}
