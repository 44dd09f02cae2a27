//! A season ticket that is paid through a provider: the buyer ends with every part or with its money, and never with both.

use std::collections::BTreeMap;

use domain::command::{Command, Service};
use domain::ids::{HoldId, OrderId, SaleId};
use domain::ledger::Account;
use domain::order::OrderState::{Cancelled, Paid};
use domain::price::Word;
use domain::rejection::Rejection;
use domain::sale::Due;
use domain::{ChargeName, Dispute, DisputeStage, Feature, Money, Sale};
use proto::channel::v1::PaymentState;

use super::league::{Crash, EVENTS, HOLD, League, Meddle, ORDER, PARTNER, TTL_MS, buy, payment};
use super::{CANCEL, COMMANDS, begin, confirm, crashes_at, refusal};

/// The price of each event's two places. The last event has no price list.
const PRICES: [i64; EVENTS] = [2_000, 2_000, 0];
const TOTAL: i64 = 4_000;

fn name() -> ChargeName {
    ChargeName {
        provider: Word::new("sandbox").expect("is short"),
        reference: payment(),
    }
}

fn pay(prices: [i64; EVENTS]) -> Service {
    Service::PaySeason {
        hold: HOLD,
        order: ORDER,
        parts: (0..).map(SaleId).zip(prices).collect(),
        provider: name().provider,
    }
}

fn take_back(places: &[u16]) -> Service {
    Service::TakeBack {
        order: ORDER,
        places: places.to_vec(),
    }
}

fn dispute(stage: DisputeStage) -> Service {
    Service::RecordDispute {
        order: ORDER,
        charge: name(),
        dispute: Dispute {
            stage,
            amount: TOTAL,
            fee: 0,
        },
    }
}

fn awaiting() -> League {
    let mut league = League::with_holds();
    league.must(0, pay(PRICES));
    league
}

fn paid() -> League {
    let mut league = awaiting();
    league.charge(TOTAL, &[]);
    league.finish();
    league
}

fn balance(sale: &Sale, is_meant: fn(Account) -> bool) -> i64 {
    let legs = sale.books().balances().filter(|leg| is_meant(leg.account));
    legs.map(|leg| leg.amount).sum()
}

impl League {
    /// Plans crashes, counted from the next command of a broker.
    fn plan(&mut self, crashes: &[(usize, Crash)]) {
        let sent = self.sent.len();
        self.crashes = (crashes.iter().map(|(at, crash)| (sent + at, *crash))).collect();
    }

    /// Reports the buyer's money twice, with a new leader each time.
    fn charge(&mut self, amount: i64, crashes: &[(usize, Crash)]) {
        self.plan(crashes);
        for _ in 0..2 {
            self.replace(0);
            let command = Command::RecordCharge {
                order: ORDER,
                charge: Box::new(name()),
                money: Money::new("EUR", amount),
                is_open: false,
            };
            self.must(0, command);
        }
    }

    fn told(&self) -> PaymentState {
        let told = actors::codec::payment::told(&self.sales[0], ORDER, PARTNER);
        told.expect("is known").state()
    }

    /// Lets everything come to rest, makes the refunds that are due, and returns them. Checks that the provider then has
    /// what the remaining tickets cost, and that the events owe one another nothing.
    fn refunds(&mut self) -> Vec<i64> {
        self.finish();
        self.echo();
        let mut made = BTreeMap::new();
        for due in self.sales[0].payments_due(0, usize::MAX, |_, _| true) {
            if let Due::Refund { number, money, .. } = due {
                assert_eq!(made.insert(number, money.amount), None);
                let done = Command::RecordRefund {
                    order: ORDER,
                    charge: Box::new(name()),
                    number,
                    is_done: true,
                };
                self.must(0, done);
            }
        }
        self.echo();
        assert!(!self.sales.iter().any(Sale::has_payments_due));
        let all = |is_meant| -> i64 { self.sales.iter().map(|sale| balance(sale, is_meant)).sum() };
        let worth = |sale: &Sale| sale.quote_take_back(ORDER, &[]).unwrap_or(0);
        assert_eq!(all(|it| it == Account::Seasons), 0);
        assert_eq!(
            all(|it| matches!(it, Account::Provider { .. })),
            self.sales.iter().map(worth).sum::<i64>()
        );
        made.into_values().collect()
    }
}

