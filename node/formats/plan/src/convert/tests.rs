//! Tests the conversion of a small plan, and the checks that involve several fields.

use onsale_core::venue::{Attributes, SectionPlan};

use super::super::{Options, PlanError, StageChoice, read};

const PLAN: &str = r##"{"name":"House","size":{"width":200,"height":100},
"categories":[{"name":"A","color":"#FF0000"},{"name":"A [wheelchair]","color":"#ff0000"},
  {"name":"B","color":"blue"},{"name":"Not available","color":"#000000"}],
"zones":[
 {"name":"Stalls","position":{"x":10,"y":20},"areas":[],"rows":[
  {"row_number":"1","position":{"x":1,"y":2},"seats":[
   {"seat_guid":"1","seat_number":"1","category":"A","position":{"x":0,"y":0.5}},
   {"seat_guid":"3","seat_number":"3","category":"A [wheelchair]","position":{"x":20,"y":0.5}},
   {"seat_guid":"2","seat_number":"2","category":"B","position":{"x":10,"y":0.5}},
   {"seat_guid":"4","seat_number":"4","category":"Not available","position":{"x":40,"y":0.5}},
   {"seat_guid":"5","seat_number":"5","category":"B","position":{"x":50,"y":0.5}}]},
  {"row_number":"2","position":{"x":500,"y":2},"seats":[]}]},
 {"name":"Floor","position":{"x":0,"y":50},"rows":[],"areas":[
  {"shape":"rectangle","position":{"x":5,"y":5},"rectangle":{"width":10,"height":20},
   "text":{"text":"Pit [standing 70: B]"}},
  {"shape":"rectangle","position":{"x":90,"y":0},"rectangle":{"width":20,"height":10},
   "text":{"text":"Main stage","position":{"x":0,"y":0}}},
  {"shape":"star","position":{"x":0,"y":0}}]}]}"##;

fn imported() -> super::Imported {
    read(PLAN.as_bytes(), &Options::default()).unwrap()
}

fn read_edited(from: &str, to: &str) -> Result<super::Imported, PlanError> {
    assert!(PLAN.contains(from));
    read(PLAN.replacen(from, to, 1).as_bytes(), &Options::default())
}

#[test]
fn standing_area_of_a_new_event_must_name_one_of_several_categories() {
    let strict = Options { requires_category: true, ..Options::default() };
    let unnamed = PLAN.replace("[standing 70: B]", "[standing 70]");
    assert!(read(unnamed.as_bytes(), &strict).unwrap_err().to_string().contains("names no category"));
    assert!(read(unnamed.as_bytes(), &Options::default()).is_ok() && read(PLAN.as_bytes(), &strict).is_ok());
}

#[test]
fn a_plan_becomes_sections_rows_and_seats() {
    let imported = imported();
    let SectionPlan::Seated { focal_x, focal_y, rows } = &imported.venue.sections[0] else {
        panic!("the stalls have seats");
    };
    // The middle of the stage, in tenths.
    assert_eq!((*focal_x, *focal_y), (1000, 550));
    assert_eq!(rows.len(), 1);
    let seats = &rows[0].seats;
    assert_eq!((seats[0].x, seats[0].y), (110, 225));
    let aisles: Vec<bool> = seats.iter().map(|seat| seat.aisle_after).collect();
    assert_eq!(aisles, [false, false, true, false, true]);
    let categories: Vec<u16> = seats.iter().map(|seat| seat.category).collect();
    assert_eq!(categories, [0, 1, 0, 2, 1]);
    assert_eq!(seats[2].attributes, Attributes::ACCESSIBLE);
    let pit = SectionPlan::General { capacity: 70, category: 1 };
    assert_eq!(imported.venue.sections[1], pit);
    assert_eq!(imported.blocked.len(), 1);
    assert_eq!(imported.blocked[0].seat, 3);
}

#[test]
fn seat_map_has_names_colours_and_outlines() {
    let map = imported().seat_map;
    let names: Vec<&str> = map.sections.iter().map(|it| &*it.name).collect();
    assert_eq!(names, ["Stalls", "Pit"]);
    let seats = &map.sections[0].rows[0].seats;
    let numbers: Vec<&str> = seats.iter().map(|seat| &*seat.number).collect();
    assert_eq!(numbers, ["1", "2", "3", "4", "5"]);
    let categories: Vec<&str> = map.categories.iter().map(|c| c.name.as_str()).collect();
    assert_eq!(categories, ["A", "B", "Not available"]);
    assert_eq!(map.categories[1].color, "#888888");
    assert_eq!(map.sections[1].outline, [5.0, 55.0, 15.0, 55.0, 15.0, 75.0, 5.0, 75.0]);
    assert_eq!((map.width, map.height), (200.0, 100.0));
}

