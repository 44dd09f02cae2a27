//! What became of buyers' holds, told to who judges those that join, while the sales' changes pass by
//! on their way to the index. Decides nothing; started with the node when somebody minds holds.
//!
//! Changes wait for the index where they did before: what finds no room there is told as a gap.

use std::sync::Arc;

use actors::feed::{FeedItem, Missed};
use domain::change::Fact;
use domain::ids::BuyerId;
use index::TICK;
use onsale_auth::risk::{Fate, HoldEnded, RiskScorer};
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TryRecvError;
use tokio::time::MissedTickBehavior;

/// Batches taken before others get their turn.
const BATCHES_AT_ONCE: usize = 64;

/// Tells what ended.
fn learn(risk: &dyn RiskScorer, fed: &FeedItem) {
    if let FeedItem::Changes { changes, .. } = fed {
        learn_facts(risk, changes.iter().map(|change| change.fact));
    }
}

fn learn_facts(risk: &dyn RiskScorer, facts: impl IntoIterator<Item = Fact>) {
    for fact in facts {
        let (partner, buyer, fate) = match fact {
            Fact::HoldReleased { buyer, partner, .. }
            | Fact::HoldExpired { buyer, partner, .. } => (partner, buyer, Fate::Abandoned),
            Fact::OrderPlaced { buyer, partner, .. } => (partner, buyer, Fate::Kept),
            Fact::HoldPlaced { .. }
            | Fact::HoldChanged { .. }
            | Fact::OrderShrunk { .. }
            | Fact::OrderCancelled { .. }
            | Fact::SaleReopened { .. }
            | Fact::SeatsChanged { .. }
            | Fact::PhaseChanged { .. }
            | Fact::RulesSet => continue,
        };
        // Who names no buyer is nobody in particular.
        if buyer != BuyerId(0) {
            risk.learn(&HoldEnded {
                partner,
                buyer,
                fate,
            });
        }
    }
}

