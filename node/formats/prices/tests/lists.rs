//! Tests that parse whole price lists, and check their errors and quotes.

use onsale_prices::{Change, Event, PriceList, Quote, QuoteRequest, TicketRequest};

const THEATRE: &str = include_str!("../../../../config/prices/theatre.toml");

/// Parses the date as the number `YYYYMMDD`, which is enough to order timestamps in these tests.
fn parse_time(text: &str) -> Option<i64> {
    let date = text.get(..10)?;
    let digits: String = date.chars().filter(char::is_ascii_digit).collect();
    digits.parse().ok().filter(|_| digits.len() == 8)
}

fn read(text: &str) -> PriceList {
    PriceList::read(text, parse_time).unwrap()
}

fn parse_errors(text: &str) -> String {
    PriceList::read(text, parse_time).unwrap_err().to_string()
}

// Dates as `YYYYMMDD`, after and during the sample list's early-bird period.
const LATE: u64 = 20_830_201;
const EARLY: u64 = 20_830_101;

/// A category and a ticket type.
type Ticket = (&'static str, Option<&'static str>);

fn order(tickets: &[Ticket]) -> QuoteRequest<'static> {
    let tickets = tickets.iter().map(|(category, kind)| TicketRequest { category, kind: *kind, section: None });
    QuoteRequest { tickets: tickets.collect(), ..QuoteRequest::default() }
}

fn buy(tickets: &[Ticket], now_ms: u64, codes: &[&str]) -> Quote {
    let request =
        QuoteRequest { now_ms, codes: codes.iter().map(|code| (*code).to_owned()).collect(), ..order(tickets) };
    read(THEATRE).quote(&request).expect("has a price")
}

#[test]
fn sample_list_applies_fees_taxes_and_discounts() {
    let two = buy(&[("stalls", None), ("Stalls", Some("Child"))], LATE, &[]);
    let prices: Vec<i64> = two.tickets.iter().map(|ticket| ticket.price).collect();
    assert_eq!((prices, two.total), (vec![6_200, 3_100], 9_700));
    // The total includes 7% tax on 93.00 of tickets, and 19% on 4.00 of fees.
    assert_eq!(two.tax, 608 + 64);
    let skipped: Vec<&str> = two.skipped.iter().map(|skipped| &*skipped.rule).collect();
    assert_eq!(skipped, ["early-bird", "matinee", "family", "groups", "friends"]);

    let early = buy(&[("Balcony", None)], EARLY, &["friends"]);
    let off = [("early-bird".to_owned(), 517), ("friends".to_owned(), 1_000)];
    assert_eq!(early.tickets[0].off, off);
    assert_eq!(early.total, 3_450 - 517 - 1_000 + 200);

    let adult = ("Stalls", Some("adult"));
    let child = ("Stalls", Some("child"));
    let family = buy(&[adult, adult, child, child], LATE, &[]);
    assert_eq!(family.total, 15_000 + 4 * 200);
}

#[test]
fn invalid_orders_are_rejected_with_a_reason() {
    let list = read(THEATRE);
    let error = |tickets: &[Ticket]| {
        let mut request = order(tickets);
        request.now_ms = LATE;
        list.quote(&request).unwrap_err().to_string()
    };
    assert!(error(&[("Pit", None)]).contains("expected one of: Stalls front, Stalls, Boxes, Balcony"));
    assert!(error(&[("Stalls", Some("senior"))]).contains("expected one of: adult, child, press"));
    assert!(error(&[("Stalls", Some("press"))]).contains("codes"));
    assert!(error(&[("Balcony", Some("press"))]).contains("not sold in Balcony"));
    assert!(error(&[("Stalls", Some("child")); 7]).contains("at most 6 tickets of type child"));
    assert!(error(&[]).contains("1 to 1000"));
}

#[test]
fn case_whitespace_and_number_format_do_not_matter() {
    let plain = "currency = \"EUR\"\ntype = [{ id = \"adult\" }]\n[prices]\nStalls = 62.50\n";
    let list = read(plain);
    for other in [
        "currency = \"eur\"\ntype = { id = \"adult\" }\n[prices]\nStalls = \"62,50\"\n",
        "Currency = \" EUR \"\r\n\r\n[[Type]]\r\nID = \"adult\"\r\n[PRICES]\r\n\"Stalls \" = \"62.5 €\"\r\n",
        "currency = \"EUR\"\n[prices.Stalls]\nadult = 62.5\n[[type]]\nid = \"adult\"\n",
    ] {
        assert_eq!(read(other), list, "{other}");
    }
}

