//! Tests that exchanges and resales preserve a purchase's discounts and refund terms, and never duplicate them.
//!
//! Amounts are in cents.

mod money;
mod quotes;
mod walk;

use std::sync::Arc;

use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::inventory::Slot;
use onsale_core::orders::Deal;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::money::ledger::Account;

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, START_MS, Shop, charge, parse_policy};

const HALF_OFF: &str = "kind = 'percent', off = 50, codes = 'X'";
const BUNDLE: &str = "kind = 'bundle', of = { adult = 4 }, price = 320";
const EXCHANGE: &str = "transfer = 'free'\nreturns.exchange.before = 0\n";

/// Opens a sale with one discount rule. Its sections cost 100.00, 200.00 and 40.00. `level` is the version of the
/// sale's logic. Some tests also pin the flawed results of level 2, because old logs must replay unchanged.
fn open(level: u32, rule: &str, policy: &str) -> Shop {
    let prices = format!(
        "currency = 'EUR'\nstep = '0.05'\ntype.id = 'adult'\nprices = {{ A = 100, B = 200, C = 40 }}\nrule = {{ id = 'coupon', {rule} }}"
    );
    Shop::at_level(level, &prices, policy)
}

/// Returns the total that buyers have paid, net of refunds.
fn spent(shop: &Shop) -> i64 {
    let is_payment =
        |account| matches!(account, Account::Held { .. } | Account::Partner { .. } | Account::RefundsDue { .. });
    let balances = shop.sale.ledger().balances();
    let payments = balances.filter(|leg| is_payment(leg.account));
    payments.map(|leg| leg.amount).sum()
}

/// Makes a deal (an exchange or resale, which creates a new order) for which the partner collects the payment.
fn make_deal(shop: &mut Shop, deal: Deal, hold: Option<HoldId>) -> Result<OrderId, Rejection> {
    let order = OrderId(shop.next_id());
    let payer = Payer::Partner { reference: charge().reference, most: i64::MAX };
    let ask = MakeDeal { order, hold: hold.unwrap_or(HoldId(order.0)), buyer: BuyerId(1), deal, payer };
    shop.apply(Service::MakeDeal { params: ask }).map(|()| order)
}

/// Exchanges the ticket at index `place` of the order `old` by naming the new seat.
fn exchange_by_seats(shop: &mut Shop, old: OrderId, place: u16, section: u16) -> Result<OrderId, Rejection> {
    let seats = vec![SeatRun { section, count: 1, first: 0 }];
    let places = vec![place];
    make_deal(shop, Deal::Move { old, places, seats }, None)
}

/// Exchanges a ticket by holding the new seat first.
fn exchange_by_hold(shop: &mut Shop, old: OrderId, place: u16, section: u16) -> Result<OrderId, Rejection> {
    let hold = shop.hold(section, 1, "");
    let places = vec![place];
    make_deal(shop, Deal::Exchange { old, places }, Some(hold))
}

/// Returns a ticket's price, rounded down to the price list's step.
fn face_value(shop: &Shop, order: OrderId, place: u16) -> i64 {
    let tickets = shop.sale.tickets(order).unwrap();
    let at = tickets.iter().position(|it| it.number.place == place).unwrap();
    shop.sale.price_of_order(order).unwrap().price.tickets[at].price / 5 * 5
}

/// Resells a ticket to its own buyer at face value. `_section` gives it the same signature as the exchanges.
fn resell_to_self(shop: &mut Shop, order: OrderId, place: u16, _section: u16) -> Result<OrderId, Rejection> {
    let ticket = TicketNumber { place, ..shop.sale.tickets(order)?[0].number };
    let price = face_value(shop, order, place);
    shop.apply(Service::OfferTicket { order, place, price: Some(price) })?;
    make_deal(shop, Deal::Resale { ticket, price }, None)
}

/// Resells a ticket to another buyer, who pays by card.
fn resell(shop: &mut Shop, order: OrderId, place: u16, price: i64) -> OrderId {
    let tickets = shop.sale.tickets(order).unwrap();
    let mut numbers = tickets.into_iter().map(|it| it.number);
    let ticket = numbers.find(|it| it.place == place).unwrap();
    shop.run(Service::OfferTicket { order, place, price: Some(price) });
    let new = shop.deal(Deal::Resale { ticket, price }, 0).unwrap();
    if price > 0 { shop.pay(new) } else { new }
}

/// Returns what buyers pay for a step; a refund is negative.
fn cost<T>(shop: &mut Shop, step: impl FnOnce(&mut Shop) -> Result<T, Rejection>) -> i64 {
    let before = spent(shop);
    step(shop).unwrap();
    spent(shop) - before
}

fn cancel_event(shop: &mut Shop) {
    shop.run(Service::CancelEvent);
    shop.run(Service::SweepOrders);
}