/// Until the sales are gone. Looks as often as the index does, so that no change wakes anybody. Reads nothing while
/// `is_rushed`.
pub async fn follow(
    risk: Arc<dyn RiskScorer>,
    mut feed: mpsc::Receiver<FeedItem>,
    mut to_index: Option<mpsc::Sender<FeedItem>>,
    missed: Missed,
    is_rushed: impl Fn() -> bool,
) {
    let mut interval = tokio::time::interval(TICK);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        to_index = to_index.filter(|index| !index.is_closed());
        let mut taken = 0;
        while !is_rushed() {
            let place = match to_index.as_ref().map(mpsc::Sender::try_reserve) {
                None => None,
                Some(Ok(place)) => Some(place),
                Some(Err(_)) => break,
            };
            let fed = match feed.try_recv() {
                Ok(fed) => fed,
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return,
            };
            learn(&*risk, &fed);
            if let Some(place) = place {
                place.send(fed);
            }
            taken += 1;
            if taken % BATCHES_AT_ONCE == 0 {
                tokio::task::yield_now().await;
            }
        }
        if !is_rushed() {
            learn_facts(&*risk, missed.take());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use actors::feed::Room;
    use domain::change::Change;
    use domain::ids::{HoldId, OrderId, PartnerId, Revision, SaleId, VisitorId};
    use onsale_auth::risk::{Arrival, RiskLimits, Rules, Verdict};
    use tokio::time::Instant;

    use super::*;

    fn fed(facts: &[Fact]) -> FeedItem {
        let change = |fact: &Fact| Change {
            revision: Revision(1),
            at_ms: 1,
            fact: *fact,
        };
        FeedItem::Changes {
            sale: SaleId(1),
            changes: facts.iter().map(change).collect(),
            room: Room::default(),
        }
    }

    const PARTNER: PartnerId = PartnerId(3);

    fn expired(buyer: u128) -> Fact {
        Fact::HoldExpired {
            hold: HoldId(1),
            buyer: BuyerId(buyer),
            partner: PARTNER,
        }
    }

    #[derive(Default)]
    struct Recorder(Mutex<Vec<(u128, Fate)>>);

    impl RiskScorer for Recorder {
        fn judge(&self, _: &Arrival) -> Verdict {
            Verdict::Welcome
        }

        fn learn(&self, ended: &HoldEnded) {
            assert_eq!(ended.partner, PARTNER);
            self.0.lock().unwrap().push((ended.buyer.0, ended.fate));
        }
    }

    /// Each end of a hold is told once, to its buyer's account, and all goes on to the index.
    #[tokio::test(start_paused = true)]
    async fn what_became_of_each_hold_is_learned_on_the_way_to_the_index() {
        let told = Arc::new(Recorder::default());
        let (sender, feed) = mpsc::channel(16);
        let (to_index, mut index) = mpsc::channel(2);
        let learned = Arc::clone(&told);
        let following = follow(learned, feed, Some(to_index), Missed::default(), || false);
        let following = tokio::spawn(following);
        let batches = [
            fed(&[Fact::RulesSet]),
            FeedItem::Gap { sale: SaleId(9) },
            fed(&[
                expired(11),
                Fact::HoldReleased {
                    hold: HoldId(2),
                    buyer: BuyerId(12),
                    partner: PARTNER,
                },
                Fact::OrderPlaced {
                    order: OrderId(1),
                    hold: HoldId(3),
                    buyer: BuyerId(13),
                    partner: PARTNER,
                    seats: 2,
                },
            ]),
            fed(&[expired(0), Fact::RulesSet]),
        ];
        for batch in batches {
            sender.send(batch).await.expect("is read");
        }
        tokio::time::sleep(2 * TICK).await;
        assert!(told.0.lock().unwrap().is_empty(), "the index has no room");
        let mut seen = 0;
        while seen < 4 {
            index.recv().await.expect("goes on");
            seen += 1;
        }
        let ends = [
            (11, Fate::Abandoned),
            (12, Fate::Abandoned),
            (13, Fate::Kept),
        ];
        assert_eq!(*told.0.lock().unwrap(), ends);
        // Without an index it goes on alone.
        drop(index);
        sender.send(fed(&[expired(14)])).await.expect("is read");
        tokio::time::sleep(2 * TICK).await;
        assert_eq!(told.0.lock().unwrap().len(), 4);
        drop(sender);
        following.await.expect("ends with the sales");
    }

    #[tokio::test(start_paused = true)]
    async fn what_ended_in_a_rush_is_learned_afterwards() {
        let told = Arc::new(Recorder::default());
        let (sender, feed) = mpsc::channel(16);
        let missed = Missed::default();
        if let FeedItem::Changes { changes, .. } = fed(&[expired(12)]) {
            missed.keep(&changes);
        }
        let calm = Instant::now() + 10 * TICK;
        tokio::spawn(follow(told.clone(), feed, None, missed, move || {
            Instant::now() < calm
        }));
        sender.send(fed(&[expired(11)])).await.expect("is read");
        tokio::time::sleep(9 * TICK).await;
        assert!(told.0.lock().unwrap().is_empty());
        tokio::time::sleep(2 * TICK).await;
        assert_eq!(
            *told.0.lock().unwrap(),
            [(11, Fate::Abandoned), (12, Fate::Abandoned)]
        );
    }

    /// From the sale's changes to the verdict on the visitor who was the buyer.
    #[test]
    fn a_buyer_who_let_holds_go_is_asked_for_work_as_a_visitor() {
        let rules = Arc::new(Rules::new(RiskLimits {
            address_per_min: 0,
            device_per_min: 0,
            slow_beyond: 0,
            abandoned_least: 3,
            abandoned_per_100: 80,
        }));
        let judge = |visitor| {
            rules.judge(&Arrival {
                event: SaleId(5),
                partner: PARTNER,
                visitor: VisitorId(visitor),
                address: None,
                device: None,
                now: Instant::now(),
            })
        };
        for _ in 0..3 {
            assert_eq!(judge(7), Verdict::Welcome);
            learn(&*rules, &fed(&[expired(7)]));
        }
        assert!(matches!(judge(7), Verdict::Prove { .. }));
        assert_eq!(judge(8), Verdict::Welcome);
    }
}
