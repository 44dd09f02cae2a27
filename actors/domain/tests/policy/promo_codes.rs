//! How promo codes are counted, and how many versions a large price list can have.

use std::sync::Arc;

use domain::after_sale::Deal;
use domain::command::{Command, HoldLine, PlaceHold, Service};
use domain::ids::{BuyerId, HoldId};
use domain::outcome::{SeatRun, SeatRuns};
use domain::price::{PurchaseOptions, Skip, TicketChoice, Word};
use domain::promo_codes::{CodeState, Target, TargetKind};
use domain::rejection::Rejection;
use domain::{Feature, PriceList, TicketNumber};

use super::shop::{DAY_MS, NEWEST, PRICES, Shop, moment};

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
    let policy =
        "handover = 'free'\n[returns]\nladder = [{ before = '0' }]\nexchange = { before = '0' }";
    Shop::at_level(NEWEST, LIST, policy)
}

fn uses(shop: &Shop, rule: &str, code: &str) -> u32 {
    shop.sale
        .code_uses(&Target::new(TargetKind::Rule, rule), code)
}

fn set(shop: &mut Shop, text: &str, source: String) -> Result<(), Rejection> {
    let mut list = prices::PriceList::read(text, moment).unwrap().list;
    list.terms
        .set_corrected(shop.sale.has(Feature::CorrectedPrices));
    shop.ask(Command::SetPrices(Arc::new(PriceList { list, source })))
}

/// Holds one ticket. Returns its price in euros, and why codes had no effect.
fn hold(shop: &mut Shop, kind: &str, codes: &str) -> Result<(i64, Vec<CodeState>), Rejection> {
    let wishes = PurchaseOptions {
        tickets: vec![TicketChoice {
            kind: Word::new(kind).unwrap(),
            count: 1,
        }],
        codes: codes.split(' ').filter_map(Word::new).collect(),
        ..PurchaseOptions::default()
    };
    let hold = HoldId(shop.fresh());
    shop.ask(Command::PlaceHold(PlaceHold {
        hold,
        buyer: BuyerId(hold.0),
        ttl_ms: 0,
        lines: &[HoldLine::General {
            section: 0,
            quantity: 1,
        }],
        seats: &[],
        sections: &[],
        token: None,
        wishes: Some(&wishes),
    }))?;
    let price = shop.sale.price_of_hold(hold).unwrap().price;
    Ok((
        price.total / 100,
        price.codes.unused().map(|it| it.state).collect(),
    ))
}

fn one_place(section: u16) -> SeatRun {
    SeatRun {
        section,
        first: 0,
        count: 1,
    }
}

#[test]
fn hold_reserves_its_code_until_it_ends() {
    let shop = &mut shop();
    let first = shop.hold(0, 1, "a");
    assert_eq!(hold(shop, "", "A"), Ok((100, vec![CodeState::UsedUp])));
    assert_eq!(hold(shop, "", "A B"), Ok((50, vec![CodeState::UsedUp])));
    shop.ask(Command::ReleaseHold { hold: first }).unwrap();
    assert_eq!(hold(shop, "", "A A"), Ok((50, vec![])));
    shop.now_ms += DAY_MS;
    assert_eq!(hold(shop, "", "A B"), Ok((50, vec![CodeState::Redundant])));
    assert_eq!(uses(shop, "half", "B"), 0);
}

#[test]
fn ticket_type_needs_a_code_with_a_use_left() {
    let shop = &mut shop();
    assert_eq!(
        hold(shop, "adult", "G"),
        Ok((100, vec![CodeState::TypeNotChosen]))
    );
    assert_eq!(hold(shop, "guest", "G"), Ok((100, vec![])));
    assert_eq!(
        hold(shop, "guest", "A G"),
        Err(Rejection::CodeUsedUp { at: 1 })
    );
}

#[test]
fn code_without_effect_is_not_used() {
    let shop = &mut shop();
    assert_eq!(
        hold(shop, "", "T"),
        Ok((
            100,
            vec![CodeState::Skipped {
                why: Skip::MinCount
            }]
        ))
    );
    let (hold, seats) = (shop.hold(0, 3, "T"), SeatRuns::from_slice(&[one_place(0)]));
    assert!(shop.ask(Command::ReleaseSeats { hold, seats }).is_err());
    assert_eq!(uses(shop, "trio", "T"), 1);

    // The group discount wins, and a return must not fall back on a code that another buyer has taken since.
    let group = shop.buy(5, "A");
    assert_eq!(uses(shop, "half", "A"), 0);
    shop.buy(1, "A");
    shop.give_back(group, &[0]).unwrap();
    assert_eq!(uses(shop, "half", "A"), 1);
}

