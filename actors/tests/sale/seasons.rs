//! Tests the two-phase commit of season tickets: a ticket is sold in all of its events or in none, whichever leader
//! crashes at whichever step. The ticket has one *part*, an order, in each event. A *round* buys or cancels all parts.
//! Event 0 coordinates it: it *pins* every hold so that it cannot change or expire, logs the decision, and has the
//! other events apply it.
//!
//! The first argument of `apply` and `apply_ok` is the event. A crash plan pairs each crash with the number of the
//! coordinator's command at which it occurs.

/// Declares two tests for each function, which takes the log level.
macro_rules! at_both_levels {
    ($($test:ident)*) => {$(
        mod $test {
            #[test]
            fn legacy() {
                super::$test(crate::seasons::LEGACY);
            }

            #[test]
            fn protocol() {
                super::$test(onsale_core::features::Feature::Protocol.level());
            }
        }
    )*};
}

mod baskets;
mod data_loss;
mod paid;
mod returns;
mod simulation;
mod upgrade;

use onsale_core::bounds::PINNED_MS;
use onsale_core::check_in::Scan;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::order::OrderState::{Cancelled, Paid};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::packages::seasons::StepReply;
use onsale_domain::protocol::Refusal;
use onsale_domain::replay::seasons::DECIDE_WITHIN_MS;

use self::simulation::{
    CRASHES, Crash, EVENTS, HOLD, Interference, ORDER, PARTNER, START_MS, Simulation, TTL_MS, buy, payment,
};

/// The first log level with season tickets.
const LEGACY: u32 = 2;
const CANCEL: Service = Service::CancelSeason { order: ORDER, by_tiers: false };

/// Returns the number of commands in a fault-free round.
fn commands(level: u32) -> usize {
    if Feature::Protocol.is_active_at(level) {
        // The beginning, and two messages to and from each other event.
        1 + 4 * (EVENTS - 1)
    } else {
        // A pin and a settlement for each other event, the decision and the end.
        2 * EVENTS
    }
}

/// Returns one crash plan for each kind of crash at a command, and one plan without a crash.
fn crashes_at(at: usize) -> impl Iterator<Item = Vec<(usize, Crash)>> {
    let each = CRASHES.map(|crash| vec![(at, crash)]);
    each.into_iter().chain([Vec::new()])
}

/// Returns every plan with up to two crashes. The second may hit a retry that the first has caused.
fn single_and_double_crashes(level: u32) -> Vec<Vec<(usize, Crash)>> {
    let mut all = vec![Vec::new()];
    for first in (0..commands(level)).flat_map(crashes_at).flatten() {
        all.push(vec![first]);
        let later = (first.0 + 1..commands(level) + EVENTS).flat_map(crashes_at);
        all.extend(later.flatten().map(|second| vec![first, second]));
    }
    all
}

/// Starts a round twice with the same key, like a partner whose first answer was lost in a failover.
fn begin(sim: &mut Simulation, command: Service, crashes: &[(usize, Crash)]) {
    let key = sim.key();
    sim.schedule_crashes(crashes);
    for _ in 0..2 {
        sim.fail_over(0);
        let result = sim.apply_as(0, PARTNER, key, command.clone().into());
        assert_eq!(result, Ok(()));
    }
}

fn bought(level: u32) -> Simulation {
    let mut sim = Simulation::with_holds(level);
    sim.apply_ok(0, buy());
    sim.finish();
    assert_eq!(sim.sent.len(), commands(level));
    sim
}

fn refusal(event: usize, why: Rejection) -> Option<Refusal> {
    let event = SaleId(event as u64);
    Some(Refusal { event, why })
}

fn scan() -> Service {
    Service::RecordScan { ticket: TicketNumber::default(), generation: 0, scan: Scan::default() }
}

fn confirm(hold: HoldId, order: OrderId) -> Command<'static> {
    let payment = payment();
    Command::ConfirmHold { hold, order, payment }
}

fn purchase_survives_any_one_or_two_crashes(level: u32) {
    let held = Simulation::with_holds(level);
    for crashes in single_and_double_crashes(level) {
        let mut sim = held.clone();
        begin(&mut sim, buy(), &crashes);
        sim.finish();
        assert_eq!(sim.orders(), [Some(Paid); EVENTS], "{crashes:?}");
        assert!(crashes.first().is_none_or(|it| it.0 < sim.sent.len()));
        sim.assert_replay_is_harmless();
        for sale in &sim.sales {
            assert_eq!((sale.counts().sold, sale.counts().held), (2, 0));
        }
    }
}

fn cancellation_survives_any_one_or_two_crashes(level: u32) {
    let bought = bought(level);
    for crashes in single_and_double_crashes(level) {
        let mut sim = bought.clone();
        begin(&mut sim, CANCEL, &crashes);
        sim.finish();
        assert_eq!(sim.orders(), [Some(Cancelled); EVENTS], "{crashes:?}");
        sim.assert_replay_is_harmless();
        assert!(sim.sales.iter().all(|sale| sale.counts().free == 10));
        assert_eq!(sim.apply(0, CANCEL), Err(Rejection::OrderCancelled));
    }
}

