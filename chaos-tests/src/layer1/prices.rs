//! Generates price lists. Their discount budgets and tiers are small, so that they run out and are replenished within
//! one run.

use std::sync::Arc;

use onsale_core::orders::PriceList;
use onsale_core::price::{Audience, Kind, Limits, List, Rule, Terms};

/// Returns a price list with `categories` categories. Each `number` gives a different list.
pub fn list(number: u8, categories: u16) -> Arc<PriceList> {
    let rule = |kind| Rule {
        kind,
        types: Vec::new(),
        sections: vec![],
        misses_slot: false,
        add_on_slots: None,
        from_ms: 0,
        until_ms: 0,
        min_count: 1 + u16::from(number % 3),
        min_total: 0,
        best_of: None,
        gives_rest: number % 2 == 1,
        tickets_per_use: None,
    };
    let limits = |id: &str, budget, uses, uses_per_buyer| Limits {
        id: id.to_owned(),
        audience: Audience::default(),
        budget,
        uses,
        uses_per_buyer,
        reopens: !number.is_multiple_of(5),
    };
    let rules = vec![
        rule(Kind::First { until_sold: 6, price: 500 }),
        rule(Kind::Amount { off: 300 }),
        rule(Kind::Percent { off_ppm: 125_000 }),
    ];
    let prices: Vec<i64> =
        (0..categories).map(|category| 1_000 + 100 * i64::from(category) + i64::from(number)).collect();
    let mut list = List::plain(&prices);
    let lucky_per_buyer = number.is_multiple_of(4).then_some(1);
    // One entry for each rule above: unlimited, with a budget of money, and with a limited number of uses.
    list.limits = vec![
        limits("early", None, None, None),
        limits("friends", Some(1_000), None, Some(2)),
        limits("lucky", None, Some(3), lucky_per_buyer),
    ];
    list.terms = Terms::new(1, 0, rules).unwrap_or_default();
    let source = format!("list {number}");
    Arc::new(PriceList { list, source })
}
