//! Tests reversals (refunds, voids and lost disputes), and the debts that they create.
//!
//! A ticket costs 107.00 plus a fee of 3.00, and three cost 110.00 in total with the code `TRIO`. Amounts in the code
//! are in cents. A `level` is a version of the sale's logic. Some tests also pin the flawed results of level 2, because
//! old logs must replay unchanged.

mod debts;
mod invoices;
mod outside;
mod partial_disputes;
mod till;
mod walk;

use onsale_core::check_in::Scan;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Deal, Dispute, DisputeStage};
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_core::rejection::Rejection::*;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};
use onsale_domain::money::Creditor;
use onsale_domain::money::ledger::Account;
use onsale_domain::payments::slow::Transfer;

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, PRICES, START_MS, Shop, charge};
use crate::policy::test_event::{BasketItem, TestEvent, at};

const FIRST: TicketNumber = TicketNumber { order: 0, place: 0 };
/// A policy under which the platform, a seller, a referrer and a supplier all have a share in a sale.
const PARTIES: &str = r#"platform_pays = "coupon"
transfer = "free"
sellers = { partner = 1, percent = 7, kind = "point of sale" }
referrals = { code = "air", partner = 2, percent = 3 }
suppliers = { partner = 2, sections = "A", percent = 33 }
"#;
const TIERS: &str = "returns = { refund_tiers = { before = 0, percent = 80 }, exchange = { before = 0 } }";

/// Returns the nonzero balances of all accounts except those of providers, the bank and vouchers.
fn shares(shop: &Shop) -> Vec<(Account, i64)> {
    let holds_money =
        |account: Account| account.custodian().is_some() || [Account::Bank, Account::Vouchers].contains(&account);
    let balances = shop.sale.ledger().balances();
    let legs = balances.filter(|leg| !holds_money(leg.account));
    legs.map(|leg| (leg.account, leg.amount)).collect()
}

fn total(shop: &Shop, order: OrderId) -> i64 {
    shop.sale.price_of_order(order).unwrap().price.total
}

/// Returns the refunded amount from the order's after-sale record.
fn total_refunded(shop: &Shop, order: OrderId) -> i64 {
    shop.sale.after_sale_record(order).map_or(0, |record| record.returned)
}

fn buy_in_cash(shop: &mut Shop, quantity: u16, code: &str) -> OrderId {
    let (hold, order) = (shop.hold(0, quantity, code), OrderId(shop.next_id()));
    shop.run(Command::ConfirmHold { hold, order, payment: charge().reference });
    order
}

fn sell_voucher(shop: &mut Shop, key: u128, amount: i64) -> Result<(), Rejection> {
    let reference = format!("gift {key}");
    let transfer = Transfer::VoucherSold { key, provider: None };
    shop.apply(Service::RecordTransfer { reference, transfer, amount })
}

fn resell(shop: &mut Shop, order: OrderId, price: i64) -> Result<OrderId, Rejection> {
    let ticket = shop.sale.tickets(order)?[0].number;
    shop.apply(Service::OfferTicket { order, place: ticket.place, price: Some(price) })?;
    let new = shop.deal(Deal::Resale { ticket, price }, 0)?;
    Ok(pay_if_due(shop, new))
}

fn pay_if_due(shop: &mut Shop, order: OrderId) -> OrderId {
    if shop.sale.payment(order).is_some() {
        shop.pay(order);
    }
    order
}

fn refer(shop: &mut Shop, order: OrderId) -> Result<(), Rejection> {
    shop.apply(Service::DescribeOrder { order, contact: None, referral: "air".into() })
}

/// Refunds an amount while leaving the tickets valid.
fn goodwill(shop: &mut Shop, order: OrderId, amount: i64) -> Result<(), Rejection> {
    shop.apply(Service::RefundAmount { order, amount, refuses_repeat: false })
}

fn lose_dispute(shop: &mut Shop, order: OrderId, amount: i64) {
    record_dispute(shop, order, DisputeStage::Lost, amount);
}

fn record_dispute(shop: &mut Shop, order: OrderId, stage: DisputeStage, amount: i64) {
    let dispute = Dispute { stage, amount, fee: 0 };
    shop.run(Service::RecordDispute { order, charge: *charge(), dispute });
}

fn cancel_event(shop: &mut Shop) {
    shop.run(Service::CancelEvent);
    shop.run(Service::SweepOrders);
}