fn purchase_is_atomic_despite_interference_with_a_hold_at_any_step(level: u32) {
    let interferences: [(&str, Interference); 8] = [
        ("expires", |sim, _| sim.advance(TTL_MS)),
        ("is silent too long", |sim, event| {
            sim.down = Some(event).filter(|event| *event > 0);
        }),
        ("is released", |sim, event| {
            let _result = sim.apply(event, Command::ReleaseHold { hold: HOLD });
        }),
        ("loses a place", |sim, event| {
            let seats = SeatRuns::One(SeatRun { section: 0, count: 1, first: 0 });
            let _result = sim.apply(event, Command::ReleaseSeats { hold: HOLD, seats });
        }),
        ("is bought alone", |sim, event| {
            let _result = sim.apply(event, confirm(HOLD, OrderId(99)));
        }),
        ("waits for a provider", |sim, event| {
            let (order, provider) = (OrderId(99), ShortString::new("sandbox").expect("is short"));
            let start = Command::StartPayment { hold: HOLD, order, provider };
            let _result = sim.apply(event, start);
        }),
        ("loses its order's id", |sim, event| {
            sim.hold(event, HoldId(99));
            let _result = sim.apply(event, confirm(HoldId(99), ORDER));
        }),
        ("is in a test sale that is reset", |sim, event| {
            if sim.sales[event].order(ORDER).is_none() {
                let _result = sim.apply(event, Command::ReopenSale);
            }
        }),
    ];
    let held = Simulation::with_holds(level);
    for (name, interfere) in interferences {
        let mut outcomes = Vec::new();
        for (at, event) in (0..commands(level)).flat_map(|at| (0..EVENTS).map(move |event| (at, event))) {
            for crashes in crashes_at(at) {
                let case = format!("hold {event} {name} before command {at}, {crashes:?}");
                let mut sim = held.clone();
                sim.interference = Some((at, event, interfere));
                begin(&mut sim, buy(), &crashes);
                // A round that is still pending after four steps may be waiting for the silent event, so let it time
                // out.
                if (0..4).all(|_| sim.step()) {
                    sim.advance(DECIDE_WITHIN_MS);
                    sim.step();
                }
                sim.down = None;
                sim.finish();
                sim.assert_replay_is_harmless();
                sim.advance(TTL_MS);

                // Either every event sold both places or none did, and no hold is left.
                let is_sold = sim.season().standing == SeasonStatus::Sold;
                assert_eq!(is_sold, sim.season().refusal.is_none(), "{case}");
                for sale in &sim.sales {
                    let part = sale.order(ORDER).filter(|order| order.hold == HOLD);
                    let places = part.map(|order| order.seats.seats());
                    assert_eq!(places, is_sold.then_some(2), "{case}");
                    assert_eq!(sale.counts().held, 0, "{case}");
                }
                outcomes.push(is_sold);
            }
        }
        // Each interference must come too late in some cases and, except for the reset, abort the purchase in others.
        assert!(outcomes.contains(&true), "{name}: never sold");
        let is_harmless = name.contains("reset");
        assert_eq!(outcomes.contains(&false), !is_harmless, "{name}");
    }
}

fn unresponsive_event_aborts_the_purchase_and_restores_hold_deadlines(level: u32) {
    let mut sim = Simulation::with_holds(level);
    let (hold, ttl_ms) = (HOLD, 60_000);
    sim.apply_ok(1, Command::ExtendHold { hold, ttl_ms });
    sim.down = Some(2);
    sim.apply_ok(0, buy());
    sim.advance(0);
    sim.step();
    sim.advance(DECIDE_WITHIN_MS - 1);
    sim.step();
    let deadlines = |sim: &Simulation| {
        let holds = sim.sales.iter().map(|sale| sale.hold(HOLD));
        Vec::from_iter(holds.map(|hold| Some(hold?.deadline_ms)))
    };
    assert_eq!(deadlines(&sim), [Some(PINNED_MS), Some(PINNED_MS), None]);

    // The timeout unpins the holds. Only event 1's survives, because it was extended.
    sim.advance(1);
    sim.step();
    sim.step();
    sim.advance(1);
    assert_eq!(sim.season().refusal, refusal(2, Rejection::SeasonTimedOut));
    assert_eq!(deadlines(&sim), [None, Some(START_MS + 60_000), None]);
    assert!(sim.sales[0].has_seasons_due(), "event 2 must still be notified");

    // Event 2 is deleted before it responds.
    let end = if Feature::Protocol.is_active_at(level) {
        sim.sales[0].protocol().next_batch(SaleId(0), SaleId(2)).acknowledgement(true)
    } else {
        let step = sim.sales[0].next_season_step(ORDER).expect("is due");
        let end = step.conclude(&[StepReply::Done, StepReply::Gone], sim.now_ms);
        end.expect("nobody else waits")
    };
    sim.apply_ok(0, end);
    assert!(!sim.sales[0].has_seasons_due());
}