#[test]
fn every_error_is_reported_with_its_position() {
    let text = "currency = \"EURO\"\ntax = 190\n[[type]]\nid = \"adult\"\nprise = 3\n[prices]\nStalls = \"1.234\"\n\
                Boxes = { adlt = 5 }\n[[rule]]\nid = \"early\"\nkind = \"percent\"\nuntil = \"2027-01-15T00:00\"\n";
    let errors = parse_errors(text);
    let lines: Vec<&str> = errors.lines().collect();
    let expected = [
        ("line 1, column 12: ", "\"EURO\" is not a valid currency"),
        ("line 2, column 7: ", "not a percentage"),
        ("line 5, column 1: ", "unknown key \"prise\""),
        ("line 7, column 10: ", "thousands or decimals"),
        ("line 8, column 11: ", "unknown ticket type \"adlt\", expected one of: adult"),
        ("line 9, column 1: ", "off is missing"),
        ("line 12, column 9: ", "needs a UTC offset"),
    ];
    assert_eq!(lines.len(), expected.len(), "{errors}");
    for (line, (position, message)) in lines.iter().zip(expected) {
        assert!(line.starts_with(position) && line.contains(message), "{line}, not {position}{message}");
    }
}

#[test]
fn totals_saturate_and_long_error_lists_are_truncated() {
    let expensive = "currency = \"JPY\"\ntype = { id = \"x\" }\nprices = { A = 1000000000000000 }\n";
    let fees = "[[fee]]\nname = \"f\"\namount = 1000000000000000\n".repeat(20);
    let list = read(&format!("{expensive}{fees}"));
    let request = order(&[("A", None); 1_000]);
    assert_eq!(list.quote(&request).expect("has a price").total, i64::MAX);

    // With this many errors, locating them is fast enough only if it takes a single pass over the file.
    let keys: String = (0..60_000).map(|key| format!("k{key}=1\n")).collect();
    let errors = parse_errors(&keys);
    assert!(errors.ends_with("and 59953 more"), "{errors}");
    let errors = parse_errors("currency = \"EUR\"\ntype = []\nprices = { A = 1 }");
    assert!(errors.contains("at least one ticket type"));
}

#[test]
fn malformed_or_oversized_lists_are_rejected() {
    assert!(parse_errors("currency = EUR\n[prices\n").starts_with("line 1, column 12: "));
    assert!(parse_errors("").contains("currency is missing"));
    assert!(parse_errors(&" ".repeat(onsale_prices::BYTES_MAX + 1)).contains("bytes"));
    let rule = |id| format!("[[rule]]\nid = \"{id}\"\nkind = \"set\"\nprice = 1\n");
    let rules = (0..65).map(|id| rule(id.max(1))).collect::<String>();
    let many = format!("currency = \"EUR\"\n[prices]\nA = 1\n[[type]]\nid = \"x\"\n{rules}");
    let errors = parse_errors(&many);
    assert!(errors.contains("the limit is 64"), "{errors}");
    assert!(errors.contains("duplicate rule ID \"1\""), "{errors}");
}

#[test]
fn price_change_preserves_the_rest_of_the_source() {
    let list = read(THEATRE);
    let stalls = |from, to| Change { category: "STALLS", from, to };
    let changed = list.change(THEATRE, &[stalls(6_200, 6_500)]).unwrap();
    let lines = |text: &str| text.lines().map(str::to_owned).collect::<Vec<_>>();
    let (before, after) = (lines(THEATRE), lines(&changed));
    let diff = before.iter().zip(&after).filter(|(a, b)| a != b);
    let diff: Vec<&str> = diff.map(|(_, line)| line.as_str()).collect();
    assert_eq!(diff, ["Stalls = { adult = \"65.00\", child = \"32.50\", press = \"0.00\" }"]);
    let next = read(&changed);
    assert_eq!(next.change(&changed, &[stalls(6_200, 6_500)]), Ok(changed));

    let stale = list.change(THEATRE, &[stalls(6_000, 6_500)]);
    assert!(stale.unwrap_err().0.contains("costs 62.00"));
    let yen = "currency = \"JPY\"\nstep = 100\ntype = { id = \"x\" }\nprices = { A = 1000, B = 500 }\n";
    let change = Change { category: "A", from: 1_000, to: 1_300 };
    let changed = read(yen).change(yen, &[change]).unwrap();
    assert!(changed.contains("{ A = \"1300\", B = 500 }"), "{changed}");
}

