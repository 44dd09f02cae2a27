//! Goodwill, premiums, fees and lost discounts on their way through exchanges and resales.

use domain::promo_codes::CodeState;
use domain::{Dispute, DisputeStage};

use super::*;

const FLAT: &str = "currency = 'EUR'\ntype.id = 'adult'\nprices = { A = 20, B = 20, C = 20 }\n";

fn take_back(shop: &mut Shop, order: OrderId, place: u16) -> i64 {
    -cost(shop, |shop| {
        shop.serve(Service::TakeBack {
            order,
            places: vec![place],
        })
    })
}

#[test]
fn an_order_fee_is_paid_once() {
    let prices = format!("{FLAT}fee = {{ name = 'Order', amount = 3, per = 'order' }}");
    for (level, fee) in [(2, 300), (3, 0)] {
        let shop = &mut Shop::at_level(level, &prices, "");
        let old = shop.buy(2, "");
        let new = by_seats(shop, old, 0, 1).unwrap();
        let price = shop.sale.price_of_order(new).unwrap().price;
        assert_eq!(
            (spent(shop), price.tickets[0].price, price.total),
            (4_300 + fee, 2_000, 2_000 + fee)
        );
    }
}

#[test]
fn goodwill_survives_exchanges_and_resale() {
    let shop = &mut open(NEWEST, HALF, "transfer = 'face value'");
    let mut order = shop.buy(1, "");
    shop.serve(Service::RefundAmount {
        order,
        amount: 2_000,
    })
    .unwrap();
    for (section, total) in [(0, 8_000), (1, 18_000), (2, 2_000), (0, 8_000)] {
        order = by_seats(shop, order, 0, section).unwrap();
        assert_eq!(spent(shop), total);
    }
    for _ in 0..2 {
        let offer = Service::OfferTicket {
            order,
            place: 0,
            price: Some(10_005),
        };
        assert_eq!(
            shop.serve(offer),
            Err(Rejection::AmountNotAllowed { most: 10_000 })
        );
        order = to_stranger(shop, order, 0, 10_000);
    }
    assert_eq!(shop.give_back(order, &[]), Ok(10_000));
}

#[test]
fn a_cheap_resale_is_neither_charged_nor_paid_out() {
    for (resold_at, moved_at, costs) in [
        (2, 2, [9_000, 19_000, 3_000]),
        (2, 3, [0, 10_000, 0]),
        (3, 3, [0, 10_000, 0]),
    ] {
        let shop = &mut open(resold_at, HALF, "transfer = 'free'");
        let seller = shop.buy(1, "");
        let order = to_stranger(shop, seller, 0, 1_000);
        shop.sale.raise_level(moved_at);
        assert_eq!(
            [0, 1, 2].map(|to| cost(&mut shop.clone(), |shop| by_seats(shop, order, 0, to))),
            costs
        );
    }
}

#[test]
fn a_premium_follows_its_ticket() {
    let shop = &mut open(NEWEST, HALF, "transfer = 'free'");
    let seller = shop.buy(1, "");
    let bought = to_stranger(shop, seller, 0, 14_000);
    let order = by_seats(shop, bought, 0, 0).unwrap();
    assert_eq!(
        shop.ask(Command::CancelOrder { order }),
        Err(Rejection::RefundTooSmall { refund: 10_000 })
    );
    let disputed = &mut shop.clone();
    let dispute = Dispute {
        stage: DisputeStage::Lost,
        amount: 14_000,
        fee: 0,
    };
    disputed
        .serve(Service::RecordDispute {
            order: bought,
            charge: *charge(),
            dispute,
        })
        .unwrap();
    assert_eq!(take_back(shop, order, 0), 14_000);
    assert_eq!(
        [shop, disputed].map(|it| it.sale.case(seller).unwrap().profit),
        [0, 0]
    );
}

#[test]
fn a_discount_that_staff_left_is_not_charged_later() {
    for (level, refund) in [(2, 4_000), (3, 8_000)] {
        let shop = &mut open(level, FOUR, "");
        let order = shop.buy(4, "");
        take_back(shop, order, 0);
        assert_eq!(shop.give_back(order, &[1]), Ok(refund));
    }
}

