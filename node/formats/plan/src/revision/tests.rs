use std::collections::BTreeSet;

use super::*;
use crate::model::{self, Plan, Point, Zone};
use crate::{Options, read, to_plan_json, write};

fn import(file: Vec<u8>) -> Imported {
    read(&to_plan_json(file).unwrap(), &Options::default()).unwrap()
}

fn sketch(sections: &[&str]) -> Imported {
    let tables = sections.iter().map(|it| format!("[[section]]\n{}\n", it.replace("; ", "\n")));
    import(tables.collect::<String>().into())
}

fn revise(map: &SeatMap, venue: &Venue, plan: &Imported) -> Merged {
    merge(map, venue, Wanted::Plan(plan.clone().into()), &Hints::default()).unwrap()
}

/// Returns the added, retired and relabelled places of each changed section.
fn changes(before: &[&str], after: &[&str]) -> Vec<(u16, [u32; 3])> {
    let before = sketch(before);
    let changes = revise(&before.seat_map, &before.venue, &sketch(after)).changes;
    changes.iter().map(|it| (it.section, [it.added, it.retired, it.relabelled])).collect()
}

const STALLS: &str = "name = 'Stalls'; rows = 2; seats = 4; first_row = 'B'";

#[test]
fn new_front_row_and_first_section_take_no_existing_seat() {
    let after =
        ["name = 'Box'; rows = 2; seats = 4; first_row = 'B'", "name = 'Stalls'; rows = 3; seats = 4; first_row = 'A'"];
    assert_eq!(changes(&[STALLS], &after), [(0, [4, 0, 0]), (1, [8, 0, 0])]);
}

#[test]
fn relabelled_rows_and_renamed_sections_keep_their_seats() {
    assert_eq!(changes(&[STALLS], &[&STALLS.replace("'B'", "1")]), [(0, [0, 0, 8])]);
    assert_eq!(changes(&[STALLS], &[&STALLS.replace("Stalls", "Floor")]), [(0, [0; 3])]);
}

#[test]
fn time_slot_is_never_renamed_to_another_time() {
    for size in ["places = 4", "rows = 1; seats = 4"] {
        let slot = |time| format!("name = 'Tour'; {size}; days = ['2027-03-02']; times = ['{time}']");
        assert_eq!(changes(&[&slot("10:00")], &[&slot("11:00")]), [(0, [0, 4, 0]), (1, [4, 0, 0])]);
    }
}

#[test]
fn another_hall_takes_over_the_names_of_retired_sections() {
    let before = sketch(&[STALLS, "name = 'Parking'; places = 9"]);
    let hints = Hints { keep: vec![1], ..Hints::default() };
    let hall = Wanted::AnotherHall(sketch(&[STALLS]).into());
    let map = merge(&before.seat_map, &before.venue, hall, &hints).unwrap().seat_map;
    assert_eq!(Vec::from_iter(map.sections.iter().map(capacity)), [0, 9, 8]);
    assert_eq!(section_names(&map), ["Stalls (retired 0)", "Parking", "Stalls"]);
    assert_eq!(crate::names::resolve(&map, "Stalls/B/1").unwrap().section, 2);
}

#[test]
fn export_puts_added_seats_into_their_rows() {
    let (before, wider) = (sketch(&[STALLS]), sketch(&[&STALLS.replace('4', "6")]));
    let mut map = revise(&before.seat_map, &before.venue, &wider).seat_map;
    map.version += 1;
    assert_eq!(crate::names::resolve_parts(&map, "Stalls/B").unwrap().len(), 2);
    assert_eq!(compact(&map), wider.seat_map);
}

