//! Tests seat lists in the forms that box offices use.

use crate::{Imported, Options, to_plan_json};

fn read(file: impl Into<Vec<u8>>) -> Result<Imported, String> {
    let result = to_plan_json(file.into()).and_then(|json| crate::read(&json, &Options::default()));
    result.map_err(|error| error.to_string())
}

/// Returns each row as text, with a bar at each aisle and at its end.
fn rows(file: &str) -> Vec<String> {
    let sections = read(file).unwrap().seat_map.sections;
    let rows = sections.iter().flat_map(|section| &section.rows);
    let rows = rows.map(|row| {
        let seats = row.seats.iter();
        let seats = seats.map(|it| it.number.clone() + if it.aisle_after { "|" } else { " " });
        format!("{}: {}", row.label, seats.collect::<String>())
    });
    rows.collect()
}

#[test]
fn list_with_a_title_ranges_and_merged_cells_becomes_a_theatre() {
    let Imported { seat_map, report, .. } = read(
        b"Our hall\r\n\r\nBlock;Row;Seat No.;Price band;Seat type;Capacity\r\nBalcony;A;1-4;Caf\xe9;;\r\n\
          Stalls;A;1;Top;Wheelchair;\r\n;;2;top;wheelchair companion;\r\n;B;1 - 6;Top;blocked;\r\nPit;;;;;1.200\r\n",
    )
    .unwrap();
    assert_eq!((report.seats, report.standing), (12, 1_200));
    assert_eq!((report.accessible, report.companion), (1, 1));
    assert_eq!(report.blocked, 6);
    let categories = seat_map.categories.iter().map(|it| &it.name);
    assert!(categories.eq(["Café", "Top", "Pit"]));
    let [balcony, stalls] = [0, 1].map(|at| &seat_map.sections[at].rows[0].seats);
    assert!(report.stage.y < stalls[0].y && stalls[0].y < balcony[0].y);
    assert_eq!(stalls[0].x + stalls[1].x, 2.0 * report.stage.x);
}

#[test]
fn seats_are_sorted_unless_their_order_is_a_numbering_scheme() {
    assert_eq!(rows("row;seat\n10;1,10,11,2\n2;5,3,1,2,4\n3;3-1\n"), ["2: 5 3 1 2 4|", "3: 3 2 1|", "10: 1 2|10 11|"]);
    assert_eq!(rows("section,seat\nS,A1-A2\nS,B-1\nS,A 3\n"), ["A: 1 2 3|", "B: 1|"]);
}

#[test]
fn one_number_for_each_row_is_its_length() {
    assert_eq!(rows("Row,Seats\nA,2\nB,3\n"), ["A: 1 2|", "B: 1 2 3|"]);
}

#[test]
fn positions_in_metres_decide_the_neighbours() {
    assert_eq!(rows("row;seat;x;y\nA;1;0;0\nA;2;3;0\nA;3;0,5;0\nA;4;3,5;0\n"), ["A: 1 3|2 4|"]);
}

#[test]
fn category_that_names_wheelchairs_needs_a_choice() {
    let json = to_plan_json("row,seat,category\nA,1,Rollstuhl\nA,2,Stalls\n".into()).unwrap();
    let strict = Options { requires_wheelchair_choice: true, ..Options::default() };
    assert!(crate::read(&json, &strict).unwrap_err().to_string().contains("wheelchair_marks"));
}

#[test]
fn errors_name_every_line() {
    let error = read("row,seat,kind\nA,1-3,\na,2,\nB,,blocked\nC,1,sofa\nD,1-999999,\n").unwrap_err();
    for part in [
        "line 3: seat 2 of this row is also in line 2",
        "line 4: the seat is missing",
        "line 5: \"sofa\"",
        "line 6: a range",
    ] {
        assert!(error.contains(part), "{error}");
    }
    let error = read("name,email\nAda,a@b.example\n").unwrap_err();
    assert!(error.contains("seat list"));
    let huge = format!("row,seat\n{}", "A,1-1000\n".repeat(201));
    assert!(read(huge).unwrap_err().contains("200000 seats"));
}

#[test]
fn range_never_becomes_a_single_seat() {
    assert_eq!(rows("row,seat\nC,C1-C3\nD,1-5 odd\nE,6-1 (Even)\n"), ["C: 1 2 3|", "D: 1 3 5|", "E: 6 4 2|"]);
    assert_eq!(rows("Row,First seat,Last seat\nA,2,4\nB,3,3\n"), ["A: 2 3 4|", "B: 3|"]);
    for (line, expected) in [("A,01-Dec", "a date"), ("A,2030-12-01", "a date"), ("A-C,1-4", "one row")] {
        let error = read(format!("row,seat\n{line}\n")).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
