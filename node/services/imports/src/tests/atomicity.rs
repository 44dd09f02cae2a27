//! Tests that an import is atomic, whichever of its commands is interrupted.
//!
//! An `interruption` is a command's index and a hook that runs before that command. If the hook returns true, the
//! importing node crashes. `import` returns the numbers of `(new, existing)` entries, or `None` on failure, and
//! `counts` returns the `[sold, held, blocked]` seats of each of the three events.

use std::collections::BTreeSet;

use domain::command::{HoldLine, PlaceHold};
use domain::ids::{BuyerId, HoldId, SeatRef};

use super::*;

const SEASON: &str = "Order,Barcode,Section,Row,Seat,Price,Name\nS1,1111,Stalls,A,1,100,Ada\nS2,2222,Stalls,A,2,100,Bo\n";
/// Four commands for each of three events (begin, stage, vote and announce), plus the decision in the home event.
const COMMANDS: usize = 13;

#[tokio::test]
async fn import_is_atomic_when_its_node_crashes() {
    let house_seats = (
        json!({ "kind": "house-seats", "events": "1,2,3" }),
        "Row,Seat\nB,1-2\n",
        [0, 0, 2],
    );
    for (query, file, complete) in [(kind("season-tickets"), SEASON, [2, 0, 0]), house_seats] {
        let mut outcomes = BTreeSet::new();
        for at in 0..COMMANDS {
            let theatre = Theatre::new();
            theatre.with(|state| state.interruption = Some((at, |_| true)));
            assert_eq!(theatre.import(query.clone(), file).await, None);
            let counts = theatre.counts();
            outcomes.insert(counts);

            // Commands that were delayed change nothing.
            for (event, command) in theatre.with(|state| state.sent.clone()) {
                let _ = theatre.with(|state| state.apply(event, command));
            }
            assert_eq!(theatre.counts(), counts);
            theatre.import(query.clone(), file).await.unwrap();
            assert_eq!(theatre.counts(), [complete; 3], "after command {at}");
        }
        let untouched = [0; 3];
        assert_eq!(outcomes, BTreeSet::from([[untouched; 3], [complete; 3]]));
    }
}

#[tokio::test]
async fn seat_goes_to_either_a_buyer_or_the_whole_import() {
    /// Tries to hold seat A2, which the file also lists, in the last event.
    fn buy(state: &mut State) -> bool {
        let hold = PlaceHold {
            hold: HoldId(9),
            buyer: BuyerId(9),
            ttl_ms: 0,
            lines: &[HoldLine::Seats { count: 1 }],
            seats: &[SeatRef {
                section: 0,
                seat: 1,
            }],
            sections: &[],
            token: None,
            wishes: None,
        };
        let _ = state.apply(2, Command::PlaceHold(hold));
        false
    }
    let mut outcomes = BTreeSet::new();
    for at in 0..COMMANDS {
        let theatre = Theatre::new();
        theatre.with(|state| state.interruption = Some((at, buy)));
        let result = theatre.import(kind("season-tickets"), SEASON).await;
        outcomes.insert((result, theatre.counts()));
    }
    let buyer_wins = (None, [[0; 3], [0; 3], [0, 1, 0]]);
    let import_wins = (Some((2, 0)), [[2, 0, 0]; 3]);
    assert_eq!(outcomes, BTreeSet::from([buyer_wins, import_wins]));
}

#[tokio::test]
async fn staged_orders_cannot_be_released_or_reset() {
    fn interfere(state: &mut State) -> bool {
        let hold = state.sales[1].holds().next().unwrap().id;
        assert!(state.apply(1, Command::ReleaseHold { hold }).is_err());
        assert_eq!(
            state.apply(1, Command::ReopenSale),
            Err(Rejection::ImportUnderWay)
        );
        false
    }
    let theatre = Theatre::new();
    // Interrupt after the decision, but before its three announcements.
    theatre.with(|state| state.interruption = Some((COMMANDS - 3, interfere)));
    let result = theatre.import(kind("season-tickets"), SEASON).await;
    assert_eq!(result, Some((2, 0)));
    assert_eq!(theatre.counts(), [[2, 0, 0]; 3]);
}

#[tokio::test]
async fn largest_order_fits_at_end_of_full_batch() {
    let small = (0..60).map(|order| format!("N{order},Pit,1,Guest Number {order}\n"));
    let file = format!(
        "Order,Section,Quantity,Name\n{}Big,Pit,1000,Ada\nLast,Pit,1,Bo\n",
        String::from_iter(small)
    );
    assert_eq!(
        Theatre::new().import(kind("orders"), &file).await,
        Some((1_061, 0))
    );
}

#[tokio::test]
async fn cancellation_reaches_orders_that_were_still_staged() {
    let theatre = Theatre::new();
    // Cancel the second event after the import's decision, but before it is announced.
    let cancel: Interruption = |state| state.apply(1, Service::CancelEvent).is_err();
    theatre.with(|state| state.interruption = Some((COMMANDS - 3, cancel)));
    let result = theatre.import(kind("season-tickets"), SEASON).await;
    assert!(result.is_some());
    // A cancelled event's orders are cancelled by a later sweep.
    assert!(theatre.sale(1).is_sweep_due(START_MS));
    theatre.apply(1, Service::SweepOrders);
    assert_eq!(theatre.counts(), [[2, 0, 0], [0; 3], [2, 0, 0]]);
}
