//! Tests season tickets that are paid through a provider. The buyer ends up with either every event's part or a refund,
//! never both.
//!
//! A *part* is the ticket's order in one event. Event 0 takes the whole payment and coordinates the two-phase commit.
//! The first argument of `apply` and `apply_ok` is the event. An *outside refund* is made directly at the provider, and
//! `[0; 0]` is an empty list of refunds.

use std::collections::BTreeMap;

use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::order::OrderState::{Cancelled, Paid};
use onsale_core::orders::{ChargeName, Dispute, DisputeStage, Money, TicketMatch};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::money::ledger::Account;
use onsale_domain::orders::PaymentTask;
use onsale_proto::channel::v1::PaymentState;

use super::simulation::{Crash, EVENTS, HOLD, Interference, ORDER, PARTNER, Simulation, TTL_MS, buy, payment};
use super::{CANCEL, begin, commands, confirm, crashes_at, refusal};

/// The price of each event's two places. The last event has no price list.
const PRICES: [i64; EVENTS] = [2_000, 2_000, 0];
pub(super) const TOTAL: i64 = 4_000;

pub(super) fn charge_name() -> ChargeName {
    ChargeName { provider: ShortString::new("sandbox").expect("is short"), reference: payment() }
}

fn pay(prices: [i64; EVENTS]) -> Service {
    Service::PaySeason {
        hold: HOLD,
        order: ORDER,
        parts: (0..).map(SaleId).zip(prices).collect(),
        provider: charge_name().provider,
    }
}

/// Returns the organiser's command that cancels and refunds these tickets, or all of the part's if none is given.
pub(super) fn take_back(places: &[u16]) -> Service {
    Service::TakeBack { order: ORDER, places: places.to_vec() }
}

pub(super) fn dispute(stage: DisputeStage) -> Service {
    Service::RecordDispute { order: ORDER, charge: charge_name(), dispute: Dispute { stage, amount: TOTAL, fee: 0 } }
}

pub(super) fn awaiting_payment(level: u32) -> Simulation {
    let mut sim = Simulation::with_holds(level);
    sim.apply_ok(0, pay(PRICES));
    sim
}

pub(super) fn paid(level: u32) -> Simulation {
    let mut sim = awaiting_payment(level);
    sim.charge(TOTAL, &[]);
    sim.finish();
    sim
}

fn balance(sale: &Sale, filter: fn(Account) -> bool) -> i64 {
    let legs = sale.ledger().balances().filter(|leg| filter(leg.account));
    legs.map(|leg| leg.amount).sum()
}

impl Simulation {
    /// Records the buyer's charge twice, with a new leader each time.
    pub(super) fn charge(&mut self, amount: i64, crashes: &[(usize, Crash)]) {
        self.schedule_crashes(crashes);
        for _ in 0..2 {
            self.fail_over(0);
            let command = Command::RecordCharge {
                order: ORDER,
                charge: Box::new(charge_name()),
                money: Money::new("EUR", amount),
                is_open: false,
            };
            self.apply_ok(0, command);
        }
    }

    /// Records a refund that only the provider knows. Returns how it was matched, unless it had been requested again.
    pub(super) fn report_lost_refund(&mut self, number: u16, amount: i64) -> Option<TicketMatch> {
        for _ in 0..2 {
            self.apply_ok(0, Service::RecordLostRefund { order: ORDER, charge: charge_name(), number, amount });
        }
        self.sales[0].payment(ORDER).unwrap().charges[0].lost_refund(number).map(|it| it.tickets)
    }

    pub(super) fn payment_state(&self) -> PaymentState {
        let status = onsale_actors::codec::payment::status(&self.sales[0], ORDER, PARTNER);
        status.unwrap().state()
    }

