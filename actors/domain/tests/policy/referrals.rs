//! Tests the referral codes of holds, and their report. A ticket costs 110.00 with its fee, and 100.00 without fee and tax.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::money::ledger::Account;
use onsale_domain::money::referrals::report::{ReferredSales, SumReferrals};

use crate::policy::shop::{Shop, parse_policy};

const POLICY: &str = "referrals = [{ code = 'Air', partner = 2, percent = 2 }, { code = 'news' }]
returns = { refund_tiers = { before = 0, percent = 80 }, exchange = { before = 0 } }
";

fn attach(shop: &mut Shop, order: OrderId, code: &str) -> Result<(), Rejection> {
    let (hold, code) = (shop.sale.payment(order).unwrap().hold, code.into());
    shop.apply(Service::AttachReferral { hold, code })
}

fn buy(shop: &mut Shop, quantity: u16) -> OrderId {
    let order = shop.check_out(quantity, "");
    attach(shop, order, "news").unwrap();
    attach(shop, order, "AIR").unwrap();
    assert_eq!(attach(shop, order, "other"), Err(Rejection::UnknownReferral));
    shop.pay(order)
}

fn report(shop: &Shop) -> (u32, u32, i64, i64) {
    let (page, mut sum) = (SumReferrals { first: 0 }.run(&shop.sale, 0), ReferredSales::default());
    page.unwrap().sales.into_values().for_each(|it| sum.add(it));
    (sum.orders, sum.tickets, sum.revenue, sum.commission)
}

fn owed_to_referrer(shop: &Shop) -> i64 {
    let legs = shop.sale.ledger().postings().flat_map(|it| it.legs.to_vec());
    let own = legs.filter(|it| it.account == Account::Partner { partner: PartnerId(2) });
    own.map(|it| -it.amount).sum()
}

#[test]
fn report_follows_the_ledger_through_refunds_and_exchanges() {
    let mut shop = Shop::new(POLICY);
    shop.buy(1, "");
    let (order, other) = (buy(&mut shop, 1), buy(&mut shop, 1));
    shop.assert_posted("Held 11000, Organiser -9800, Partner -200, Tax -748, FeeIncome -252");
    assert_eq!(report(&shop), (2, 2, 22_000, 400));
    let revenue = 22_000 - shop.refund(other, &[]).unwrap();
    assert_eq!(report(&shop), (1, 1, revenue, owed_to_referrer(&shop)));
    let places = vec![0];
    let dearer = shop.deal(Deal::Exchange { old: order, places }, 1).unwrap();
    let difference = shop.sale.payment(dearer).unwrap().money.amount;
    shop.pay(dearer);
    assert_eq!(report(&shop), (1, 1, revenue + difference, owed_to_referrer(&shop)));
}

#[test]
fn report_omits_what_the_referrer_earns_as_a_supplier() {
    let mut shop = Shop::new(&format!("{POLICY}suppliers = {{ partner = 2, sections = 'a', percent = 50 }}"));
    let order = buy(&mut shop, 2);
    assert_eq!((report(&shop).3, owed_to_referrer(&shop)), (400, 10_400));
    shop.refund(order, &[]).unwrap();
    assert_eq!(report(&shop).3 * 26, owed_to_referrer(&shop));
}

#[test]
fn order_that_is_paid_and_exchanged_after_its_link_ended_keeps_its_commission() {
    let mut shop = Shop::new(POLICY);
    let order = shop.check_out(1, "");
    attach(&mut shop, order, "air").unwrap();
    shop.set_policy(POLICY.split_once('\n').unwrap().1);
    shop.pay(order);
    assert_eq!((report(&shop), owed_to_referrer(&shop)), ((1, 1, 11_000, 200), 200));
    let places = vec![0];
    let dearer = shop.deal(Deal::Exchange { old: order, places }, 1).unwrap();
    shop.pay(dearer);
    assert!(owed_to_referrer(&shop) > 200);
    assert_eq!(report(&shop).3, owed_to_referrer(&shop));
}

#[test]
fn commission_needs_a_partner_and_a_rate() {
    for half in ["partner = 2", "percent = 2"] {
        assert!(parse_policy(&format!("referrals = {{ code = 'a', {half} }}")).is_err());
    }
}