#[test]
fn only_the_last_return_releases_a_code() {
    for (rule, code, at_the_end) in [("half", "A", 0), ("trio", "T", 0), ("final", "F", 1)] {
        let shop = &mut shop();
        let order = shop.buy(3, code);
        for (place, expected) in [(0, 1), (1, 1), (2, at_the_end)] {
            shop.give_back(order, &[place]).unwrap();
            assert_eq!(uses(shop, rule, code), expected, "{rule} {place}");
        }
    }
}

#[test]
fn exchanged_tickets_share_one_use() {
    for (rule, code, at_the_end) in [("half", "A", 0), ("final", "F", 1)] {
        let shop = &mut shop();
        let old = shop.buy(3, code);
        let by_seat = Deal::Move {
            old,
            places: vec![0],
            seats: vec![one_place(1)],
        };
        let by_hold = Deal::Exchange {
            old,
            places: vec![1],
        };
        for order in [
            old,
            shop.deal(by_seat, 0).unwrap(),
            shop.deal(by_hold, 2).unwrap(),
        ] {
            assert_eq!(uses(shop, rule, code), 1);
            shop.give_back(order, &[]).unwrap();
        }
        assert_eq!(uses(shop, rule, code), at_the_end);
    }
}

#[test]
fn resale_keeps_the_code_used() {
    let shop = &mut shop();
    let (order, price) = (shop.buy(1, "A"), 5_000);
    shop.serve(Service::OfferTicket {
        order,
        place: 0,
        price: Some(price),
    })
    .unwrap();
    let ticket = TicketNumber { order: 0, place: 0 };
    let resold = shop.deal(Deal::Resale { ticket, price }, 0).unwrap();
    shop.pay(resold);
    assert!(shop.sale.order(resold).is_some());
    assert_eq!(uses(shop, "half", "A"), 1);
}

#[test]
fn late_payment_needs_its_code_to_be_available() {
    let shop = &mut shop();
    let late = [shop.begin(1, "A"), shop.begin(1, "B")];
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
    assert_eq!(hold(shop, "", ""), Ok((100, vec![])));
    let add = Service::AddCodes {
        target: target.clone(),
        codes: [("w1".into(), "W-1".into())].into(),
    };
    shop.serve(add.clone()).unwrap();
    set(shop, &LIST.replace("A = 100", "A = 200"), String::new()).unwrap();
    assert_eq!(hold(shop, "", "w1"), Ok((160, vec![])));
    shop.serve(Service::RemoveCodes { target, keys: None })
        .unwrap();
    assert_eq!(hold(shop, "", "w1"), Err(Rejection::UnknownCode { at: 0 }));
    set(shop, LIST, String::new()).unwrap();
    shop.serve(add).unwrap();
    assert_eq!(hold(shop, "", "w1"), Ok((100, vec![CodeState::UsedUp])));
}

#[test]
fn large_list_can_change_any_number_of_times_from_level_3() {
    let shop = &mut Shop::at_level(2, PRICES, "");
    let mut orders = Vec::new();
    for change in 0..12 {
        let source = " ".repeat((6 << 20) + change);
        if change == 2 {
            assert_eq!(uses(shop, "coupon", "TEN"), 0);
            assert_eq!(
                set(shop, PRICES, source.clone()),
                Err(Rejection::TooManyPriceLists)
            );
            shop.sale.raise_level(NEWEST);
        }
        set(shop, PRICES, source).unwrap();
        orders.push(shop.buy(2, "TEN"));
    }
    assert_eq!(uses(shop, "coupon", "TEN"), 10);
    assert!(
        shop.sale
            .price_of_order(orders[0])
            .unwrap()
            .by
            .is_abridged()
    );
    let refunds: Vec<_> = orders
        .iter()
        .map(|order| shop.give_back(*order, &[0]).unwrap())
        .collect();
    assert!(
        refunds
            .iter()
            .all(|refund| *refund > 0 && *refund == refunds[11]),
        "{refunds:?}"
    );
}