/// Restricts the nth rule to the nth list of sections, as weekday prices do with time slots.
fn limit_rules(shop: &mut Shop, sections: &[&[u16]]) {
    let mut list = shop.sale.price_list().unwrap().1.list.clone();
    list.terms = list.terms.for_event(|at, _| (sections.get(at).map_or(vec![], |it| it.to_vec()), false));
    let source = "by section".into();
    shop.run(Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source })));
}

/// Returns what one more ticket would cost with the code `X`, which shows whether the code has a use left.
fn price_with_code(shop: &Shop) -> i64 {
    let mut shop = shop.clone();
    let hold = shop.hold(0, 1, "X");
    shop.sale.price_of_hold(hold).unwrap().price.total
}

#[test]
fn an_equal_seat_costs_nothing_more() {
    // A fresh purchase of one ticket would get none of these discounts: each is used up, needs more tickets, or has
    // expired. The exchange must preserve it anyway.
    for (rule, tickets, code, surcharge_at_level_2) in [
        (&*format!("{HALF_OFF}, uses = 1"), 1, "X", 5_000),
        (&format!("{HALF_OFF}, budget = 100, reopens = false"), 2, "X", 5_000),
        (BUNDLE, 4, "", 8_000),
        ("kind = 'percent', off = 10, min_count = 5", 5, "", 5_000),
        ("kind = 'percent', off = 20, until = 2026-07-20T00:00:00Z", 1, "", 2_000),
    ] {
        for exchange in [exchange_by_seats, exchange_by_hold] {
            let extra = [3, 2].map(|level| {
                let mut shop = open(level, rule, "");
                let (old, before) = (shop.buy(tickets, code), spent(&shop));
                shop.now_ms += 30 * DAY_MS;
                let new = exchange(&mut shop, old, 0, 0).unwrap();
                exchange(&mut shop, new, 0, 0).unwrap();
                spent(&shop) - before
            });
            assert_eq!(extra, [0, surcharge_at_level_2], "{rule}");
        }
    }
}

#[test]
fn discount_is_recomputed_for_the_new_seat() {
    // The totals paid after moving to a 200.00 or a 40.00 seat. Half off with a budget of 50.00 makes the first 150.00.
    for (rule, upgrade, downgrade) in [
        (HALF_OFF, 10_000, 2_000),
        (&format!("{HALF_OFF}, budget = 50"), 15_000, 2_000),
        ("kind = 'amount', off = 30, codes = 'X'", 17_000, 1_000),
        ("kind = 'set', price = 30, codes = 'X'", 13_000, 3_000),
    ] {
        let totals = [1, 2].map(|section| {
            let mut shop = open(NEWEST_LEVEL, rule, "");
            let old = shop.buy(1, "X");
            exchange_by_seats(&mut shop, old, 0, section).unwrap();
            spent(&shop)
        });
        assert_eq!(totals, [upgrade, downgrade], "{rule}");
    }
}

#[test]
fn split_orders_are_one_use_until_the_last_ticket_is_returned() {
    for limit in ["uses", "uses_per_buyer", "uses_per_code"] {
        for split in [exchange_by_seats, exchange_by_hold, resell_to_self] {
            for (uses, next_price) in [(1, 10_000), (2, 5_000)] {
                let rule = format!("{HALF_OFF}, {limit} = {uses}, tickets_per_use = 'unlimited'");
                let mut shop = open(NEWEST_LEVEL, &rule, "transfer = 'free'");
                let old = shop.buy(2, "X");
                let new = split(&mut shop, old, 0, 0).unwrap();
                assert_eq!(price_with_code(&shop), next_price, "{limit}");
                // An empty list of tickets refunds the whole order.
                shop.refund(old, &[]).unwrap();
                assert_eq!(price_with_code(&shop), next_price, "{limit}");
                shop.refund(new, &[]).unwrap();
                assert_eq!(price_with_code(&shop), 5_000, "{limit}");
            }
        }
    }
}

#[test]
fn the_last_ticket_of_a_split_bundle_costs_its_list_price() {
    for (level, splits, last_ticket_price) in
        [(3, &[exchange_by_seats, exchange_by_hold, resell_to_self][..], 10_000), (2, &[resell_to_self], 8_000)]
    {
        // Split the bundle into four orders, and keep either the original order or the newest one until last.
        for (split, last_index) in splits.iter().flat_map(|split| [(split, 0), (split, 3)]) {
            let mut shop = open(level, BUNDLE, "transfer = 'free'");
            let old = shop.buy(4, "");
            let mut orders = vec![old];
            orders.extend((0..3).map(|place| split(&mut shop, old, place, 0).unwrap()));
            let last_order = orders.remove(last_index);
            for order in orders {
                shop.refund(order, &[]).unwrap();
            }
            assert_eq!(spent(&shop), last_ticket_price);
            shop.refund(last_order, &[]).unwrap();
            assert_eq!(spent(&shop), 0);
        }
    }
}