/// Draws some of the chairs of a fixed building. A chair's position identifies it. Either its UUID is stable and its
/// labels change, or its labels are stable and its ID depends on the order in the file.
fn random_plan(random: &mut impl FnMut(u64) -> u64, has_uuids: bool) -> Imported {
    let mut plan = Plan::default();
    let (first_zone, mut count) = (random(3), 0);
    for zone in (0..=random(3)).map(|at| (first_zone + at) % 3) {
        let mut rows = Vec::new();
        for row in random(2)..3 {
            let mut seats = Vec::new();
            for chair in 0..5 {
                // One chair of each section stays, so that the section cannot be taken for one that has moved.
                if (row, chair) != (2, 0) && random(4) == 0 {
                    continue;
                }
                count += 1;
                let number = zone * 100 + row * 10 + chair;
                // A chair that returns gets another ID, so only those that stay are relabelled.
                let suffix = if has_uuids && chair == 0 && row == 2 { random(3) } else { 0 };
                seats.push(model::Seat {
                    seat_guid: count.to_string(),
                    uuid: has_uuids.then(|| format!("00000000-0000-4000-8000-{number:012}")),
                    seat_number: format!("{number}.{suffix}"),
                    position: Point::new((zone * 1000 + chair * 30) as f64, (row * 30) as f64),
                    category: ["A", "B", "C [blocked]"][random(3) as usize].into(),
                    ..model::Seat::default()
                });
            }
            rows.push(model::Row { row_number: row.to_string(), seats, ..model::Row::default() });
        }
        plan.zones.push(Zone { name: zone.to_string(), rows, ..Zone::default() });
    }
    plan.size = model::Size { width: 3000.0, height: 100.0 };
    import(plan.to_json())
}

fn describe(map: &SeatMap) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for section in &map.sections {
        for (row, seat) in seats(section) {
            let category = &map.categories[seat.category as usize].name;
            assert!(all.insert(format!("{}/{row}/{} {category} {}", section.name, seat.number, seat.x)));
        }
    }
    all
}

fn seat_at(map: &SeatMap, at: SeatRef) -> &Seat {
    seats(&map.sections[usize::from(at.section)]).nth(at.seat as usize).unwrap().1
}

#[test]
fn index_never_changes_its_seat() {
    for seed in 0..40 {
        let mut draws = 0_u64;
        let mut random = |below: u64| {
            draws += 1;
            xxhash_rust::xxh3::xxh3_64_with_seed(&draws.to_le_bytes(), seed) % below
        };
        let Imported { seat_map: mut map, mut venue, .. } = random_plan(&mut random, seed % 2 == 0);
        for _ in 0..6 {
            let wanted = random_plan(&mut random, seed % 2 == 0);
            let mut merged = revise(&map, &venue, &wanted);
            merged.seat_map.version += 1;
            let after = &merged.seat_map;
            assert!(after.categories.starts_with(&map.categories), "seed {seed}");
            let chairs = Vec::from_iter(wanted.seat_map.sections.iter().flat_map(seats).map(|(_, it)| (it.x, it.y)));
            for (index, section) in map.sections.iter().enumerate() {
                let mut revised = seats(&after.sections[index]);
                for (_, old) in seats(section) {
                    let new = revised.next().unwrap().1;
                    assert_eq!((&old.guid, old.x, old.y), (&new.guid, new.x, new.y), "seed {seed}");
                    assert_eq!(new.retired, old.retired || !chairs.contains(&(old.x, old.y)), "seed {seed}");
                }
            }
            for at in &merged.blocked {
                assert_eq!(after.categories[seat_at(after, *at).category as usize].name, "C", "seed {seed}");
            }
            let copy = import(write(after)).seat_map;
            assert_eq!(describe(&copy), describe(&wanted.seat_map), "seed {seed}");
            for (old, new) in compact_indices(after) {
                assert_eq!(seat_at(after, old).guid, seat_at(&copy, new).guid, "seed {seed}");
            }
            assert_eq!(&revise(after, &merged.venue, &wanted).seat_map, after, "seed {seed}");
            (map, venue) = (merged.seat_map, merged.venue);
        }
    }
}