#[test]
fn pin_that_arrives_after_the_abort_has_no_effect() {
    let mut sim = Simulation::with_holds(LEGACY);
    sim.apply_ok(1, Command::ReleaseHold { hold: HOLD });
    // Event 1 refuses, while command 1, the pin for event 2, is lost. It is delivered after the abort.
    begin(&mut sim, buy(), &[(1, Crash::ReceiverBefore)]);
    sim.finish();
    assert_eq!(sim.season().refusal, refusal(1, Rejection::HoldReleased));
    sim.fail_over(2);
    let (event, late) = sim.sent[1].clone();
    assert_eq!(sim.deliver(event, &late), Err(Rejection::SeasonTimedOut));
    sim.apply_ok(2, confirm(HOLD, OrderId(99)));
}

#[test]
fn first_logged_decision_wins_between_two_leaders() {
    let decide = |refusal| Service::DecideSeason { order: ORDER, round: 0, refusal };
    let abort = refusal(1, Rejection::SeasonTimedOut);
    for (first, second, orders) in [(None, abort, Some(Paid)), (abort, None, None)] {
        let mut sim = Simulation::with_holds(LEGACY);
        // The coordinator crashes just before it logs its decision. A decision without a refusal commits.
        begin(&mut sim, buy(), &[(EVENTS - 1, Crash::SenderBefore)]);
        sim.step();
        sim.apply_ok(0, decide(first));
        sim.apply_ok(0, decide(second));
        sim.finish();
        assert_eq!(sim.orders(), [orders; EVENTS]);
    }
}

fn ticket_scanned_during_a_cancellation_is_never_refunded(level: u32) {
    let bought = bought(level);
    let mut refused = 0;
    for (at, event) in (0..commands(level)).flat_map(|at| (0..EVENTS).map(move |event| (at, event))) {
        for crashes in crashes_at(at) {
            let mut sim = bought.clone();
            let enter: Interference = |sim, event| _ = sim.apply(event, scan());
            // The purchase has already used the first command numbers.
            sim.interference = Some((commands(level) + at, event, enter));
            begin(&mut sim, CANCEL, &crashes);
            sim.finish();
            sim.assert_replay_is_harmless();
            if sim.sales[event].after_sale_header().tally.entered == 0 {
                assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
                continue;
            }
            refused += 1;
            assert_eq!(sim.orders(), [Some(Paid); EVENTS]);
            assert_eq!(sim.season().refusal, refusal(event, Rejection::TicketUsed));
            sim.apply_ok(0, scan());
        }
    }
    assert!(refused > 0);
}

fn only_the_organiser_can_cancel_a_single_part(level: u32) {
    let mut sim = bought(level);
    let (order, first_event_id) = (ORDER, 0);
    let rejected = Err(Rejection::PartOfSeason { first_event_id });
    for event in 0..EVENTS {
        assert_eq!(sim.apply(event, Command::CancelOrder { order }), rejected);
        let partial_return = Service::ReturnTickets { order, places: vec![0], refund_least: 0 };
        assert_eq!(sim.apply(event, partial_return), rejected);
    }
    assert_eq!(sim.apply(1, CANCEL), rejected);
    let key = sim.key();
    let refused = sim.apply_as(0, PartnerId(2), key, CANCEL.into());
    assert_eq!(refused, Err(Rejection::OrderOfAnotherPartner));

    sim.apply_ok(1, Service::CancelEvent);
    sim.apply_ok(1, Service::SweepOrders);
    assert_eq!(sim.orders(), [Some(Paid), Some(Cancelled), Some(Paid)]);
    sim.apply_ok(0, CANCEL);
    assert_eq!(sim.apply(0, CANCEL), Err(Rejection::SeasonUnderWay));
    sim.finish();
    assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
}

fn resetting_a_test_sale_forgets_its_season_tickets(level: u32) {
    let mut sim = bought(level);
    sim.apply_ok(1, Command::ReopenSale);
    sim.hold(1, HOLD);
    sim.apply_ok(1, confirm(HOLD, ORDER));
    sim.fail_over(1);
    sim.apply_ok(0, CANCEL);
    sim.finish();
    // The new order only shares the id.
    assert_eq!(sim.orders(), [Some(Cancelled), Some(Paid), Some(Cancelled)]);
}

#[test]
fn the_hash_covers_season_tickets_and_a_pin_without_its_record_is_not_restored() {
    let mut sim = Simulation::with_holds(LEGACY);
    sim.apply_ok(0, buy());
    let mut state = sim.sales[0].export();
    state.seasons.clear();
    assert_ne!(state.hash(), sim.sales[0].full_hash());
    let error = Sale::restore(state).err();
    assert_eq!(error, Some(onsale_domain::sale::state::StateError::Seasons));
}

at_both_levels! {
    purchase_survives_any_one_or_two_crashes
    cancellation_survives_any_one_or_two_crashes
    purchase_is_atomic_despite_interference_with_a_hold_at_any_step
    unresponsive_event_aborts_the_purchase_and_restores_hold_deadlines
    ticket_scanned_during_a_cancellation_is_never_refunded
    only_the_organiser_can_cancel_a_single_part
    resetting_a_test_sale_forgets_its_season_tickets
}
