//! Imports seating plans with a defect that real ones have: `seat_guid` repeats in every block, and only `uuid` is
//! unique. Uses small plans of our own, and a real stadium from `../shared/data/plans`.

use onsale_plan::{self, Options, PlanError};

/// Builds a plan with two blocks in one zone, which both number their rows and seats from the start.
fn two_blocks() -> String {
    let mut rows = Vec::new();
    for block in 0..2 {
        for row in ["A", "B", "C"] {
            let seat = |n: u32| {
                let x = 25 * n;
                format!(
                    "{{\"seat_number\":\"{n}\",\"seat_guid\":\"Ground-{row}-{n}\",\
                     \"uuid\":\"00000000-0000-4000-8000-0000{block}{row}{n:06}\",\
                     \"position\":{{\"x\":{x},\"y\":0}},\"category\":\"Category I\"}}"
                )
            };
            let seats: Vec<String> = (1..=7 + block).map(seat).collect();
            rows.push(format!(
                "{{\"position\":{{\"x\":{},\"y\":25}},\"row_number\":\"{row}\",\
                 \"row_number_position\":\"start\",\"seats\":[{}]}}",
                1_000 * block,
                seats.join(",")
            ));
        }
    }
    format!(
        "{{\"name\":\"Ground\",\"size\":{{\"width\":2000,\"height\":500}},\
         \"categories\":[{{\"name\":\"Category I\",\"color\":\"#F44336\"}}],\
         \"zones\":[{{\"name\":\"Ground floor\",\"zone_id\":\"Ground\",\
         \"position\":{{\"x\":0,\"y\":0}},\"areas\":[],\"rows\":[{}]}}]}}",
        rows.join(",")
    )
}

fn with_dedupe() -> Options {
    Options { dedupe: true, ..Options::default() }
}

#[test]
fn blocks_with_the_same_numbering_are_deduplicated() {
    let text = two_blocks();
    let error = onsale_plan::read(text.as_bytes(), &Options::default()).expect_err("duplicates");
    let PlanError::Duplicates { ids, seats, .. } = error else {
        panic!("{error}");
    };
    assert_eq!((ids, seats), (21, 42));

    let imported = onsale_plan::read(text.as_bytes(), &with_dedupe()).expect("the UUIDs are unique");
    assert_eq!(imported.report.seats, 45);
    assert_eq!(imported.report.renamed_seats, 42);
    assert_eq!(imported.report.aisles, 0);
    let section = &imported.seat_map.sections[0];
    assert_eq!(section.rows.len(), 6, "each block has its own rows");
    let reimported = onsale_plan::read(text.as_bytes(), &with_dedupe()).unwrap();
    assert_eq!(reimported.seat_map, imported.seat_map);
}

/// Asserts that a plan with duplicate seat IDs is refused by default, is accepted when deduplicated by `uuid`, and
/// survives a round trip.
fn import_deduped(bytes: &[u8], duplicate_ids: u32, affected_seats: u32) -> onsale_plan::Imported {
    let error = onsale_plan::read(bytes, &Options::default()).expect_err("duplicates");
    let PlanError::Duplicates { ids, seats, .. } = error else {
        panic!("{error}");
    };
    assert_eq!((ids, seats), (duplicate_ids, affected_seats));
    let imported = onsale_plan::read(bytes, &with_dedupe()).expect("the UUIDs are unique");
    let report = &imported.report;
    assert!(report.warnings.is_empty(), "{report:#?}");
    assert_eq!(report.reordered_rows, 0);
    let written = onsale_plan::write(&imported.seat_map);
    let reimported = onsale_plan::read(&written, &Options::default()).unwrap();
    assert_eq!(reimported.seat_map, imported.seat_map);
    imported
}

/// The hall has the real stadium's features in miniature: slanted blocks, fractional coordinates, rows listed from the
/// back, a stage, and a second zone with an offset.
#[test]
fn hall_with_slanted_blocks_is_imported() {
    let imported = import_deduped(include_bytes!("plans/hall.json"), 40, 108);
    let report = &imported.report;
    assert_eq!((report.sections, report.rows, report.seats), (2, 16, 120));
    assert_eq!(report.categories, 3);
    let stalls = &imported.seat_map.sections[0];
    for row in &stalls.rows {
        let inside = &row.seats[..row.seats.len() - 1];
        assert!(inside.iter().all(|seat| !seat.aisle_after), "{}", row.label);
    }
}

#[test]
#[ignore = "external-data: needs ../shared/data/plans"]
fn real_stadium_is_imported() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../shared/data/plans/stadium.json");
    let bytes = std::fs::read(path).expect("the published plan");
    let imported = import_deduped(&bytes, 126, 546);
    let report = &imported.report;
    assert_eq!((report.sections, report.rows, report.seats), (2, 90, 738));
    assert_eq!(report.categories, 5);
}