#[test]
fn money_buys_every_part_despite_any_crash() {
    let awaiting = awaiting();
    assert_eq!(awaiting.told(), PaymentState::Awaiting);
    for crashes in (0..COMMANDS).flat_map(crashes_at) {
        let mut league = awaiting.clone();
        league.charge(TOTAL, &crashes);
        while league.sales[0].has_seasons_due() {
            assert_eq!(league.told(), PaymentState::Closing);
            league.step();
        }
        assert_eq!(league.refunds(), [0; 0], "{crashes:?}");
        assert_eq!(league.orders(), [Some(Paid); EVENTS], "{crashes:?}");
        assert_eq!(league.told(), PaymentState::Paid);
        for sale in &league.sales {
            assert_eq!(sale.at_partner(ORDER), []);
        }
    }
}

#[test]
fn a_refusal_and_a_cancellation_refund_everything_once_despite_any_crash() {
    let (mut refusing, paid) = (awaiting(), paid());
    refusing.must(1, Command::ReleaseHold { hold: HOLD });
    for crashes in (0..COMMANDS).flat_map(crashes_at) {
        let (mut refused, mut cancelled) = (refusing.clone(), paid.clone());
        refused.charge(TOTAL, &crashes);
        begin(&mut cancelled, CANCEL, &crashes);
        for (mut league, orders) in [(refused, None), (cancelled, Some(Cancelled))] {
            assert_eq!(league.refunds(), [TOTAL], "{crashes:?}");
            assert_eq!(league.orders(), [orders; EVENTS], "{crashes:?}");
            assert_eq!(league.told(), PaymentState::Over);
        }
    }
}

#[test]
fn money_that_cannot_buy_the_season_goes_back() {
    let obstacles: [Meddle; 4] = [
        |league, _| league.pass(TTL_MS),
        |league, event| league.must(event, Command::ReleaseHold { hold: HOLD }),
        |league, event| league.must(event, Service::CancelEvent),
        |league, event| {
            league.must(event, Command::ReleaseHold { hold: HOLD });
            league.hold(event, HoldId(99));
            league.must(event, confirm(HoldId(99), OrderId(99)));
        },
    ];
    for obstacle in obstacles {
        for event in 0..EVENTS {
            let mut league = awaiting();
            obstacle(&mut league, event);
            league.charge(TOTAL, &[]);
            assert_eq!(league.refunds(), [TOTAL]);
            assert_eq!(league.orders(), [None; EVENTS]);
            assert_eq!(league.told(), PaymentState::Over);
        }
    }
}

#[test]
fn no_part_is_sold_for_another_price_than_its_hold_has() {
    let mut league = League::with_holds();
    for prices in [[1_999, 2_001, 0], [2_000, 2_001, -1], [2_000, i64::MAX, 0]] {
        let refused = league.ask(0, pay(prices));
        assert_eq!(refused, Err(Rejection::SeasonPriceDiffers));
    }
    for (prices, event) in [([2_000, 1_999, 0], 1), ([2_000, 2_000, 1], 2)] {
        let (mut league, total) = (league.clone(), prices.iter().sum());
        league.must(0, pay(prices));
        assert_eq!(league.ask(0, buy()), Err(Rejection::PaymentOpen));
        league.charge(total, &[]);
        assert_eq!(league.refunds(), [total]);
        let expected = refusal(event, Rejection::SeasonPriceDiffers);
        assert_eq!(league.season().refusal, expected);
    }
}

