//! Tests changes to a hold, postage, reused hold IDs, and the limit of one ticket per identity document.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. Amounts are in cents. A `level` is the version of the log's rules; older levels
//! keep their old results so that old logs replay.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{PurchaseOptions, ShortString};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::ChangeHold;
use onsale_domain::orders::GroupStage;
use onsale_domain::orders::vault::{Envelope, Terms};
use onsale_domain::sale::HoldLookup;

use crate::policy::contacts::email;
use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, PRICES, Rng, Shop, charge};
use crate::policy::vault::envelope;

const LIST: &str = r#"currency = "EUR"
type = { id = "adult" }
prices = { A = 100, B = 50, C = 10 }
fee = { name = "Postage", amount = 4, per = "order", by_post = true }
rule = [
  { id = "first", kind = "percent", off = 10, min_count = 3, uses = 1 },
  { id = "half", kind = "percent", off = 50, codes = "HALF", uses_per_code = 1 },
]"#;

fn change(hold: HoldId, lines: &[HoldLine]) -> ChangeHold<'_> {
    ChangeHold { hold, lines, seats: &[], sections: &[], options: None, by_post: false }
}

fn standing(section: u16, quantity: u16) -> HoldLine {
    HoldLine::General { section, quantity }
}

fn total(shop: &Shop, hold: HoldId) -> i64 {
    shop.sale.price_of_hold(hold).unwrap().price.total
}

fn start_payment(shop: &mut Shop, hold: HoldId) -> OrderId {
    let (order, provider) = (OrderId(hold.0), charge().provider);
    shop.run(Command::StartPayment { hold, order, provider });
    order
}

#[test]
fn change_equals_a_release_and_a_new_hold_or_changes_nothing() {
    for policy in ["", "pass = { section = 'A', includes = ['B'] }\naddition = { section = 'C' }"] {
        let (mut shop, mut rng, mut accepted) = (Shop::at_level(NEWEST_LEVEL, LIST, policy), Rng(1), 0);
        shop.run(Command::SetRules(Box::new(SaleRules { buyer_limit: 8, ..shop.sale.rules().clone() })));
        let holds = [shop.hold(0, 3, "HALF"), shop.hold(1, 1, "")];
        for _ in 0..200 {
            let hold = holds[rng.below(2)];
            let lines =
                [(); 2].map(|()| HoldLine::General { section: rng.below(3) as u16, quantity: 1 + rng.below(3) as u16 });
            let code = ["", "HALF", "HALF", "WRONG"][rng.below(4)];
            let codes = Vec::from_iter(ShortString::new(code));
            let options = PurchaseOptions { codes, ..PurchaseOptions::default() };
            let change = ChangeHold { options: Some(&options), ..change(hold, &lines) };
            // The model releases the hold and places a new one with the same contents.
            let (before, mut model) = (shop.clone(), shop.clone());
            model.run(Command::ReleaseHold { hold });
            let is_possible = model.apply(Command::PlaceHold(change.to_place_hold(BuyerId(1)))).is_ok();

            assert_eq!(shop.apply(Command::ChangeHold(change)).is_ok(), is_possible);
            let expected = if is_possible { model } else { before };
            assert_eq!(shop.sale.hold(hold), expected.sale.hold(hold));
            assert_eq!(shop.sale.price_of_hold(hold), expected.sale.price_of_hold(hold));
            accepted += usize::from(is_possible);
        }
        assert!((20..180).contains(&accepted), "{accepted}");
    }
}

