//! Tests how uses of promo codes are counted, and how many versions a large price list can have.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. `refund` takes the indexes of tickets within an order, or none for all. A
//! `Deal` creates an order by exchange, resale or voucher. A rule with `reopens = false` does not get a use back after
//! a return. A `level` is the version of the log's rules; older levels keep their old results so that old logs replay.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId};
use onsale_core::orders::{Deal, PriceList};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{PurchaseOptions, ShortString, Skip, TicketChoice};
use onsale_core::promo_codes::{CodeState, Target, TargetKind};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::{Command, Service};

use super::shop::{DAY_MS, NEWEST_LEVEL, PRICES, Shop, parse_time};

const LIST: &str = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "guest", codes = "G", uses_per_code = 1 }]
prices = { A = 100, B = 100, C = 100 }
rule = [
  { id = "group", kind = "percent", off = 60, min_count = 5, best_of = "x" },
  { id = "half", kind = "percent", off = 50, codes = ["A", "B"], uses_per_code = 1, best_of = "x" },
  { id = "final", kind = "percent", off = 10, codes = "F", uses_per_code = 2, reopens = false },
  { id = "trio", kind = "percent", off = 90, min_count = 3, codes = "T", uses_per_code = 1 },
  { id = "Waiting", kind = "percent", off = 20, uses_per_code = 1 },
]"#;

fn shop() -> Shop {
    let policy = "transfer = 'free'\n[returns]\nrefund_tiers = [{ before = '0' }]\nexchange = { before = '0' }";
    Shop::at_level(NEWEST_LEVEL, LIST, policy)
}

fn uses(shop: &Shop, rule: &str, code: &str) -> u32 {
    shop.sale.code_uses(&Target::new(TargetKind::Rule, rule), code)
}

fn set_prices(shop: &mut Shop, text: &str, source: String) -> Result<(), Rejection> {
    let mut list = onsale_prices::PriceList::read(text, parse_time).unwrap().list;
    list.terms.set_corrected(shop.sale.has(Feature::CorrectedPrices));
    shop.apply(Command::SetPrices(Arc::new(PriceList { list, source })))
}

/// Holds one ticket of type `kind` ("" for the default) with space-separated `codes`. Returns its price in euros, and
/// why codes had no effect.
fn hold_one(shop: &mut Shop, kind: &str, codes: &str) -> Result<(i64, Vec<CodeState>), Rejection> {
    let options = PurchaseOptions {
        tickets: vec![TicketChoice { kind: ShortString::new(kind).unwrap(), count: 1 }],
        codes: codes.split(' ').filter_map(ShortString::new).collect(),
        ..PurchaseOptions::default()
    };
    let hold = HoldId(shop.next_id());
    shop.apply(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines: &[HoldLine::General { section: 0, quantity: 1 }],
        seats: &[],
        sections: &[],
        token: None,
        options: Some(&options),
    }))?;
    let price = shop.sale.price_of_hold(hold).unwrap().price;
    Ok((price.total / 100, price.codes.unused().map(|it| it.state).collect()))
}

fn one_place(section: u16) -> SeatRun {
    SeatRun { section, first: 0, count: 1 }
}

#[test]
fn hold_reserves_its_code_until_it_ends() {
    let shop = &mut shop();
    let first = shop.hold(0, 1, "a");
    assert_eq!(hold_one(shop, "", "A"), Ok((100, vec![CodeState::UsedUp])));
    assert_eq!(hold_one(shop, "", "A B"), Ok((50, vec![CodeState::UsedUp])));
    shop.run(Command::ReleaseHold { hold: first });
    assert_eq!(hold_one(shop, "", "A A"), Ok((50, vec![])));
    shop.now_ms += DAY_MS;
    assert_eq!(hold_one(shop, "", "A B"), Ok((50, vec![CodeState::Redundant])));
    assert_eq!(uses(shop, "half", "B"), 0);
}