#[test]
fn a_part_that_goes_back_alone_is_refunded_once_despite_any_crash() {
    let ways: [(Meddle, i64); 3] = [
        (|league, event| league.must(event, take_back(&[1])), 1_000),
        (|league, event| league.must(event, take_back(&[])), 2_000),
        (
            |league, event| {
                league.must(event, Service::CancelEvent);
                league.must(event, Service::SweepOrders);
            },
            2_000,
        ),
    ];
    let paid = paid();
    for (way, amount) in ways {
        for event in 0..2 {
            for crashes in (0..2).flat_map(crashes_at) {
                let mut league = paid.clone();
                league.plan(&crashes);
                way(&mut league, event);
                league.replace(event);
                assert_eq!(league.refunds(), [amount], "{crashes:?}");
                assert_eq!(league.told(), PaymentState::Paid);
                league.must(0, CANCEL);
                assert_eq!(league.refunds(), [TOTAL - amount], "{crashes:?}");
            }
        }
    }
}

#[test]
fn a_part_that_is_taken_back_during_a_cancellation_is_not_refunded_twice() {
    let paid = paid();
    for (at, event) in (0..COMMANDS).flat_map(|at| [(at, 0), (at, 1)]) {
        for crashes in crashes_at(at) {
            let mut league = paid.clone();
            let meddle: Meddle = |league, event| _ = league.ask(event, take_back(&[0]));
            league.meddling = Some((COMMANDS + at, event, meddle));
            begin(&mut league, CANCEL, &crashes);
            assert_eq!(league.refunds().iter().sum::<i64>(), TOTAL, "{crashes:?}");
            assert_eq!(league.orders(), [Some(Cancelled); EVENTS]);
        }
    }
}

fn outside(amount: i64) -> Service {
    let refund = domain::OutsideRefund {
        reference: amount.to_string(),
        amount,
        kind: domain::OutsideKind::Refund,
        has_failed: false,
    };
    Service::RecordOutsideRefund {
        order: ORDER,
        charge: name(),
        refund,
    }
}

#[test]
fn full_outside_refund_ends_every_part_as_a_refund() {
    for crashes in (0..COMMANDS).flat_map(crashes_at) {
        let mut league = paid_at_newest_level();
        league.plan(&crashes);
        league.must(0, outside(TOTAL));
        assert_eq!(league.refunds(), [0; 0]);
        assert_eq!(league.orders(), [Some(Cancelled); EVENTS]);
        assert_eq!(league.sales[1].reversals(ORDER)[0].to_provider, PRICES[1]);
    }
}

#[test]
fn partial_outside_refunds_come_off_a_later_cancellation() {
    for amount in [500, 2_500] {
        let mut league = paid_at_newest_level();
        league.must(0, outside(100));
        league.must(0, outside(amount));
        league.finish();
        assert_eq!(league.orders(), [Some(Paid); EVENTS]);
        league.must(0, CANCEL);
        assert_eq!(league.refunds(), [TOTAL - 100 - amount]);
    }
}

#[test]
fn a_dispute_that_is_lost_at_any_step_leaves_no_ticket_and_no_refund() {
    for at in 0..COMMANDS {
        // The cancellation follows the purchase, with one command for each event.
        let moments = [at].into_iter().chain(COMMANDS..COMMANDS + EVENTS);
        for crashes in moments.flat_map(crashes_at) {
            let mut league = awaiting();
            let lose: Meddle = |league, first| {
                league.must(first, dispute(DisputeStage::Lost));
                let is_sold = league.orders()[first] == Some(Paid);
                assert!(!is_sold || league.sales[first].is_disputed(ORDER));
            };
            league.meddling = Some((at, 0, lose));
            league.charge(TOTAL, &crashes);
            assert_eq!(league.refunds(), [0; 0], "{at} {crashes:?}");
            assert!(!league.orders().contains(&Some(Paid)), "{at} {crashes:?}");
        }
    }
    let mut league = paid();
    league.must(0, dispute(DisputeStage::Open));
    assert_eq!(league.ask(0, CANCEL), Err(Rejection::OrderDisputed));
    league.must(0, dispute(DisputeStage::Lost));
    assert_eq!(league.refunds(), [0; 0]);
    assert_eq!(league.orders(), [Some(Cancelled); EVENTS]);
}

