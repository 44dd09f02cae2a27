//! Tests conflicts in `orders reinstate`, which re-creates the orders that a restore lost, from the lines of a *gap*
//! file. If an order cannot be reinstated yet, its seats are blocked ("KEPT") until it can.
//!
//! Seats are written `SECTION:FIRST-LAST`. In a line, `what` is the order, `told` is the outcome that was acknowledged,
//! and `by_hand` is a reason why the line alone cannot reinstate it.

use super::*;

/// Builds a line of a gap file: order `number` has `count` seats starting at `first`.
pub fn gap_line(event: u64, number: u32, outcome: &str, first: u32, count: u16) -> Value {
    let order = json!({ "told": outcome, "partner_id": 0, "channel": 0, "number": number, "buyer": order_id(number),
        "hold_id": order_id(100 + number), "order_id": order_id(number),
        "seats": [{ "section": 0, "first": first, "count": count }] });
    json!({ "event_id": event, "what": order })
}

fn order_id(number: u32) -> String {
    format!("01900000-0000-7000-8000-{number:012}")
}

pub fn reinstate(local: &LocalCluster, lines: &[Value]) -> Result<String, String> {
    let channel = json!({ "partner_id": 0, "partner": "the house", "channel": 0, "lines": lines });
    let gap = json!({ "restored_to": "", "complete_until": "", "channels": [channel] });
    let file = local.directory().join("gap.json");
    std::fs::write(&file, gap.to_string()).unwrap();
    ctl(local, &["orders", "reinstate", path_str(&file)])
}

/// Returns the seats that are held, sold and blocked.
fn seat_counts(local: &LocalCluster, event: u64) -> [u64; 3] {
    let seats = local.api().event_linearizable(event).unwrap().seats;
    [seats.held, seats.sold, seats.blocked]
}

#[test]
fn seats_of_conflicting_orders_stay_blocked_until_reinstated() {
    let local = crate::admin::start(1, Config::default());
    let event = open_event(&local);
    let operate = |verb: &str, args: &[&str]| {
        let id = event.to_string();
        ctl(&local, &[&["events", verb, &id], args].concat()).unwrap()
    };
    let mut lines = vec![
        gap_line(event, 1, "confirmed_and_cancelled", 0, 2),
        gap_line(event, 2, "confirmed", 1, 2),
        gap_line(event, 3, "confirmed", 10, 4),
        gap_line(event, 4, "confirmed", 20, 1),
    ];
    // The last order's hold was in the backup, and would eventually expire.
    lines[3]["what"]["hold_id"] = hold(&local, event, 20);
    lines[3]["by_hand"] = "a voucher paid for it".into();
    // Three of the third order's seats are taken, and the pause puts every order in conflict.
    let rival_hold = hold(&local, event, 10);
    operate("block", &["0:11"]);
    operate("block", &["0:12", "--for", "camera"]);
    operate("pause", &[]);

    for _ in 0..2 {
        let output = reinstate(&local, &lines).unwrap_err();
        assert_contains(&output, "4 in conflict");
        assert_contains(&output, "[seats 0:1-2]; KEPT: 0:1-2\n");
        assert_contains(
            &output,
            "KEPT: 0:13-13; NOT KEPT: 0:10-10 held by another buyer, 0:11-12 blocked for something else",
        );
        assert_contains(&output, "[seats 0:20-20]; KEPT: 0:20-20\n");
        assert_eq!(seat_counts(&local, event), [1, 0, 6]);
    }

    // The cancelled order shares a seat with the second order. That seat must end up blocked again.
    operate("resume", &[]);
    assert_ok(reinstate(&local, &lines[..1]), "1 reinstated");
    assert_eq!(seat_counts(&local, event), [1, 0, 6]);
    let hold = rival_hold.as_str().unwrap();
    let release = format!("/v1/events/{event}/holds/{hold}/release");
    post(&local, &release, json!({}));
    let output = reinstate(&local, &lines).unwrap_err();
    assert_contains(&output, "1 reinstated, 1 already applied, 2 in conflict");
    assert_contains(&output, "KEPT: 0:10-10, 0:13-13; NOT KEPT: 0:11-12 blocked");
    assert!(!output.contains("new codes"), "{output}");
    assert_eq!(seat_counts(&local, event), [0, 2, 5]);
    // A seat that is not kept must not be sold as soon as it is unblocked.
    assert_eq!(get(&local, &format!("/v1/events/{event}"))["phase"], "paused");
    operate("resume", &[]);

    // Give up the last order, and free the third's seats. It shrinks by one seat, which must not stay blocked.
    lines.pop();
    let block_reason = format!("lost order {}", order_id(4));
    operate("unblock", &["--for", &block_reason]);
    operate("unblock", &["0:11"]);
    operate("unblock", &["--for", "camera"]);
    lines[2]["what"]["seats"][0]["count"] = 3.into();
    assert_ok(reinstate(&local, &lines), "1 reinstated");
    assert_eq!(seat_counts(&local, event), [0, 5, 0]);
}

/// Applies an example in `config/events`.
fn apply(local: &LocalCluster, name: &str) -> u64 {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../config/events/{name}.toml"));
    let args = ["--json", "events", "apply", "--yes", path_str(&file)];
    let output = ctl(local, &args).unwrap();
    let mut values = serde_json::Deserializer::from_str(&output).into_iter::<Value>();
    values.next().unwrap().unwrap()["event_id"].as_u64().unwrap()
}

#[test]
fn all_legs_of_a_trip_are_blocked_and_standing_places_are_reported() {
    let local = crate::admin::start(1, Config::default());
    let (train, festival) = (apply(&local, "railway"), apply(&local, "festival"));
    let mut lines = [train, festival].map(|event| gap_line(event, 1, "confirmed", 0, 2));
    lines[0]["what"]["seats"][0]["section"] = 1.into();
    lines[0]["what"]["trip"] = json!(["Hannover", "Frankfurt"]);
    for line in &mut lines {
        line["by_hand"] = "it is an exchange".into();
    }
    let output = reinstate(&local, &lines).unwrap_err();
    assert_contains(&output, "; KEPT: 1:0-1, 2:0-1\n");
    assert_contains(&output, "NOT KEPT: 2 standing places of section 0 cannot be blocked");
    assert_eq!(seat_counts(&local, train), [0, 0, 4]);
}