    /// Finishes all rounds, makes the refunds that are due, and returns their amounts. Checks that the provider's
    /// balance equals the value of the remaining tickets, and that the events owe one another nothing.
    pub(super) fn settle_refunds(&mut self) -> Vec<i64> {
        self.finish();
        self.assert_replay_is_harmless();
        let mut refunds = BTreeMap::new();
        for due in self.sales[0].payments_due(0, usize::MAX, |_, _| true) {
            if let PaymentTask::Refund { number, money, .. } = due {
                assert_eq!(refunds.insert(number, money.amount), None);
                let done =
                    Command::RecordRefund { order: ORDER, charge: Box::new(charge_name()), number, is_done: true };
                self.apply_ok(0, done);
            }
        }
        self.assert_replay_is_harmless();
        assert!(!self.sales.iter().any(Sale::has_payments_due));
        let total = |filter| -> i64 { self.sales.iter().map(|sale| balance(sale, filter)).sum() };
        let worth = |sale: &Sale| sale.quote_take_back(ORDER, &[]).map_or(0, |it| it.refund);
        assert_eq!(total(|it| it == Account::Clearing), 0);
        assert_eq!(total(|it| matches!(it, Account::Held { .. })), self.sales.iter().map(worth).sum::<i64>());
        refunds.into_values().collect()
    }
}

fn payment_buys_every_part_despite_any_crash(level: u32) {
    let awaiting = awaiting_payment(level);
    assert_eq!(awaiting.payment_state(), PaymentState::Awaiting);
    for crashes in (0..commands(level)).flat_map(crashes_at) {
        let mut sim = awaiting.clone();
        sim.charge(TOTAL, &crashes);
        while sim.sales[0].has_seasons_due() {
            assert_eq!(sim.payment_state(), PaymentState::Closing);
            sim.step();
        }
        assert_eq!(sim.settle_refunds(), [0; 0], "{crashes:?}");
        assert_eq!(sim.orders(), [Some(Paid); EVENTS], "{crashes:?}");
        assert_eq!(sim.payment_state(), PaymentState::Paid);
        // The provider took the money, so the partner has collected none.
        for sale in &sim.sales {
            assert_eq!(sale.partner_cash_flows(ORDER), []);
        }
    }
}

fn a_refusal_and_a_cancellation_refund_everything_once_despite_any_crash(level: u32) {
    let (mut refusing, paid) = (awaiting_payment(level), paid(level));
    refusing.apply_ok(1, Command::ReleaseHold { hold: HOLD });
    for crashes in (0..commands(level)).flat_map(crashes_at) {
        let (mut refused, mut cancelled) = (refusing.clone(), paid.clone());
        refused.charge(TOTAL, &crashes);
        begin(&mut cancelled, CANCEL, &crashes);
        for (mut sim, orders) in [(refused, None), (cancelled, Some(Cancelled))] {
            assert_eq!(sim.settle_refunds(), [TOTAL], "{crashes:?}");
            assert_eq!(sim.orders(), [orders; EVENTS], "{crashes:?}");
            assert_eq!(sim.payment_state(), PaymentState::Over);
        }
    }
}

fn payment_for_an_unavailable_season_is_refunded(level: u32) {
    let obstacles: [Interference; 4] = [
        |sim, _| sim.advance(TTL_MS),
        |sim, event| sim.apply_ok(event, Command::ReleaseHold { hold: HOLD }),
        |sim, event| sim.apply_ok(event, Service::CancelEvent),
        |sim, event| {
            sim.apply_ok(event, Command::ReleaseHold { hold: HOLD });
            sim.hold(event, HoldId(99));
            sim.apply_ok(event, confirm(HoldId(99), OrderId(99)));
        },
    ];
    for obstacle in obstacles {
        for event in 0..EVENTS {
            let mut sim = awaiting_payment(level);
            obstacle(&mut sim, event);
            sim.charge(TOTAL, &[]);
            assert_eq!(sim.settle_refunds(), [TOTAL]);
            assert_eq!(sim.orders(), [None; EVENTS]);
            assert_eq!(sim.payment_state(), PaymentState::Over);
        }
    }
}

