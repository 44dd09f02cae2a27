//! Tests of opening hours, in Berlin from Monday, 1 March 2027.

use serde_json::Value;

use super::*;
use crate::time_zone::Zone;

fn draft() -> Draft {
    let zone = Zone::find("Europe/Berlin").unwrap();
    let mut draft = Draft {
        map: Default::default(),
        prices: json!({ "prices": { "Entry": { "adult": "10", "child": "5" } } }),
        policy: json!({}),
        now_ms: zone.parse_time("2027-03-01T10:20").unwrap() as u64,
        zone,
        inventory: Default::default(),
        span_ms: None,
    };
    draft.category("Entry");
    draft
}

/// Returns hourly slots on every day of a period in 2027, with the fields of `changes`.
fn hours([from, until, first, last]: [&str; 4], changes: Value) -> OpeningHours {
    let mut hours = json!({
        "from": format!("2027-{from}"), "until": format!("2027-{until}"), "every_minutes": 60,
        "weekly": [{ "weekdays": [1, 2, 3, 4, 5, 6, 7], "first": first, "last": last }],
    });
    for (key, value) in changes.as_object().unwrap() {
        hours[key] = value.clone();
    }
    serde_json::from_value(hours).unwrap()
}

fn open(draft: &mut Draft, period: [&str; 4], changes: Value) -> String {
    apply(draft, "Entry", 0, 20, &hours(period, changes)).unwrap();
    let live = draft.map.sections.iter().filter(|it| !it.retired);
    Vec::from_iter(live.map(|it| it.name.trim_start_matches("Entry 2027-"))).join(", ")
}

#[test]
fn slots_follow_the_clocks_from_the_current_one_on() {
    for (period, expected) in [
        (["02-01", "03-01", "9:00", "11:30"], "03-01 10:00, 03-01 11:00"),
        (["03-28", "03-28", "01:00", "03:00"], "03-28 01:00, 03-28 03:00"),
        (["10-31", "10-31", "02:00", "03:00"], "10-31 02:00, 10-31 03:00"),
    ] {
        assert_eq!(open(&mut draft(), period, json!({})), expected);
    }
}

#[test]
fn replaced_hours_keep_past_slots_and_other_days() {
    let mut draft = draft();
    open(&mut draft, ["03-01", "03-03", "10:00", "11:00"], json!({ "closed": ["2027-03-02"] }));
    let slots = open(&mut draft, ["03-01", "03-01", "12:00", "12:00"], json!({ "replace": true }));
    assert_eq!(slots, "03-01 10:00, 03-03 10:00, 03-03 11:00, 03-01 12:00");
}

#[test]
fn closing_day_changes_no_other_day() {
    let (mut draft, spring) = (draft(), ["03-02", "04-30", "", ""]);
    let weekly = json!([{ "weekdays": [2, 3, 4, 5, 6, 7], "first": "10:00", "last": "11:00" }]);
    open(&mut draft, spring, json!({ "weekly": weekly }));
    open(&mut draft, ["03-29", "03-29", "10:00", "10:00"], json!({}));
    open(&mut draft, ["04-01", "04-01", "19:00", "19:00"], json!({}));
    let before = open(&mut draft, ["05-01", "08-31", "09:00", "12:00"], json!({}));
    let day = |text| read_day(text).unwrap();
    let period = |text| usual::period_around(day(text), slots_of(&draft.map.sections, "Entry").into_keys());
    assert_eq!([period("2027-03-02").end, period("2027-06-01").start], [day("2027-05-01"); 2]);

    let after = open(&mut draft, spring, json!({ "weekly": weekly, "closed": ["2027-04-14"], "replace": true }));
    assert_eq!(after, before.replace("04-14 10:00, 04-14 11:00, ", ""));
}

#[test]
fn replaced_hours_set_only_a_new_capacity() {
    let (mut draft, period) = (draft(), ["03-02", "03-04", "10:00", "10:00"]);
    open(&mut draft, period, json!({}));
    draft.map.sections[0].capacity = 5;
    for (capacity, expected) in [(20, [5, 20, 20]), (10, [10; 3])] {
        open(&mut draft, period, json!({ "capacity": capacity, "replace": true }));
        assert_eq!(Vec::from_iter(draft.map.sections.iter().map(|it| it.capacity)), expected);
    }
}

#[test]
fn added_weeks_keep_the_weekday_prices() {
    let mut draft = draft();
    let sunday = json!({ "weekday_prices": [{ "name": "Sunday", "weekdays": [7], "prices": { "adult": "14" } }] });
    open(&mut draft, ["03-06", "03-07", "10:00", "10:00"], sunday);
    open(&mut draft, ["03-13", "03-15", "10:00", "10:00"], json!({}));
    let categories = draft.map.sections.iter().map(|it| it.category);
    assert_eq!(Vec::from_iter(categories), [0, 1, 0, 1, 0]);
    assert_eq!(draft.prices["prices"]["Sunday"], json!({ "adult": "14", "child": "5" }));
}

#[test]
fn usual_hours_ignore_a_closing_day_and_a_late_opening() {
    let mut draft = draft();
    let weekly = json!([
        { "weekdays": [2, 3, 6], "first": "09:00", "last": "11:00" },
        { "weekdays": [2, 3], "first": "14:00", "last": "17:00" },
    ]);
    open(&mut draft, ["03-01", "03-31", "", ""], json!({ "weekly": weekly, "closed": ["2027-03-30"] }));
    open(&mut draft, ["03-31", "03-31", "18:00", "21:00"], json!({}));
    let found = usual::weekly(slots_of(&draft.map.sections, "Entry").into_keys());
    assert_eq!(json!(found), json!([60, weekly]));
}

#[test]
fn unusable_hours_are_refused() {
    let price = |name| json!({ "name": name, "weekdays": [7], "prices": {} });
    for (changes, expected) in [
        (json!({ "until": "2027-02-30" }), "not a valid date"),
        (json!({ "until": "2027-03-01" }), "the last day"),
        (json!({ "every_minutes": 0 }), "minutes apart"),
        (json!({ "weekly": [] }), "no time slot"),
        (json!({ "until": "2028-03-01", "every_minutes": 5 }), "65,535"),
        (json!({ "capacity": 1_000_000 }), "10,000,000"),
        (json!({ "weekday_prices": [price("Entry")] }), "another name"),
        (json!({ "weekday_prices": [price("A"), price("B")] }), "two prices"),
    ] {
        let hours = hours(["03-02", "03-02", "00:00", "23:00"], changes);
        let problem = apply(&mut draft(), "Entry", 0, 20, &hours).unwrap_err();
        assert!(format!("{problem:?}").contains(expected), "{problem:?}");
    }
}
