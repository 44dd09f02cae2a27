//! Tests of the buyer with outcomes that a healthy node does not give.

use super::*;

struct Scripted {
    outcomes: Vec<Outcome<Vec<Run>>>,
    sent: Vec<(Id, Call)>,
}

impl Shop for Scripted {
    async fn send(&mut self, _: u64, key: Id, call: Call) -> Outcome<Vec<Run>> {
        self.sent.push((key, call));
        self.outcomes.remove(0)
    }
}

fn scripted(outcomes: Vec<Outcome<Vec<Run>>>) -> Buyer<Scripted> {
    Buyer::new(Scripted { outcomes, sent: Vec::new() }, SharedIds::new(1))
}

#[tokio::test]
async fn hold_with_an_unknown_outcome_is_released() {
    let unknown = || Failure::Unknown("timeout".to_owned());
    let mut buyer = scripted(vec![Err(unknown()), Ok(Vec::new())]);
    assert_eq!(buyer.buy(7, Line::best(1)).await, Err(unknown()));
    let [(hold, _), (key, release)] = &buyer.shop.sent[..] else { panic!("{:?}", buyer.shop.sent) };
    assert_eq!(*release, Call::ReleaseHold { hold: *hold });
    assert_ne!(key, hold);
}

#[tokio::test]
async fn second_submission_must_get_the_first_response() {
    let seat = |first| vec![Run { section: 0, count: 1, first }];
    let held = Held { event: 7, hold: [1; 16], seats: seat(0) };
    let rejected = Err(Failure::Rejected(RejectionReason::HoldExpired));
    for (second, differs) in [(Ok(seat(0)), false), (Ok(seat(1)), true), (rejected, true)] {
        let mut buyer = scripted(vec![Ok(seat(0)), second]);
        let outcome = buyer.confirm(&held, [2; 16], Submits::Twice).await;
        assert_eq!(matches!(outcome, Err(Failure::Inconsistent(_))), differs, "{outcome:?}");
        assert_eq!(buyer.shop.sent[0], buyer.shop.sent[1]);
    }
}