#[test]
fn the_report_counts_and_warns() {
    let report = imported().report;
    assert_eq!((report.seats, report.standing, report.aisles), (5, 70, 1));
    assert_eq!(report.reordered_rows, 1);
    assert_eq!((report.blocked, report.accessible), (1, 1));
    let warnings = report.warnings.join("\n");
    assert!(warnings.contains("zones[1].areas[2]: an area of shape \"star\""), "{warnings}");
    assert!(warnings.contains("categories[2].color: \"blue\""), "{warnings}");
}

/// Some real plans, such as those of beer tents, declare no categories at all.
#[test]
fn a_category_need_not_be_declared() {
    let names = |imported: super::Imported| {
        let categories = imported.seat_map.categories.into_iter();
        let names: Vec<String> = categories.map(|category| category.name).collect();
        (names, imported.report.warnings.join("\n"))
    };
    let respelled = read_edited(r#""category":"B""#, r#""category":"b ""#);
    assert_eq!(names(respelled.unwrap()), names(imported()));

    let (added, warnings) = names(read_edited(r#""category":"B""#, r#""category":"X""#).unwrap());
    assert_eq!(added, ["A", "B", "Not available", "X"]);
    assert!(warnings.contains("\"X\" is not declared"), "{warnings}");

    let wheelchair = read_edited(r#""category":"B""#, r#""category":"B [wheelchair]""#);
    let (same, warnings) = names(wheelchair.unwrap());
    assert_eq!(same, ["A", "B", "Not available"]);
    assert!(!warnings.contains("not declared"), "{warnings}");

    let none = r#"{"name":"Tent","categories":[],"size":{"width":9,"height":9},"zones":[{"name":"Z",
        "position":{"x":0,"y":0},"areas":[],"rows":[{"row_number":"1","position":{"x":0,"y":0},"seats":[
        {"seat_guid":"1","seat_number":"1","category":"","position":{"x":0,"y":0}}]}]}]}"#;
    let none = read(none.as_bytes(), &Options::default()).expect("a plan");
    assert_eq!(names(none), (vec!["no category".to_owned()], String::new()));
}

#[test]
fn inconsistent_plan_is_rejected_with_the_field_path() {
    let error = |from: &str, to: &str| read_edited(from, to).unwrap_err().to_string();
    let capacity = error("standing 70", "standing many");
    let expected = "zones[1].areas[0].text.text: the capacity";
    assert!(capacity.starts_with(expected), "{capacity}");
    let capacity = error("standing 70", "standing 10000001");
    assert!(capacity.contains("10000000"), "{capacity}");
    let category = error("70: B", "70: X");
    assert!(category.contains("\"X\" is not declared"), "{category}");
    let twice = error(r#"{"name":"B""#, r#"{"name":"A""#);
    assert_eq!(twice, "categories[2]: the category \"A\" is declared twice");
    let position = error(r#""x":10,"y":20"#, r#""x":999999,"y":20"#);
    let expected = "zones[0].rows[0].seats[1].position: the seat's position";
    assert!(position.starts_with(expected), "{position}");
    assert_eq!(
        error(r#""seat_guid":"1""#, r#""seat_guid":"""#),
        "zones[0].rows[0].seats[0].seat_guid: the seat has no id"
    );
}

#[test]
fn an_empty_plan_is_refused() {
    let empty = r#"{"name":"","categories":[],"zones":[],"size":{"width":1,"height":1}}"#;
    let error = read(empty.as_bytes(), &Options::default()).expect_err("nothing to sell");
    assert_eq!(error, PlanError::Empty);
}

#[test]
fn options_override_the_focal_point() {
    let mut options = Options { stage: Some(StageChoice::At(super::Point { x: 1.0, y: 2.0 })), ..Options::default() };
    let focal = |options: &Options| {
        let imported = read(PLAN.as_bytes(), options).expect("a good plan");
        match imported.venue.sections[0] {
            SectionPlan::Seated { focal_x, focal_y, .. } => (focal_x, focal_y),
            SectionPlan::General { .. } => panic!("the stalls have seats"),
        }
    };
    assert_eq!(focal(&options), (10, 20));
    options.section_focals.insert("Stalls".into(), super::Point { x: 3.0, y: 4.0 });
    assert_eq!(focal(&options), (30, 40));
}