fn each_part_must_match_the_price_of_its_hold(level: u32) {
    let mut sim = Simulation::with_holds(level);
    // Event 0 rejects a wrong price of its own, a negative one and an overflow at once.
    for prices in [[1_999, 2_001, 0], [2_000, 2_001, -1], [2_000, i64::MAX, 0]] {
        let refused = sim.apply(0, pay(prices));
        assert_eq!(refused, Err(Rejection::SeasonPriceDiffers));
    }
    // Another event's wrong price is found only after payment, which is then refunded.
    for (prices, event) in [([2_000, 1_999, 0], 1), ([2_000, 2_000, 1], 2)] {
        let (mut sim, total) = (sim.clone(), prices.iter().sum());
        sim.apply_ok(0, pay(prices));
        assert_eq!(sim.apply(0, buy()), Err(Rejection::PaymentOpen));
        sim.charge(total, &[]);
        assert_eq!(sim.settle_refunds(), [total]);
        let expected = refusal(event, Rejection::SeasonPriceDiffers);
        assert_eq!(sim.season().refusal, expected);
    }
}

fn single_returned_part_is_refunded_once_despite_any_crash(level: u32) {
    let cases: [(Interference, i64); 3] = [
        (|sim, event| sim.apply_ok(event, take_back(&[1])), 1_000),
        (|sim, event| sim.apply_ok(event, take_back(&[])), 2_000),
        (
            |sim, event| {
                sim.apply_ok(event, Service::CancelEvent);
                sim.apply_ok(event, Service::SweepOrders);
            },
            2_000,
        ),
    ];
    let paid = paid(level);
    for (return_part, amount) in cases {
        for event in 0..2 {
            for crashes in (0..2).flat_map(crashes_at) {
                let mut sim = paid.clone();
                sim.schedule_crashes(&crashes);
                return_part(&mut sim, event);
                sim.fail_over(event);
                assert_eq!(sim.settle_refunds(), [amount], "{crashes:?}");
                assert_eq!(sim.payment_state(), PaymentState::Paid);
                sim.apply_ok(0, CANCEL);
                assert_eq!(sim.settle_refunds(), [TOTAL - amount], "{crashes:?}");
            }
        }
    }
}

fn a_part_that_is_taken_back_during_a_cancellation_is_not_refunded_twice(level: u32) {
    let paid = paid(level);
    for (at, event) in (0..commands(level)).flat_map(|at| [(at, 0), (at, 1)]) {
        for crashes in crashes_at(at) {
            let mut sim = paid.clone();
            let interfere: Interference = |sim, event| _ = sim.apply(event, take_back(&[0]));
            // The purchase has already used the first command numbers.
            sim.interference = Some((commands(level) + at, event, interfere));
            begin(&mut sim, CANCEL, &crashes);
            let refunded: i64 = sim.settle_refunds().iter().sum();
            assert_eq!(refunded, TOTAL, "{crashes:?}");
            assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
        }
    }
}

fn outside_refund(amount: i64) -> Service {
    let refund = onsale_core::orders::OutsideRefund {
        reference: amount.to_string(),
        amount,
        kind: onsale_core::orders::OutsideKind::Refund,
        has_failed: false,
    };
    Service::RecordOutsideRefund { order: ORDER, charge: charge_name(), refund }
}

fn full_outside_refund_ends_every_part_as_a_refund(level: u32) {
    for crashes in (0..commands(level)).flat_map(crashes_at) {
        let mut sim = paid_before_upgrade(level);
        sim.schedule_crashes(&crashes);
        sim.apply_ok(0, outside_refund(TOTAL));
        assert_eq!(sim.settle_refunds(), [0; 0]);
        assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
        assert_eq!(sim.sales[1].reversals(ORDER)[0].to_provider, PRICES[1]);
    }
}

fn partial_outside_refunds_come_off_a_later_cancellation(level: u32) {
    for amount in [500, 2_500] {
        let mut sim = paid_before_upgrade(level);
        sim.apply_ok(0, outside_refund(100));
        sim.apply_ok(0, outside_refund(amount));
        sim.finish();
        assert_eq!(sim.orders(), [Some(Paid); EVENTS]);
        sim.apply_ok(0, CANCEL);
        assert_eq!(sim.settle_refunds(), [TOTAL - 100 - amount]);
    }
}

