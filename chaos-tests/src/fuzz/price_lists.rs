//! Price lists in TOML: read as a whole, or refused with a place for each fault; and what tickets cost by them.

use prices::{Ask, Asked, Event, PriceList, Section};

/// Days are enough to tell before from after.
fn moment(text: &str) -> Option<i64> {
    let digits = text.chars().filter(char::is_ascii_digit).take(8);
    digits.collect::<String>().parse().ok()
}

pub fn run(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    // A policy is read by the same parts.
    if let Ok(policy) = super::samples::services::policy(text) {
        assert!(policy.is_sound(), "what was read can be put");
    }
    match PriceList::read(text, moment) {
        Ok(list) => sells(&list),
        Err(faults) => {
            assert!(!faults.0.is_empty(), "refused without a fault");
            let lines = text.matches('\n').count() + 1;
            assert!(
                faults
                    .0
                    .iter()
                    .all(|fault| (1..=lines).contains(&fault.line))
            );
        }
    }
}

/// Whatever the rules are, no ticket costs less than nothing, and all of them add up to the total.
fn sells(read: &PriceList) {
    let PriceList {
        list,
        categories,
        sections,
        ..
    } = read;
    let name = |Section { name, .. }: &Section| name.clone();
    let named: Vec<String> = sections.iter().map(name).collect();
    let event = Event {
        categories: &categories.iter().map(String::as_str).collect::<Vec<_>>(),
        sections: &named.iter().map(String::as_str).collect::<Vec<_>>(),
        starts_at_ms: None,
    };
    let (kept, _) = read.for_event(&event);
    assert_eq!(
        &kept, list,
        "its own categories and sections are in their sequence"
    );
    assert!(list.is_sound(), "what was read can be put");
    for category in categories {
        for kind in &list.types {
            let ask = Ask {
                tickets: [None, named.first(), named.last()]
                    .map(|section| Asked {
                        category,
                        kind: Some(&kind.id),
                        section: section.map(String::as_str),
                    })
                    .into(),
                now_ms: 20_270_101,
                starts_at_ms: Some(1_800_000_000_000),
                ..Ask::default()
            };
            let Ok(quote) = read.quote(&ask) else {
                continue;
            };
            assert!(quote.tickets.iter().all(|ticket| ticket.price >= 0));
            let parts = quote.tickets.iter().flat_map(|ticket| {
                let fees = ticket.fees.iter().map(|(_, fee)| *fee);
                fees.chain([ticket.price])
            });
            let parts = parts.chain(quote.fees.iter().map(|(_, fee)| *fee));
            let sum = parts.fold(0, i64::saturating_add);
            let total = match list.taxes.included {
                true => sum,
                false => sum.saturating_add(quote.tax),
            };
            assert_eq!(quote.total, total);
        }
    }
}

pub const WORDS: &[&str] = &[
    "currency = \"EUR\"\n",
    "[[type]]\nid = \"a\"\n",
    "[prices]\nA = 1\n",
    "[[rule]]\n",
    "kind = \"bundle\"\n",
    "of = { adult = 2 }\n",
    "best_of = \"x\"\n",
    "budget = 1\n",
    "until = 2027-01-15T00:00:00Z\n",
    "zone = \"Europe/Berlin\"\n",
    "slot = { weekdays = [6, 7], from = \"14:00\", until = \"24:00\" }\n",
    "sections = [\"Stalls\", \"Balcony\"]\n",
    "uses_per_buyer = 1\n",
    "1.234,50",
    "€",
    "0.0001",
    "99999999999999999999",
    "-1",
    "{}",
    "[]",
    "\"\"",
    "\u{feff}",
];

pub fn corpus() -> Vec<Vec<u8>> {
    let theatre = include_str!("../../../config/prices/theatre.toml");
    let deep = format!("a = {}", "[".repeat(20_000));
    vec![
        theatre.into(),
        "currency = \"JPY\"\ntype = { id = \"x\" }\nprices = { A = 1000 }\n".into(),
        deep.into(),
        super::samples::services::POLICY.into(),
    ]
}
