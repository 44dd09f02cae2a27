//! Seeded histories of orders, after which everything is refunded.

use super::*;
use crate::policy::shop::Dice;

#[test]
fn any_history_ends_at_zero_and_quotes_equal_their_commands() {
    for seed in 0..100 {
        println!("seed {seed}");
        let dice = &mut Dice(seed);
        let tax = [
            "tax = 7",
            "tax = { rate = 8.1, included = false }",
            "tax = 7\nstep = \"0.50\"",
        ];
        let fee = ["amount = 3,", "amount = \"3.3%\","];
        let prices = PRICES
            .replace("tax = 7", tax[dice.below(3)])
            .replace(fee[0], fee[dice.below(2)]);
        let shop = &mut Shop::at_level(
            NEWEST,
            &prices,
            &format!("{PARTIES}{}", ["", TIERS][dice.below(2)]),
        );
        sell_voucher(shop, 7, 5_000).unwrap();
        let by_voucher = shop.deal(Deal::Voucher { key: 7 }, 0).unwrap();
        shop.pay(by_voucher);
        for buy in [Shop::buy, buy_in_cash] {
            buy(
                shop,
                3 + dice.below(3) as u16,
                ["", "TEN", "TRIO"][dice.below(3)],
            );
        }
        for _ in 0..16 {
            let _refused = step(shop, dice);
        }
        cancel_event(shop);
        for order in Vec::from_iter(shop.sale.orders().map(|order| order.id)) {
            let most = shop.sale.refundable(order).unwrap();
            assert_eq!(goodwill(shop, order, most).is_ok(), most > 0);
        }
        let payments = shop
            .sale
            .orders()
            .filter_map(|order| shop.sale.payment(order.id));
        assert_eq!(payments.map(|it| it.left().abs()).sum::<i64>(), 0);
        assert_eq!((shares(shop), shop.sale.voucher(7)), (vec![], Some(5_000)));
    }
}

pub(super) fn step(shop: &mut Shop, dice: &mut Dice) -> Result<(), Rejection> {
    let number = dice.below(shop.sale.orders_placed() as usize);
    let order = shop.sale.nth_order(number as u32).unwrap();
    let places = Vec::from_iter((0..dice.below(3)).map(|_| dice.below(4) as u16));
    let before = returned(shop, order);
    let (quote, command) = match dice.below(12) {
        0..4 => {
            let quote = shop.sale.quote_return(order, &places, PARTNER, shop.now_ms);
            (
                quote.map(|it| it.refund),
                Service::ReturnTickets {
                    order,
                    places,
                    refund_least: 0,
                },
            )
        }
        4 => (
            shop.sale.quote_take_back(order, &places),
            Service::TakeBack { order, places },
        ),
        5 => (
            shop.sale.quote_take_back(order, &places).map(|_| 0),
            Service::VoidTickets { order, places },
        ),
        6 => return goodwill(shop, order, 50 * dice.below(220) as i64),
        7 => return refer(shop, order),
        8 => return resell(shop, order, 1_000 * dice.below(20) as i64).map(drop),
        9 => {
            let amount = shop.sale.payment(order).ok_or(UnknownPayment)?.money.amount;
            lose_dispute(shop, order, amount);
            return Ok(());
        }
        _ => {
            let new = shop.deal(Deal::Exchange { old: order, places }, dice.below(3) as u16)?;
            pay_if_due(shop, new);
            return Ok(());
        }
    };
    assert_eq!(
        shop.serve(command).map(|()| returned(shop, order) - before),
        quote
    );
    Ok(())
}
