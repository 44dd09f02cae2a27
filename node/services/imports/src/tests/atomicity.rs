//! Tests that an import is atomic, whichever of its commands is interrupted.
//!
//! An `interruption` is a command's index and a hook that runs before that command. If the hook returns true, the
//! importing node crashes. `import` returns the numbers of `(new, existing)` entries, or `None` on failure, and
//! `counts` returns the `[sold, held, blocked]` seats of each of the three events.

use std::collections::BTreeSet;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_domain::protocol::Finding;

use super::*;

const SEASON: &str =
    "Order,Barcode,Section,Row,Seat,Price,Name\nS1,1111,Stalls,A,1,100,Ada\nS2,2222,Stalls,A,2,100,Bo\n";
/// Three commands for each of three events (begin, stage and heartbeat), the commit, and three that follow it.
const COMMANDS: usize = 13;

#[tokio::test]
async fn import_is_atomic_when_its_node_crashes() {
    let house_seats = (json!({ "kind": "house-seats", "events": "1,2,3" }), "Row,Seat\nB,1-2\n", [0, 0, 2]);
    let seasons = (kind("season-tickets"), SEASON, [2, 0, 0]);
    for (is_legacy, (query, file, complete)) in [(true, seasons.clone()), (false, seasons), (false, house_seats)] {
        let mut outcomes = BTreeSet::new();
        // A transaction takes more commands, and its relays can be interrupted too.
        for at in 0..COMMANDS + if is_legacy { 0 } else { 8 } {
            let theatre = Theatre { is_legacy, ..Theatre::new() };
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
            seats: &[SeatRef { section: 0, seat: 1 }],
            sections: &[],
            token: None,
            options: None,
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
        assert_eq!(state.apply(1, Command::ReopenSale), Err(Rejection::ImportUnderWay));
        false
    }
    let theatre = Theatre::new();
    // Interrupt when all is staged, but nothing is applied.
    theatre.with(|state| state.interruption = Some((COMMANDS - 3, interfere)));
    let result = theatre.import(kind("season-tickets"), SEASON).await;
    assert_eq!(result, Some((2, 0)));
    assert_eq!(theatre.counts(), [[2, 0, 0]; 3]);
}

#[tokio::test]
async fn largest_order_fits_at_end_of_full_batch() {
    let small = (0..60).map(|order| format!("N{order},Pit,1,Guest Number {order}\n"));
    let file = format!("Order,Section,Quantity,Name\n{}Big,Pit,1000,Ada\nLast,Pit,1,Bo\n", String::from_iter(small));
    assert_eq!(Theatre::new().import(kind("orders"), &file).await, Some((1_061, 0)));
}

#[tokio::test]
async fn cancellation_reaches_orders_that_were_still_staged() {
    let theatre = Theatre::new();
    // Cancel the second event when all is staged, but nothing is applied.
    let cancel: Interruption = |state| state.apply(1, Service::CancelEvent).is_err();
    theatre.with(|state| state.interruption = Some((COMMANDS - 3, cancel)));
    let result = theatre.import(kind("season-tickets"), SEASON).await;
    assert!(result.is_some());
    // A cancelled event's orders are cancelled by a later sweep.
    assert!(theatre.sale(1).is_sweep_due(START_MS));
    theatre.apply(1, Service::SweepOrders);
    assert_eq!(theatre.counts(), [[2, 0, 0], [0; 3], [2, 0, 0]]);
}

#[tokio::test]
async fn repeated_import_adds_the_season_parts_that_an_event_has_lost() {
    for event in [0, 2] {
        let theatre = Theatre::new();
        let before = theatre.sale(event);
        theatre.import(kind("season-tickets"), SEASON).await.unwrap();
        theatre.with(|state| state.sales[event] = before);
        for expected in [(2, 0), (0, 2)] {
            assert_eq!(theatre.import(kind("season-tickets"), SEASON).await, Some(expected));
            assert_eq!(theatre.counts(), [[2, 0, 0]; 3]);
        }
    }
}

#[tokio::test]
async fn import_is_completed_or_reported_wherever_the_logs_end() {
    const FILE: &str = "Row,Seat\nB,1-2\n";
    let query = json!({ "kind": "house-seats", "events": "1,2" });
    let whole = Theatre::new();
    whole.import(query.clone(), FILE).await.unwrap();
    // Replay the commands, and keep each event's state after every one.
    let theatre = Theatre::new();
    let mut history = [0, 1].map(|event| vec![theatre.sale(event)]);
    for (event, command) in whole.with(|state| state.sent.clone()) {
        theatre.apply(event, command);
        history[event].push(theatre.sale(event));
    }
    let is_committed = |sale: &Sale| sale.after_sale_header().imports.ended.iter().any(|it| it.1);
    for first in &history[0] {
        for second in &history[1] {
            theatre.with(|state| {
                (state.sales[0], state.sales[1]) = (first.clone(), second.clone());
                state.now_ms = START_MS + 1_000;
            });
            for event in [0, 1] {
                theatre.apply(event, Service::Resolve { epoch: 1, since_ms: 0 });
            }
            theatre.run_relays().await;
            theatre.with(|state| state.now_ms += ABORT_AFTER_MS);
            theatre.run_relays().await;
            let counts = theatre.counts();
            let was_committed = is_committed(first) || is_committed(second);
            assert!(was_committed || counts[0] == counts[1]);
            for (event, before) in [first, second].into_iter().enumerate() {
                let (sale, staged) = (theatre.sale(event), before.counts().blocked);
                let mut found = sale.protocol().discrepancies.iter();
                let is_lost = found.any(|it| matches!(it.finding, Finding::Lost { .. }));
                assert!(sale.protocol().is_idle() && sale.check_no_import().is_ok());
                assert!(!was_committed || sale.counts().blocked == staged);
                assert_eq!(is_lost, was_committed && staged == 0);
            }
        }
    }
}
