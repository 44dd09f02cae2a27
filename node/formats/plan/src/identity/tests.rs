//! Tests that duplicate seat IDs are rejected or replaced, and that generated IDs are stable.

use std::sync::Arc;

use super::*;

/// A zone with one row of `(guid, uuid)` per inner list.
fn plan(rows: &[&[(&str, Option<&str>)]]) -> Plan {
    let seat = |row: usize, index: usize, (guid, uuid): (&str, Option<&str>)| Seat {
        seat_guid: guid.into(),
        seat_number: index.to_string(),
        position: Point::new(index as f64, row as f64),
        category: Arc::from("C"),
        uuid: uuid.map(str::to_owned),
        ..Seat::default()
    };
    let rows = rows.iter().enumerate().map(|(row, seats)| Row {
        row_number: "A".into(),
        seats: seats.iter().enumerate().map(|(n, ids)| seat(row, n, *ids)).collect(),
        ..Row::default()
    });
    Plan { zones: vec![Zone { name: "Z".into(), rows: rows.collect(), ..Zone::default() }], ..Plan::default() }
}

fn dedupe(plan: &Plan) -> (Vec<String>, Report) {
    let mut report = Report::default();
    let ids = assign_ids(plan, true, &mut report).expect("with dedupe nothing is refused");
    let mut sorted = ids.clone();
    sorted.sort();
    sorted.dedup();
    assert_eq!(sorted.len(), ids.len(), "{ids:?}");
    (ids, report)
}

#[test]
fn uuid_takes_precedence_over_guid() {
    let plan = plan(&[&[("a", Some("u1")), ("b", None)]]);
    let ids = assign_ids(&plan, false, &mut Report::default()).expect("no duplicates");
    assert_eq!(ids, ["u1", "b"]);
}

#[test]
fn duplicate_guid_is_rejected_even_if_uuids_differ() {
    let plan = plan(&[&[("a", Some("u1")), ("b", None)], &[("a", Some("u2"))]]);
    let error = assign_ids(&plan, false, &mut Report::default()).expect_err("a duplicate");
    let text = error.to_string();
    assert!(text.starts_with("2 seats share 1 ids"), "{text}");
    let entry = "seat_guid \"a\" on 2 seats (zones[0].rows[0].seats[0], zones[0].rows[1].seats[0])";
    assert!(text.contains(entry), "{text}");

    let (ids, report) = dedupe(&plan);
    assert_eq!(ids, ["u1", "b", "u2"]);
    assert_eq!((report.duplicate_ids, report.renamed_seats), (1, 2));
}

#[test]
fn seats_without_a_unique_id_get_a_generated_one() {
    let plan = plan(&[&[("a", None), ("a", Some("u")), ("c", Some("u"))], &[("a", None)]]);
    let (ids, report) = dedupe(&plan);
    assert!(ids[0].starts_with("a~") && ids[1].starts_with("a~") && ids[3].starts_with("a~"));
    assert_eq!(ids[2], "c");
    assert_eq!(report.renamed_seats, 3);
    assert_eq!(report.renamed[0].place, "zones[0].rows[0].seats[0]");
}

#[test]
fn generated_ids_do_not_depend_on_file_order() {
    let mut plan = plan(&[&[("a", None), ("a", None), ("b", None), ("a", None)]]);
    let (mut ids, _) = dedupe(&plan);
    plan.zones[0].rows[0].seats.reverse();
    let (mut reversed, _) = dedupe(&plan);
    ids.sort();
    reversed.sort();
    assert_eq!(ids, reversed);
}

#[test]
fn identical_seats_are_numbered_in_file_order() {
    let mut plan = plan(&[&[("a", None), ("a", None)]]);
    let first = plan.zones[0].rows[0].seats[0].clone();
    plan.zones[0].rows[0].seats[1] = first;
    let (ids, _) = dedupe(&plan);
    assert_eq!(ids[1], format!("{}~2", ids[0]));
}

#[test]
fn uuid_equal_to_another_seats_guid_is_a_duplicate() {
    let plan = plan(&[&[("a", Some("b")), ("b", None)]]);
    let mut report = Report::default();
    assert!(assign_ids(&plan, false, &mut report).is_err());
    dedupe(&plan);
}

#[test]
fn many_duplicates_are_counted_and_the_first_are_named() {
    let guids: Vec<String> = (0..50).map(|n| format!("g{n}")).collect();
    let row: Vec<(&str, Option<&str>)> = guids.iter().map(|g| (g.as_str(), None)).collect();
    let plan = plan(&[&row, &row, &row]);
    let error = assign_ids(&plan, false, &mut Report::default()).expect_err("duplicates");
    let text = error.to_string();
    assert!(text.starts_with("150 seats share 50 ids"), "{text}");
    assert!(text.contains("\"g0\" on 3 seats (") && text.contains("; and 30 more"), "{text}");
}