#[test]
fn codes_and_types_ignore_case_beyond_ascii() {
    let text = "currency = \"EUR\"\nprices = { Parkett = 50 }\n[[type]]\nid = \"Schüler\"\n[[type]]\nid = \"ÜBER 60\"\n\
                [[rule]]\nid = \"Frühbucher\"\nkind = \"percent\"\noff = 10\ncodes = \"Frühling\"\n";
    let list = read(text);
    let request = |kind, code: &str| QuoteRequest { codes: vec![code.to_owned()], ..order(&[("PARKETT", Some(kind))]) };
    for (kind, code) in [("SCHÜLER", "FRÜHLING"), ("über 60", "frühling")] {
        assert_eq!(list.quote(&request(kind, code)).unwrap().total, 4_500);
    }
    let unquoted = parse_errors("currency = \"EUR\"\n[prices]\nBalkon links = 30\n");
    assert!(unquoted.contains("Put quotes around"), "{unquoted}");
}

const SMALL: &str = "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { A = 35 }\n";

/// Returns the price of a `SMALL` ticket, with 20% off in `slot`, for an event that starts at `starts`.
fn with_slot(zone: &str, slot: &str, starts: &str) -> i64 {
    let rule = format!("[[rule]]\nid = \"matinee\"\nkind = \"percent\"\noff = 20\nslot = {slot}\n");
    let starts: jiff::Timestamp = starts.parse().unwrap();
    let mut request = order(&[("A", None)]);
    request.starts_at_ms = Some(starts.as_millisecond());
    let list = read(&format!("zone = \"{zone}\"\n{SMALL}{rule}"));
    let quote = list.quote(&request).expect("has a price");
    let mut skipped = quote.skipped.iter();
    let is_skipped = skipped.any(|it| it.why.contains("starts outside its slot"));
    assert_eq!(is_skipped, quote.total == 3_500);
    quote.total
}

/// Daylight saving time starts on 29 March 2026. From then on, noon UTC is 14:00 in Berlin.
#[test]
fn slot_uses_local_time() {
    let matinee = "{ weekdays = [7], from = \"14:00\", until = \"17:00\" }";
    let cost = |zone, starts| with_slot(zone, matinee, starts);
    assert_eq!(cost("Europe/Berlin", "2026-03-29T12:00:00Z"), 2_800);
    assert_eq!(cost("Europe/Berlin", "2026-03-22T12:00:00Z"), 3_500);
    assert_eq!(cost("+02:00", "2026-03-22T12:00:00Z"), 2_800);
    assert_eq!(cost("Europe/Berlin", "2026-03-29T14:59:59Z"), 2_800);
    assert_eq!(cost("Europe/Berlin", "2026-03-29T15:00:00Z"), 3_500);
    assert_eq!(cost("Europe/Berlin", "2026-03-28T13:00:00Z"), 3_500);
    // It is already Sunday in Auckland, but still Saturday in UTC.
    let morning = "{ weekdays = 7, until = \"09:00\" }";
    let total = with_slot("Pacific/Auckland", morning, "2026-03-28T19:00:00Z");
    assert_eq!(total, 2_800);
}

/// The expected total comes from the domain's reference cases, and was supplied by a language model.
#[test]
fn matinee_on_a_dst_change_matches_the_reference_case() {
    let cases = include_str!("../../../../actors/domain/tests/prices/cases.json");
    let cases: Vec<serde_json::Value> = serde_json::from_str(cases).expect("is JSON");
    let with_slots = cases.iter().filter(|case| !case["rules"][0]["slot"].is_null());
    let mut count = 0;
    for case in with_slots {
        let text = |value: &serde_json::Value| value.as_str().unwrap().to_owned();
        let slot = &case["rules"][0]["slot"];
        let slot = format!("{{ weekdays = {}, from = {}, until = {} }}", slot["weekdays"], slot["from"], slot["until"]);
        let total = with_slot(&text(&case["zone"]), &slot, &text(&case["starts"]));
        assert_eq!(total, case["expect"]["total"], "{}", case["id"]);
        count += 1;
    }
    assert_eq!(count, 1);
}

