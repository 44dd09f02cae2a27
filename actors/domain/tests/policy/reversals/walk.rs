//! Applies random after-sale operations, then refunds everything and checks that no balance remains.
//!
//! *Goodwill* is a refund that leaves the tickets valid. `TakeBack` is a refund by staff, regardless of the policy.
//! `shares` lists the nonzero ledger balances, except those of providers, the bank and vouchers. A ticket's `place` is
//! its index within its order, and an empty list of places means all tickets.

use super::*;
use crate::policy::shop::Rng;

const VOUCHER_KEY: u128 = 7;

#[test]
fn any_history_ends_at_zero_and_quotes_equal_their_commands() {
    for seed in 0..100 {
        println!("seed {seed}");
        let rng = &mut Rng(seed);
        let tax = ["tax = 7", "tax = { rate = 8.1, included = false }", "tax = 7\nstep = \"0.50\""];
        let fee = ["amount = 3,", "amount = \"3.3%\","];
        let prices = PRICES.replace("tax = 7", tax[rng.below(3)]).replace(fee[0], fee[rng.below(2)]);
        let policy = format!("{PARTIES}{}", ["", TIERS][rng.below(2)]);
        let shop = &mut Shop::at_level(NEWEST_LEVEL, &prices, &policy);
        buy_by_each_method(shop, rng);
        for _ in 0..16 {
            // Many random operations are invalid, and their refusal is expected.
            let _refused = step(shop, rng);
        }
        cancel_event(shop);
        for order in Vec::from_iter(shop.sale.orders().map(|order| order.id)) {
            let max = shop.sale.refundable(order).unwrap();
            assert_eq!(goodwill(shop, order, max).is_ok(), max > 0);
        }
        // Every card payment is fully refunded, and the voucher has its whole value again.
        let orders = shop.sale.orders();
        let payments = orders.filter_map(|order| shop.sale.payment(order.id));
        assert_eq!(payments.map(|it| it.refundable().abs()).sum::<i64>(), 0);
        assert_eq!(shares(shop), vec![]);
        assert_eq!(shop.sale.voucher(VOUCHER_KEY), Some(5_000));
    }
}

/// Creates three orders: with a voucher of 50.00, by card and in cash.
pub(super) fn buy_by_each_method(shop: &mut Shop, rng: &mut Rng) {
    sell_voucher(shop, VOUCHER_KEY, 5_000).unwrap();
    let by_voucher = shop.deal(Deal::Voucher { key: VOUCHER_KEY }, 0).unwrap();
    shop.pay(by_voucher);
    for buy in [Shop::buy, buy_in_cash] {
        let quantity = 3 + rng.below(3) as u16;
        buy(shop, quantity, ["", "TEN", "TRIO"][rng.below(3)]);
    }
}

/// Applies a random operation to a random order. If the operation has a quote, checks that the refund matches it.
pub(super) fn step(shop: &mut Shop, rng: &mut Rng) -> Result<(), Rejection> {
    let number = rng.below(shop.sale.orders_placed() as usize);
    let order = shop.sale.nth_order(number as u32).unwrap();
    let places = Vec::from_iter((0..rng.below(3)).map(|_| rng.below(4) as u16));
    let before = total_refunded(shop, order);
    let (quote, command) = match rng.below(12) {
        0..4 => {
            let quote = shop.sale.quote_return(order, &places, PARTNER, shop.now_ms);
            (quote.map(|it| it.refund), Service::ReturnTickets { order, places, refund_least: 0 })
        }
        4 => (shop.sale.quote_take_back(order, &places).map(|it| it.refund), Service::TakeBack { order, places }),
        5 => (shop.sale.quote_take_back(order, &places).map(|_| 0), Service::VoidTickets { order, places }),
        6 => return goodwill(shop, order, 50 * rng.below(220) as i64),
        7 => return refer(shop, order),
        8 => return resell(shop, order, 1_000 * rng.below(20) as i64).map(drop),
        9 => {
            let amount = shop.sale.payment(order).ok_or(UnknownPayment)?.money.amount;
            lose_dispute(shop, order, amount);
            return Ok(());
        }
        _ => {
            let new = shop.deal(Deal::Exchange { old: order, places }, rng.below(3) as u16)?;
            pay_if_due(shop, new);
            return Ok(());
        }
    };
    let result = shop.apply(command);
    assert_eq!(result.map(|()| total_refunded(shop, order) - before), quote);
    Ok(())
}
