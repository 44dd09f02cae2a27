//! Tests valid sketches, and the errors for typical mistakes.

use super::*;

fn read(text: impl Into<Vec<u8>>) -> Result<onsale_proto::channel::v1::SeatMap, String> {
    let plan = to_plan_json(text.into()).and_then(|json| crate::read(&json, &Options::default()));
    plan.map(|plan| plan.seat_map).map_err(|error| error.to_string())
}

#[test]
fn a_coach_has_its_aisle_in_every_leg() {
    let map = read("stops = ['A', 'B', 'C']\n[[section]]\nname = 'Bus'\nrows = 3\nseats = 4\naisle_after = 2").unwrap();
    let names: Vec<&str> = map.sections.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(names, ["Bus (A – B)", "Bus (B – C)"]);
    for row in map.sections.iter().flat_map(|section| &section.rows) {
        let aisles: Vec<bool> = row.seats[..3].iter().map(|seat| seat.aisle_after).collect();
        assert_eq!(aisles, [false, true, false]);
    }
}

#[test]
fn other_spellings_and_encodings_give_the_same_slots() {
    let sketch =
        |day, time| format!("[[section]]\r\nname = 'Führung'\r\nplaces = 9\r\ndays = [{day}]\r\ntimes = [{time}]\r\n");
    let usual = read(sketch("2027-03-02", "'09:30'")).unwrap();
    assert_eq!(usual.sections[0].name, "Führung 2027-03-02 09:30");
    assert_eq!(read(sketch("'2027/3/2'", "09:30:00")).as_ref(), Ok(&usual));
    let text = format!("\u{feff}{}", sketch("2027-03-02", "'9.30'"));
    let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!([read(text), read(wide)], [Ok(usual.clone()), Ok(usual)]);
}

#[test]
fn error_names_the_section_and_the_cause() {
    for (rest, cause) in [
        ("rows = 3", "section 1 (\"A\"): needs either"),
        ("places = 5\nrow = 3", "unknown field `row`"),
        ("places = 5\ndays = ['2.3.2027']\ntimes = ['10:00']", "is not a valid date"),
        ("places = 5\ndays = ['2027-02-30']\ntimes = ['10:00']", "is not a valid date"),
        ("places = 5\ndays = [2027-03-02]\ntimes = [10.30]", "is not a valid time of day"),
        ("places = 5\n[[section]]\nname = 'a'\nplaces = 1", "two sections are called"),
        (&format!("rows = 400\nseats = 400\ncategory = '{}'", "x".repeat(201)), "x…\" is longer than 200"),
        ("rows = 2\nseats = 5\naisle_after = [2, 9]", "less than `seats`"),
        ("rows = 2\nseats = 5\nwheelchair = 'A/1'", "which are \"1-2/1-5\""),
        ("places = 5\nwheelchair = '1/1'", "a standing section"),
        ("rows = 2\nseats = 5\nfirst_row = 'A1'", "`first_row` must be"),
        ("rows = 60000\nseats = 60000", "200000 seats"),
    ] {
        let error = read(format!("[[section]]\nname = 'A'\n{rest}")).unwrap_err();
        assert!(error.contains(cause), "{rest}: {error}");
    }
}

#[test]
fn sections_face_a_stage_and_keep_their_seat_ids() {
    let names = ["Balcony", "Stalls right", "Stalls left", "Rear stalls"];
    let sketch = names.map(|name| format!("[[section]]\nname = '{name}'\nrows = 2\nseats = 5\n")).concat();
    let theatre = read(&*sketch).unwrap();
    let grid = read(format!("stage = false\n{sketch}")).unwrap();
    for map in [&theatre, &grid] {
        assert!(map.sections.iter().map(|section| &section.name).eq(names));
        assert_eq!(map.sections[3].rows[1].seats[4].guid, "3-2-5");
    }
    let [balcony, right, left, rear] = [0, 1, 2, 3].map(|at| &theatre.sections[at].rows[0].seats[2]);
    let stage = theatre.stage.as_ref().unwrap();
    assert_eq!([balcony.x, rear.x, (left.x + right.x) / 2.0], [f64::from(stage.x); 3]);
    assert!(left.x < right.x && left.y == right.y);
    assert!([stage.y.into(), left.y, rear.y, balcony.y].is_sorted_by(|a, b| a < b));
    assert_eq!(grid.stage, None);
    let festival = read(include_str!("../../assets/plans/festival.toml")).unwrap();
    assert_eq!(festival.stage, None);
}

#[test]
fn section_has_letters_bands_and_wheelchair_places() {
    let map = read(
        "stage = 'Altar'\n[[section]]\nname = 'Nave'\nrows = 3\nseats = 5\nfirst_row = 'y'\nskip_rows = ['Z']\n\
         numbering = 'odd-even'\naisle_after = [2, 4]\nbands = [{ category = 'Top', seats = 'Y-AA' }]\n\
         wheelchair = 'Y/5'\ncompanion = ['y/3']",
    )
    .unwrap();
    let rows = &map.sections[0].rows;
    let labels = rows.iter().map(|row| (&*row.label, row.seats[0].category));
    assert!(labels.eq([("Y", 0), ("AA", 0), ("AB", 1)]));
    let seats = &rows[0].seats;
    let numbers = seats.iter().map(|seat| &seat.number);
    assert!(numbers.eq(["5", "3", "1", "2", "4"]));
    assert!(seats[0].accessible && seats[1].companion);
    assert!(seats[1].aisle_after && seats[3].aisle_after);
    assert!(map.categories.iter().map(|it| &it.name).eq(["Top", "Nave"]));
    assert_eq!(map.stage.unwrap().label, "Altar");
}

#[test]
fn keys_without_effect_are_accepted() {
    for rest in ["places = 5\ndays = []\ntimes = []", "rows = 2\nseats = 5\naisle_after = 5"] {
        read(format!("stops = []\n[[section]]\nname = 'A'\n{rest}")).expect(rest);
    }
}
