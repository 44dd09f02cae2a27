//! Tests how fees, lost discounts, goodwill and premiums carry through exchanges and resales.
//!
//! *Goodwill* is a refund that leaves the ticket valid. A *premium* is the part of a resale price above face value. A
//! `level` is a version of the log's rules: older levels keep their old results, so that old logs replay.
//!
//! `open` creates a sale whose sections 0, 1 and 2 cost 10,000, 20,000 and 4,000 cents. The `exchange_by_*` helpers
//! take an order, a ticket's index in it, and the new section. `spent` is what buyers have paid, net of refunds.

use onsale_core::orders::{Dispute, DisputeStage};
use onsale_core::promo_codes::CodeState;

use super::*;

const FLAT: &str = "currency = 'EUR'\ntype.id = 'adult'\nprices = { A = 20, B = 20, C = 20 }\n";

/// Refunds a ticket as staff do, regardless of the policy, and returns the amount.
fn take_back(shop: &mut Shop, order: OrderId, place: u16) -> i64 {
    let places = vec![place];
    -cost(shop, |shop| shop.apply(Service::TakeBack { order, places }))
}

#[test]
fn an_order_fee_is_paid_once() {
    let prices = format!("{FLAT}fee = {{ name = 'Order', amount = 3, per = 'order' }}");
    for (level, second_fee) in [(2, 300), (3, 0)] {
        let shop = &mut Shop::at_level(level, &prices, "");
        let old = shop.buy(2, "");
        let new = exchange_by_seats(shop, old, 0, 1).unwrap();
        let price = shop.sale.price_of_order(new).unwrap().price;
        assert_eq!(spent(shop), 2 * 2_000 + 300 + second_fee);
        assert_eq!((price.tickets[0].price, price.total), (2_000, 2_000 + second_fee));
    }
}

#[test]
fn goodwill_survives_exchanges_and_resale() {
    let shop = &mut open(NEWEST_LEVEL, HALF_OFF, "transfer = 'face value'");
    let mut order = shop.buy(1, "");
    shop.run(Service::RefundAmount { order, amount: 2_000, refuses_repeat: false });
    for (section, total) in [(0, 8_000), (1, 18_000), (2, 2_000), (0, 8_000)] {
        order = exchange_by_seats(shop, order, 0, section).unwrap();
        assert_eq!(spent(shop), total);
    }
    for _ in 0..2 {
        let offer = Service::OfferTicket { order, place: 0, price: Some(10_005) };
        assert_eq!(shop.apply(offer), Err(Rejection::AmountNotAllowed { most: 10_000 }));
        order = resell(shop, order, 0, 10_000);
    }
    assert_eq!(shop.refund(order, &[]), Ok(10_000));
}

#[test]
fn exchange_neither_charges_nor_refunds_a_resale_markdown() {
    // The ticket is resold at 1,000. `costs` lists the cost of then exchanging it into each section.
    for (resale_level, exchange_level, costs) in
        [(2, 2, [9_000, 19_000, 3_000]), (2, 3, [0, 10_000, 0]), (3, 3, [0, 10_000, 0])]
    {
        let shop = &mut open(resale_level, HALF_OFF, "transfer = 'free'");
        let seller = shop.buy(1, "");
        let order = resell(shop, seller, 0, 1_000);
        shop.sale.raise_level(exchange_level);
        let cost_of = |to| cost(&mut shop.clone(), |it| exchange_by_seats(it, order, 0, to));
        assert_eq!([0, 1, 2].map(cost_of), costs);
    }
}

#[test]
fn a_premium_follows_its_ticket() {
    let shop = &mut open(NEWEST_LEVEL, HALF_OFF, "transfer = 'free'");
    let seller = shop.buy(1, "");
    let bought = resell(shop, seller, 0, 14_000);
    let order = exchange_by_seats(shop, bought, 0, 0).unwrap();
    assert_eq!(shop.apply(Command::CancelOrder { order }), Err(Rejection::RefundTooSmall { refund: 10_000 }));
    let disputed = &mut shop.clone();
    let dispute = Dispute { stage: DisputeStage::Lost, amount: 14_000, fee: 0 };
    disputed.run(Service::RecordDispute { order: bought, charge: *charge(), dispute });
    assert_eq!(take_back(shop, order, 0), 14_000);
    // Both the refund and the lost dispute take the premium back from the seller.
    let profits = [shop, disputed].map(|it| it.sale.after_sale_record(seller).unwrap().profit);
    assert_eq!(profits, [0, 0]);
}

#[test]
fn discount_spared_by_a_staff_refund_is_not_charged_later() {
    for (level, refund) in [(2, 4_000), (3, 8_000)] {
        let shop = &mut open(level, BUNDLE, "");
        let order = shop.buy(4, "");
        take_back(shop, order, 0);
        assert_eq!(shop.refund(order, &[1]), Ok(refund));
    }
}