fn a_dispute_that_is_lost_at_any_step_leaves_no_ticket_and_no_refund(level: u32) {
    for at in 0..commands(level) {
        // The cancellation follows the purchase, with one command for each event.
        let positions = [at].into_iter().chain(commands(level)..commands(level) + EVENTS);
        for crashes in positions.flat_map(crashes_at) {
            let mut sim = awaiting_payment(level);
            let lose: Interference = |sim, first| {
                sim.apply_ok(first, dispute(DisputeStage::Lost));
                let is_sold = sim.orders()[first] == Some(Paid);
                assert!(!is_sold || sim.sales[first].is_disputed(ORDER));
            };
            sim.interference = Some((at, 0, lose));
            sim.charge(TOTAL, &crashes);
            assert_eq!(sim.settle_refunds(), [0; 0], "{at} {crashes:?}");
            assert!(!sim.orders().contains(&Some(Paid)), "{at} {crashes:?}");
        }
    }
    let mut sim = paid(level);
    sim.apply_ok(0, dispute(DisputeStage::Open));
    assert_eq!(sim.apply(0, CANCEL), Err(Rejection::OrderDisputed));
    sim.apply_ok(0, dispute(DisputeStage::Lost));
    assert_eq!(sim.settle_refunds(), [0; 0]);
    assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
}

fn a_purchase_names_a_lost_dispute_as_its_refusal(level: u32) {
    let mut sim = awaiting_payment(level);
    sim.charge(TOTAL, &[]);
    sim.apply_ok(0, dispute(DisputeStage::Lost));
    sim.finish();
    let disputed = refusal(0, Rejection::OrderDisputed);
    assert_eq!(sim.season().refusal, disputed);
}

fn resetting_a_test_sale_refunds_its_part_or_everything_if_it_coordinates(level: u32) {
    let mut sim = paid(level);
    sim.apply_ok(1, Command::ReopenSale);
    sim.fail_over(1);
    sim.finish();
    assert_eq!(sim.orders(), [Some(Paid), None, Some(Paid)]);
    let left = |sim: &Simulation| sim.sales[0].payment(ORDER).map(onsale_core::orders::Payment::refundable);
    assert_eq!(left(&sim), Some(2_000));

    let mut sim = paid(level);
    sim.apply_ok(0, Command::ReopenSale);
    sim.fail_over(0);
    assert_eq!(sim.settle_refunds(), [TOTAL]);
    assert_eq!(sim.orders(), [None, Some(Cancelled), Some(Cancelled)]);
}

/// Returns a ticket from the first release with season tickets, in events that now pass disputes on.
fn paid_before_upgrade(level: u32) -> Simulation {
    let mut sim = paid(super::LEGACY);
    for sale in &mut sim.sales {
        sale.raise_level(level.max(Feature::SeasonDisputes.level()));
    }
    sim
}

fn goodwill_for_a_part_is_refunded_by_the_first_event(level: u32) {
    for event in 0..2 {
        let (mut sim, order) = (paid_before_upgrade(level), ORDER);
        let (places, amount) = (vec![0], 1_300);
        sim.apply_ok(event, Service::VoidTickets { order, places });
        sim.apply_ok(event, Service::RefundAmount { order, amount, refuses_repeat: false });
        assert_eq!(sim.settle_refunds(), [1_300]);
        sim.apply_ok(0, CANCEL);
        assert_eq!(sim.settle_refunds(), [TOTAL - 1_300]);
    }
}

fn lost_dispute_reverses_voided_parts_without_a_refund(level: u32) {
    for event in 0..2 {
        let (mut sim, order) = (paid_before_upgrade(level), ORDER);
        let places = Vec::new();
        sim.apply_ok(event, Service::VoidTickets { order, places });
        sim.apply_ok(0, dispute(DisputeStage::Lost));
        assert_eq!(sim.settle_refunds(), [0; 0]);
        for sale in &sim.sales {
            assert_eq!(sale.ledger().balances().count(), 0);
            assert_eq!(sale.after_sale_record(order).map(|record| record.returned), Some(0));
        }
    }
}

