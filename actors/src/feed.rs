//! Changes of all sales of a node, for its index. Never in the way of a sale: when the reader
//! falls behind, the sale is marked as gapped and the reader takes its state anew.

#[doc(hidden)]
pub use crate::compat::in_feed::*;

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use domain::change::{Change, Fact};
use domain::ids::SaleId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// One step of the feed.
#[derive(Clone, Debug)]
pub enum FeedItem {
    Changes {
        sale: SaleId,
        changes: Arc<[Change]>,
        room: Room,
    },
    /// Changes of this sale were left out: take its state anew.
    Gap { sale: SaleId },
}

/// The room that changes take while they wait: given back when they are read. Changes that did not
/// come through a sale's feed take none.
#[derive(Clone, Debug, Default)]
pub struct Room {
    _taken: Option<Arc<OwnedSemaphorePermit>>,
}

/// Batches that may wait for the reader: those of a thousand busy sales in a second.
const FEED_MAX: usize = 65_536;
/// Changes that may wait: some 40 MB.
const CHANGES_MAX: usize = 500_000;

/// Ends of holds that are kept of the gaps: as many as a node knows buyers' habits of.
const MISSED_MAX: usize = 1 << 16;

/// The latest ends of holds that fell into gaps. Unlike orders, they cannot be taken from a sale's state later.
#[derive(Clone, Default)]
pub struct Missed(Arc<Mutex<VecDeque<Fact>>>);

impl Missed {
    pub fn keep(&self, changes: &[Change]) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for Change { fact, .. } in changes {
            if matches!(
                fact,
                Fact::HoldReleased { .. } | Fact::HoldExpired { .. } | Fact::OrderPlaced { .. }
            ) {
                if kept.len() == MISSED_MAX {
                    kept.pop_front();
                }
                kept.push_back(*fact);
            }
        }
    }

    pub fn take(&self) -> VecDeque<Fact> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Sales with a gap that could not yet be told; bounded by the sales of the node.
type Gaps = Arc<Mutex<BTreeSet<SaleId>>>;

#[derive(Clone)]
pub(crate) struct FeedSender {
    to: Arc<std::sync::OnceLock<mpsc::Sender<FeedItem>>>,
    room: Arc<Semaphore>,
    gaps: Gaps,
    pub missed: Missed,
}

impl Default for FeedSender {
    fn default() -> FeedSender {
        FeedSender {
            to: Arc::default(),
            room: Arc::new(Semaphore::new(CHANGES_MAX)),
            gaps: Gaps::default(),
            missed: Missed::default(),
        }
    }
}

impl FeedSender {
    /// Starts feeding; `None` when somebody reads already.
    pub fn subscribe(&self) -> Option<mpsc::Receiver<FeedItem>> {
        let (sender, receiver) = mpsc::channel(FEED_MAX);
        self.to.set(sender).ok().map(|()| receiver)
    }

    pub fn offer(&self, sale: SaleId, changes: &[Change]) {
        let Some(to) = self.to.get() else { return };
        let Ok(mut gaps) = self.gaps.lock() else {
            return;
        };
        // Up to the first that finds no room: a reader that lags costs its writers nothing.
        while let Some(gapped) = gaps.first().copied()
            && to.try_send(FeedItem::Gap { sale: gapped }).is_ok()
        {
            gaps.pop_first();
        }
        if gaps.contains(&sale) || !self.send(to, sale, changes) {
            gaps.insert(sale);
            self.missed.keep(changes);
        }
    }

    /// Copies them for a reader that has room; false when it has none.
    fn send(&self, to: &mpsc::Sender<FeedItem>, sale: SaleId, changes: &[Change]) -> bool {
        let takes = changes.len().min(CHANGES_MAX) as u32;
        let Ok(place) = to.try_reserve() else {
            return false;
        };
        let Ok(taken) = Arc::clone(&self.room).try_acquire_many_owned(takes) else {
            return false;
        };
        place.send(FeedItem::Changes {
            sale,
            changes: changes.into(),
            room: Room {
                _taken: Some(Arc::new(taken)),
            },
        });
        true
    }
}

#[cfg(test)]
mod tests {
    use domain::ids::{BuyerId, HoldId, PartnerId, Revision};

    use super::*;

    #[test]
    fn changes_that_nobody_reads_are_bounded_however_large_the_batches_are() {
        let sender = FeedSender::default();
        let mut reader = sender.subscribe().expect("the first reader");
        let change = Change {
            revision: Revision(1),
            at_ms: 1,
            fact: Fact::RulesSet,
        };
        let half: Arc<[Change]> = vec![change; CHANGES_MAX / 2].into();
        for _ in 0..3 {
            sender.offer(SaleId(1), &half);
        }
        sender.offer(SaleId(2), &half);
        for _ in 0..2 {
            let fed = reader.try_recv().expect("there was room for two");
            assert!(matches!(
                fed,
                FeedItem::Changes {
                    sale: SaleId(1),
                    ..
                }
            ));
        }
        let fed = reader.try_recv().expect("a gap takes no room");
        assert!(matches!(fed, FeedItem::Gap { sale: SaleId(1) }));
        assert!(reader.try_recv().is_err());
        // What was read gave its room back.
        sender.offer(SaleId(3), &half);
        let fed = reader.try_recv().expect("the other gap is told first");
        assert!(matches!(fed, FeedItem::Gap { sale: SaleId(2) }));
        let fed = reader.try_recv().expect("there is room again");
        assert!(matches!(
            fed,
            FeedItem::Changes {
                sale: SaleId(3),
                ..
            }
        ));
    }

    #[test]
    fn the_latest_ends_of_holds_outlive_a_gap() {
        let sender = FeedSender::default();
        let _reader = sender.subscribe();
        let expired = |hold: usize| Change {
            revision: Revision(1),
            at_ms: 1,
            fact: Fact::HoldExpired {
                hold: HoldId(hold as u128),
                buyer: BuyerId(1),
                partner: PartnerId(1),
            },
        };
        let changes: Vec<Change> = (0..CHANGES_MAX).map(expired).collect();
        sender.offer(SaleId(1), &changes);
        assert!(sender.missed.take().is_empty(), "there was room");
        sender.offer(SaleId(1), &changes);
        let latest = changes[CHANGES_MAX - MISSED_MAX..]
            .iter()
            .map(|change| change.fact);
        assert!(latest.eq(sender.missed.take()));
    }
}
