//! Tests exchanges whose old order is lost. The buyer must end with one ticket or with the money, never with both.

use onsale_core::orders::Deal;

use super::*;
use crate::policy::shop::DAY_MS;

const TURNS: [[usize; 3]; 2] = [[0, 1, 2], [2, 1, 0]];
const PRICE: i64 = 10_300;

/// Returns three dates and an order that the first has sold. The logs start while its payment is open.
fn paid() -> (Dates, OrderId) {
    let mut shops = vec![open(); 3];
    let order = shops[OLD].check_out(1, "");
    let mut dates = Dates::new(shops);
    dates.shops[OLD].pay(order);
    (dates, order)
}

fn exchange(dates: &mut Dates, old: usize, order: OrderId, new: usize) {
    dates.begin(old, order, new, 0);
    dates.settle();
}

fn lose(dates: &mut Dates, events: &[usize]) {
    for &event in events {
        dates.shops[event] = dates.history[event][0].clone();
    }
}

fn report_charge(dates: &mut Dates, order: OrderId) {
    dates.shops[OLD].run(Command::RecordCharge {
        order,
        charge: charge(),
        money: Money::new("EUR", PRICE),
        is_open: false,
    });
    dates.settle();
}

#[test]
fn order_that_comes_back_is_traded_in_even_after_a_dismissal() {
    for is_dismissed in [false, true] {
        let (mut dates, order) = paid();
        exchange(&mut dates, OLD, order, NEW);
        lose(&mut dates, &[OLD]);
        dates.resolve(&TURNS[0]);
        if is_dismissed {
            let serial = dates.shops[OLD].sale.protocol().discrepancies[0].serial;
            dates.run(OLD, Service::DismissDiscrepancy { serial });
        }
        report_charge(&mut dates, order);
        assert_eq!((dates.sold(), dates.money()[1]), (vec![0, 1, 0], 0));
        assert_eq!(dates.findings(OLD), [Finding::Redone]);
    }
}

/// Loses an exchange entirely, and checks that the one after it lasts only until the first order is there.
fn check_lost_step(lost: &[usize], exchanges: impl Fn(&mut Dates, OrderId)) {
    for (turns, is_paid_first) in TURNS.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let (mut dates, order) = paid();
        exchanges(&mut dates, order);
        lose(&mut dates, lost);
        if is_paid_first {
            report_charge(&mut dates, order);
        }
        dates.resolve(&turns);
        if !is_paid_first {
            assert_eq!(dates.sold(), [0, 0, 1]);
            report_charge(&mut dates, order);
        }
        assert_eq!((dates.sold(), dates.money()[1]), (vec![1, 0, 0], 0));
        assert_eq!(dates.shops[OLD].owed(order), 0);
        assert!(matches!(dates.findings(2)[..], [Finding::Compensated { .. }]));
    }
}

#[test]
fn exchange_is_reversed_if_an_earlier_one_within_the_date_is_lost() {
    check_lost_step(&[OLD], |dates, old| {
        let (shop, places) = (&mut dates.shops[OLD], Vec::new());
        let order = shop.deal(Deal::Exchange { old, places }, 0).unwrap();
        shop.pay(order);
        exchange(dates, OLD, order, 2);
    });
}

#[test]
fn exchange_is_reversed_if_an_earlier_one_is_lost_in_both_dates() {
    check_lost_step(&[OLD, NEW], |dates, order| {
        exchange(dates, OLD, order, NEW);
        exchange(dates, NEW, NEW_ORDER, 2);
    });
}

#[test]
fn refund_of_the_lost_order_ends_the_new_tickets() {
    // The ticket may have moved on, before the loss. Its first date may have lost the middle step too.
    for (moves_on, lost) in [(false, &[OLD][..]), (true, &[OLD]), (true, &[OLD, NEW])] {
        for is_payment_lost in [false, true] {
            let (mut dates, order) = paid();
            exchange(&mut dates, OLD, order, NEW);
            if moves_on {
                exchange(&mut dates, NEW, NEW_ORDER, 2);
            }
            lose(&mut dates, lost);
            if is_payment_lost {
                dates.shops[OLD] = open();
            }
            dates.shops.iter_mut().for_each(|it| it.now_ms += DAY_MS);
            // Closed sales refund a late payment. A charge without a payment waits for staff.
            dates.shops[OLD].run(Command::CloseSale);
            dates.resolve(&TURNS[0]);
            report_charge(&mut dates, order);
            if is_payment_lost {
                assert_eq!(dates.sold().iter().sum::<u32>(), 1);
                let reference = charge().reference;
                dates.shops[OLD].run(Command::RefundCharge { order, reference });
                dates.settle();
            }
            assert_eq!(
                (dates.sold(), dates.shops[OLD].owed(order), dates.money()[1]),
                (vec![0; 3], PRICE, 0),
                "{moves_on} {lost:?} {is_payment_lost}"
            );
        }
    }
}

#[test]
fn only_a_full_refund_at_the_provider_ends_the_new_tickets() {
    for (amount, sold) in [(1_000, 1), (PRICE, 0)] {
        let (mut dates, order) = paid();
        exchange(&mut dates, OLD, order, NEW);
        dates.shops[OLD] = open();
        dates.resolve(&TURNS[0]);
        report_charge(&mut dates, order);
        dates.run(OLD, super::sources::dashboard_refund(order, amount));
        dates.settle();
        assert_eq!(dates.sold(), [0, sold, 0]);
    }
}

#[test]
fn cancelled_new_order_is_not_reported_as_kept() {
    let (mut dates, order) = paid();
    exchange(&mut dates, OLD, order, NEW);
    dates.shops[NEW].run(Service::CancelEvent);
    dates.run(NEW, Service::SweepOrders);
    dates.settle();
    dates.shops[OLD] = open();
    dates.resolve(&TURNS[0]);
    report_charge(&mut dates, order);
    dates.run(OLD, super::sources::dashboard_refund(order, PRICE));
    dates.settle();
    let peer = id(OLD);
    assert_eq!(dates.findings(NEW), [Finding::Compensated { peer }]);
}

#[test]
fn chain_with_two_lost_ends_leaves_one_ticket_wherever_the_logs_end() {
    let (mut whole, order) = paid();
    exchange(&mut whole, OLD, order, NEW);
    exchange(&mut whole, NEW, NEW_ORDER, 2);
    let last = whole.history[2].len() - 1;
    for old in 0..whole.history[OLD].len() {
        for new in 0..whole.history[NEW].len() {
            let mut dates = whole.cut(&[old, new, last]);
            dates.resolve(&TURNS[(old + new) % 2]);
            report_charge(&mut dates, order);
            let sold = dates.sold();
            assert_eq!((sold.iter().sum::<u32>(), dates.money()[1]), (1, 0), "{old} {new}: {sold:?}");
        }
    }
}
