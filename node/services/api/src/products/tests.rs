//! Tests that the entry rules written for products admit whom the organiser means.

use onsale_core::check_in::{Scan, TicketClass};
use onsale_core::ids::IdempotencyKey;
use onsale_domain::event::policy::Policy;
use onsale_prices::policy::PolicyContext;
use serde_json::{Value, json};

use super::EventFromProducts;
use crate::timestamp;

fn day(name: &str, from: &str, until: &str) -> Value {
    json!({ "name": name, "capacity": 9, "from": format!("2083-07-{from}"), "until": format!("2083-07-{until}") })
}

fn pass(includes: &[&str]) -> Value {
    json!({ "name": "Pass", "kind": "pass", "capacity": 9, "includes": includes })
}

fn parse(text: &str, sections: Vec<String>) -> (Policy, Vec<onsale_units::Message>) {
    let starts = onsale_units::slot::SlotStart::from_names(&sections);
    let names = PolicyContext { seats: vec![None; sections.len()], sections, ..PolicyContext::default() };
    let (policy, _, warnings) = onsale_prices::policy::read(text, &names, &starts, timestamp::parse).unwrap();
    (policy, warnings)
}

fn build(products: &[Value]) -> Result<Policy, String> {
    let body = json!({ "event": { "name": "Fair", "time_zone": "Europe/Berlin" }, "edits": { "products": products } });
    let request: EventFromProducts = serde_json::from_value(body).unwrap();
    let (_, edited) = request.build(IdempotencyKey::NONE).map_err(|it| it.detail.into_text())?;
    let sections = edited.map.sections.into_iter().map(|it| it.name);
    let (policy, warnings) = parse(&edited.policy, sections.collect());
    assert!(warnings.is_empty(), "{warnings:?}\n{}", edited.policy);
    Ok(policy)
}

/// Presents one ticket at each time, and returns those at which it is admitted.
fn admitted<'a>(policy: &Policy, section: u16, times: &[&'a str]) -> Vec<&'a str> {
    let class = TicketClass { kind: "", section: Some(section) };
    let (mut scans, mut admitted) = (Vec::new(), Vec::new());
    for time in times {
        let at_ms = timestamp::parse(&format!("2083-07-{time}:00+02:00")).unwrap() as u64;
        let scan = Scan { at_ms, ..Scan::default() };
        if policy.entry.evaluate(class, &scans, &scan, &[]).is_ok() {
            scans.push(scan);
            admitted.push(*time);
        }
    }
    admitted
}

#[test]
fn pass_admits_once_on_each_of_its_nights() {
    let policy = build(&[
        pass(&["friday", "Sunday"]),
        day("Friday", "09T18:00", "10T07:30"),
        day("Saturday", "10T18:00", "11T02:00"),
        day("Sunday", "11T12:00", "12T02:00"),
    ])
    .unwrap();
    let times = ["09T17:59", "09T23:00", "10T07:00", "10T19:00", "11T13:00", "12T01:00"];
    assert_eq!(admitted(&policy, 0, &times), ["09T23:00", "11T13:00"]);
    assert_eq!(admitted(&policy, 2, &times), ["10T19:00"]);
}

#[test]
fn add_on_admits_only_at_its_own_door() {
    for (name, doors, gate) in [
        ("Parking", json!(null), "parking-2"),
        ("Wine, cheese", json!([]), "Wine cheese"),
        ("Camping", json!(["field"]), "field"),
        ("陶".repeat(40).as_str(), json!([]), "陶".repeat(15).as_str()),
    ] {
        let add_on = json!({ "name": name, "kind": "add_on", "capacity": 1, "doors": doors });
        let rules = build(&[add_on, json!({ "name": "Day", "capacity": 1 })]).unwrap().entry.rules;
        let admits =
            |section: u16, gate: &str| rules.iter().any(|it| it.sections.contains(&section) && it.is_at_gate(gate));
        assert_eq!([admits(0, gate), admits(0, "main"), admits(1, "main")], [true, false, true], "{name}");
    }
}

#[test]
fn line_must_leave_its_first_stop_at_the_start_of_the_event() {
    for (first, is_accepted) in [("9.00", true), ("09:30", false)] {
        let vehicle = json!({ "name": "Deck", "capacity": 1 });
        let line = json!({ "stops": ["A", "B"], "times": [first, "10:00"], "fares": [["5"]], "vehicles": [vehicle] });
        let body = json!({
            "event": { "name": "Ferry", "time_zone": "Europe/Berlin", "starts_at": "2083-07-09T07:00:00Z" },
            "edits": { "currency": "EUR", "types": [{ "id": "adult" }], "line": line },
        });
        let request: EventFromProducts = serde_json::from_value(body).unwrap();
        assert_eq!(request.build(IdempotencyKey::NONE).is_ok(), is_accepted);
    }
}

#[test]
fn entry_after_midnight_leaves_the_next_day() {
    let policy = build(&[pass(&["1", "2"]), day("1", "09T18:00", "10T02:00"), day("2", "10T18:00", "11T02:00")]);
    let times = ["10T01:00", "10T19:00"];
    assert_eq!(admitted(&policy.unwrap(), 0, &times), times);
}

#[test]
fn contradictory_products_are_refused() {
    let (all_day, noon) = (day("A", "09T09:00", "09T18:00"), day("B", "09T12:00", "09T13:00"));
    for (products, cause) in [
        (vec![], "nothing to sell"),
        (vec![day("A", "09T18:00", "09T02:00")], "end after the start"),
        (vec![all_day.clone(), all_day.clone()], "exists already"),
        (vec![all_day.clone(), pass(&[])], "includes nothing"),
        (vec![all_day.clone(), pass(&["C"])], "no product called"),
        (vec![all_day, noon, pass(&["A", "B"])], "fall on one day"),
        (vec![json!({ "name": "A" })], "capacity"),
        (vec![json!({ "id": 0 })], "does not exist"),
    ] {
        let error = build(&products).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn policy_that_refuses_the_second_day_gets_a_warning() {
    for (hour, limit, expected) in [
        (0, "", Some("across all rules")),
        (0, "times = 2", Some("across all rules")),
        (0, "times_a_day = 1", Some("day_begins_at_hour")),
        (5, "times_a_day = 1", None),
        (0, "in_and_out = true", None),
    ] {
        let rules = [(10, 11), (11, 12)].map(|(from, until)| {
            format!("[[entry]]\nfrom = 2083-07-{from}T18:00:00Z\nuntil = 2083-07-{until}T02:00:00Z\n{limit}\n")
        });
        let text = format!("time_zone = 'UTC'\nday_begins_at_hour = {hour}\n{}", rules.concat());
        let warnings = parse(&text, Vec::new()).1.concat();
        assert!(expected.map_or(warnings.is_empty(), |it| warnings.contains(it)), "{limit}: {warnings}");
    }
}
