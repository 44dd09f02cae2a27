//! Tests disputes that are lost for a part of a payment of 220.00, after its tickets were used.

use onsale_core::features::Feature;
use onsale_core::orders::{OutsideKind, OutsideRefund};

use super::*;

fn attended(level: u32) -> (Shop, OrderId) {
    let mut shop = Shop::at_level(level, PRICES, PARTIES);
    let order = shop.buy(2, "");
    shop.run(Service::RecordScan { ticket: FIRST, generation: 0, scan: Scan { id: 1, ..Scan::default() } });
    (shop, order)
}

fn at_provider(shop: &Shop) -> i64 {
    let balances = shop.sale.ledger().balances();
    balances.filter(|leg| leg.account.custodian().is_some()).map(|leg| leg.amount).sum()
}

#[test]
fn rest_of_a_used_order_is_kept() {
    for (level, owed, kept) in [(Feature::PartialDisputes.level() - 1, 20_000, 0), (NEWEST_LEVEL, 0, 20_000)] {
        let (mut shop, order) = attended(level);
        record_dispute(&mut shop, order, DisputeStage::Open, 22_000);
        for _ in 0..2 {
            lose_dispute(&mut shop, order, 2_000);
        }
        assert_eq!((shop.owed(order), at_provider(&shop)), (owed, kept));
        assert_eq!(shop.sale.valid_ticket(TicketNumber { place: 1, ..FIRST }, 0).is_ok(), kept > 0);
    }
}

#[test]
fn rest_is_kept_after_the_start_without_any_scan() {
    let mut shop = Shop::new("");
    let order = shop.buy(2, "");
    shop.now_ms = START_MS + 30 * DAY_MS;
    lose_dispute(&mut shop, order, 2_000);
    assert_eq!((shop.owed(order), total(&shop, order)), (0, 20_000));
}

#[test]
fn small_dispute_is_no_way_around_the_refund_terms() {
    for (terms, owed) in [
        ("refund_tiers = []", 0),
        ("never = 'adult'", 0),
        ("refund_tiers = { before = 0, percent = 50 }", 0),
        ("refund_tiers = { before = '90 days' }", 0),
        ("refund_tiers = { before = 0 }", 20_000),
    ] {
        let mut shop = Shop::new(&format!("[returns]\n{terms}"));
        let order = shop.buy(2, "");
        lose_dispute(&mut shop, order, 2_000);
        assert_eq!((shop.owed(order), shop.sale.valid_ticket(FIRST, 0).is_ok()), (owed, owed == 0), "{terms}");
    }
}

#[test]
fn later_cancellation_refunds_only_the_rest() {
    let (mut shop, order) = attended(NEWEST_LEVEL);
    lose_dispute(&mut shop, order, 2_000);
    goodwill(&mut shop, order, 1_000).unwrap();
    cancel_event(&mut shop);
    assert_eq!((shop.owed(order), shares(&shop)), (20_000, vec![]));
}

#[test]
fn dispute_replaces_an_unpaid_refund_first() {
    for (lost, owed, price) in [(2_000, 9_000, 11_000), (11_000, 0, 11_000), (12_000, 0, 10_000)] {
        let (mut shop, order) = attended(NEWEST_LEVEL);
        shop.refund(order, &[1]).unwrap();
        lose_dispute(&mut shop, order, lost);
        assert_eq!((shop.owed(order), total(&shop, order)), (owed, price));
    }
}

#[test]
fn money_that_is_also_reported_as_a_reversal_counts_once() {
    for is_reversal_first in [false, true] {
        let (mut shop, order) = attended(NEWEST_LEVEL);
        for is_reversal in [is_reversal_first, !is_reversal_first] {
            if is_reversal {
                let refund = OutsideRefund {
                    reference: "r".into(),
                    amount: 2_000,
                    kind: OutsideKind::Reversal,
                    has_failed: false,
                };
                shop.run(Service::RecordOutsideRefund { order, charge: *charge(), refund });
            } else {
                lose_dispute(&mut shop, order, 2_000);
            }
        }
        assert_eq!((shop.owed(order), total(&shop, order), at_provider(&shop)), (0, 20_000, 20_000));
    }
}

#[test]
fn late_win_brings_the_money_back() {
    let (mut shop, order) = attended(NEWEST_LEVEL);
    lose_dispute(&mut shop, order, 2_000);
    record_dispute(&mut shop, order, DisputeStage::Won, 2_000);
    assert_eq!((shop.owed(order), at_provider(&shop)), (0, 22_000));
}

#[test]
fn dispute_of_the_whole_payment_cancels_used_tickets() {
    let (mut shop, order) = attended(NEWEST_LEVEL);
    lose_dispute(&mut shop, order, 22_000);
    assert!(shop.sale.valid_ticket(FIRST, 0).is_err());
    assert_eq!((shop.owed(order), shares(&shop)), (0, vec![]));
}
