//! Tests refunds that a provider has paid at a request which the sale lost in a restore.

use onsale_core::orders::TicketMatch;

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
        let money = onsale_core::orders::Money::new("EUR", 900);
        shop.run(Command::RecordCharge { order, charge: charge(), money, is_open: false });
        report_lost(&mut shop, order, 0, lost);
        assert_eq!((refunds_due(&shop), shop.sale.payment_counts().unmatched), (due, 0));
        assert_eq!(tickets_balance_owed(&shop, order), (0, 900 - lost, 900 - lost));
    }
}

fn match_of(shop: &Shop, order: OrderId, number: u16) -> TicketMatch {
    shop.sale.payment(order).unwrap().charges[0].lost_refund(number).unwrap().tickets
}

#[test]
fn lost_partial_refund_ends_the_tickets_that_it_fits_or_covers() {
    use TicketMatch::{Certain, Guessed};
    // The terms refund 80 % of 107.00, and no fee.
    for (lost, tickets, expected) in [
        (TICKET, 1, Guessed),
        (8_560, 1, Guessed),
        (17_120, 0, Certain),
        (TICKET + 500, 1, Guessed),
        (5_000, 2, TicketMatch::None),
    ] {
        let mut shop = Shop::new(TIERS);
        let order = shop.buy(2, "");
        report_lost(&mut shop, order, 0, lost);
        assert_eq!(tickets_balance_owed(&shop, order), (tickets, TOTAL - lost, 0), "{lost}");
        assert_eq!(match_of(&shop, order, 0), expected, "{lost}");
    }
}

#[test]
fn lost_return_is_found_under_a_tier_that_has_ended_since() {
    let mut shop = Shop::new("returns.refund_tiers = [{ before = '30 days', percent = 80 }]");
    let order = shop.buy(2, "");
    shop.now_ms += 40 * DAY_MS;
    report_lost(&mut shop, order, 0, 8_560);
    assert_eq!(tickets_balance_owed(&shop, order), (1, TOTAL - 8_560, 0));
}

#[test]
fn lost_return_spares_a_ticket_that_was_given_away() {
    let mut shop = Shop::new("transfer = 'free'");
    let order = shop.buy(2, "");
    shop.run(Service::GiveTicket { order, place: 1, holder: None });
    report_lost(&mut shop, order, 0, TICKET);
    assert_eq!(Vec::from_iter(shop.sale.tickets(order).unwrap().iter().map(|it| it.number.place)), [1]);
}

#[test]
fn lost_refund_that_fails_is_requested_again() {
    for has_dispute in [false, true] {
        let (mut shop, order) = paid_order();
        report_lost(&mut shop, order, 1, if has_dispute { 18_000 } else { TICKET });
        if has_dispute {
            lose_dispute(&mut shop, order, 4_000);
        }
        assert_eq!(refunds_due(&shop), []);
        record_result(&mut shop, order, 1, false);
        let [(number, amount)] = refunds_due(&shop)[..] else { panic!("no refund is due") };
        record_result(&mut shop, order, number, true);
        let expected = if has_dispute { (18_000, (0, 0, 0)) } else { (TICKET, (1, TICKET, 0)) };
        assert_eq!((amount, tickets_balance_owed(&shop, order)), expected);
    }
}
