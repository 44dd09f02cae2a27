//! Prices in a running sale: fees in returns and in the ledger, add-ons, and the upgrade to log level 3.

use std::sync::Arc;

use domain::command::Command;
use domain::ids::{BuyerId, ChannelId};
use domain::price::{PurchaseOptions, Spot, TicketChoice, Word};
use domain::sale::Enquiry;

use crate::policy::shop::{PARTNER, Shop, moment};

const HEAD: &str = "currency = 'EUR'\ntype = [{ id = 'adult' }, { id = 'car' }]
prices = { A = { adult = 100 }, B = { adult = 50 }, C = 10 }\n";

#[test]
fn percentage_fees_are_posted_and_returned_with_their_tickets() {
    let fees = "step = 0.05\ntax = { rate = 8.1, included = false }
fee = [{ name = 'a', amount = '5%' }, { name = 'b', amount = '1%', per = 'order' }]";
    let mut shop = Shop::at_level(3, &format!("{HEAD}{fees}"), "");
    let order = shop.buy(3, "");
    // The tax on 318.00 is 25.758, on 212.00 it is 17.172, and on 106.00 it is 8.586.
    shop.has_posted("Provider 34375, Organiser -30000, FeeIncome -1800, Tax -2575");
    let refunds = [0, 1, 2].map(|place| shop.give_back(order, &[place]).unwrap());
    assert_eq!(refunds, [11_460, 11_455, 11_460]);
}

#[test]
fn orders_keep_their_arithmetic_across_the_upgrade() {
    let source = format!(
        "{HEAD}rule = {{ id = 'pair', kind = 'bundle', of = {{ adult = 2 }}, price = 150 }}"
    );
    let mut shop = Shop::at_level(2, &source, "");
    let before = shop.buy(5, "");
    shop.sale.raise_level(3);
    let between = shop.buy(5, "");
    let list = prices::PriceList::read(&source, moment).unwrap().list;
    let set = Command::SetPrices(Arc::new(domain::PriceList { list, source }));
    assert_eq!(set.level(), 3);
    shop.ask(set).unwrap();
    let orders = [before, between, shop.buy(5, "")];
    let totals = orders.map(|order| shop.sale.price_of_order(order).unwrap().price.total);
    assert_eq!(totals, [45_000, 45_000, 40_000]);
    assert_eq!(
        orders.map(|order| shop.give_back(order, &[4])),
        [Ok(10_000); 3]
    );
}

#[test]
fn add_ons_count_only_for_rules_that_ask_for_them() {
    for (rule, add_on, expected) in [
        (
            "kind = 'percent', off = 10, min_count = 4",
            "adult",
            [19_800, 22_000],
        ),
        (
            "kind = 'percent', off = 10, min_count = 4",
            "car",
            [19_800, 22_000],
        ),
        (
            "kind = 'percent', off = 10, min_count = 2",
            "adult",
            [19_800, 19_800],
        ),
        (
            "kind = 'cheapest', group = 3, types = 'adult'",
            "adult",
            [21_000, 22_000],
        ),
        (
            "kind = 'bundle', of = { adult = 4 }, price = 200",
            "adult",
            [20_000, 22_000],
        ),
        (
            "kind = 'bundle', of = { adult = 2, car = 1 }, price = 200",
            "car",
            [21_000, 21_000],
        ),
    ] {
        let prices = format!("{HEAD}rule = {{ id = 'group', {rule} }}");
        let tickets = ["adult", add_on].map(|kind| TicketChoice {
            kind: Word::new(kind).unwrap(),
            count: 2,
        });
        for has_sections in [true, false] {
            let enquiry = Enquiry {
                now_ms: 0,
                partner: PARTNER,
                channel: ChannelId(1),
                buyer: BuyerId(1),
                wishes: &PurchaseOptions {
                    tickets: tickets.into(),
                    ..PurchaseOptions::default()
                },
                spots: &[0, 0, 2, 2].map(|category| Spot {
                    category,
                    section: has_sections.then_some(category),
                }),
            };
            let totals = [2, 3].map(|level| {
                let shop = Shop::at_level(level, &prices, "addition = { section = 'C' }");
                shop.sale.quote(&enquiry, |_| {}).unwrap().price.total
            });
            assert_eq!(totals, expected, "{rule}");
        }
    }
}
