//! Fuzzes price lists in TOML. A list must yield consistent quotes, or fail with errors that each have a valid line
//! number.

use onsale_prices::{Event, PriceList, QuoteRequest, Section, TicketRequest};

/// Parses a timestamp as the number YYYYMMDD, which is enough to order dates.
fn parse_date(text: &str) -> Option<i64> {
    let digits = text.chars().filter(char::is_ascii_digit).take(8);
    digits.collect::<String>().parse().ok()
}

pub fn run(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    // Policies share the parser.
    if let Ok(policy) = super::samples::services::policy(text) {
        assert!(policy.is_sound(), "a parsed policy must be valid");
    }
    match PriceList::read(text, parse_date) {
        Ok(list) => check_quotes(&list),
        Err(errors) => {
            assert!(!errors.0.is_empty(), "refused without an error");
            let lines = text.matches('\n').count() + 1;
            assert!(errors.0.iter().all(|it| (1..=lines).contains(&it.line)));
        }
    }
}

/// Asserts that no ticket has a negative price, and that prices, fees and tax add up to the total.
fn check_quotes(parsed: &PriceList) {
    let PriceList { list, categories, sections, .. } = parsed;
    let name = |Section { name, .. }: &Section| name.clone();
    let names: Vec<String> = sections.iter().map(name).collect();
    let event = Event {
        categories: &categories.iter().map(String::as_str).collect::<Vec<_>>(),
        sections: &names.iter().map(String::as_str).collect::<Vec<_>>(),
        starts_at_ms: None,
    };
    let (bound, _) = parsed.for_event(&event, &onsale_prices::SlotStart::from_names(&names));
    assert_eq!(&bound, list, "a matching event must not alter the list");
    assert!(list.is_sound(), "a parsed price list must be valid");
    for category in categories {
        for kind in &list.types {
            let request = QuoteRequest {
                tickets: [None, names.first(), names.last()]
                    .map(|section| TicketRequest {
                        category,
                        kind: Some(&kind.id),
                        section: section.map(String::as_str),
                    })
                    .into(),
                now_ms: 20_270_101,
                starts_at_ms: Some(1_800_000_000_000),
                ..QuoteRequest::default()
            };
            let Ok(quote) = parsed.quote(&request) else {
                continue;
            };
            assert!(quote.tickets.iter().all(|ticket| ticket.price >= 0));
            let parts = quote.tickets.iter().flat_map(|ticket| {
                let fees = ticket.fees.iter().map(|(_, fee)| *fee);
                fees.chain([ticket.price])
            });
            let parts = parts.chain(quote.fees.iter().map(|(_, fee)| *fee));
            let sum = parts.fold(0, i64::saturating_add);
            let total = if list.taxes.included { sum } else { sum.saturating_add(quote.tax) };
            assert_eq!(quote.total, total);
        }
    }
}

pub(crate) const WORDS: &[&str] = &[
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
