//! Price lists as people write and save them, and what tickets cost by them.

use prices::{Ask, Asked, Change, Event, PriceList, Quote};

const THEATRE: &str = include_str!("../../../../config/prices/theatre.toml");

/// Days are enough to tell before from after.
fn moment(text: &str) -> Option<i64> {
    let date = text.get(..10)?;
    let digits: String = date.chars().filter(char::is_ascii_digit).collect();
    digits.parse().ok().filter(|_| digits.len() == 8)
}

fn read(text: &str) -> PriceList {
    PriceList::read(text, moment).unwrap_or_else(|faults| panic!("{faults}"))
}

fn faults(text: &str) -> String {
    let refused = PriceList::read(text, moment);
    refused.expect_err("has faults").to_string()
}

const LATE: u64 = 20_830_201;
const EARLY: u64 = 20_830_101;

type Named = (&'static str, Option<&'static str>);

/// Tickets by category and type.
fn of(tickets: &[Named]) -> Vec<Asked<'static>> {
    let tickets = tickets.iter().map(|(category, kind)| Asked {
        category,
        kind: *kind,
        section: None,
    });
    tickets.collect()
}

fn buy(tickets: &[Named], now_ms: u64, codes: &[&str]) -> Quote {
    let ask = Ask {
        tickets: of(tickets),
        now_ms,
        codes: codes.iter().map(|code| (*code).to_owned()).collect(),
        ..Ask::default()
    };
    read(THEATRE).quote(&ask).expect("has a price")
}

#[test]
fn an_evening_at_the_theatre() {
    let two = buy(&[("stalls", None), ("Stalls", Some("Child"))], LATE, &[]);
    let prices: Vec<i64> = two.tickets.iter().map(|ticket| ticket.price).collect();
    assert_eq!((prices, two.total), (vec![6_200, 3_100], 9_700));
    // 93.00 at 7 % and 4.00 of fees at 19 %, both inside.
    assert_eq!(two.tax, 608 + 64);
    let skipped: Vec<&str> = two.skipped.iter().map(|skipped| &*skipped.rule).collect();
    assert_eq!(
        skipped,
        ["early-bird", "matinee", "family", "groups", "friends"]
    );

    let early = buy(&[("Balcony", None)], EARLY, &["friends"]);
    let off = [
        ("early-bird".to_owned(), 517),
        ("friends".to_owned(), 1_000),
    ];
    assert_eq!(early.tickets[0].off, off);
    assert_eq!(early.total, 3_450 - 517 - 1_000 + 200);

    let adult = ("Stalls", Some("adult"));
    let child = ("Stalls", Some("child"));
    let family = buy(&[adult, adult, child, child], LATE, &[]);
    assert_eq!(family.total, 15_000 + 4 * 200);
}

#[test]
fn who_may_not_buy_is_told_why() {
    let list = read(THEATRE);
    let refused = |tickets: &[Named]| {
        let ask = Ask {
            tickets: of(tickets),
            now_ms: LATE,
            ..Ask::default()
        };
        list.quote(&ask).expect_err("is refused").to_string()
    };
    assert!(
        refused(&[("Pit", None)]).contains("expected one of: Stalls front, Stalls, Boxes, Balcony")
    );
    assert!(
        refused(&[("Stalls", Some("senior"))]).contains("expected one of: adult, child, press")
    );
    assert!(refused(&[("Stalls", Some("press"))]).contains("codes"));
    assert!(refused(&[("Balcony", Some("press"))]).contains("not sold in Balcony"));
    assert!(refused(&[("Stalls", Some("child")); 7]).contains("at most 6 tickets of type child"));
    assert!(refused(&[]).contains("1 to 1000"));
}

