//! Tests baskets, which are bought in all of their events or in none, like season tickets. Event 0 takes the payment.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, SaleId};
use onsale_core::order::OrderState::{Cancelled, Paid};
use onsale_core::orders::payments::BankAccount;
use onsale_core::orders::{ChargeName, DisputeStage, Money, Payment, PriceList, TicketMatch};
use onsale_core::price::{List, ShortString};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::policy::{BankTransferPolicy, Policy};
use onsale_domain::orders::basket_part::{Basket, BasketPart};
use onsale_domain::protocol::DECIDE_WITHIN_MS;
use onsale_proto::channel::v1::PaymentState;

use super::crashes_at;
use super::data_loss::cuts;
use super::paid::{TOTAL, charge_name, dispute};
use super::simulation::{EVENTS, HOLD, Interference, ORDER, PARTNER, Simulation, TTL_MS};

const DAY_MS: u64 = 86_400_000;
const PRICES: [i64; EVENTS] = [1_000, 3_000, 0];

fn hold(event: usize) -> HoldId {
    HoldId(20 + event as u128)
}

fn pay(event: usize, totals: [i64; EVENTS], provider: &str) -> Service {
    let part = |at: usize| BasketPart { event: SaleId(at as u64), hold: hold(at), total: totals[at] };
    let parts = (0..EVENTS).map(part).collect();
    Service::PayBasket {
        event: SaleId(event as u64),
        basket: Arc::new(Basket { order: ORDER, partner: PARTNER, currency: *b"EUR", is_test: true, parts }),
        provider: ShortString::new(provider).unwrap(),
    }
}

fn held(totals: [i64; EVENTS]) -> Simulation {
    let mut sim = Simulation::with_holds(Feature::HIGHEST_LEVEL);
    let account = BankAccount { holder: "Opera".into(), iban: "DE89370400440532013000".into(), ..Default::default() };
    let terms = BankTransferPolicy { account: Arc::new(account), within_ms: 7 * DAY_MS, ..Default::default() };
    let policy = Arc::new(Policy { bank_transfer: Some(terms), ..Policy::default() });
    for (event, total) in totals.into_iter().enumerate() {
        let (list, source) = (List::plain(&[total / 2]), total.to_string());
        sim.apply_ok(event, Command::ReleaseHold { hold: HOLD });
        sim.apply_ok(event, Command::SetPrices(Arc::new(PriceList { list, source })));
        sim.apply_ok(event, Service::SetPolicy { policy: Arc::clone(&policy) });
        sim.hold(event, hold(event));
    }
    sim
}

fn started(totals: [i64; EVENTS], provider: &str) -> Simulation {
    let mut sim = held(totals);
    for event in (0..EVENTS).rev() {
        sim.apply_ok(event, pay(event, totals, provider));
    }
    sim.finish();
    sim
}

#[test]
fn basket_is_sold_everywhere_whichever_leader_crashes() {
    for crashes in (0..8).flat_map(crashes_at) {
        let mut sim = started(PRICES, "sandbox");
        sim.charge(TOTAL, &crashes);
        assert_eq!(sim.payment_state(), PaymentState::Closing);
        assert_eq!(sim.settle_refunds(), [0; 0]);
        assert_eq!(sim.orders(), [Some(Paid); EVENTS]);
        assert_eq!(sim.payment_state(), PaymentState::Paid);
    }
}

#[test]
fn basket_is_refunded_whole_if_one_part_fails() {
    let failures: [Interference; 2] = [
        |sim, event| sim.apply_ok(event, Command::ReleaseHold { hold: hold(event) }),
        |sim, event| sim.apply_ok(event, Service::CancelEvent),
    ];
    for (event, fail) in (0..EVENTS).flat_map(|event| failures.map(|it| (event, it))) {
        let mut sim = started(PRICES, "sandbox");
        fail(&mut sim, event);
        sim.charge(TOTAL, &[]);
        assert_eq!(sim.settle_refunds(), [TOTAL]);
        assert_eq!(sim.orders(), [None; EVENTS]);
        assert_eq!(sim.payment_state(), PaymentState::Over);
        sim.advance(DAY_MS);
        assert!(sim.sales.iter().all(|it| it.holds().count() == 0));
    }
}