#[test]
fn a_discount_that_one_refund_cannot_cover_is_charged_later() {
    let shop = &mut open(
        NEWEST,
        "kind = 'bundle', of = { adult = 4 }, price = 120",
        "",
    );
    let old = shop.buy(4, "");
    for order in [0, 1, 2].map(|place| by_seats(shop, old, place, 0).unwrap()) {
        shop.give_back(order, &[]).unwrap();
    }
    assert_eq!(spent(shop), 10_000);
}

#[test]
fn a_ticket_outside_a_broken_bundle_keeps_its_price() {
    for (level, refunds) in [(2, (1_400, 200)), (3, (2_000, 2_000))] {
        let prices = format!(
            "{FLAT}rule = {{ id = 'four', kind = 'bundle', of = {{ adult = 4 }}, price = 22 }}"
        );
        let shop = &mut Shop::at_level(level, &prices, "");
        let order = shop.buy(5, "");
        assert_eq!(shop.give_back(order, &[0, 1]), Ok(0));
        assert_eq!(
            (
                take_back(&mut shop.clone(), order, 4),
                shop.give_back(order, &[4]).unwrap()
            ),
            refunds
        );
    }
}

#[test]
fn the_new_slot_sets_the_price_and_a_code_still_counts() {
    let prices = format!(
        "{FLAT}rule = [{{ id = 'tue', kind = 'set', price = 12 }}, {{ id = 'wed', kind = 'set', price = 10 }}, {{ id = 'code', {HALF} }}]"
    );
    for exchange in [by_seats, by_hold] {
        for (code, divisor) in [("", 1), ("X", 2)] {
            let shop = &mut Shop::at_level(NEWEST, &prices, "");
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
    let shop = &mut open(
        NEWEST,
        "kind = 'amount', off = 20, codes = ['A', 'X'], uses_per_code = 1",
        "",
    );
    let (old, hold) = (shop.buy(1, "A"), shop.hold(0, 1, "X"));
    let new = close(
        shop,
        Deal::Exchange {
            old,
            places: vec![],
        },
        Some(hold),
    )
    .unwrap();
    let price = shop.sale.price_of_order(new).unwrap().price;
    assert_eq!(
        Vec::from_iter(price.codes.unused().map(|it| it.state)),
        [CodeState::Superseded]
    );
    assert_eq!(price_with_code(shop), 8_000);
}

#[test]
fn only_the_ticket_that_moved_later_keeps_its_ended_tier() {
    let mut policy = read(&format!("{EXCHANGE}returns.refund_tiers.before = '7 days'")).unwrap();
    let starts_ms = START_MS + 30 * DAY_MS;
    policy.inventory.slots.push(Slot {
        section: 1,
        starts_ms,
        sold_until_ms: starts_ms,
    });
    let shop = &mut Shop::at_level(NEWEST, FLAT, "");
    shop.serve(Service::SetPolicy {
        policy: Arc::new(policy),
    })
    .unwrap();
    let mut old = shop.buy(2, "");
    for runs in [&[(0, 1), (1, 1)][..], &[(1, 2)]] {
        let seats = runs
            .iter()
            .map(|&(section, count)| SeatRun {
                section,
                count,
                first: 0,
            })
            .collect();
        old = close(
            shop,
            Deal::Move {
                old,
                places: vec![],
                seats,
            },
            None,
        )
        .unwrap();
        shop.now_ms = START_MS - DAY_MS;
    }
    assert_eq!(
        [0, 1].map(|place| shop.give_back(old, &[place]).is_ok()),
        [false, true]
    );
}

#[test]
fn goodwill_of_the_whole_price_survives_a_return() {
    let shop = &mut open(NEWEST, HALF, "");
    let order = shop.buy(2, "");
    shop.serve(Service::RefundAmount {
        order,
        amount: 20_000,
    })
    .unwrap();
    assert_eq!(shop.give_back(order, &[1]), Ok(0));
    let new = by_seats(shop, order, 0, 1).unwrap();
    assert_eq!(
        shop.sale
            .case(new)
            .unwrap()
            .money
            .as_ref()
            .unwrap()
            .goodwill,
        10_000
    );
    assert_eq!(spent(shop), 10_000);
}
