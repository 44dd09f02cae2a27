//! The seats of lost orders that do not fit are kept from sale, and handed over when the orders come in.

use super::*;

/// Returns a line of a gap: the order with this number has so many seats from `first` on.
pub fn line(event: u64, number: u32, told: &str, first: u32, count: u16) -> Value {
    let what = json!({ "told": told, "partner_id": 0, "channel": 0, "number": number, "buyer": order_id(number),
        "hold_id": order_id(100 + number), "order_id": order_id(number),
        "seats": [{ "section": 0, "first": first, "count": count }] });
    json!({ "event_id": event, "what": what })
}

fn order_id(number: u32) -> String {
    format!("01900000-0000-7000-8000-{number:012}")
}

pub fn reinstate(local: &Local, lines: &[Value]) -> Result<String, String> {
    let channel = json!({ "partner_id": 0, "partner": "the house", "channel": 0, "lines": lines });
    let gap = json!({ "restored_to": "", "complete_until": "", "channels": [channel] });
    let file = local.folder().join("gap.json");
    std::fs::write(&file, gap.to_string()).unwrap();
    ctl(local, &["orders", "reinstate", text(&file)])
}

/// Returns the seats that are held, sold and blocked.
fn taken(local: &Local, event: u64) -> [u64; 3] {
    let seats = local.api().event_proved(event).unwrap().seats;
    [seats.held, seats.sold, seats.blocked]
}

#[test]
fn seats_of_orders_that_do_not_fit_stay_off_sale_until_they_do() {
    let local = crate::admin::start(1, Config::default());
    let event = open_event(&local);
    let operate = |verb: &str, words: &[&str]| {
        ctl(
            &local,
            &[&["events", verb, &event.to_string()], words].concat(),
        )
        .unwrap()
    };
    let mut lines = vec![
        line(event, 1, "confirmed_and_cancelled", 0, 2),
        line(event, 2, "confirmed", 1, 2),
        line(event, 3, "confirmed", 10, 4),
        line(event, 4, "confirmed", 20, 1),
    ];
    // The last one's hold was in the backup, and would end some time.
    lines[3]["what"]["hold_id"] = hold(&local, event, 20);
    lines[3]["by_hand"] = "a voucher paid for it".into();
    let in_the_way = hold(&local, event, 10);
    operate("block", &["0:11"]);
    operate("block", &["0:12", "--for", "camera"]);
    operate("pause", &[]);

    for _ in 0..2 {
        let said = reinstate(&local, &lines).unwrap_err();
        must_say(&said, "4 in conflict");
        must_say(&said, "[seats 0:1-2]; KEPT: 0:1-2\n");
        must_say(
            &said,
            "KEPT: 0:13-13; NOT KEPT: 0:10-10 held by another buyer, 0:11-12 blocked for something else",
        );
        must_say(&said, "[seats 0:20-20]; KEPT: 0:20-20\n");
        assert_eq!(taken(&local, event), [1, 0, 6]);
    }

    // The cancelled order borrows a seat of the second, and gives it back blocked.
    operate("resume", &[]);
    must_say(&reinstate(&local, &lines[..1]).unwrap(), "1 reinstated");
    assert_eq!(taken(&local, event), [1, 0, 6]);
    let hold = in_the_way.as_str().unwrap();
    let release = format!("/v1/events/{event}/holds/{hold}/release");
    call(&local, "POST", &release, json!({}));
    let said = reinstate(&local, &lines).unwrap_err();
    must_say(&said, "1 reinstated, 1 already applied, 2 in conflict");
    must_say(&said, "KEPT: 0:10-10, 0:13-13; NOT KEPT: 0:11-12 blocked");
    assert!(!said.contains("new codes"), "{said}");
    assert_eq!(taken(&local, event), [0, 2, 5]);

    lines.pop();
    operate(
        "unblock",
        &["--for", &format!("lost order {}", order_id(4))],
    );
    operate("unblock", &["0:11"]);
    operate("unblock", &["--for", "camera"]);
    lines[2]["what"]["seats"][0]["count"] = 3.into();
    must_say(&reinstate(&local, &lines).unwrap(), "1 reinstated");
    assert_eq!(taken(&local, event), [0, 5, 0]);
}

/// Applies an example in `config/events`.
fn apply(local: &Local, name: &str) -> u64 {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../config/events/{name}.toml"));
    let said = ctl(local, &["--json", "events", "apply", "--yes", text(&file)]).unwrap();
    let mut values = serde_json::Deserializer::from_str(&said).into_iter::<Value>();
    values.next().unwrap().unwrap()["event_id"]
        .as_u64()
        .unwrap()
}

#[test]
fn a_trip_is_kept_in_all_its_legs_and_standing_places_are_reported() {
    let local = crate::admin::start(1, Config::default());
    let (train, festival) = (apply(&local, "railway"), apply(&local, "festival"));
    let mut lines = [train, festival].map(|event| line(event, 1, "confirmed", 0, 2));
    lines[0]["what"]["seats"][0]["section"] = 1.into();
    lines[0]["what"]["trip"] = json!(["Hannover", "Frankfurt"]);
    for line in &mut lines {
        line["by_hand"] = "it is an exchange".into();
    }
    let said = reinstate(&local, &lines).unwrap_err();
    must_say(&said, "; KEPT: 1:0-1, 2:0-1\n");
    must_say(
        &said,
        "NOT KEPT: 2 standing places of section 0 cannot be blocked",
    );
    assert_eq!(taken(&local, train), [0, 0, 4]);
}