fn an_open_dispute_reaches_the_other_events_despite_any_crash(level: u32) {
    let goodwill = |amount| Service::RefundAmount { order: ORDER, amount, refuses_repeat: false };
    for (end, refunded) in [(DisputeStage::Won, 2_000), (DisputeStage::Lost, 0)] {
        for crashes in (0..EVENTS).flat_map(crashes_at) {
            let mut sim = paid_before_upgrade(level);
            sim.apply_ok(0, goodwill(100));
            assert_eq!(sim.settle_refunds(), [100]);
            sim.schedule_crashes(&crashes);
            // The buyer disputes what is left after the goodwill refund of 100.
            let mut updates = [DisputeStage::Open, end].map(dispute);
            for update in &mut updates {
                if let Service::RecordDispute { dispute, .. } = update {
                    dispute.amount -= 100;
                }
            }
            let [opened, ended] = updates;
            sim.apply_ok(0, opened);
            sim.finish();
            // Event 1 now refuses refunds. Cancelling it refunds its part only if the organiser wins the dispute.
            assert_eq!(sim.apply(1, goodwill(100)), Err(Rejection::OrderDisputed));
            sim.apply_ok(1, Service::CancelEvent);
            sim.apply_ok(1, Service::SweepOrders);
            sim.finish();
            sim.apply_ok(0, ended);
            assert_eq!(sim.settle_refunds().iter().sum::<i64>(), refunded);
            let returned = [0, 1].map(|event| sim.sales[event].after_sale_record(ORDER).map(|it| it.returned));
            assert_eq!(returned, [Some(100), Some(refunded)], "{crashes:?}");
        }
    }
}

#[test]
fn lost_dispute_replaces_every_unpaid_refund_of_a_part() {
    let goodwill = |amount| Service::RefundAmount { order: ORDER, amount, refuses_repeat: false };
    for is_reported in [false, true] {
        let mut sim = paid(onsale_core::features::Feature::HIGHEST_LEVEL);
        sim.apply_ok(0, goodwill(100));
        sim.apply_ok(1, goodwill(200));
        assert_eq!(sim.settle_refunds().iter().sum::<i64>(), 300);
        sim.apply_ok(1, goodwill(400));
        if is_reported {
            sim.finish();
        }
        let dispute = Dispute { stage: DisputeStage::Lost, amount: TOTAL - 300, fee: 0 };
        sim.apply_ok(0, Service::RecordDispute { order: ORDER, charge: charge_name(), dispute });
        sim.fail_over(0);
        assert_eq!(sim.settle_refunds(), [0; 0]);
        sim.resolve();
        let returned = [0, 1].map(|event| sim.sales[event].after_sale_record(ORDER).map(|it| it.returned));
        assert_eq!(returned, [Some(100), Some(200)], "{is_reported}");
    }
}

at_both_levels! {
    payment_buys_every_part_despite_any_crash
    a_refusal_and_a_cancellation_refund_everything_once_despite_any_crash
    payment_for_an_unavailable_season_is_refunded
    each_part_must_match_the_price_of_its_hold
    single_returned_part_is_refunded_once_despite_any_crash
    a_part_that_is_taken_back_during_a_cancellation_is_not_refunded_twice
    full_outside_refund_ends_every_part_as_a_refund
    partial_outside_refunds_come_off_a_later_cancellation
    a_dispute_that_is_lost_at_any_step_leaves_no_ticket_and_no_refund
    a_purchase_names_a_lost_dispute_as_its_refusal
    resetting_a_test_sale_refunds_its_part_or_everything_if_it_coordinates
    goodwill_for_a_part_is_refunded_by_the_first_event
    lost_dispute_reverses_voided_parts_without_a_refund
    an_open_dispute_reaches_the_other_events_despite_any_crash
}
