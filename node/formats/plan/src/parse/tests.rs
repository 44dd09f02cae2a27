//! Tests that the parser rejects bad input, and reports where the error is.

use super::*;

const HEAD: &str = r##"{"name":"P","categories":[{"name":"C","color":"#ffffff"}],
"size":{"width":10,"height":10},"zones":[{"name":"Z","position":{"x":0,"y":0},"areas":[],"rows":["##;
const TAIL: &str = "]}]}";
const SEAT: &str = r#"{"seat_guid":"a","seat_number":"1","position":{"x":0,"y":0},"category":"C"}"#;

fn row(seats: &str) -> String {
    format!(r#"{{"row_number":"1","position":{{"x":0,"y":0}},"seats":[{seats}]}}"#)
}

fn with_seat(seat: &str) -> String {
    format!("{HEAD}{}{TAIL}", row(seat))
}

fn parse_error(text: &str) -> String {
    parse(text.as_bytes(), 1_000).unwrap_err().to_string()
}

#[test]
fn minimal_plan_parses() {
    let (plan, warnings) = parse(with_seat(SEAT).as_bytes(), 1).expect("a plan");
    assert_eq!(plan.seats().count(), 1);
    assert_eq!(warnings.messages(), Vec::<String>::new());
}

#[test]
fn type_error_has_path_and_line() {
    let text = with_seat(&SEAT.replace(r#""C""#, "5"));
    let error = parse_error(&text);
    let start = "zones[0].rows[0].seats[0].category: invalid type: integer `5`, expected a string";
    assert!(error.starts_with(start), "{error}");
    assert!(error.contains("(line 2, column "), "{error}");
}

#[test]
fn invalid_values_are_rejected_with_their_path() {
    let path = "zones[0].rows[0].seats[0]";
    let cases = [
        (r#""x":0"#, r#""x":1e9"#, ".position.x: 1e9 is not within ±1000000"),
        (r#""x":0"#, r#""x":1e999"#, ".position.x: number out of range"),
        (r#""x":0"#, r#""x":NaN"#, ".position.x: expected value"),
        (r#""x":0"#, r#""x":Infinity"#, ".position.x: expected value"),
        (r#""x":0"#, r#""x":"0""#, ".position.x: invalid type: string \"0\", expected a number"),
        (r#""x":0,"#, "", ".position: a position needs the field \"x\""),
        (r#""x":0"#, r#""x":0,"x":1"#, ".position.x: the field appears twice"),
        (r#","category":"C""#, "", ": a seat needs the field \"category\""),
        (r#""category":"C""#, r#""category":null"#, ".category: invalid type: null"),
        (r#""1""#, r#""1\u0000""#, ".seat_number: the text contains control characters"),
        (r#""1""#, "{}", ".seat_number: invalid type: map, expected a string"),
    ];
    for (good, bad, message) in cases {
        let error = parse_error(&with_seat(&SEAT.replacen(good, bad, 1)));
        assert!(error.starts_with(&format!("{path}{message}")), "{bad}: {error}");
    }
}

#[test]
fn strings_are_limited_to_200_characters() {
    let path = "zones[0].rows[0].seats[0]";
    for field in ["seat_guid", "seat_number", "category", "uuid"] {
        let plan_with = |text: &str| {
            let seat = SEAT.replacen('{', "{\"uuid\":\"u\",", 1);
            let (head, tail) = seat.split_once(&format!("\"{field}\":\"")).unwrap();
            let (_, tail) = tail.split_once('"').unwrap();
            with_seat(&format!("{head}\"{field}\":\"{text}\"{tail}"))
        };
        assert!(parse(plan_with(&"ü".repeat(200)).as_bytes(), 1).is_ok());
        let error = parse_error(&plan_with(&"ü".repeat(201)));
        let expected = format!("{path}.{field}: the text is longer than 200 characters (line 2");
        assert!(error.starts_with(&expected), "{error}");
    }
}

#[test]
fn malformed_json_is_rejected() {
    for text in ["[]", "null", "{", "\u{feff}{}", "{\"name\":\"\u{1}\"}"] {
        let error = parse(text.as_bytes(), 1).unwrap_err();
        assert!(matches!(error, PlanError::Malformed { .. }), "{text:?}: {error}");
    }
    let cut = with_seat(SEAT);
    assert!(parse_error(&cut[..cut.len() - 3]).contains("EOF"));
    assert!(parse_error(&(with_seat(SEAT) + "x")).contains("trailing characters"));
    let latin1 = [b"{\"name\":\"".as_slice(), &[0xfc], b"\"}"].concat();
    let error = parse(&latin1, 1).unwrap_err().to_string();
    assert!(error.starts_with("plan: line 1 is neither UTF-8"), "{error}");
}

#[test]
fn truncated_plan_is_rejected() {
    let whole = with_seat(SEAT);
    for end in 0..whole.len() {
        assert!(parse(&whole.as_bytes()[..end], 10).is_err(), "cut at {end}");
    }
}

#[test]
fn deep_nesting_is_refused_and_not_followed() {
    let deep = "[".repeat(100_000);
    let unknown = with_seat(&SEAT.replacen('{', &format!("{{\"odd\":{deep},"), 1));
    assert!(parse_error(&unknown).contains("recursion limit exceeded"));
    assert!(parse_error(&deep).contains("invalid type"));
}

#[test]
fn parsing_stops_at_the_seat_limit() {
    let seats = [SEAT; 3].join(",");
    // The invalid JSON after the third seat shows that the parser reads no further.
    let text = format!("{HEAD}{}", row(&format!("{seats},!")));
    let error = parse(text.as_bytes(), 2).expect_err("too many");
    let expected = PlanError::TooMany { place: "zones[0].rows[0].seats[2]".into(), what: "seats", max: 2 };
    assert_eq!(error, expected);
}

#[test]
fn ten_million_seats_are_refused_before_they_are_read() {
    // An empty object is the shortest possible seat.
    let seats = "{},".repeat(10_000_000);
    let text = format!("{HEAD}{}", row(&seats));
    assert!(parse_error(&text).contains("seats[0]: a seat needs the field"));
    let many = format!("{SEAT},").repeat(250_000);
    let text = format!("{HEAD}{}", row(&many));
    let error = parse(text.as_bytes(), 200_000).unwrap_err().to_string();
    assert_eq!(error, "zones[0].rows[0].seats[200000]: more than 200000 seats");
    let long = vec![b' '; crate::BYTES_MAX + 1];
    assert!(matches!(parse(&long, 1), Err(PlanError::TooLong { .. })));
}

#[test]
fn unknown_fields_are_warned_about_and_left_out() {
    let odd = SEAT.replacen('{', r#"{"price":{"a":[1,2.5,"x",null,true]},"#, 1);
    let (plan, warnings) = parse(with_seat(&odd).as_bytes(), 10).expect("a plan");
    assert_eq!(plan.seats().count(), 1);
    let expected = "zones[0].rows[0].seats[0]: unknown field \"price\" is ignored";
    assert_eq!(warnings.messages(), [expected]);

    let many = [odd.as_str(); 100].join(",");
    let (_, warnings) = parse(with_seat(&many).as_bytes(), 100).expect("a plan");
    assert_eq!(warnings.messages(), [format!("{expected} (100 times in the plan)")]);
    assert_eq!(warnings.left_out, 0);
}

#[test]
fn long_error_message_is_truncated() {
    let text = with_seat(&SEAT.replace(r#""x":0"#, &format!("\"x\":\"{}\"", "ü".repeat(9_000))));
    assert!(parse_error(&text).chars().count() < 300);
}

#[test]
fn optional_fields_may_be_null() {
    let nulls = r#"{"uuid":null,"radius":null,"start_direction":null,"#;
    let seat = SEAT.replacen('{', nulls, 1);
    assert!(parse(with_seat(&seat).as_bytes(), 1).is_ok());
}

#[test]
fn a_label_on_several_lines_is_read_as_one() {
    let plan = String::from_utf8(crate::theatre().to_json()).unwrap();
    let broken = plan.replace("\"Stalls", "\"\\tStalls\\r\\n");
    assert_ne!(plan, broken);
    let read = |text: &str| super::parse(text.as_bytes(), 1000).expect("a good plan").0;
    assert_eq!(read(&broken), read(&plan));
}

#[test]
fn plan_is_extracted_from_an_api_response() {
    let plan = String::from_utf8(crate::theatre().to_json()).unwrap();
    let text = serde_json::to_string(&plan).unwrap();
    let read = |text: &str| parse(text.as_bytes(), 1000).map(|(plan, _)| plan);
    let expected = read(&plan).expect("a good plan");
    for response in [
        format!("{{\"id\": 7, \"name\": \"Main plan\",\n \"layout\": {plan}}}"),
        format!("{{\"count\": 1, \"next\": null, \"results\": [{{\"id\": 7, \"layout\": {plan}}}]}}"),
        format!("{{\"layout\": {text}}}"),
        text,
    ] {
        assert!(read(&response).unwrap() == expected, "{response:.80}");
    }
    let two = format!("{{\"results\": [{{\"layout\": {plan}}}, {{\"layout\": {plan}}}]}}");
    let error = read(&two).unwrap_err().to_string();
    assert_eq!(error, "results: the file contains 2 plans: save the one you want in a file of its own");
    let error = read("{\"id\": 7,\n \"layout\": {\"name\": 1.5}}").expect_err("no name");
    assert!(error.to_string().ends_with("(line 2, column 23)"), "{error}");
}

#[test]
fn error_names_the_actual_file_format() {
    for (bytes, expected) in [
        (&b""[..], "empty"),
        (b" \r\n", "empty"),
        (b"row;seat\nA;1", "is a table (CSV). A seating plan is either"),
        (b"\"row\",\"seat\"\n", "is a table (CSV)"),
        (b"PK\x03\x04\xff", "XLSX"),
        (b"currency='EUR'", "is TOML without"),
        (b"%PDF-1.7", "PDF"),
        (b"<!DOCTYPE html><p>Log in", "is HTML, SVG or XML"),
        (b"{\"name\": \"Th\xe9\xe2tre\"}", "save it as UTF-8"),
    ] {
        let error = parse(bytes, 1).expect_err("no plan").to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn lost_wheelchair_places_are_reported_first() {
    let noise: String = (0..50).map(|at| format!("\"note{at}\":1,")).collect();
    for mark in [r#""C","isAccessible":true"#, r#""C","tags":["Wheelchair"]"#, r#""Rollstuhl""#] {
        let seat = SEAT.replacen('{', &format!("{{{noise}"), 1).replace(r#""C""#, mark);
        let report = crate::read(with_seat(&seat).as_bytes(), &Default::default()).unwrap().report;
        assert!(report.warnings[0].contains("wheelchair place"), "{mark}");
        assert!(report.warnings.len() == 20 && report.warnings_left_out > 30);
    }
}

#[test]
fn fields_that_the_schema_does_not_require_may_be_missing() {
    let text = format!(
        r#"{{"name":"P","categories":[],"zones":[{{"position":{{"x":5,"y":0}},
        "rows":[{{"row_number":"1","seats":[{SEAT}]}}],
        "areas":[{{}},{{"rectangle":{{"width":100,"height":50}}}}]}}]}}"#
    );
    let (plan, warnings) = parse(text.as_bytes(), 1).unwrap();
    assert_eq!(plan.zones[0].name, "Zone 1");
    assert_eq!((plan.size.width, plan.size.height), (125.0, 70.0));
    assert!(warnings.messages().is_empty());
}

#[test]
fn declared_category_counts_once() {
    let seats = (1..1_000).map(|number| SEAT.replace("\"C\"", &format!("\"{number}\"")));
    let seats: Vec<String> = seats.chain([SEAT.to_owned()]).collect();
    parse(with_seat(&seats.join(",")).as_bytes(), 1_000).expect("1,000 categories");
}

#[test]
fn right_to_left_override_is_refused() {
    assert!(parse_error(&with_seat(SEAT).replace('Z', "a\u{202e}b")).contains("control characters"));
}
