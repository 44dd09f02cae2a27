//! Tests the money that is owed after leases to offline box offices, payouts and open disputes.
//!
//! A *lease* is an order that assigns seats to a box office, which sells them offline and reports its sales later.
//! *Goodwill* is a refund that leaves the tickets valid. A *premium* is the part of a resale price above face value,
//! and a price list's `step` is its rounding increment. `shares` lists the nonzero ledger balances, except those of
//! providers, the bank and vouchers. A `level` is the version of the log's rules; older levels keep their old results
//! so that old logs replay. `TakeBack` is a refund by staff, regardless of the policy.
//!
//! Amounts are in cents. A ticket's face value is 10,700, so a resale at 20,000 makes a profit of 9,300.

use super::*;

const LEASE: OrderId = OrderId(900);

fn lease(shop: &mut Shop) -> Result<(), Rejection> {
    let seats = vec![SeatRun { section: 0, first: 0, count: 8 }];
    shop.apply(Service::LeaseSeats { order: LEASE, seats, until_ms: START_MS + DAY_MS })
}

fn settle(shop: &mut Shop, creditor: Creditor, amount: i64) -> Result<(), Rejection> {
    shop.apply(Service::SettleDebts { debts: vec![(creditor, amount)] })
}

#[test]
fn offline_sales_that_are_reported_too_late_are_owed_once() {
    // Two of the three sales are reported after the cancellation, and repeatedly. Each is refunded once.
    for (level, owed) in [(2, 0), (3, 3 * 10_700)] {
        let (mut shop, order) = (Shop::at_level(level, PRICES, PARTIES), LEASE);
        let report = |sold: &[u16]| Service::ReportLease { order, sold: sold.into(), is_last: false };
        lease(&mut shop).unwrap();
        shop.run(report(&[0]));
        cancel_event(&mut shop);
        for _ in 0..2 {
            shop.run(report(&[0, 1, 1, 5]));
            assert_eq!(shop.sale.debt(Creditor::Buyer { order }), owed);
            assert_eq!(shares(&shop), []);
        }
    }
}

#[test]
fn lease_ends_when_entry_ends() {
    let policy = format!("{PARTIES}entry = {{ until = 2026-09-04T19:00:00Z }}");
    for (level, lasts_ms) in [(2, DAY_MS), (3, 3_600_000)] {
        let mut shop = Shop::at_level(level, PRICES, &policy);
        lease(&mut shop).unwrap();
        let until_ms = shop.sale.lease(LEASE).unwrap().until_ms;
        assert_eq!(until_ms, START_MS + lasts_ms);
    }
}

#[test]
fn a_restricted_type_is_not_leased() {
    for (condition, reason) in [
        ("members = 'club'", TicketTypeForOthers { ticket_type: 0 }),
        ("codes = ['PRESS']", TicketTypeForOthers { ticket_type: 0 }),
        ("from = 2026-09-01T00:00:00Z", TicketTypeNotOnSale { ticket_type: 0 }),
    ] {
        let prices = PRICES.replace("type = {", &format!("type = {{ {condition},"));
        for (level, outcome) in [(2, Ok(())), (3, Err(reason))] {
            assert_eq!(lease(&mut Shop::at_level(level, &prices, PARTIES)), outcome);
        }
    }
}

#[test]
fn a_members_ticket_is_not_resold() {
    let prices = PRICES.replace("type = {", "type = { members = 'club',");
    let mut shop = Shop::at_level(2, &prices, PARTIES);
    lease(&mut shop).unwrap();
    shop.run(Service::ReportLease { order: LEASE, sold: vec![0, 1], is_last: true });
    // Level 2 still allows the resale.
    resell(&mut shop, LEASE, 100).unwrap();
    shop.sale.raise_level(NEWEST_LEVEL);
    assert_eq!(resell(&mut shop, LEASE, 100), Err(TicketTypeForOthers { ticket_type: 0 }));
}