#[test]
fn full_refund_after_a_lost_discount_clears_all_shares() {
    // Returning one of three tickets loses the discount, so nothing is refunded. Level 2 then reports the full price of
    // the other two, although the buyer never paid it.
    for (return_level, cancel_level, price) in [(2, 2, 22_000), (2, 3, 11_000), (3, 3, 11_000)] {
        for buy in [Shop::buy, buy_in_cash] {
            let mut shop = Shop::at_level(return_level, PRICES, PARTIES);
            let order = buy(&mut shop, 3, "TRIO");
            assert_eq!(shop.refund(order, &[2]), Ok(0));
            refer(&mut shop, order).unwrap();
            shop.sale.raise_level(cancel_level);
            let earned = shop.sale.image().earnings().total;
            assert_eq!((total(&shop, order), earned), (price, price));
            cancel_event(&mut shop);
            assert_eq!(total(&shop, order), price);
            assert_eq!(total_refunded(&shop, order), 11_000);
            assert_eq!(shares(&shop).is_empty(), cancel_level == 3);
        }
    }
}

#[test]
fn a_postponement_refunds_what_the_ticket_cost() {
    for (level, refund) in [(2, 8_200), (3, 10_300)] {
        let mut shop = Shop::at_level(level, PRICES, TIERS);
        let order = shop.buy(4, "");
        shop.run(Service::PostponeEvent { starts_at_ms: START_MS + DAY_MS, answer_until_ms: START_MS });
        assert_eq!(shop.refund(order, &[0]), Ok(refund));
    }
}

#[test]
fn goodwill_keeps_the_tickets_and_is_not_refunded_twice() {
    let mut shop = Shop::new(PARTIES);
    let order = shop.buy(2, "");
    for amount in [-1, 0, 22_001] {
        assert_eq!(goodwill(&mut shop, order, amount), Err(AmountNotAllowed { most: 22_000 }));
    }
    goodwill(&mut shop, order, 2_000).unwrap();
    assert_eq!((shop.owed(order), total(&shop, order)), (2_000, 20_000));
    assert_eq!(shop.refund(order, &[1]), Ok(10_000));
    goodwill(&mut shop, order, 10_000).unwrap();
    assert!(shop.sale.valid_ticket(FIRST, 0).is_ok());
    assert_eq!(shares(&shop), []);
    // An empty list of ticket indexes refunds all remaining tickets.
    assert_eq!(shop.refund(order, &[]), Ok(0));
}

#[test]
fn retained_fee_can_be_refunded_later() {
    for level in [2, 3] {
        for buy in [Shop::buy, buy_in_cash] {
            let mut shop = Shop::at_level(level, PRICES, &format!("{PARTIES}{TIERS}"));
            let order = buy(&mut shop, 1, "TEN");
            shop.refund(order, &[]).unwrap();
            shop.sale.raise_level(NEWEST_LEVEL);
            // The buyer paid 96.30 plus the 3.00 fee, and got 80% of 96.30 back: 99.30 - 77.04 = 22.26.
            assert_eq!(shop.sale.refundable(order), Ok(2_226));
            goodwill(&mut shop, order, 1_001).unwrap();
            goodwill(&mut shop, order, 1_225).unwrap();
            assert_eq!(shares(&shop), []);
            assert_eq!(total_refunded(&shop, order), 9_930);
        }
    }
}

#[test]
fn voided_tickets_bring_no_refund_and_cost_the_platform_nothing() {
    let mut shop = Shop::new("platform_pays = \"coupon\"");
    let order = shop.buy(1, "TEN");
    shop.run(Service::VoidTickets { order, places: vec![] });
    shop.assert_posted("Organiser 1000, Tax 70, PromotionCost -1070");
    assert_eq!(shop.owed(order), 0);
    assert_eq!(shop.sale.retained_amount(order), 9_930);
    assert_eq!(shop.sale.counts().sold, 0);
}

#[test]
fn refunds_are_multiples_of_the_step() {
    let mut shop = Shop::at_level(NEWEST_LEVEL, &format!("step = \"0.50\"\n{PRICES}"), "");
    let order = shop.buy(3, "");
    assert!(goodwill(&mut shop, order, 120).is_err());
    goodwill(&mut shop, order, 100).unwrap();
    let refunds = [0, 1, 2].map(|place| shop.refund(order, &[place]).unwrap());
    assert_eq!(refunds.map(|refund| refund % 50), [0; 3]);
    assert_eq!(shop.owed(order), 33_000);
}

