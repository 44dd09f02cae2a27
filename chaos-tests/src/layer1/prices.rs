//! Price lists that offices put: small budgets and tiers, so that they are used up and come back within one run.

use std::sync::Arc;

use domain::PriceList;
use domain::price::{Kind, Limits, List, Rule, Terms, Who};

/// A list for so many categories; each number is another one.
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
    };
    let limits = |id: &str, budget, uses, uses_per_buyer| Limits {
        id: id.to_owned(),
        who: Who::default(),
        budget,
        uses,
        uses_per_buyer,
        reopens: !number.is_multiple_of(5),
    };
    let kinds = vec![
        rule(Kind::First {
            until_sold: 6,
            price: 500,
        }),
        rule(Kind::Amount { off: 300 }),
        rule(Kind::Percent { off_ppm: 125_000 }),
    ];
    let prices: Vec<i64> = (0..categories)
        .map(|category| 1_000 + 100 * i64::from(category) + i64::from(number))
        .collect();
    let mut list = List::plain(&prices);
    list.limits = vec![
        limits("early", None, None, None),
        limits("friends", Some(1_000), None, Some(2)),
        limits(
            "lucky",
            None,
            Some(3),
            number.is_multiple_of(4).then_some(1),
        ),
    ];
    list.terms = Terms::new(1, 0, kinds).unwrap_or_default();
    let source = format!("list {number}");
    Arc::new(PriceList { list, source })
}