#[test]
fn a_cheaper_ticket_refunds_the_difference_by_the_tiers() {
    // A tier sets the share that is refunded until some time before the event. The new seat is 60.00 cheaper, so 50%
    // less a fee of 1.00 is 29.00. Level 2 ignores the tiers.
    for (tier, refund) in [
        ("before = 0", 6_000),
        ("before = 0, percent = 50, fee = 1", 2_900),
        ("before = 0, percent = 33.3", 1_995),
        ("before = '90 days'", 0),
    ] {
        for exchange in [exchange_by_seats, exchange_by_hold] {
            let refunds = [3, 2].map(|level| {
                let policy = format!("{EXCHANGE}returns.refund_tiers = {{ {tier} }}");
                let mut shop = open(level, HALF_OFF, &policy);
                let old = shop.buy(1, "");
                exchange(&mut shop, old, 0, 2).unwrap();
                shop.owed(old)
            });
            assert_eq!(refunds, [refund, 6_000], "{tier}");
        }
    }
}

#[test]
fn an_exchange_refunds_fees_only_if_a_return_would() {
    let prices = "currency = 'EUR'\ntype.id = 'adult'\nprices = { A = 100, B = 200, C = 0 }\nfee = { name = 'Booking', amount = 3 }";
    for (with_fees, refund) in [(false, 10_000), (true, 10_300)] {
        let policy = format!("{EXCHANGE}returns.refund_tiers.before = 0\nreturns.booking_fees_too = {with_fees}");
        let mut shop = Shop::at_level(NEWEST_LEVEL, prices, &policy);
        let old = shop.buy(1, "");
        exchange_by_seats(&mut shop, old, 0, 2).unwrap();
        assert_eq!(shop.owed(old), refund);
    }
}

#[test]
fn a_newer_policy_does_not_apply_after_exchanges_or_resales() {
    for renew in [exchange_by_seats, exchange_by_hold, resell_to_self] {
        let net = [3, 2].map(|level| {
            let policy = format!("{EXCHANGE}returns.refund_tiers = {{ before = 0, percent = 30 }}");
            let mut shop = open(level, HALF_OFF, &policy);
            let old = shop.buy(1, "");
            shop.set_policy("transfer = 'free'");
            let new = (0..2).fold(old, |order, _| renew(&mut shop, order, 0, 0).unwrap());
            shop.refund(new, &[]).unwrap();
            spent(&shop)
        });
        assert_eq!(net, [7_000, 0]);
    }
}

#[test]
fn a_later_slot_does_not_reopen_a_tier() {
    let tiers = "returns.refund_tiers = [{ before = '7 days' }, { before = '2 days', percent = 50 }]";
    let mut policy = parse_policy(&format!("{EXCHANGE}{tiers}")).unwrap();
    let starts_ms = START_MS + 30 * DAY_MS;
    policy.inventory.slots.push(Slot { section: 1, starts_ms, sold_until_ms: starts_ms });
    // The ticket moves to a slot 30 days later. Its refund is still limited by the tier that applied at the exchange:
    // all, half, or nothing.
    for (days_left, net) in [(8, Some(0)), (7, Some(10_000)), (1, None)] {
        let mut shop = open(NEWEST_LEVEL, HALF_OFF, "");
        shop.run(Service::SetPolicy { policy: Arc::new(policy.clone()) });
        let old = shop.buy(1, "");
        shop.now_ms = START_MS - days_left * DAY_MS;
        let new = (0..2).fold(old, |order, _| exchange_by_seats(&mut shop, order, 0, 1).unwrap());
        shop.now_ms = START_MS + DAY_MS;
        assert_eq!(shop.refund(new, &[]).ok().map(|_| spent(&shop)), net);
    }
}

#[test]
fn an_exchange_into_a_section_whose_entry_has_ended_is_refused() {
    let policy = "entry = [{ sections = 'A' }, { sections = 'B', until = 2026-09-04T19:00:00Z }]";
    let mut shop = open(NEWEST_LEVEL, HALF_OFF, policy);
    let (old, until_ms) = (shop.buy(1, ""), START_MS + 3_600_000);
    shop.now_ms = until_ms;
    assert_eq!(exchange_by_seats(&mut shop, old, 0, 1), Err(Rejection::EntryEnded { until_ms }));
}

#[test]
fn exchange_for_named_seats_costs_no_more_than_a_new_purchase() {
    let old_level = onsale_core::features::Feature::ExchangeAtPublicPrice.level() - 1;
    for (level, total) in [(old_level, 20_000), (NEWEST_LEVEL, 15_000)] {
        let mut shop = open(level, "kind = 'percent', off = 25, from = '2026-08-01T00:00:00Z'", EXCHANGE);
        let order = shop.buy(1, "");
        shop.now_ms = START_MS - DAY_MS;
        exchange_by_seats(&mut shop, order, 0, 1).unwrap();
        assert_eq!(spent(&shop), total);
    }
}
