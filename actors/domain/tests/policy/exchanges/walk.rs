//! Property tests over random sequences of exchanges, resales and returns. `Shop` checks the invariants after every
//! step.
//!
//! A `place` is a ticket's index in its order. `spent` is what buyers have paid, net of refunds. `TakeBack` is a refund
//! by staff, regardless of the policy. A *premium* is the part of a resale price above face value. Amounts are in
//! cents.

use onsale_core::ticket::Ticket;

use super::*;
use crate::policy::shop::Rng;

const RULES: [&str; 8] = [
    "kind = 'bundle', of = { adult = 4 }, price = 320, codes = 'X', uses = 1, tickets_per_use = 'unlimited', reopens = false",
    "kind = 'bundle', of = { adult = 4 }, price = 130",
    "kind = 'percent', off = 50, min_count = 4, budget = 250, uses_per_buyer = 1, reopens = false",
    "kind = 'percent', off = 25, min_count = 5",
    "kind = 'percent', off = 50, codes = 'X', min_total = 350, uses = 1, tickets_per_use = 'unlimited'",
    "kind = 'amount', off = 150, codes = 'X', budget = 150",
    "kind = 'percent', off = 10, codes = 'X'",
    "kind = 'percent', off = 10, min_count = 9",
];
const FEES: [&str; 3] = [
    "",
    "fee = [{ name = 'Ticket', amount = 2 }, { name = 'Order', amount = '1.10', per = 'order' }]",
    "fee = { name = 'Order', amount = '3.3%', per = 'order' }\ntax = { rate = 8.1, included = false }",
];

fn tickets(shop: &Shop) -> Vec<Ticket> {
    let orders = shop.sale.orders();
    orders.flat_map(|order| shop.sale.tickets(order.id)).flatten().collect()
}

/// Returns the order, place and section of a random ticket.
fn random_ticket(shop: &Shop, rng: &mut Rng) -> Option<(OrderId, u16, u16)> {
    let all = tickets(shop);
    let ticket = all.get(rng.below(all.len().max(1)))?;
    Some((ticket.order, ticket.number.place, ticket.place.section))
}

/// Runs 48 seeded sequences, and calls `check` on a copy of the sale after each step. The first purchase is made at log
/// level (command version) 2 or 3, so that orders from before an upgrade are covered. Percentage fees need level 3.
fn walk(terms: &str, has_resales: bool, check: impl Fn(Shop, &mut Rng)) {
    for seed in 0..48 {
        let rng = &mut Rng(seed as u64);
        let (rule, fees) = (RULES[seed % 8], FEES[seed % 3]);
        println!("seed {seed}: {rule}");
        let prices = format!(
            "currency = 'EUR'\nstep = '0.05'\ntype.id = 'adult'\nprices = {{ A = 100, B = 200, C = 40 }}\n{fees}\n\
             rule = {{ id = 'coupon', {rule} }}"
        );
        let level = if fees.contains('%') { 3 } else { 2 + rng.below(2) as u32 };
        let policy = format!("transfer = 'free'\nplatform_pays = 'coupon'\n{terms}");
        let shop = &mut Shop::at_level(level, &prices, &policy);
        if rng.below(2) == 0 {
            // Restrict the discount to sections 0 and 1.
            limit_rules(shop, &[&[0, 1]]);
        }
        shop.buy(5, if rule.contains("codes") { "X" } else { "" });
        shop.sale.raise_level(NEWEST_LEVEL);
        for _ in 0..8 {
            let Some((order, place, _)) = random_ticket(shop, rng) else {
                break;
            };
            let step = rng.below(if has_resales { 8 } else { 6 });
            let section = rng.below(3) as u16;
            println!("step {step} with {order:?}, place {place}, section {section}");
            match step {
                0 | 1 => _ = exchange_by_seats(shop, order, place, section).unwrap(),
                2 => _ = exchange_by_hold(shop, order, place, section).unwrap(),
                3 => _ = shop.refund(order, &[place]).unwrap(),
                4 => shop.run(Service::TakeBack { order, places: vec![place] }),
                5 => {
                    let amount = 1_500;
                    _ = shop.apply(Service::RefundAmount { order, amount, refuses_repeat: false });
                }
                6 => _ = resell_to_self(shop, order, place, 0).unwrap(),
                _ => _ = resell(shop, order, place, [1_000, 7_000, 25_000][rng.below(3)]),
            }
            assert!(spent(shop) >= 0);
            check(shop.clone(), rng);
        }
    }
}

const EXCHANGE_FEE: &str =
    "returns = { refund_tiers.before = 0, booking_fees_too = true, exchange = { before = 0, fee = 2 } }";

#[test]
fn an_equal_seat_costs_only_the_exchange_fee() {
    for (terms, fee) in [("", 0), (EXCHANGE_FEE, 200)] {
        walk(terms, true, |mut shop, rng| {
            if let Some((order, place, section)) = random_ticket(&shop, rng) {
                let is_cheap =
                    shop.sale.quote_take_back(order, &[place]).unwrap().refund < 1_000 || shop.sale.premium(order) > 0;
                let exchange = [exchange_by_seats, exchange_by_hold][rng.below(2)];
                let paid = cost(&mut shop, |shop| exchange(shop, order, place, section));
                // The fee is deducted from the ticket's value, so a ticket worth little may not cover it. Rounding may
                // favour the buyer by up to 10 cents.
                let min = if is_cheap { 0 } else { fee } - 10;
                assert!((min..=fee).contains(&paid), "{paid} for {order:?}, place {place}");
            }
        });
    }
}

#[test]
fn a_resale_buyer_never_pays_for_the_sellers_discount() {
    walk("", true, |mut shop, rng| {
        if let Some((order, place, section)) = random_ticket(&shop, rng) {
            // Resell at face value or half of it, rounded to 5 cents. The buyer may exchange the ticket before
            // returning it.
            let price = face_value(&shop, order, place) / [5, 10][rng.below(2)] * 5;
            let bought = resell(&mut shop, order, place, price);
            let order = match rng.below(2) {
                0 => exchange_by_seats(&mut shop, bought, 0, section).unwrap(),
                _ => bought,
            };
            shop.refund(order, &[]).unwrap();
            // Nothing of the buyer's payment is left unrefunded.
            assert_eq!(shop.sale.payment(bought).map_or(0, |it| it.refundable()), 0);
        }
    });
}

#[test]
fn any_order_of_returns_gives_everything_back_as_quoted() {
    walk("", false, |mut shop, rng| {
        while let Some((order, place, _)) = random_ticket(&shop, rng) {
            let quote = shop.sale.quote_return(order, &[place], PARTNER, shop.now_ms).unwrap();
            let refunded = -cost(&mut shop, |shop| shop.refund(order, &[place]));
            assert_eq!(refunded, quote.refund + quote.related_refund);
        }
        assert_eq!(spent(&shop), 0);
    });
}

#[test]
fn a_cancellation_refunds_all_that_was_paid_for_exchanged_and_resold_tickets() {
    walk(EXCHANGE_FEE, true, |mut shop, _| {
        cancel_event(&mut shop);
        let balances = shop.sale.ledger().balances();
        let left = balances.filter(|leg| leg.account.custodian().is_none());
        assert_eq!((spent(&shop), Vec::from_iter(left)), (0, vec![]));
    });
}
