//! Tests entry rules, and scans that offline devices upload later.
//!
//! An `EntryViolation` is the reason why a scan is refused. `NoRule` means that no rule covers the ticket.

use onsale_core::check_in::{EntryViolation, Scan, TicketClass};
use onsale_core::features::Feature;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::Service;
use serde_json::Value;

use crate::policy::shop::{DAY_MS, PRICES, START_MS, Shop, parse_policy, parse_time};

const HOUR_MS: u64 = 3_600_000;

fn scan(gate: &str, at_ms: u64) -> Scan {
    Scan { id: at_ms, at_ms, gate: gate.into(), is_exit: gate == "out", ..Scan::default() }
}

/// Returns whether `rules` admit the last scan of a ticket of type `kind`, given its earlier scans.
fn check_entry(rules: &str, kind: &str, scans: &[Scan]) -> Result<(), EntryViolation> {
    let entry = parse_policy(&format!("time_zone = \"Europe/Berlin\"\nentry = {rules}")).unwrap().entry;
    let (last, before) = scans.split_last().unwrap();
    let section = Some(0);
    entry.evaluate(TicketClass { kind, section }, before, last, &[])
}

/// The file gives each rule in pretix's JSON logic. This test restates it as a policy.
#[test]
#[ignore = "external-data: needs ../shared/data/tickets"]
fn entry_rules_match_the_pretix_cases() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../shared/data/tickets/checkin_rules.json");
    let text = std::fs::read_to_string(file).unwrap();
    let cases = serde_json::from_str::<Value>(&text).unwrap()["cases"].take();
    assert_eq!(cases.as_array().unwrap().len(), 12);
    for case in cases.as_array().unwrap() {
        let rules = match case["name"].as_str().unwrap().split(':').next().unwrap() {
            "once" => "{ times = 1 }",
            "once a day" => "{ times_a_day = 1 }",
            "window" => "{ from = 2026-09-04T16:00:00Z, until = 2026-09-04T22:30:00Z }",
            "not again within ten minutes" => "{ pause = \"11 min\" }",
            _ => {
                r#"[{ types = [1, 9], weekdays = "Fri", times = "any" }, { types = [2, 9], weekdays = "saturday", times = "any" }]"#
            }
        };
        let vars = &case["vars"];
        let now_ms = parse_time(case["now"].as_str().unwrap()).unwrap() as u64;
        let ago_ms = vars["minutes_since_last_entry"].as_u64().map_or(DAY_MS, |minutes| minutes * 60_000);
        let mut scans = vec![scan("a", now_ms - ago_ms); vars["entries_number"].as_u64().unwrap_or(0) as usize];
        scans.push(scan("a", now_ms));
        assert_eq!(
            check_entry(rules, &vars["product"].to_string(), &scans).is_ok(),
            case["enters"],
            "{}",
            case["name"]
        );
    }
}

#[test]
fn refusal_reports_the_closest_matching_rule() {
    let rules = r#"[{ types = "press" }, { types = "adult", doors = "north" }, { types = "adult", from = 2026-09-04T19:00:00Z }]"#;
    assert_eq!(check_entry(rules, "adult", &[scan("North-2", START_MS)]), Ok(()));
    assert_eq!(check_entry(rules, "adult", &[scan("northwest", START_MS)]), Err(EntryViolation::Door { rule: 1 }));
    assert_eq!(check_entry(rules, "adult", &[scan("north", 1), scan("south", START_MS)]), Err(EntryViolation::Used));
    assert_eq!(check_entry(rules, "child", &[scan("north", START_MS)]), Err(EntryViolation::NoRule));
    assert_eq!(check_entry("{ sections = \"B\" }", "adult", &[scan("a", 1)]), Err(EntryViolation::NoRule));
}

#[test]
fn reentry_needs_an_exit_scan_and_can_be_limited() {
    let check_path = |gates: &str| {
        let scans: Vec<Scan> = gates.split(' ').zip(1..).map(|(gate, at_ms)| scan(gate, at_ms)).collect();
        check_entry("{ in_and_out = true, times = 2 }", "", &scans)
    };
    assert_eq!(
        [check_path("in in"), check_path("in out in"), check_path("in out in out in")],
        [Err(EntryViolation::Inside), Ok(()), Err(EntryViolation::Used)]
    );
}

