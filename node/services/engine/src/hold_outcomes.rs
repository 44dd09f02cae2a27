//! Reports to the waiting room's risk scorer whether each hold was bought or abandoned. It taps the feed of changes
//! between the sales and the search index, and runs only if the scorer uses holds.
//!
//! It adds no buffer: changes wait in the feed until the index has room, and an overflow is reported as a gap.

use std::sync::Arc;

use onsale_actors::feed::{DroppedHoldEndings, FeedItem};
use onsale_auth::risk::{HoldEnded, HoldOutcome, RiskScorer};
use onsale_core::change::Fact;
use onsale_core::ids::BuyerId;
use onsale_index::TICK;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TryRecvError;
use tokio::time::MissedTickBehavior;

const BATCHES_PER_YIELD: usize = 64;

fn learn(risk: &dyn RiskScorer, item: &FeedItem) {
    if let FeedItem::Changes { changes, .. } = item {
        learn_facts(risk, changes.iter().map(|change| change.fact));
    }
}

fn learn_facts(risk: &dyn RiskScorer, facts: impl IntoIterator<Item = Fact>) {
    for fact in facts {
        let (partner, buyer, outcome) = match fact {
            Fact::HoldReleased { buyer, partner, .. } | Fact::HoldExpired { buyer, partner, .. } => {
                (partner, buyer, HoldOutcome::Abandoned)
            }
            Fact::OrderPlaced { buyer, partner, .. } => (partner, buyer, HoldOutcome::Kept),
            Fact::HoldPlaced { .. }
            | Fact::HoldChanged { .. }
            | Fact::OrderShrunk { .. }
            | Fact::OrderCancelled { .. }
            | Fact::SaleReopened { .. }
            | Fact::SeatsChanged { .. }
            | Fact::PlanRevised { .. }
            | Fact::PhaseChanged { .. }
            | Fact::RulesSet => continue,
        };
        // Buyer 0 means that the hold was anonymous.
        if buyer != BuyerId(0) {
            risk.learn(&HoldEnded { partner, buyer, outcome });
        }
    }
}

