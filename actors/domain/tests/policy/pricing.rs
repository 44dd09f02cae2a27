//! Tests prices in a running sale: fees in returns and in the ledger, add-ons, and the upgrade to log level 3.
//!
//! A price list's `step` is its rounding increment. An amount that is not a multiple of it is *off the step*.
//!
//! A `level` is the version of the log's rules; older levels keep their old results so that old logs replay. `Shop` is
//! the fixture: `buy` takes a quantity and a promo code, `refund` takes the indexes of tickets within an order, and
//! `run` applies a command that must succeed. Amounts are in cents.

use std::sync::Arc;

use onsale_core::ids::{BuyerId, ChannelId};
use onsale_core::orders::Deal;
use onsale_core::price::{PriceLocation, PurchaseOptions, ShortString, TicketChoice};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use onsale_domain::event::QuoteQuery;

use crate::policy::shop::{NEWEST_LEVEL, PARTNER, Shop, parse_time};
use crate::policy::test_event::{TestEvent, at};

const BASE: &str = "currency = 'EUR'\ntype = [{ id = 'adult' }, { id = 'car' }]
prices = { A = { adult = 100 }, B = { adult = 50 }, C = 10 }\n";

#[test]
fn percentage_fees_are_posted_and_returned_with_their_tickets() {
    let fees = "step = 0.05\ntax = { rate = 8.1, included = false }
fee = [{ name = 'a', amount = '5%' }, { name = 'b', amount = '1%', per = 'order' }]";
    let mut shop = Shop::at_level(NEWEST_LEVEL, &format!("{BASE}{fees}"), "");
    let order = shop.buy(3, "");
    // The tax on 318.00 is 25.758, on 212.00 it is 17.172, and on 106.00 it is 8.586.
    shop.assert_posted("Held 34375, Organiser -30000, FeeIncome -1800, Tax -2575");
    let refunds = [0, 1, 2].map(|place| shop.refund(order, &[place]).unwrap());
    assert_eq!(refunds, [11_460, 11_455, 11_460]);
}

#[test]
fn orders_keep_their_arithmetic_across_the_upgrade() {
    let source = format!("{BASE}rule = {{ id = 'pair', kind = 'bundle', of = {{ adult = 2 }}, price = 150 }}");
    let mut shop = Shop::at_level(2, &source, "");
    let before = shop.buy(5, "");
    shop.sale.raise_level(NEWEST_LEVEL);
    let between = shop.buy(5, "");
    let list = onsale_prices::PriceList::read(&source, parse_time).unwrap().list;
    let set = Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source }));
    assert_eq!(set.level(), 3);
    shop.run(set);
    let orders = [before, between, shop.buy(5, "")];
    let totals = orders.map(|order| shop.sale.price_of_order(order).unwrap().price.total);
    // Five tickets get the pair price twice only under a list that was set after the upgrade.
    assert_eq!(totals, [45_000, 45_000, 40_000]);
    assert_eq!(orders.map(|order| shop.refund(order, &[4])), [Ok(10_000); 3]);
}

#[test]
fn add_ons_count_only_for_rules_that_ask_for_them() {
    // The basket has two tickets and two add-ons of the type `add_on`. `expected` is its total at levels 2 and 3.
    let four_or_more = "kind = 'percent', off = 10, min_count = 4";
    let two_or_more = "kind = 'percent', off = 10, min_count = 2";
    let three_for_two = "kind = 'cheapest', group = 3, types = 'adult'";
    let adults_bundle = "kind = 'bundle', of = { adult = 4 }, price = 200";
    let car_bundle = "kind = 'bundle', of = { adult = 2, car = 1 }, price = 200";
    for (rule, add_on, expected) in [
        (four_or_more, "adult", [19_800, 22_000]),
        (four_or_more, "car", [19_800, 22_000]),
        (two_or_more, "adult", [19_800, 19_800]),
        (three_for_two, "adult", [21_000, 22_000]),
        (adults_bundle, "adult", [20_000, 22_000]),
        (car_bundle, "car", [21_000, 21_000]),
    ] {
        let prices = format!("{BASE}rule = {{ id = 'group', {rule} }}");
        let tickets = ["adult", add_on].map(|kind| TicketChoice { kind: ShortString::new(kind).unwrap(), count: 2 });
        for has_sections in [true, false] {
            let query = QuoteQuery {
                now_ms: 0,
                partner: PARTNER,
                channel: ChannelId(1),
                buyer: BuyerId(1),
                options: &PurchaseOptions { tickets: tickets.into(), ..PurchaseOptions::default() },
                // Two tickets in category A, and two add-ons in category C.
                spots: &[0, 0, 2, 2]
                    .map(|category| PriceLocation { category, section: has_sections.then_some(category) }),
            };
            let totals = [2, 3].map(|level| {
                let shop = Shop::at_level(level, &prices, "addition = { section = 'C' }");
                shop.sale.quote(&query, &[], |_| {}).unwrap().price.total
            });
            assert_eq!(totals, expected, "{rule}");
        }
    }
}