/// Saved by an editor, typed by people of several countries.
#[test]
fn the_same_list_however_it_is_written() {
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
fn every_fault_is_told_at_its_place() {
    let text = "currency = \"EURO\"\ntax = 190\n[[type]]\nid = \"adult\"\nprise = 3\n[prices]\nStalls = \"1.234\"\n\
                Boxes = { adlt = 5 }\n[[rule]]\nid = \"early\"\nkind = \"percent\"\nuntil = \"2027-01-15T00:00\"\n";
    let told = faults(text);
    let lines: Vec<&str> = told.lines().collect();
    let wanted = [
        ("line 1, column 12: ", "\"EURO\" is not a valid currency"),
        ("line 2, column 7: ", "not a percentage"),
        ("line 5, column 1: ", "unknown key \"prise\""),
        ("line 7, column 10: ", "thousands or decimals"),
        (
            "line 8, column 11: ",
            "unknown ticket type \"adlt\", expected one of: adult",
        ),
        ("line 9, column 1: ", "off is missing"),
        ("line 12, column 9: ", "needs a UTC offset"),
    ];
    assert_eq!(lines.len(), wanted.len(), "{told}");
    for (line, (place, what)) in lines.iter().zip(wanted) {
        assert!(
            line.starts_with(place) && line.contains(what),
            "{line}, not {place}{what}"
        );
    }
}

/// Sums end at the largest number, and a file of nothing but faults is read in one pass.
#[test]
fn amounts_and_faults_may_be_many() {
    let dear = "currency = \"JPY\"\ntype = { id = \"x\" }\nprices = { A = 1000000000000000 }\n";
    let fees = "[[fee]]\nname = \"f\"\namount = 1000000000000000\n".repeat(20);
    let list = read(&format!("{dear}{fees}"));
    let ask = Ask {
        tickets: of(&[("A", None); 1_000]),
        ..Ask::default()
    };
    assert_eq!(list.quote(&ask).expect("has a price").total, i64::MAX);

    let keys: String = (0..60_000).map(|key| format!("k{key}=1\n")).collect();
    let told = faults(&keys);
    assert!(told.ends_with("and 59953 more"), "{told}");
    assert!(
        faults("currency = \"EUR\"\ntype = []\nprices = { A = 1 }")
            .contains("at least one ticket type")
    );
}

#[test]
fn what_is_no_toml_or_too_long_is_refused_at_once() {
    assert!(faults("currency = EUR\n[prices\n").starts_with("line 1, column 12: "));
    assert!(faults("").contains("currency is missing"));
    assert!(faults(&" ".repeat(prices::BYTES_MAX + 1)).contains("bytes"));
    let rule = |id| format!("[[rule]]\nid = \"{id}\"\nkind = \"set\"\nprice = 1\n");
    let rules = (0..65).map(|id| rule(id.max(1))).collect::<String>();
    let many = format!("currency = \"EUR\"\n[prices]\nA = 1\n[[type]]\nid = \"x\"\n{rules}");
    let told = faults(&many);
    assert!(told.contains("the limit is 64"), "{told}");
    assert!(told.contains("duplicate rule ID \"1\""), "{told}");
}

/// An approved proposal makes the next list: what people wrote around the amounts stays.
#[test]
fn prices_change_in_the_text_that_somebody_wrote() {
    let list = read(THEATRE);
    let stalls = |from, to| Change {
        category: "STALLS",
        from,
        to,
    };
    let changed = list.change(THEATRE, &[stalls(6_200, 6_500)]);
    let changed = changed.expect("is in the list");
    let lines = |text: &str| text.lines().map(str::to_owned).collect::<Vec<_>>();
    let (before, after) = (lines(THEATRE), lines(&changed));
    let differ = before.iter().zip(&after).filter(|(a, b)| a != b);
    let differ: Vec<&str> = differ.map(|(_, line)| line.as_str()).collect();
    assert_eq!(
        differ,
        ["Stalls = { adult = \"65.00\", child = \"32.50\", press = \"0.00\" }"]
    );
    let next = read(&changed);
    assert_eq!(next.change(&changed, &[stalls(6_200, 6_500)]), Ok(changed));

    let late = list.change(THEATRE, &[stalls(6_000, 6_500)]);
    assert!(late.expect_err("costs more").0.contains("costs 62.00"));
    let one =
        "currency = \"JPY\"\nstep = 100\ntype = { id = \"x\" }\nprices = { A = 1000, B = 500 }\n";
    let change = Change {
        category: "A",
        from: 1_000,
        to: 1_300,
    };
    let changed = read(one).change(one, &[change]).expect("is in the list");
    assert!(changed.contains("{ A = \"1300\", B = 500 }"), "{changed}");
}

/// A buyer types a code in whatever case the keyboard has, also beyond A to Z.
#[test]
fn codes_and_types_are_known_in_any_case() {
    let text = "currency = \"EUR\"\nprices = { Parkett = 50 }\n[[type]]\nid = \"Schüler\"\n[[type]]\nid = \"ÜBER 60\"\n\
                [[rule]]\nid = \"Frühbucher\"\nkind = \"percent\"\noff = 10\ncodes = \"Frühling\"\n";
    let list = read(text);
    let ask = |kind, code: &str| Ask {
        tickets: of(&[("PARKETT", Some(kind))]),
        codes: vec![code.to_owned()],
        ..Ask::default()
    };
    for (kind, code) in [("SCHÜLER", "FRÜHLING"), ("über 60", "frühling")] {
        assert_eq!(list.quote(&ask(kind, code)).expect("is known").total, 4_500);
    }
    let unquoted = faults("currency = \"EUR\"\n[prices]\nBalkon links = 30\n");
    assert!(unquoted.contains("Put quotes around"), "{unquoted}");
}

const SMALL: &str = "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { A = 35 }\n";

/// One ticket of `SMALL` with a rule that takes 20 % off, at an event that starts then.
fn with_slot(zone: &str, slot: &str, starts: &str) -> i64 {
    let rule = format!("[[rule]]\nid = \"matinee\"\nkind = \"percent\"\noff = 20\nslot = {slot}\n");
    let starts: jiff::Timestamp = starts.parse().expect("is a moment");
    let ask = Ask {
        tickets: of(&[("A", None)]),
        starts_at_ms: Some(starts.as_millisecond()),
        ..Ask::default()
    };
    let list = read(&format!("zone = \"{zone}\"\n{SMALL}{rule}"));
    let quote = list.quote(&ask).expect("has a price");
    let is_told = quote
        .skipped
        .iter()
        .any(|skipped| skipped.why.contains("starts outside its slot"));
    assert_eq!(is_told, quote.total == 3_500);
    quote.total
}

/// Noon of London is 14:00 in Berlin from the day on that summer time begins.
#[test]
fn a_slot_goes_by_the_clocks_of_the_event() {
    let matinee = "{ weekdays = [7], from = \"14:00\", until = \"17:00\" }";
    let cost = |zone, starts| with_slot(zone, matinee, starts);
    assert_eq!(cost("Europe/Berlin", "2026-03-29T12:00:00Z"), 2_800);
    assert_eq!(cost("Europe/Berlin", "2026-03-22T12:00:00Z"), 3_500);
    assert_eq!(cost("+02:00", "2026-03-22T12:00:00Z"), 2_800);
    assert_eq!(cost("Europe/Berlin", "2026-03-29T14:59:59Z"), 2_800);
    assert_eq!(cost("Europe/Berlin", "2026-03-29T15:00:00Z"), 3_500);
    assert_eq!(cost("Europe/Berlin", "2026-03-28T13:00:00Z"), 3_500);
    // Sunday has begun there while it is Saturday in Greenwich.
    let morning = "{ weekdays = 7, until = \"09:00\" }";
    assert_eq!(
        with_slot("Pacific/Auckland", morning, "2026-03-28T19:00:00Z"),
        2_800
    );
}

/// The expected total is model-labelled.
#[test]
fn a_matinee_on_the_day_the_clocks_change_costs_what_the_case_expects() {
    let cases = include_str!("../../../../actors/domain/tests/prices/cases.json");
    let cases: Vec<serde_json::Value> = serde_json::from_str(cases).expect("is JSON");
    let with_slots = cases
        .iter()
        .filter(|case| !case["rules"][0]["slot"].is_null());
    let mut seen = 0;
    for case in with_slots {
        let text = |value: &serde_json::Value| value.as_str().expect("is a text").to_owned();
        let slot = &case["rules"][0]["slot"];
        let slot = format!(
            "{{ weekdays = {}, from = {}, until = {} }}",
            slot["weekdays"], slot["from"], slot["until"]
        );
        let total = with_slot(&text(&case["zone"]), &slot, &text(&case["starts"]));
        assert_eq!(total, case["expect"]["total"], "{}", case["id"]);
        seen += 1;
    }
    assert_eq!(seen, 1);
}

#[test]
fn what_is_wrong_with_a_condition_is_told_at_its_place() {
    let rule = "[[rule]]\nid = \"r\"\nkind = \"percent\"\noff = 20\n";
    let told = |zone: &str, condition: &str| faults(&format!("{zone}{SMALL}{rule}{condition}\n"));
    let berlin = "zone = \"Europe/Berlin\"\n";
    for (zone, condition, place, what) in [
        (
            "",
            "slot = { weekdays = 7 }",
            "line 8, column 8: ",
            "zone = \"Europe/Berlin\"",
        ),
        (
            "zone = \"Berlin\"\n",
            "",
            "line 1, column 8: ",
            "is not a valid time zone",
        ),
        (
            berlin,
            "slot = { weekdays = [0] }",
            "line 9, column 22: ",
            "from 1 to 7",
        ),
        (
            berlin,
            "slot = { weekdays = [] }",
            "line 9, column 21: ",
            "1 is Monday",
        ),
        (
            berlin,
            "slot = { from = \"2 pm\" }",
            "line 9, column 17: ",
            "not a valid time of day",
        ),
        (
            berlin,
            "slot = { from = \"00:00\", until = \"00:00\" }",
            "line 9, column 8: ",
            "must differ",
        ),
        (
            berlin,
            "slot = { till = \"17:00\" }",
            "line 9, column 10: ",
            "expected one of: weekdays, from, until",
        ),
        (
            "",
            "sections = []",
            "line 8, column 12: ",
            "must name sections",
        ),
        (
            "",
            "sections = [\"\"]",
            "line 8, column 13: ",
            "a non-empty string on one line",
        ),
        (
            "",
            "uses_per_buyer = 0",
            "line 8, column 18: ",
            "not a whole number from 1",
        ),
    ] {
        let told = told(zone, condition);
        assert!(
            told.starts_with(place) && told.contains(what),
            "{condition}: {told}"
        );
        assert_eq!(told.lines().count(), 1, "{told}");
    }
}

/// Sections are known in any case, all that have the name; what the event does not have is told with its place.
#[test]
fn sections_are_those_of_the_event() {
    let rule = "[[rule]]\nid = \"r\"\nkind = \"percent\"\noff = 20\nsections = [\"Gallery\", \"stalls \"]\n";
    let list = read(&format!("{SMALL}{rule}"));
    let event = |sections| Event {
        categories: &["A"],
        sections,
        starts_at_ms: None,
    };
    let hall = event(&["STALLS", "Balcony", "Gallery", "Stalls"]);
    let (known, unmatched) = list.for_event(&hall);
    assert_eq!(known.terms.rules()[0].sections, [0, 2, 3]);
    assert_eq!(unmatched, Default::default());

    let smaller = event(&["Balcony", "Stalls"]);
    let (_, unmatched) = list.for_event(&smaller);
    let told = "line 8, column 13: unknown section \"Gallery\", expected one of: Balcony, Stalls";
    assert_eq!(unmatched.told_sections(&smaller), [told]);
    let (nowhere, _) = list.for_event(&event(&["Pit"]));
    assert_eq!(
        nowhere.terms.rules()[0].sections,
        [u16::MAX],
        "it is not for all"
    );

    let mut ask = Ask {
        tickets: of(&[("A", None); 2]),
        ..Ask::default()
    };
    ask.tickets[0].section = Some("GALLERY");
    assert_eq!(list.quote(&ask).expect("has a price").total, 2_800 + 3_500);
    ask.tickets.remove(0);
    let quote = list.quote(&ask).expect("has a price");
    assert!(quote.skipped[0].why.contains("sections"), "{quote:?}");
}

#[test]
fn a_buyer_who_has_had_a_discount_is_told() {
    let rule = "[[rule]]\nid = \"r\"\nkind = \"percent\"\noff = 20\nuses_per_buyer = 2\n";
    let list = read(&format!("{SMALL}{rule}"));
    let cost = |used| {
        let ask = Ask {
            tickets: of(&[("A", None)]),
            used,
            ..Ask::default()
        };
        list.quote(&ask).expect("has a price").total
    };
    assert_eq!([0, 1, 2].map(cost), [2_800, 2_800, 3_500]);
}
