//! Tests the money that the venue's own counter collects or pays out for a partner's order.
//!
//! A `Tender` says how money changes hands at the counter, and a *till entry* records the amount. A *reversal* is the
//! record of a refund; its `by_partner` is the part that is paid back directly, not through a payment provider.
//! `shares` lists the nonzero ledger balances, except those of providers, the bank and vouchers. A ticket costs 11,000
//! cents.

use onsale_core::ids::PartnerId;
use onsale_domain::orders::till::Tender;

use super::*;

fn pay_out(shop: &mut Shop, order: OrderId, amount: i64) -> Result<(), Rejection> {
    shop.apply(Service::PayOut { order, amount, tender: Tender::default() })
}

#[test]
fn partners_refund_is_offered_only_to_its_till_and_a_takeover_reaches_its_feed() {
    let mut shop = Shop::new("");
    let order = buy_in_cash(&mut shop, 1, "");
    cancel_event(&mut shop);
    let offered = [PARTNER, Tender::default().seller].map(|it| shop.sale.payable_at_till(order, it));
    assert_eq!(offered, [11_000, 0]);
    let before = shop.sale.feed_end();
    assert_eq!(pay_out(&mut shop, order, 11_000), Ok(()));
    assert_ne!(shop.sale.feed_end(), before);
    assert_eq!(shop.sale.refunded_by_partner(order), 0);
}

#[test]
fn payout_happens_once_and_is_charged_to_the_partner_that_has_the_money() {
    let mut shop = Shop::new("");
    let order = buy_in_cash(&mut shop, 1, "");
    let refused = |owed| Err(AmountNotAllowed { most: owed });
    assert_eq!(pay_out(&mut shop, order, 0), refused(0));
    cancel_event(&mut shop);
    // Only the exact amount that is owed can be paid out.
    assert_eq!(pay_out(&mut shop, order, 1), refused(11_000));
    assert_eq!(pay_out(&mut shop, order, 11_000), Ok(()));
    assert_eq!(pay_out(&mut shop, order, 11_000), refused(0));
    // Partner 0 is the venue itself. It paid the buyer, so the selling partner now owes that amount.
    let account = |partner| Account::Partner { partner };
    assert_eq!(shares(&shop), [(account(PartnerId(0)), -11_000), (account(PARTNER), 11_000)]);
}

#[test]
fn counter_owes_what_it_took_when_the_shop_exchanges_and_refunds_the_order() {
    let mut shop = Shop::new("returns = { refund_tiers = { before = 0, percent = 100 }, exchange = { before = 0 } }");
    let (hold, old) = (shop.hold(0, 1, ""), OrderId(shop.next_id()));
    let (payment, tender) = (charge().reference, Tender::default());
    shop.run(Service::SellAtCounter { hold, order: old, payment, contact: None, voucher: None, tender });
    let places = Vec::new();
    let order = shop.deal(Deal::Exchange { old, places }, 0).unwrap();
    pay_if_due(&mut shop, order);
    shop.refund(order, &[]).unwrap();
    let refund = shop.sale.reversals(order)[0].by_partner;
    assert_eq!(shop.sale.refunded_by_partner(order), 0);
    assert_eq!(pay_out(&mut shop, order, refund), Ok(()));
    assert_eq!(Vec::from_iter(shop.sale.all_till_entries().map(|it| it.amount)), [11_000, -refund]);
    let partner = Account::Partner { partner: PARTNER };
    assert!(shares(&shop).iter().all(|(account, _)| *account != partner));
}

#[test]
fn counter_owes_nothing_when_a_partner_that_collects_refunds_an_upgraded_order() {
    let mut shop = Shop::new("returns = { refund_tiers = { before = 0, percent = 10 }, exchange = { before = 0 } }");
    let (old, order) = (buy_in_cash(&mut shop, 1, ""), OrderId(shop.next_id()));
    let ask = Box::new(onsale_domain::exchanges::make_deal::CounterExchange {
        order: old,
        places: Vec::new(),
        new_order: order,
        seats: vec![SeatRun { section: 1, first: 0, count: 1 }],
        takes_house_seats: false,
        is_overridden: false,
        difference: None,
        payment: charge().reference,
        note: None,
        tender: Tender::default(),
    });
    shop.run(Service::ExchangeAtCounter { params: ask });
    let upgrade = shop.sale.till_entries(order).next().unwrap().amount;
    shop.refund(order, &[]).unwrap();
    assert!((1..=upgrade).contains(&shop.sale.reversals(order)[0].by_partner));
    assert_eq!(shop.sale.debt(Creditor::Buyer { order }), 0);
}