const TUESDAY: &str = "Entry 2083-03-02 10:00";
const SATURDAY: &str = "Entry 2083-03-06 10:00";
/// An exhibition that opens on Tuesday, 2 March 2083.
const EXHIBITION: onsale_prices::Event<'_> = onsale_prices::Event {
    categories: &["Entry", "Card", "Audio"],
    sections: &[TUESDAY, SATURDAY, "Card", "Audio"],
    starts_at_ms: Some(3_571_207_200_000),
};

/// Opens the exhibition's sale, with a half-price rule that has these conditions.
fn exhibition(conditions: &str) -> (TestEvent, onsale_prices::PriceList) {
    let plan = "name = 'M'\n[[section]]\nname = 'Entry'\nplaces = 9\ndays = [2083-03-02, 2083-03-06]\ntimes = ['10:00']
[[section]]\nname = 'Card'\nplaces = 9\n[[section]]\nname = 'Audio'\nplaces = 9";
    let policy = "time_zone = 'UTC'\nslots.lasts = '1 h'\naddition.section = 'Audio'";
    let now = "2083-02-01T10:00Z";
    let mut event = TestEvent::new("museum", plan, policy, SaleRules::default(), now).open();
    let source = format!(
        "currency = 'EUR'\nzone = 'UTC'\ntype.id = 'adult'\nprices = {{ Entry = 20, Card = 100, Audio = 4 }}
rule = {{ id = 'half', kind = 'percent', off = 50, {conditions} }}"
    );
    let parsed = onsale_prices::PriceList::read(&source, parse_time).unwrap();
    let slots = onsale_prices::SlotStart::from_names(EXHIBITION.sections);
    let list = parsed.for_event(&EXHIBITION, &slots).0;
    event.run(Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source })));
    (event, parsed)
}

#[test]
fn add_on_follows_the_slot_of_its_ticket_in_holds_and_previews() {
    // Weekday 2 is Tuesday, and 6 is Saturday. The audio guide is an add-on.
    for (conditions, sections, total) in [
        ("slot.weekdays = 2", &[TUESDAY, "Audio"][..], 1_200),
        ("slot.weekdays = 2", &[SATURDAY, "Audio"], 2_400),
        ("slot.weekdays = 6", &[SATURDAY, "Audio"], 1_200),
        ("slot.weekdays = 2", &[TUESDAY, SATURDAY, "Audio", "Audio"], 3_600),
        ("slot.weekdays = 2", &["Card"], 10_000),
        ("slot.weekdays = 2, sections = 'Card'", &["Card"], 5_000),
        ("slot.weekdays = 2, sections = 'Audio'", &[SATURDAY, "Audio"], 2_400),
        ("slot.weekdays = 6, sections = 'Audio'", &[SATURDAY, "Audio"], 2_200),
        ("slot.weekdays = 2, sections = 'Entry'", &[TUESDAY, "Audio"], 1_400),
        ("min_count = 2", &[TUESDAY, "Audio"], 2_400),
    ] {
        let (mut event, list) = exhibition(conditions);
        let ticket = |name: &&'static str| onsale_prices::TicketRequest {
            category: name.split(' ').next().unwrap(),
            kind: None,
            section: Some(name),
        };
        let request = onsale_prices::QuoteRequest {
            tickets: sections.iter().map(ticket).collect(),
            ..onsale_prices::QuoteRequest::default()
        };
        let preview = list.preview(&request, Some(&EXHIBITION)).unwrap().quote(Some(&event.sale)).unwrap();
        let lines = sections.chunk_by(|a, b| a == b).map(|same| event.standing(same[0], same.len() as u16));
        let lines = Vec::from_iter(lines);
        let order = event.buy(&lines).unwrap();
        let paid = event.sale.price_of_order(order).unwrap().price.total;
        assert_eq!(preview.total, total, "{conditions}: {sections:?}");
        assert_eq!(paid, total, "{conditions}: {sections:?}");
    }
}