#[test]
fn changed_hold_keeps_its_prices_unless_they_have_fallen() {
    let end = jiff::Timestamp::from_millisecond(Shop::new("").now_ms as i64 + 1_000).unwrap();
    let list = |price: u32, rest: &str| format!("currency = 'EUR'\nprices = {{ A = {price}, B = 1, C = 1 }}\n{rest}");
    let resize = |shop: &mut Shop, hold, quantity| {
        shop.apply(Command::ChangeHold(change(hold, &[standing(0, quantity)]))).map(|()| total(shop, hold))
    };
    let early =
        format!("type = {{ id = 'adult' }}\nrule = {{ id = 'early', kind = 'percent', off = 10, until = {end} }}");
    let mut shop = Shop::at_level(NEWEST_LEVEL, &list(100, &early), "");
    let hold = shop.hold(0, 1, "");
    shop.now_ms += 2_000;
    // The early discount has ended, but the hold keeps it: 3 x 90.00.
    assert_eq!(resize(&mut shop, hold, 3), Ok(27_000));
    for (price, expected) in [(200, 18_000), (50, 10_000)] {
        let other = Shop::at_level(NEWEST_LEVEL, &list(price, &early), "");
        shop.run(Command::SetPrices(other.sale.price_list().unwrap().1));
        assert_eq!(resize(&mut shop, hold, 2), Ok(expected));
    }

    // After a ticket type goes off sale, a hold of it can shrink but not grow.
    let prices = list(100, &format!("type = {{ id = 'adult', until = {end} }}"));
    let mut shop = Shop::at_level(NEWEST_LEVEL, &prices, "");
    let hold = shop.hold(0, 3, "");
    shop.now_ms += 2_000;
    assert_eq!(resize(&mut shop, hold, 2), Ok(20_000));
    assert_eq!(resize(&mut shop, hold, 3), Err(Rejection::TicketTypeNotOnSale { ticket_type: 0 }));
}

#[test]
fn payment_joins_the_group_of_its_checkout_unless_that_is_closed() {
    let mut shop = Shop::new("groups = { types = 'adult', buyers = 2, within = '48 h' }");
    let orders = [1, 2, 3].map(|buyer| {
        let (hold, lines) = (HoldId(buyer), [standing(0, 1)]);
        shop.run(Command::PlaceHold(change(hold, &lines).to_place_hold(BuyerId(buyer))));
        shop.run(Service::DescribeCheckout {
            order: OrderId(hold.0),
            hold: Some(hold),
            contact: Some(email("ada")),
            holders: Vec::new(),
            group: 77,
        });
        let order = start_payment(&mut shop, hold);
        shop.pay(order)
    });
    let group = shop.sale.group(PARTNER, "77", shop.now_ms).unwrap();
    assert_eq!((group.stage, &group.orders[..]), (GroupStage::Complete, &orders[..2]));
    // The third buyer paid after the group was complete, so their order has joined no group.
    assert_eq!(shop.sale.group_membership(orders[2]).unwrap().group, "");
}

#[test]
fn postage_applies_only_to_paper_and_is_refunded_with_the_last_ticket() {
    let mut shop = Shop::at_level(NEWEST_LEVEL, LIST, "");
    let hold = shop.hold(0, 4, "");
    assert_eq!(total(&shop, hold), 36_000);
    let delivery = |by_post| Command::ChangeHold(ChangeHold { by_post, ..change(hold, &[]) });
    for (by_post, expected) in [(true, 36_400), (false, 36_000), (true, 36_400)] {
        shop.run(delivery(by_post));
        assert_eq!(total(&shop, hold), expected);
        let held = shop.sale.hold(hold).unwrap();
        assert_eq!(shop.sale.hold_details(held).postage, 400);
    }
    let seats = SeatRuns::One(SeatRun { section: 0, first: 0, count: 2 });
    shop.run(Command::ReleaseSeats { hold, seats });
    assert_eq!(total(&shop, hold), 20_400);

    let order = start_payment(&mut shop, hold);
    let held = shop.sale.hold(hold).unwrap();
    assert_eq!(shop.sale.hold_details(held).awaited, Some(order));
    assert_eq!(shop.apply(delivery(false)), Err(Rejection::PaymentOpen));
    shop.pay(order);
    assert_eq!([0, 1].map(|place| shop.refund(order, &[place])), [Ok(10_000), Ok(10_400)]);
}