#[test]
fn a_profit_that_a_transfer_paid_is_not_posted_again() {
    let mut shop = Shop::new(PARTIES);
    let [paid, waiting] = [(); 2].map(|()| {
        let order = shop.buy(1, "");
        resell(&mut shop, order, 20_000).unwrap();
        assert_eq!(shop.sale.reversals(order)[0].resale_profit, Some(9_300));
        Creditor::Reseller { order }
    });
    shop.run(Service::RecordTransfer { reference: "bank".into(), transfer: Transfer::ResaleProfitPaid, amount: 9_300 });
    settle(&mut shop, paid, 9_300).unwrap();
    assert_eq!(shop.sale.profit_owed(), 9_300);
    settle(&mut shop, waiting, 9_300).unwrap();
    assert_eq!((shop.sale.profit_owed(), shop.sale.debts().count()), (0, 0));
}

#[test]
fn vouchers_and_partial_payouts_follow_the_step() {
    let mut shop = Shop::at_level(2, &format!("step = 0.5\n{PRICES}"), "");
    sell_voucher(&mut shop, 7, 1_023).unwrap();
    shop.sale.raise_level(NEWEST_LEVEL);
    assert!(sell_voucher(&mut shop, 8, 1_023).is_err());
    cancel_event(&mut shop);
    // A partial payout must be a multiple of 50 cents, but the final one may be any remainder.
    for (amount, is_paid) in [(123, false), (150, true), (873, true)] {
        let payout = settle(&mut shop, Creditor::Voucher { key: 7 }, amount);
        assert_eq!(payout.is_ok(), is_paid);
    }
}

#[test]
fn dispute_blocks_and_ends_a_ticket_of_which_only_the_premium_is_left() {
    let mut shop = Shop::at_level(NEWEST_LEVEL, PRICES, "transfer = 'free'");
    let seller = shop.buy(1, "");
    let order = resell(&mut shop, seller, 20_000).unwrap();
    let max = shop.sale.refundable(order).unwrap();
    goodwill(&mut shop, order, max - 1_000).unwrap();
    assert_eq!(shop.sale.funds(order), []);
    record_dispute(&mut shop, order, DisputeStage::Open, 1_000);
    assert!(shop.sale.is_disputed(order));
    lose_dispute(&mut shop, order, 200);
    assert!(shop.sale.tickets(order).is_err());
    // The buyer is owed the 20,000 paid, less the 200 charged back. That includes the goodwill, which is still unpaid.
    assert_eq!(shop.sale.payment(order).unwrap().charges[0].owed(), 19_800);
}

#[test]
fn partial_dispute_strands_no_premium_of_an_ended_order() {
    for (level, stranded) in [(3, 9_100), (4, 0)] {
        let mut shop = Shop::at_level(level, PRICES, "transfer = 'free'");
        let seller = shop.buy(1, "");
        let order = resell(&mut shop, seller, 20_000).unwrap();
        resell(&mut shop, order, 10_700).unwrap();
        // The face value is still owed for the second resale, so only 200 of the premium are disputed.
        lose_dispute(&mut shop, order, 10_900);
        cancel_event(&mut shop);
        let owed = shop.sale.payment(order).unwrap().charges[0].owed();
        assert_eq!((shop.sale.profit_owed(), owed), (stranded, 9_100 - stranded));
    }
}

#[test]
fn open_dispute_rejects_a_staff_refund_and_defers_a_cancellation_refund() {
    for (level, outcome, on_hold) in [(2, Ok(()), None), (3, Err(OrderDisputed), Some(11_000))] {
        let mut shop = Shop::at_level(level, PRICES, "");
        let order = shop.buy(1, "");
        record_dispute(&mut shop, order, DisputeStage::Open, 11_000);
        assert_eq!(shop.sale.quote_take_back(order, &[]).map(drop), outcome);
        let places = vec![];
        assert_eq!(shop.apply(Service::TakeBack { order, places }), outcome);
        cancel_event(&mut shop);
        let deferred = shop.sale.reversals(order).first().map(|it| it.on_hold);
        assert_eq!(deferred, on_hold);
    }
}