#[test]
fn an_occupied_place_is_not_sold_again() {
    // A place is occupied while its holder is inside the venue. The second scan is an exit.
    for (level, scans, sold) in [(2, 1, 0), (3, 1, 1), (3, 2, 0)] {
        let mut shop = Shop::at_level(level, PRICES, "");
        let order = shop.buy(2, "");
        for id in 1..=scans {
            shop.now_ms += 1;
            let scan = Scan { id, is_exit: id == 2, ..Scan::default() };
            shop.run(Service::RecordScan { ticket: FIRST, generation: 0, scan });
        }
        let mut disputed = shop.clone();
        lose_dispute(&mut disputed, order, 22_000);
        // Staff refund the whole order, regardless of the policy.
        shop.run(Service::TakeBack { order, places: vec![] });
        assert_eq!(shop.sale.counts().sold, sold);
        assert_eq!(disputed.sale.counts().sold, sold);
        shop.run(Command::ReopenSale);
        assert_eq!(shop.sale.counts().sold, 0);
    }
}

#[test]
fn disputed_money_does_not_count_as_refunded() {
    for (level, disputed, refunded) in [(2, 22_000, 22_000), (3, 22_000, 0), (3, 3_000, 19_000)] {
        for returns in 0..=2 {
            let mut shop = Shop::at_level(level, PRICES, PARTIES);
            let order = shop.buy(2, "");
            for place in 0..returns {
                shop.refund(order, &[place]).unwrap();
            }
            lose_dispute(&mut shop, order, disputed);
            assert_eq!(total_refunded(&shop, order), refunded);
            assert_eq!(shares(&shop), []);
        }
    }
}

#[test]
fn a_lost_dispute_takes_back_the_resale_profit() {
    // Reselling a 107.00 ticket for 200.00 makes a profit of 93.00.
    for (resale_level, dispute_level, profit) in [(2, 2, 9_300), (2, 3, 0), (3, 3, 0)] {
        let mut shop = Shop::at_level(resale_level, PRICES, PARTIES);
        let seller = shop.buy(1, "");
        let buyer = resell(&mut shop, seller, 20_000).unwrap();
        shop.sale.raise_level(dispute_level);
        lose_dispute(&mut shop, buyer, 20_000);
        assert_eq!(shop.sale.after_sale_record(seller).unwrap().profit, profit);
        assert_eq!(shares(&shop).iter().any(|it| it.0 == Account::Organiser), profit > 0);
    }
}

#[test]
fn a_cancellation_undoes_a_chain_of_resales() {
    for (level, refunds) in [(2, (10_700, 10_700)), (3, (20_000, 25_000))] {
        let mut shop = Shop::at_level(level, PRICES, PARTIES);
        let first = shop.buy(1, "");
        let second = resell(&mut shop, first, 20_000).unwrap();
        let third = resell(&mut shop, second, 25_000).unwrap();
        cancel_event(&mut shop);
        assert_eq!((shop.owed(second), shop.owed(third)), refunds);
    }
}

#[test]
fn unsold_leased_tickets_are_not_refunded() {
    // A box office leases 10 seats to sell offline, and reports 3 as sold. Level 2 refunds all 10.
    for (level, tickets) in [(2, 10), (3, 3)] {
        for is_last in [false, true] {
            let (mut shop, order) = (Shop::at_level(level, PRICES, PARTIES), OrderId(99));
            let seats = vec![SeatRun { section: 0, count: 10, first: 0 }];
            shop.run(Service::LeaseSeats { order, seats, until_ms: START_MS });
            shop.run(Service::ReportLease { order, sold: vec![0, 1, 2], is_last });
            cancel_event(&mut shop);
            assert_eq!(total_refunded(&shop, order), tickets * 10_700);
            assert_eq!(shares(&shop), []);
        }
    }
}

#[test]
fn cash_and_vouchers_are_owed_until_they_are_settled() {
    let mut shop = Shop::new("");
    sell_voucher(&mut shop, 7, 15_000).unwrap();
    sell_voucher(&mut shop, 8, 500).unwrap();
    let by_voucher = shop.deal(Deal::Voucher { key: 7 }, 0).unwrap();
    let order = buy_in_cash(&mut shop, 2, "");
    shop.refund(order, &[0]).unwrap();
    assert!(!shop.sale.has_debts(), "the partner made this refund");
    cancel_event(&mut shop);
    assert_eq!(sell_voucher(&mut shop, 9, 1), Err(EventCancelled));
    assert_eq!(shop.sale.reversals(by_voucher)[0].to_voucher, 11_000);
    let debts = shop.sale.debts();
    let rows = debts.map(|it| (it.amount, it.partner, it.order, it.reference));
    assert_eq!(
        Vec::from_iter(rows),
        [
            (11_000, Some(PARTNER), Some(order), String::new()),
            (15_000, None, Some(by_voucher), "gift 7".into()),
            (500, None, None, "gift 8".into()),
        ]
    );
    // After the first 60.00, only 50.00 of the buyer's debt is left for the second settlement.
    let debts = vec![(Creditor::Buyer { order }, 6_000); 2];
    assert_eq!(shop.apply(Service::SettleDebts { debts }), Err(AmountNotAllowed { most: 5_000 }));
    let debts = Vec::from_iter(shop.sale.debts().map(|it| (it.creditor, it.amount)));
    shop.run(Service::SettleDebts { debts });
    assert!(!shop.sale.has_debts());
    assert_eq!(shop.sale.ledger().balances().count(), 0);
}