#[test]
fn a_discount_that_one_refund_cannot_cover_is_charged_later() {
    let rule = "kind = 'bundle', of = { adult = 4 }, price = 120";
    let shop = &mut open(NEWEST_LEVEL, rule, "");
    let old = shop.buy(4, "");
    for order in [0, 1, 2].map(|place| exchange_by_seats(shop, old, place, 0).unwrap()) {
        shop.refund(order, &[]).unwrap();
    }
    assert_eq!(spent(shop), 10_000);
}

#[test]
fn a_ticket_outside_a_broken_bundle_keeps_its_price() {
    for (level, refunds) in [(2, (1_400, 200)), (3, (2_000, 2_000))] {
        let prices = format!("{FLAT}rule = {{ id = 'four', kind = 'bundle', of = {{ adult = 4 }}, price = 22 }}");
        let shop = &mut Shop::at_level(level, &prices, "");
        let order = shop.buy(5, "");
        assert_eq!(shop.refund(order, &[0, 1]), Ok(0));
        let by_staff = take_back(&mut shop.clone(), order, 4);
        assert_eq!((by_staff, shop.refund(order, &[4]).unwrap()), refunds);
    }
}

#[test]
fn the_new_slot_sets_the_price_and_a_code_still_counts() {
    let prices = format!(
        "{FLAT}rule = [{{ id = 'tue', kind = 'set', price = 12 }}, {{ id = 'wed', kind = 'set', price = 10 }}, {{ id = 'code', {HALF_OFF} }}]"
    );
    for exchange in [exchange_by_seats, exchange_by_hold] {
        for (code, divisor) in [("", 1), ("X", 2)] {
            let shop = &mut Shop::at_level(NEWEST_LEVEL, &prices, "");
            // The Tuesday price applies to section 0, and the Wednesday price to section 1.
            limit_rules(shop, &[&[0], &[1]]);
            let mut order = shop.buy(1, code);
            for (section, price) in [(1, 1_000), (2, 2_000), (0, 1_200)] {
                order = exchange(shop, order, 0, section).unwrap();
                assert_eq!(spent(shop), price / divisor);
            }
        }
    }
}

#[test]
fn a_second_code_stays_unused_if_the_old_discount_is_kept() {
    let rule = "kind = 'amount', off = 20, codes = ['A', 'X'], uses_per_code = 1";
    let shop = &mut open(NEWEST_LEVEL, rule, "");
    let (old, hold) = (shop.buy(1, "A"), shop.hold(0, 1, "X"));
    let places = vec![];
    let new = make_deal(shop, Deal::Exchange { old, places }, Some(hold)).unwrap();
    let price = shop.sale.price_of_order(new).unwrap().price;
    assert_eq!(Vec::from_iter(price.codes.unused().map(|it| it.state)), [CodeState::Superseded]);
    assert_eq!(price_with_code(shop), 8_000);
}

#[test]
fn only_the_ticket_moved_after_its_deadline_stays_nonrefundable() {
    let mut policy = parse_policy(&format!("{EXCHANGE}returns.refund_tiers.before = '7 days'")).unwrap();
    let starts_ms = START_MS + 30 * DAY_MS;
    policy.inventory.slots.push(Slot { section: 1, starts_ms, sold_until_ms: starts_ms });
    let shop = &mut Shop::at_level(NEWEST_LEVEL, FLAT, "");
    shop.run(Service::SetPolicy { policy: Arc::new(policy) });
    let mut old = shop.buy(2, "");
    // The first exchange moves one ticket to the later slot in time. The second moves the other after its refund
    // deadline. Each run is a section and a count.
    for runs in [&[(0, 1), (1, 1)][..], &[(1, 2)]] {
        let seats = runs.iter().map(|&(section, count)| SeatRun { section, count, first: 0 }).collect();
        let places = vec![];
        old = make_deal(shop, Deal::Move { old, places, seats }, None).unwrap();
        shop.now_ms = START_MS - DAY_MS;
    }
    let is_refundable = [0, 1].map(|place| shop.refund(old, &[place]).is_ok());
    assert_eq!(is_refundable, [false, true]);
}

#[test]
fn goodwill_of_the_whole_price_survives_a_return() {
    let shop = &mut open(NEWEST_LEVEL, HALF_OFF, "");
    let order = shop.buy(2, "");
    shop.run(Service::RefundAmount { order, amount: 20_000, refuses_repeat: false });
    assert_eq!(shop.refund(order, &[1]), Ok(0));
    let new = exchange_by_seats(shop, order, 0, 1).unwrap();
    let record = shop.sale.after_sale_record(new).unwrap();
    assert_eq!(record.money.as_ref().unwrap().goodwill, 10_000);
    assert_eq!(spent(shop), 10_000);
}