#[test]
fn a_purchase_names_a_lost_dispute_as_its_refusal() {
    let mut league = awaiting();
    league.charge(TOTAL, &[]);
    league.must(0, dispute(DisputeStage::Lost));
    league.finish();
    let disputed = refusal(0, Rejection::OrderDisputed);
    assert_eq!(league.season().refusal, disputed);
}

#[test]
fn a_trial_that_begins_again_refunds_its_part_and_in_the_first_event_all() {
    let mut league = paid();
    league.must(1, Command::ReopenSale);
    league.replace(1);
    league.finish();
    assert_eq!(league.orders(), [Some(Paid), None, Some(Paid)]);
    let left = |league: &League| league.sales[0].payment(ORDER).map(domain::Payment::left);
    assert_eq!(left(&league), Some(2_000));

    let mut league = paid();
    league.must(0, Command::ReopenSale);
    league.replace(0);
    assert_eq!(league.refunds(), [TOTAL]);
    assert_eq!(league.orders(), [None, Some(Cancelled), Some(Cancelled)]);
}

fn paid_at_newest_level() -> League {
    let mut league = paid();
    league
        .sales
        .iter_mut()
        .for_each(|sale| sale.raise_level(Feature::HIGHEST_LEVEL));
    league
}

#[test]
fn goodwill_for_a_part_is_refunded_by_the_first_event() {
    for event in 0..2 {
        let (mut league, order) = (paid_at_newest_level(), ORDER);
        league.must(
            event,
            Service::VoidTickets {
                order,
                places: vec![0],
            },
        );
        league.must(
            event,
            Service::RefundAmount {
                order,
                amount: 1_300,
            },
        );
        assert_eq!(league.refunds(), [1_300]);
        league.must(0, CANCEL);
        assert_eq!(league.refunds(), [TOTAL - 1_300]);
    }
}

#[test]
fn a_lost_dispute_reverses_voided_parts_and_is_no_refund() {
    for event in 0..2 {
        let (mut league, order) = (paid_at_newest_level(), ORDER);
        league.must(
            event,
            Service::VoidTickets {
                order,
                places: vec![],
            },
        );
        league.must(0, dispute(DisputeStage::Lost));
        assert_eq!(league.refunds(), [0; 0]);
        for sale in &league.sales {
            assert_eq!(sale.books().balances().count(), 0);
            assert_eq!(sale.case(order).map(|case| case.returned), Some(0));
        }
    }
}

#[test]
fn an_open_dispute_reaches_the_other_events_despite_any_crash() {
    let goodwill = |amount| Service::RefundAmount {
        order: ORDER,
        amount,
    };
    for (end, refunded) in [(DisputeStage::Won, 2_000), (DisputeStage::Lost, 0)] {
        for crashes in (0..EVENTS).flat_map(crashes_at) {
            let mut league = paid_at_newest_level();
            league.must(0, goodwill(100));
            assert_eq!(league.refunds(), [100]);
            league.plan(&crashes);
            let mut news = [DisputeStage::Open, end].map(dispute);
            for news in &mut news {
                if let Service::RecordDispute { dispute, .. } = news {
                    dispute.amount -= 100;
                }
            }
            let [opened, ended] = news;
            league.must(0, opened);
            league.finish();
            assert_eq!(league.ask(1, goodwill(100)), Err(Rejection::OrderDisputed));
            league.must(1, Service::CancelEvent);
            league.must(1, Service::SweepOrders);
            league.finish();
            league.must(0, ended);
            assert_eq!(league.refunds().iter().sum::<i64>(), refunded);
            let returned =
                [0, 1].map(|event| league.sales[event].case(ORDER).map(|it| it.returned));
            assert_eq!(returned, [Some(100), Some(refunded)], "{crashes:?}");
        }
    }
}