#[test]
fn basket_is_refunded_if_an_event_does_not_vote() {
    let mut sim = started(PRICES, "sandbox");
    sim.down = Some(2);
    sim.charge(TOTAL, &[]);
    sim.step();
    sim.advance(DECIDE_WITHIN_MS);
    sim.step();
    sim.down = None;
    assert_eq!(sim.settle_refunds(), [TOTAL]);
    assert_eq!(sim.orders(), [None; EVENTS]);
}

#[test]
fn each_part_is_cancelled_alone_for_its_share() {
    for totals in [PRICES, [0, 1_000, 3_000]] {
        let mut sim = started(totals, "sandbox");
        sim.charge(TOTAL, &[]);
        sim.finish();
        for (event, total) in totals.into_iter().enumerate() {
            sim.apply_ok(event, Command::CancelOrder { order: ORDER });
            sim.finish();
            let due = |sim: &Simulation| sim.sales[event].refund_due_elsewhere(ORDER);
            assert_eq!(due(&sim), if event == 0 { 0 } else { total });
            assert_eq!(sim.settle_refunds().iter().sum::<i64>(), total);
            sim.finish();
            assert_eq!(due(&sim), 0);
            assert!(sim.orders()[event + 1..].iter().all(|it| *it == Some(Paid)));
        }
    }
}

#[test]
fn lost_refund_ends_tickets_only_if_its_amount_points_to_one_event() {
    use TicketMatch::{Certain, Guessed};
    for (totals, amount, tickets, expected) in [
        ([1_000, 3_000, 0], 3_000, [2, 0, 2], Certain),
        ([3_000, 1_000, 0], 3_000, [0, 2, 2], Certain),
        ([3_000, 1_000, 0], 1_500, [1, 2, 2], Guessed),
        ([1_400, 2_600, 0], 1_400, [0, 2, 2], Guessed),
        ([0, 1_400, 2_600], 1_400, [2, 0, 2], Guessed),
        // Either event could have refunded these.
        ([2_000, 2_000, 0], 2_000, [2; EVENTS], TicketMatch::None),
        ([1_400, 2_600, 0], 700, [2; EVENTS], TicketMatch::None),
        // The first event does not know the second one's tickets.
        ([1_400, 2_600, 0], 1_300, [2; EVENTS], TicketMatch::None),
    ] {
        let mut sim = started(totals, "sandbox");
        sim.charge(TOTAL, &[]);
        sim.finish();
        assert_eq!(sim.report_lost_refund(0, amount), Some(expected), "{totals:?} {amount}");
        assert_eq!(sim.settle_refunds(), [0; 0], "{totals:?} {amount}");
        let left = Vec::from_iter(sim.sales.iter().map(|sale| sale.tickets(ORDER).map_or(0, |it| it.len())));
        assert_eq!(left, tickets, "{totals:?} {amount}");
    }
}

#[test]
fn lost_dispute_ends_every_paid_part_whenever_it_arrives() {
    for steps in 0..4 {
        let mut sim = started([1_000, 1_000, 2_000], "sandbox");
        sim.charge(TOTAL, &[]);
        (0..steps).for_each(|_| _ = sim.step());
        sim.apply_ok(0, dispute(DisputeStage::Lost));
        assert_eq!(sim.settle_refunds(), [0; 0]);
        assert!([[None; EVENTS], [Some(Cancelled); EVENTS]].iter().any(|it| sim.orders() == it));
    }
}

#[test]
fn free_basket_needs_no_provider_but_the_right_prices() {
    assert_eq!(started([0; EVENTS], "").orders(), [Some(Paid); EVENTS]);
    let mut sim = held([0, 1_000, 0]);
    assert_eq!(sim.apply(1, pay(1, [0; EVENTS], "")), Err(Rejection::SeasonPriceDiffers));
    sim.apply_ok(0, pay(0, [0; EVENTS], ""));
    sim.finish();
    assert_eq!(sim.orders(), [None; EVENTS]);
}