#[test]
fn single_use_code_covers_one_ticket_or_group_unless_it_says_otherwise() {
    // Six tickets cost 600 without a code.
    for (rule, total) in [
        ("kind = 'percent', off = 50, uses_per_code = 1", 550),
        ("kind = 'percent', off = 50, uses = 1", 550),
        ("kind = 'percent', off = 50, uses_per_code = 1, min_count = 3", 450),
        ("kind = 'percent', off = 50, uses_per_code = 1, min_total = 500", 550),
        ("kind = 'percent', off = 50, uses_per_code = 1, tickets_per_use = 2", 500),
        ("kind = 'percent', off = 50, uses_per_code = 1, tickets_per_use = 'unlimited'", 300),
        ("kind = 'percent', off = 50, uses_per_code = 2", 300),
        ("kind = 'set', price = 0, uses_per_code = 1", 500),
        ("kind = 'first', until_sold = 9, price = 10, uses_per_code = 1", 510),
        ("kind = 'cheapest', group = 2, uses_per_code = 1", 500),
        ("kind = 'bundle', of = { adult = 2 }, price = 120, uses_per_code = 1", 520),
    ] {
        let prices = format!(
            "currency = 'EUR'\ntype.id = 'adult'\nprices = {{ A = 100, B = 100, C = 100 }}
            rule = {{ id = 'guest', codes = 'X', {rule} }}"
        );
        let mut shop = Shop::at_level(NEWEST_LEVEL, &prices, "");
        let order = shop.buy(6, "X");
        assert_eq!(shop.sale.price_of_order(order).unwrap().price.total, total * 100, "{rule}");
    }
}

#[test]
fn code_for_one_ticket_is_not_multiplied_by_returns() {
    for first in [0, 1] {
        let shop = &mut shop();
        let order = shop.buy(2, "A");
        let refunds = [first, 1 - first].map(|place| shop.refund(order, &[place]).unwrap());
        assert!(refunds[0] <= 10_000 && refunds[0] + refunds[1] == 15_000, "{refunds:?}");
    }
}

#[test]
fn ticket_type_needs_a_code_with_a_use_left() {
    let shop = &mut shop();
    assert_eq!(hold_one(shop, "adult", "G"), Ok((100, vec![CodeState::TypeNotChosen])));
    assert_eq!(hold_one(shop, "guest", "G"), Ok((100, vec![])));
    assert_eq!(hold_one(shop, "guest", "A G"), Err(Rejection::CodeUsedUp { at: 1 }));
}

#[test]
fn code_without_effect_is_not_used() {
    let shop = &mut shop();
    let skipped = CodeState::Skipped { why: Skip::MinCount };
    assert_eq!(hold_one(shop, "", "T"), Ok((100, vec![skipped])));
    let (hold, seats) = (shop.hold(0, 3, "T"), SeatRuns::from_slice(&[one_place(0)]));
    assert!(shop.apply(Command::ReleaseSeats { hold, seats }).is_err());
    assert_eq!(uses(shop, "trio", "T"), 1);

    // The group discount wins, and a return must not fall back on a code that another buyer has taken since.
    let group = shop.buy(5, "A");
    assert_eq!(uses(shop, "half", "A"), 0);
    shop.buy(1, "A");
    shop.refund(group, &[0]).unwrap();
    assert_eq!(uses(shop, "half", "A"), 1);
}

#[test]
fn only_the_last_return_releases_a_code() {
    for (rule, code, final_uses) in [("half", "A", 0), ("trio", "T", 0), ("final", "F", 1)] {
        let shop = &mut shop();
        let order = shop.buy(3, code);
        for (place, expected) in [(0, 1), (1, 1), (2, final_uses)] {
            shop.refund(order, &[place]).unwrap();
            assert_eq!(uses(shop, rule, code), expected, "{rule} {place}");
        }
    }
}

#[test]
fn exchanged_tickets_share_one_use() {
    for (rule, code, final_uses) in [("half", "A", 0), ("final", "F", 1)] {
        let shop = &mut shop();
        let for_all = LIST.replace("uses_per_code = 1, best_of", "uses_per_code = 1, tickets_per_use = 3, best_of");
        set_prices(shop, &for_all, "three".into()).unwrap();
        let old = shop.buy(3, code);
        let by_seat = Deal::Move { old, places: vec![0], seats: vec![one_place(1)] };
        let by_hold = Deal::Exchange { old, places: vec![1] };
        for order in [old, shop.deal(by_seat, 0).unwrap(), shop.deal(by_hold, 2).unwrap()] {
            assert_eq!(uses(shop, rule, code), 1);
            shop.refund(order, &[]).unwrap();
        }
        assert_eq!(uses(shop, rule, code), final_uses);
    }
}

