//! Money that the house's counter handles for another partner's order.

use domain::ids::PartnerId;
use domain::till::Tender;

use super::*;

fn pay_out(shop: &mut Shop, order: OrderId, amount: i64) -> Result<(), Rejection> {
    shop.serve(Service::PayOut {
        order,
        amount,
        tender: Tender::default(),
    })
}

#[test]
fn payout_happens_once_and_is_charged_to_the_partner_that_has_the_money() {
    let mut shop = Shop::new("");
    let order = buy_in_cash(&mut shop, 1, "");
    assert_eq!(
        pay_out(&mut shop, order, 0),
        Err(AmountNotAllowed { most: 0 })
    );
    cancel_event(&mut shop);
    assert_eq!(
        pay_out(&mut shop, order, 1),
        Err(AmountNotAllowed { most: 11_000 })
    );
    assert_eq!(pay_out(&mut shop, order, 11_000), Ok(()));
    assert_eq!(
        pay_out(&mut shop, order, 11_000),
        Err(AmountNotAllowed { most: 0 })
    );
    let account = |partner| Account::Partner { partner };
    assert_eq!(
        shares(&shop),
        [(account(PartnerId(0)), -11_000), (account(PARTNER), 11_000)]
    );
}

#[test]
fn counter_owes_what_it_took_when_the_shop_asks_for_the_refund() {
    let mut shop = Shop::new("");
    let (hold, order) = (shop.hold(0, 1, ""), OrderId(shop.fresh()));
    let (payment, tender) = (charge().reference, Tender::default());
    shop.serve(Service::SellAtCounter {
        hold,
        order,
        payment,
        contact: None,
        tender,
    })
    .unwrap();
    shop.give_back(order, &[]).unwrap();
    assert_eq!(pay_out(&mut shop, order, 11_000), Ok(()));
    assert_eq!(
        Vec::from_iter(shop.sale.till_entries(order).map(|it| it.amount)),
        [11_000, -11_000]
    );
    assert!(shares(&shop).is_empty());
}