#[test]
fn reused_hold_id_reports_its_latest_ending_from_level_3() {
    for level in [2, 3] {
        let mut shop = Shop::at_level(level, PRICES, "");
        let hold = shop.hold(0, 1, "");
        let lines = [standing(0, 1)];
        let place = change(hold, &lines).to_place_hold(BuyerId(1));
        shop.run(Command::ReleaseHold { hold });
        shop.run(Command::PlaceHold(place));
        let payment = PaymentReference::new(b"cash").unwrap();
        shop.run(Command::ConfirmHold { hold, order: OrderId(1), payment });
        assert_eq!(
            matches!(shop.sale.look_up_hold(hold), HoldLookup::Ordered(_)),
            shop.sale.has(Feature::LatestHoldEnding)
        );

        shop.run(Command::PlaceHold(place));
        shop.run(Command::ReleaseHold { hold });
        assert_eq!(shop.sale.look_up_hold(hold), HoldLookup::Gone(Rejection::HoldReleased));
    }
}

fn person(document: &str) -> Arc<Envelope> {
    envelope(document, |tags, tag| (tags.name, tags.document) = (1, tag))
}

/// Opens a sale in high-demand mode, which allows one ticket per identity document.
fn with_high_demand(policy: &str) -> Shop {
    let mut shop = with_real_names(NEWEST_LEVEL, policy);
    // Set the flag directly, because its command requires a waiting room, which is irrelevant here.
    let mut state = shop.sale.export();
    let after_sale = state.after_sale.as_mut().unwrap();
    after_sale.header.room_options.is_high_demand = true;
    shop.sale = onsale_domain::Sale::restore(state).unwrap();
    shop
}

fn with_real_names(level: u32, policy: &str) -> Shop {
    let mut shop = Shop::at_level(level, PRICES, policy);
    let terms = Arc::new(Terms { real_names: true, ..Terms::default() });
    shop.run(Service::SetPrivacy { terms });
    shop
}

fn name_holders(shop: &mut Shop, hold: HoldId, documents: &[&str]) -> Result<(), Rejection> {
    let holders = (0..).zip(documents.iter().copied().map(person)).collect();
    shop.apply(Service::DescribeCheckout { order: OrderId(hold.0), hold: Some(hold), contact: None, holders, group: 0 })
}

#[test]
fn document_has_one_ticket_until_that_is_returned_or_left_unpaid() {
    let mut shop = with_high_demand("");
    // This rejection numbers the tickets from 1.
    let in_use = |place| Err(Rejection::DocumentInUse { place });
    let (first, second) = (shop.hold(0, 2, ""), shop.hold(1, 1, ""));
    assert_eq!(name_holders(&mut shop, first, &["X1", "X1"]), in_use(2));
    assert_eq!(name_holders(&mut shop, first, &["X1", "X2"]), Ok(()));
    assert_eq!(name_holders(&mut shop, second, &["X1"]), in_use(1));
    let order = start_payment(&mut shop, first);
    shop.pay(order);
    assert_eq!(name_holders(&mut shop, second, &["X1"]), in_use(1));

    let unnamed = shop.buy(2, "");
    let name = || Service::DescribeTicket {
        order: unnamed,
        place: 1,
        medium: None,
        by_staff: false,
        holder: Some(person("X1")),
    };
    assert_eq!(shop.apply(name()), in_use(2));
    // A refund frees the document, and so does the expiry of an unpaid hold.
    shop.refund(order, &[0]).unwrap();
    name_holders(&mut shop, second, &["X1"]).unwrap();
    shop.now_ms += DAY_MS;
    shop.run(name());
}

#[test]
fn document_limit_spares_add_ons_and_events_without_high_demand() {
    let mut shop = with_high_demand("addition = { section = 'C' }");
    let hold = shop.hold(0, 1, "");
    let lines = [standing(0, 1), standing(2, 1)];
    shop.run(Command::ChangeHold(change(hold, &lines)));
    assert_eq!(name_holders(&mut shop, hold, &["X1", "X1"]), Ok(()));

    for level in [2, 3] {
        let mut shop = with_real_names(level, "");
        let order = shop.buy(2, "");
        let name =
            |place| Service::DescribeTicket { order, place, holder: Some(person("X1")), medium: None, by_staff: false };
        assert_eq!([0, 1].map(|place| shop.apply(name(place)).is_ok()), [true, true]);
    }
}