#[test]
fn invalid_condition_is_reported_with_its_position() {
    let rule = "[[rule]]\nid = \"r\"\nkind = \"percent\"\noff = 20\n";
    let check = |zone: &str, condition: &str, line: u32, column: u32, message: &str| {
        let errors = parse_errors(&format!("{zone}{SMALL}{rule}{condition}\n"));
        let position = format!("line {line}, column {column}: ");
        assert!(errors.starts_with(&position), "{condition}: {errors}");
        assert!(errors.contains(message), "{condition}: {errors}");
        assert_eq!(errors.lines().count(), 1, "{errors}");
    };
    let berlin = "zone = \"Europe/Berlin\"\n";
    check("", "slot = { weekdays = 7 }", 8, 8, berlin.trim_end());
    check("zone = \"Berlin\"\n", "", 1, 8, "is not a valid time zone");
    for (slot, column, message) in [
        ("weekdays = [0]", 22, "from 1 to 7"),
        ("weekdays = []", 21, "1 is Monday"),
        ("from = \"2 pm\"", 17, "not a valid time of day"),
        ("from = \"00:00\", until = \"00:00\"", 8, "must differ"),
        ("till = \"17:00\"", 10, "expected one of: weekdays, from, until"),
    ] {
        check(berlin, &format!("slot = {{ {slot} }}"), 9, column, message);
    }
    for (condition, column, message) in [
        ("sections = []", 12, "must name sections"),
        ("sections = [\"\"]", 13, "a non-empty string on one line"),
        ("uses_per_buyer = 0", 18, "not a whole number from 1"),
    ] {
        check("", condition, 8, column, message);
    }
}

/// A name selects all sections that have it, ignoring case. An unknown name is reported with its position.
#[test]
fn section_names_resolve_against_the_event() {
    let rule = "[[rule]]\nid = \"r\"\nkind = \"percent\"\noff = 20\nsections = [\"Gallery\", \"stalls \"]\n";
    let list = read(&format!("{SMALL}{rule}"));
    let event = |sections| Event { categories: &["A"], sections, starts_at_ms: None };
    let hall = event(&["STALLS", "Balcony", "Gallery", "Stalls"]);
    let (resolved, unmatched) = list.for_event(&hall, &[None, None, None, None]);
    assert_eq!(resolved.terms.rules()[0].sections, [0, 2, 3]);
    assert_eq!(unmatched, Default::default());

    let smaller = event(&["Balcony", "Stalls"]);
    let (_, unmatched) = list.for_event(&smaller, &[None, None]);
    let error = "line 8, column 13: unknown section \"Gallery\", expected one of: Balcony, Stalls";
    assert_eq!(unmatched.section_errors(&smaller), [error]);
    let (nowhere, _) = list.for_event(&event(&["Pit"]), &[None]);
    // An empty list would make the rule apply to all sections.
    assert_eq!(nowhere.terms.rules()[0].sections, [u16::MAX]);

    let mut request = order(&[("A", None); 2]);
    request.tickets[0].section = Some("GALLERY");
    let quote = list.quote(&request).expect("has a price");
    assert_eq!(quote.total, 2_800 + 3_500);
    request.tickets.remove(0);
    let quote = list.quote(&request).expect("has a price");
    assert!(quote.skipped[0].why.contains("sections"), "{quote:?}");
}

#[test]
fn discount_stops_at_the_per_buyer_limit() {
    let rule = "[[rule]]\nid = \"r\"\nkind = \"percent\"\noff = 20\nuses_per_buyer = 2\n";
    let list = read(&format!("{SMALL}{rule}"));
    let cost = |used| {
        let mut request = order(&[("A", None)]);
        request.used = used;
        list.quote(&request).expect("has a price").total
    };
    assert_eq!([0, 1, 2].map(cost), [2_800, 2_800, 3_500]);
}
