//! Tests refunds that a provider has paid at a request which the sale lost in a restore.

use super::*;

/// Records a lost refund twice, to check idempotency.
fn report_lost(shop: &mut Shop, order: OrderId, number: u16, amount: i64) {
    for _ in 0..2 {
        shop.run(Service::RecordLostRefund { order, charge: *charge(), number, amount });
    }
}

#[test]
fn lost_refunds_end_the_tickets_when_nothing_is_left() {
    for amounts in [&[TOTAL][..], &[TICKET, TICKET]] {
        let (mut shop, order) = paid_order();
        for (number, amount) in (0..).zip(amounts) {
            report_lost(&mut shop, order, number, *amount);
        }
        assert_eq!(tickets_balance_owed(&shop, order), (0, 0, 0));
        assert_eq!(shop.sale.ledger().balances().count(), 0);
    }
}

#[test]
fn cancellation_pays_what_lost_refunds_left_under_an_unused_number() {
    for is_cancelled_first in [true, false] {
        let (mut shop, order) = paid_order();
        if is_cancelled_first {
            cancel_event(&mut shop);
        }
        report_lost(&mut shop, order, 0, 5_000);
        report_lost(&mut shop, order, 1, 3_000);
        if !is_cancelled_first {
            cancel_event(&mut shop);
        }
        assert_eq!(refunds_due(&shop), [(2, 14_000)]);
        record_result(&mut shop, order, 2, true);
        assert_eq!(shop.sale.ledger().balances().count(), 0);
        assert!(shop.sale.payment(order).unwrap().is_closed_and_repaid());
    }
}

#[test]
fn lost_refund_counts_towards_the_refund_that_reuses_its_number() {
    for (lost, due, tickets) in
        [(1_000, vec![(1, 2_000)], 2), (3_000, vec![], 2), (5_000, vec![], 2), (TOTAL, vec![], 0)]
    {
        let (mut shop, order) = paid_order();
        goodwill(&mut shop, order, 3_000).unwrap();
        report_lost(&mut shop, order, 0, lost);
        assert_eq!(refunds_due(&shop), due, "{lost}");
        assert_eq!(tickets_balance_owed(&shop, order), (tickets, TOTAL - lost, (3_000 - lost).max(0)));
    }
}

#[test]
fn lost_refund_comes_off_what_a_lost_dispute_leaves() {
    // The dispute skips number 0, and its rest is due under number 1.
    for number in 0..3 {
        let (mut shop, order) = paid_order();
        lose_dispute(&mut shop, order, 4_000);
        assert_eq!(refunds_due(&shop), [(1, 18_000)]);
        report_lost(&mut shop, order, number, 3_000);
        assert_eq!(refunds_due(&shop), [(number.max(1) + 1, 15_000)]);
    }
}

#[test]
fn stale_report_does_not_revive_a_failed_refund() {
    let (mut shop, order) = paid_order();
    goodwill(&mut shop, order, 3_000).unwrap();
    record_result(&mut shop, order, 0, false);
    report_lost(&mut shop, order, 0, 3_000);
    assert_eq!(refunds_due(&shop), [(1, 3_000)]);
}

#[test]
fn lost_refund_replaces_what_staff_have_recorded_for_it() {
    let (mut shop, order) = paid_order();
    record_manual(&mut shop, order, 3_000, true).unwrap();
    report_lost(&mut shop, order, 0, 3_000);
    assert_eq!(tickets_balance_owed(&shop, order), (2, 19_000, 0));
}

#[test]
fn lost_order_is_refunded_only_what_its_lost_refund_left() {
    for (lost, due) in [(900, vec![]), (400, vec![(1, 500)])] {
        let (mut shop, order) = (Shop::new(""), OrderId(77));
        let money = onsale_domain::Money::new("EUR", 900);
        shop.run(Command::RecordCharge { order, charge: charge(), money, is_open: false });
        report_lost(&mut shop, order, 0, lost);
        assert_eq!((refunds_due(&shop), shop.sale.payment_counts().unmatched), (due, 0));
        assert_eq!(tickets_balance_owed(&shop, order), (0, 900 - lost, 900 - lost));
    }
}