/// Runs until the feed closes, pausing during peak load. It polls at the index's rate, so changes cause no wake-ups.
/// `missed` holds the hold outcomes that did not get into the feed.
pub async fn follow(
    risk: Arc<dyn RiskScorer>,
    mut feed: mpsc::Receiver<FeedItem>,
    mut to_index: Option<mpsc::Sender<FeedItem>>,
    missed: DroppedHoldEndings,
    is_peak_load: impl Fn() -> bool,
) {
    let mut interval = tokio::time::interval(TICK);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        to_index = to_index.filter(|index| !index.is_closed());
        let mut taken = 0;
        while !is_peak_load() {
            let permit = match to_index.as_ref().map(mpsc::Sender::try_reserve) {
                None => None,
                Some(Ok(permit)) => Some(permit),
                Some(Err(_)) => break,
            };
            let item = match feed.try_recv() {
                Ok(item) => item,
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return,
            };
            learn(&*risk, &item);
            if let Some(permit) = permit {
                permit.send(item);
            }
            taken += 1;
            if taken % BATCHES_PER_YIELD == 0 {
                tokio::task::yield_now().await;
            }
        }
        if !is_peak_load() {
            learn_facts(&*risk, missed.take());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use onsale_actors::feed::Reservation;
    use onsale_auth::risk::{JoinAttempt, RiskLimits, Rules, Verdict};
    use onsale_core::change::Change;
    use onsale_core::ids::{HoldId, OrderId, PartnerId, Revision, SaleId, VisitorId};
    use tokio::time::Instant;

    use super::*;

    fn item(facts: &[Fact]) -> FeedItem {
        let change = |fact: &Fact| Change { revision: Revision(1), at_ms: 1, fact: *fact };
        FeedItem::Changes { sale: SaleId(1), changes: facts.iter().map(change).collect(), room: Reservation::default() }
    }

    const PARTNER: PartnerId = PartnerId(3);

    fn expired(buyer: u128) -> Fact {
        Fact::HoldExpired { hold: HoldId(1), buyer: BuyerId(buyer), partner: PARTNER }
    }

    #[derive(Default)]
    struct Recorder(Mutex<Vec<(u128, HoldOutcome)>>);

    impl RiskScorer for Recorder {
        fn judge(&self, _: &JoinAttempt) -> Verdict {
            Verdict::Allow
        }

        fn learn(&self, ended: &HoldEnded) {
            assert_eq!(ended.partner, PARTNER);
            self.0.lock().unwrap().push((ended.buyer.0, ended.outcome));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn each_outcome_is_scored_once_and_forwarded_to_the_index() {
        let recorder = Arc::new(Recorder::default());
        let (sender, feed) = mpsc::channel(16);
        let (to_index, mut index) = mpsc::channel(2);
        let scorer = Arc::clone(&recorder);
        let missed = DroppedHoldEndings::default();
        let task = tokio::spawn(follow(scorer, feed, Some(to_index), missed, || false));
        let batches = [
            item(&[Fact::RulesSet]),
            FeedItem::Gap { sale: SaleId(9) },
            item(&[
                expired(11),
                Fact::HoldReleased { hold: HoldId(2), buyer: BuyerId(12), partner: PARTNER },
                Fact::OrderPlaced {
                    order: OrderId(1),
                    hold: HoldId(3),
                    buyer: BuyerId(13),
                    partner: PARTNER,
                    seats: 2,
                },
            ]),
            item(&[expired(0), Fact::RulesSet]),
        ];
        for batch in batches {
            sender.send(batch).await.unwrap();
        }
        tokio::time::sleep(2 * TICK).await;
        assert!(recorder.0.lock().unwrap().is_empty(), "the index has no room");
        for _ in 0..4 {
            index.recv().await.expect("every batch is forwarded");
        }
        let ends = [(11, HoldOutcome::Abandoned), (12, HoldOutcome::Abandoned), (13, HoldOutcome::Kept)];
        assert_eq!(*recorder.0.lock().unwrap(), ends);
        // Scoring continues without an index.
        drop(index);
        sender.send(item(&[expired(14)])).await.unwrap();
        tokio::time::sleep(2 * TICK).await;
        assert_eq!(recorder.0.lock().unwrap().len(), 4);
        drop(sender);
        task.await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn outcomes_during_peak_load_are_scored_afterwards() {
        let recorder = Arc::new(Recorder::default());
        let (sender, feed) = mpsc::channel(16);
        let missed = DroppedHoldEndings::default();
        if let FeedItem::Changes { changes, .. } = item(&[expired(12)]) {
            missed.keep(&changes);
        }
        let peak_end = Instant::now() + 10 * TICK;
        let is_peak_load = move || Instant::now() < peak_end;
        tokio::spawn(follow(recorder.clone(), feed, None, missed, is_peak_load));
        sender.send(item(&[expired(11)])).await.unwrap();
        tokio::time::sleep(9 * TICK).await;
        assert!(recorder.0.lock().unwrap().is_empty());
        tokio::time::sleep(2 * TICK).await;
        assert_eq!(*recorder.0.lock().unwrap(), [(11, HoldOutcome::Abandoned), (12, HoldOutcome::Abandoned)]);
    }

    #[test]
    fn buyer_who_abandons_holds_is_challenged_on_joining() {
        let rules = Arc::new(Rules::new(RiskLimits {
            address_per_min: 0,
            device_per_min: 0,
            slow_beyond: 0,
            abandoned_least: 3,
            abandoned_per_100: 80,
        }));
        let verdict = |visitor| {
            rules.judge(&JoinAttempt {
                event: SaleId(5),
                partner: PARTNER,
                visitor: VisitorId(visitor),
                address: None,
                device: None,
                now: Instant::now(),
            })
        };
        for _ in 0..3 {
            assert_eq!(verdict(7), Verdict::Allow);
            learn(&*rules, &item(&[expired(7)]));
        }
        assert!(matches!(verdict(7), Verdict::Challenge { .. }));
        assert_eq!(verdict(8), Verdict::Allow);
    }
}