#[test]
fn festival_day_ends_at_its_local_hour_across_a_clock_change() {
    let rules = "{ times_a_day = 1 }\nday_begins_at_hour = 6";
    for six in ["2026-10-24T06:00:00+02:00", "2026-10-25T06:00:00+01:00"] {
        let six_ms = parse_time(six).unwrap() as u64;
        let reenter = |at_ms| {
            let previous_evening = scan("a", six_ms - 10 * HOUR_MS);
            check_entry(rules, "", &[previous_evening, scan("a", at_ms)])
        };
        assert_eq!([reenter(six_ms - 1), reenter(six_ms)], [Err(EntryViolation::UsedToday), Ok(())]);
    }
}

#[test]
fn conflicts_are_independent_of_upload_order_and_repeats() {
    let ticket = TicketNumber::default();
    for sequence in [[0, 1, 2, 3], [3, 2, 1, 0], [2, 0, 3, 1], [1, 3, 0, 2]] {
        let mut shop = Shop::new("entry.in_and_out = true");
        shop.buy(1, "");
        for at in sequence.repeat(2) {
            let gate = ["north", "out", "east", "south"][at];
            let mut scan = scan(gate, shop.now_ms - HOUR_MS + at as u64);
            scan.is_offline = true;
            shop.run(Service::RecordScan { ticket, generation: 0, scan });
        }
        let gates: Vec<_> =
            shop.sale.conflicts(ticket).into_iter().map(|it| [it.earlier.unwrap().gate, it.scan.gate]).collect();
        // In time order, the holder enters, leaves and enters again. Only the fourth scan is a second entry without an
        // exit.
        assert_eq!(gates, [["east", "south"]]);
    }
}

/// Records an entry scan of the first ticket, and returns whether the sale accepted it.
fn record(shop: &mut Shop, id: u64, is_offline: bool) -> bool {
    let scan = Scan { id, is_offline, ..scan("north", shop.now_ms) };
    let ticket = TicketNumber::default();
    shop.apply(Service::RecordScan { ticket, generation: 0, scan }).is_ok()
}

#[test]
fn undone_scan_stays_undone_whenever_it_is_uploaded() {
    let (mut shop, ticket) = (Shop::new(""), TicketNumber::default());
    shop.buy(1, "");
    assert!(record(&mut shop, 1, false));
    // Undo the latest scan, and then scan 2, which has not been uploaded yet.
    for scan in [None, Some((2, "north".to_owned()))] {
        shop.run(Service::UndoScan { ticket, scan });
    }
    assert!(record(&mut shop, 1, true) && record(&mut shop, 2, true));
    assert!(!record(&mut shop, 1, false));
    assert_eq!(shop.sale.after_sale_header().tally.entered, 0);

    assert!(record(&mut shop, 3, false));
    let scan = Some((1, "north".to_owned()));
    shop.run(Service::UndoScan { ticket, scan });
    assert!(!record(&mut shop, 4, false), "a repeated undo leaves the new scan");
}

#[test]
fn check_out_is_one_exit_and_gives_no_further_entry() {
    for (policy, enters_again) in [("", false), ("entry.in_and_out = true", true)] {
        let (mut shop, ticket) = (Shop::new(policy), TicketNumber::default());
        shop.buy(1, "");
        assert!(record(&mut shop, 1, false));
        let tickets = vec![ticket, ticket, TicketNumber { order: 9, place: 0 }];
        shop.run(Service::CheckOut { tickets });
        assert_eq!(shop.sale.ticket_record(ticket).unwrap().scans.len(), 2);
        assert_eq!(record(&mut shop, 2, false), enters_again);
    }
}

#[test]
fn door_of_an_add_on_admits_only_the_rules_that_name_it() {
    let admits = |level, more: &str, gate: &str| {
        let rules = format!("[{{ sections = 'A' }}, {{ sections = 'B', doors = 'workshop' }}, {more}]");
        let shop = &mut Shop::at_level(level, PRICES, &format!("addition.section = 'B'\nentry = {rules}"));
        let order = shop.buy(1, "");
        let ticket = shop.sale.tickets(order).unwrap()[0].number;
        shop.apply(Service::RecordScan { ticket, generation: 0, scan: scan(gate, 1) }).is_ok()
    };
    let level = Feature::AddOnDoors.level();
    assert_eq!(["main", "workshop", "Workshop-2"].map(|gate| admits(level, "", gate)), [true, false, false]);
    assert!(admits(level, "{ sections = 'C', doors = 'workshop' }", "workshop"), "a shared door is not reserved");
    assert!(admits(level - 1, "", "workshop"));
}