#[test]
fn tickets_are_not_refundable_after_the_event() {
    for (level, is_refunded) in [(2, true), (3, false)] {
        let mut shop = Shop::at_level(level, PRICES, "");
        let order = shop.buy(2, "");
        shop.now_ms = START_MS + 30 * DAY_MS;
        assert_eq!(shop.refund(order, &[0]).is_ok(), is_refunded);
        assert_eq!(shop.apply(Command::CancelOrder { order }).is_ok(), is_refunded);
    }
}

#[test]
fn each_ticket_has_the_refund_tier_of_its_slot() {
    let mut event = TestEvent::example("museum", Default::default(), "2083-02-01T10:00Z").open();
    let policy = "time_zone = 'UTC'\nslots.lasts = '30 min'\n\
        returns.refund_tiers = [{ before = '3 h' }, { before = '1 h', percent = 50 }]";
    event.set_policy(policy).unwrap();
    let slots = [11, 13, 15].map(|hour| event.standing(&format!("Entry 2083-03-02 {hour}:00"), 1));
    let order = event.buy(&slots).unwrap();
    event.now_ms = at("2083-03-02T10:30Z");
    assert_eq!(event.refund(order, &[]), Err(NotReturnable { until_ms: at("2083-03-02T10:00Z") }));
    // Half of the 13:00 ticket, and all of the 15:00 one.
    assert_eq!(event.refund(order, &[1, 2]), Ok(800 + 1_600));
}

#[test]
fn an_occupied_seat_is_blocked() {
    let sketch = include_str!("../../../../config/plans/theatre.json");
    let now = "2083-02-01T10:00Z";
    let mut event = TestEvent::new("theatre", sketch, "", Default::default(), now).open();
    let order = event.buy(&[BasketItem::Seats(0, 0..2)]).unwrap();
    assert!(event.enters(order, 0, "door", "2083-02-01T11:00Z"));
    event.run(Service::VoidTickets { order, places: vec![] });
    assert!(event.buy(&[BasketItem::Seats(0, 0..1)]).is_err());
    event.buy(&[BasketItem::Seats(0, 1..2)]).unwrap();
}

#[test]
fn a_cancellation_by_staff_is_owed_by_the_partner() {
    let mut event = TestEvent::example("museum", Default::default(), "2083-02-01T10:00Z").open();
    let order = event.buy(&[event.standing("Yearly card", 1)]).unwrap();
    // Staff act through channel 0.
    event.channel = 0;
    event.run(Command::CancelOrder { order });
    assert_eq!(event.sale.debt(Creditor::Buyer { order }), 7_500);
}

#[test]
fn a_reversed_profit_does_not_hide_another_sellers_profit() {
    let mut shop = Shop::new(PARTIES);
    let sellers = [(); 2].map(|()| shop.buy(1, ""));
    let [buyer, _] = sellers.map(|order| resell(&mut shop, order, 20_000).unwrap());
    let [paid, waiting] = sellers.map(|order| Creditor::Reseller { order });
    shop.run(Service::SettleDebts { debts: vec![(paid, 9_300)] });
    lose_dispute(&mut shop, buyer, 20_000);
    assert_eq!((shop.sale.debt(paid), shop.sale.debt(waiting)), (0, 9_300));
}

#[test]
fn a_discount_that_is_lost_after_an_exchange_counts_as_sales() {
    let mut shop = Shop::new("");
    let (old, places) = (shop.buy(4, ""), vec![0]);
    let new = shop.deal(Deal::Exchange { old, places }, 0).unwrap();
    shop.refund(new, &[]).unwrap();
    let earned = shop.sale.image().earnings().total;
    assert_eq!((shop.owed(old), earned), (8_200, 33_000));
}