#[test]
fn quote_without_a_section_uses_the_slots_on_sale() {
    let (event, _) = exhibition("slot.weekdays = 6");
    let quote = |now| {
        let query = QuoteQuery {
            now_ms: at(now),
            partner: PARTNER,
            channel: ChannelId(1),
            buyer: BuyerId(1),
            options: &PurchaseOptions::default(),
            spots: &[PriceLocation { category: 0, section: None }],
        };
        let quote = event.sale.quote(&query, &[], |_| {});
        quote.map(|priced| priced.price.total)
    };
    // Before Tuesday, its full price is quoted. Then only Saturday's half price remains, and finally nothing.
    assert_eq!(quote("2083-03-01T10:00Z"), Ok(2_000));
    assert_eq!(quote("2083-03-03T10:00Z"), Ok(1_000));
    assert!(matches!(quote("2083-03-07T10:00Z"), Err(Rejection::SectionNotOnSale { .. })));
}

#[test]
fn equal_baskets_of_one_batch_use_up_their_discounts() {
    // Each order has two tickets. Every rule runs out with the fourth order, whose total is `last_discounted`.
    for (rule, last_discounted) in [
        ("kind = 'first', until_sold = 7, price = 80", 18_000),
        ("kind = 'percent', off = 20, uses = 4", 16_000),
        ("kind = 'percent', off = 20, budget = 160", 16_000),
    ] {
        let prices = format!("{BASE}rule = {{ id = 'early', {rule} }}");
        let mut shop = Shop::at_level(NEWEST_LEVEL, &prices, "");
        let totals = [(); 6].map(|()| {
            let order = shop.buy(2, "");
            shop.sale.price_of_order(order).unwrap().price.total
        });
        assert_eq!(totals, [16_000, 16_000, 16_000, last_discounted, 20_000, 20_000], "{rule}");
    }
}

#[test]
fn fee_off_the_step_is_returned_with_its_ticket() {
    let prices = format!("{BASE}step = 1\nfee = {{ name = 'a', amount = 1.50 }}");
    let keeps_fees = "returns.refund_tiers = { before = 0 }";
    for (level, policy, expected) in
        [(3, "", [10_200, 10_100]), (NEWEST_LEVEL, "", [10_150; 2]), (NEWEST_LEVEL, keeps_fees, [10_000; 2])]
    {
        let mut shop = Shop::at_level(level, &prices, policy);
        let order = shop.buy(2, "");
        shop.assert_posted("Held 20300, Organiser -20000, FeeIncome -300");
        let refunds = [0, 1].map(|ticket| shop.refund(order, &[ticket]).unwrap());
        assert_eq!(refunds, expected);
    }
}

#[test]
fn amounts_off_the_step_lose_nothing_in_returns_exchanges_and_resale() {
    let policy = "transfer = 'face_value'
returns = { refund_tiers = { before = 0, fee = 1 }, booking_fees_too = true, exchange = { before = 0, fee = 2 } }";
    for (terms, face, paid) in [
        ("fee = { name = 'a', amount = 0.75 }", 10_000, 10_075),
        ("rule = { id = 'a', kind = 'amount', off = 2.50 }", 9_750, 9_750),
    ] {
        let mut shop = Shop::at_level(NEWEST_LEVEL, &format!("{BASE}step = 1\n{terms}"), policy);
        let [returned, old] = [(); 2].map(|()| shop.buy(1, ""));
        assert_eq!(shop.refund(returned, &[0]), Ok(paid - 100), "{terms}");

        let resale = shop.sale.quote_resale(old, 0, None, PARTNER, shop.sale.now_ms());
        assert_eq!(resale.unwrap().price, face, "{terms}");

        let places = vec![0];
        let new = shop.deal(Deal::Exchange { old, places }, 0).unwrap();
        assert_eq!(shop.sale.payment(new).unwrap().money.amount, 200, "{terms}");
    }
}

#[test]
fn checkout_shows_the_actual_refund_when_a_fee_is_off_the_step() {
    let prices = format!("{BASE}step = 1\nfee = {{ name = 'a', amount = 0.75 }}");
    let policy = "returns = { refund_tiers = { before = 0, fee = 1 }, booking_fees_too = true }";
    let mut shop = Shop::at_level(NEWEST_LEVEL, &prices, policy);
    let order = shop.check_out(1, "");
    let hold = shop.sale.payment(order).unwrap().hold;
    let terms = shop.sale.terms_of_hold(hold, PARTNER, shop.now_ms).unwrap();
    assert_eq!(terms.tickets[0].refunds[0].refund, Some(9_975));
    shop.pay(order);
    assert_eq!(shop.refund(order, &[0]), Ok(9_975));
}