#[test]
fn transfer_keeps_and_locks_every_hold_for_days() {
    let mut sim = started(PRICES, Payment::BANK_TRANSFER);
    sim.advance(7 * DAY_MS - 1);
    (0..EVENTS).for_each(|event| sim.fail_over(event));
    sim.resolve();
    assert_eq!(sim.apply(1, Command::ReleaseHold { hold: hold(1) }), Err(Rejection::PaymentOpen));
    let provider = ShortString::new(Payment::BANK_TRANSFER).unwrap();
    let charge = Box::new(ChargeName { provider, ..charge_name() });
    sim.apply_ok(0, Command::RecordCharge { order: ORDER, charge, money: Money::new("EUR", TOTAL), is_open: false });
    sim.advance(TTL_MS);
    sim.finish();
    assert_eq!(sim.orders(), [Some(Paid); EVENTS]);

    // Another event knows that its refund must be transferred back.
    sim.apply_ok(1, Service::CancelEvent);
    sim.apply_ok(1, Service::SweepOrders);
    sim.finish();
    let second = &sim.sales[1];
    assert!(second.is_paid_by_transfer(ORDER));
    let due = second.borrowed_transfers().map(|it| it.refund_due);
    assert_eq!(Vec::from_iter(due), [PRICES[1]]);
}

#[test]
fn ended_transfer_releases_every_hold() {
    let endings: [fn(&mut Simulation); 4] = [
        |sim| sim.advance(7 * DAY_MS),
        |sim| sim.apply_ok(0, Command::ReleaseHold { hold: hold(0) }),
        |sim| sim.apply_ok(0, Service::CancelEvent),
        |sim| sim.apply_ok(2, Service::CancelEvent),
    ];
    for (number, end) in endings.into_iter().enumerate() {
        let mut sim = started(PRICES, Payment::BANK_TRANSFER);
        end(&mut sim);
        sim.finish();
        sim.apply_ok(0, Service::SweepOrders);
        sim.finish();
        assert!(sim.sales.iter().all(|it| it.holds().count() == 0));
        // After an expiry, a statement may still show that the buyer paid in time.
        assert_eq!(sim.payment_state(), if number == 0 { PaymentState::Closing } else { PaymentState::Over });
    }
}

#[test]
fn expired_basket_is_bought_whole_or_not_at_all_if_it_was_paid_in_time() {
    // The last event may have closed, and the first may hear of the expiry before or after the others.
    for (is_closed, late_ms) in [(false, 0), (false, 3 * DAY_MS), (true, 3 * DAY_MS)] {
        let mut sim = started(PRICES, Payment::BANK_TRANSFER);
        let bookings = vec![((sim.now_ms / DAY_MS) as u32, TOTAL)];
        sim.advance(7 * DAY_MS + late_ms);
        sim.apply_ok(0, Service::SweepOrders);
        sim.finish();
        (0..EVENTS).for_each(|event| sim.fail_over(event));
        if is_closed {
            sim.apply_ok(2, Command::CloseSale);
        }
        for event in (0..EVENTS).flat_map(|event| [event; 2]) {
            let reopened = sim.apply(event, Service::ReopenTransfer { order: ORDER, bookings: bookings.clone() });
            assert_eq!(reopened.is_err(), is_closed && event == 2);
        }
        let provider = ShortString::new(Payment::BANK_TRANSFER).unwrap();
        let charge = Box::new(ChargeName { provider, ..charge_name() });
        sim.apply_ok(
            0,
            Command::RecordCharge { order: ORDER, charge, money: Money::new("EUR", TOTAL), is_open: false },
        );
        sim.finish();
        assert_eq!(sim.orders(), [(!is_closed).then_some(Paid); EVENTS]);
        assert_eq!(sim.sales[0].payment(ORDER).unwrap().received(), if is_closed { 0 } else { TOTAL });
    }
}

#[test]
fn buyer_has_the_basket_or_the_money_wherever_the_logs_end() {
    // The other events have not extended their holds yet, so they too can lose them.
    let mut awaiting = held(PRICES);
    awaiting.apply_ok(0, pay(0, PRICES, "sandbox"));
    for mut sim in cuts(awaiting, [|sim| sim.charge(TOTAL, &[]), |_| {}]) {
        let before = sim.orders();
        sim.resolve();
        sim.charge(TOTAL, &[]);
        let refunded: i64 = sim.settle_refunds().iter().sum();
        let valid = sim.orders().iter().filter(|it| **it == Some(Paid)).count();
        assert!([(EVENTS, 0), (0, TOTAL)].contains(&(valid, refunded)), "{valid} {refunded} {before:?}");
    }
}