#[test]
fn code_for_one_ticket_is_not_multiplied_by_an_exchange() {
    for place in [0, 1] {
        let shop = &mut shop();
        let old = shop.buy(2, "A");
        let new = shop.deal(Deal::Move { old, places: vec![place], seats: vec![one_place(1)] }, 0).unwrap();
        let totals = [old, new].map(|order| shop.sale.price_of_order(order).unwrap().price.total);
        assert_eq!((totals[0] + totals[1], uses(shop, "half", "A")), (15_000, 1), "{totals:?}");
    }
}

#[test]
fn resale_keeps_the_code_used() {
    let shop = &mut shop();
    let (order, price) = (shop.buy(1, "A"), 5_000);
    shop.run(Service::OfferTicket { order, place: 0, price: Some(price) });
    let ticket = TicketNumber { order: 0, place: 0 };
    let resold = shop.deal(Deal::Resale { ticket, price }, 0).unwrap();
    shop.pay(resold);
    assert!(shop.sale.order(resold).is_some());
    assert_eq!(uses(shop, "half", "A"), 1);
}

#[test]
fn late_payment_needs_its_code_to_be_available() {
    let shop = &mut shop();
    let late = [shop.check_out(1, "A"), shop.check_out(1, "B")];
    shop.now_ms += DAY_MS;
    shop.buy(1, "A");
    for (order, code) in late.into_iter().zip(["A", "B"]) {
        shop.pay(order);
        assert_eq!(shop.sale.order(order).is_some(), code == "B");
        assert_eq!(uses(shop, "half", code), 1);
    }
}

#[test]
fn added_codes_and_their_uses_outlive_versions_and_removal() {
    let (shop, target) = (&mut shop(), Target::new(TargetKind::Rule, "waiting"));
    assert_eq!(hold_one(shop, "", ""), Ok((100, vec![])));
    let add = Service::AddCodes { target: target.clone(), codes: [("w1".into(), "W-1".into())].into() };
    shop.run(add.clone());
    set_prices(shop, &LIST.replace("A = 100", "A = 200"), String::new()).unwrap();
    assert_eq!(hold_one(shop, "", "w1"), Ok((160, vec![])));
    shop.run(Service::RemoveCodes { target, keys: None });
    assert_eq!(hold_one(shop, "", "w1"), Err(Rejection::UnknownCode { at: 0 }));
    set_prices(shop, LIST, String::new()).unwrap();
    shop.run(add);
    assert_eq!(hold_one(shop, "", "w1"), Ok((100, vec![CodeState::UsedUp])));
}

#[test]
fn large_list_can_change_any_number_of_times_from_level_3() {
    let shop = &mut Shop::at_level(2, PRICES, "");
    let mut orders = Vec::new();
    for change in 0..12 {
        // Level 2 keeps every version whole, so it has no room for a third source of 6 MiB.
        let source = " ".repeat((6 << 20) + change);
        if change == 2 {
            assert_eq!(uses(shop, "coupon", "TEN"), 0);
            assert_eq!(set_prices(shop, PRICES, source.clone()), Err(Rejection::TooManyPriceLists));
            shop.sale.raise_level(NEWEST_LEVEL);
        }
        set_prices(shop, PRICES, source).unwrap();
        orders.push(shop.buy(2, "TEN"));
    }
    // Only the ten orders after the upgrade are counted. Old versions are abridged, but must give the same refunds.
    assert_eq!(uses(shop, "coupon", "TEN"), 10);
    let oldest = shop.sale.price_of_order(orders[0]).unwrap();
    assert!(oldest.price_list.is_abridged());
    let refunds: Vec<_> = orders.iter().map(|order| shop.refund(*order, &[0]).unwrap()).collect();
    assert!(refunds[11] > 0);
    assert_eq!(refunds, [refunds[11]; 12]);
}
