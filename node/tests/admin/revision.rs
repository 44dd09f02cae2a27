//! Revisions of a seating plan during its sale, and edits of a transport line.

use serde_json::{Value, json};

use super::matrix::fixture::{TestNode, best_hold, id_text, now_ms, rfc3339};

/// Returns a plan. Each section is a table of a sketch, with semicolons for line breaks.
pub fn sketch(sections: &[&str]) -> Value {
    let tables = sections.iter().map(|it| format!("[[section]]\n{}\n", it.replace("; ", "\n")));
    serde_json::from_slice(&onsale_plan::to_plan_json(tables.collect::<String>().into()).unwrap()).unwrap()
}

#[test]
fn revision_keeps_orders_and_terms_and_its_copy_has_no_retired_seats() {
    let node = TestNode::start();
    let first = sketch(&["name = 'Pit'; places = 5", "name = 'Stalls'; rows = 3; seats = 4; first_row = 'A'"]);
    let event = node.post("/v1/events?name=Aida&test_mode=true", &first.to_string())["event_id"].as_u64().unwrap();
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let revise = |body: &Value| node.call("POST", &path("/plan/revisions"), &body.to_string()).json();
    node.put(&path("/prices"), "currency = 'EUR'\ntype.id = 'adult'\nprices = { Pit = 9, Stalls = 20 }");
    node.put(&path("/policy"), "[[entry]]\nsections = 'Pit'\n[[entry]]\nsections = 'Stalls'");
    node.post(&path("/open"), "");
    let order = id_text(&node.order(best_hold(event, 4)));
    assert_eq!(revise(&json!({ "capacities": [{ "section": "pit", "capacity": 8 }] }))["capacity"], 20);

    let refused = revise(&json!({ "plan": sketch(&["name = 'Pit'; places = 5"]) }));
    assert_eq!((&refused["status"], &refused["in_the_way"]["orders"]), (&json!(409), &json!(order)), "{refused}");

    let plan = sketch(&[
        "name = 'Floor'; category = 'Stalls'; rows = 2; seats = 5; first_row = 'A'",
        "name = 'Bar'; places = 7",
    ]);
    let mut request = json!({ "plan": plan, "renames": { "Stalls": "Floor" }, "plan_version": 1, "preview": true });
    assert_eq!(revise(&request)["unpriced"], json!(["Bar"]));
    request["preview"] = json!(false);
    assert_eq!(revise(&request)["status"], 400);
    request["prices"] = json!({ "Bar": "7.50" });
    assert_eq!(revise(&request)["applied"], true);
    assert_eq!(revise(&request)["changed"], false);
    request["plan"] = first;
    assert_eq!(revise(&request)["reason"], "PLAN_CHANGED");
    assert_eq!(node.get(&path("/layout"))["retired_seats"], json!([[1, 8], [1, 9], [1, 10], [1, 11]]));

    assert_eq!(node.get(&path("/layout"))["sections"][1]["rows"][0]["seats"][0]["guid"], "1-1-1");

    node.post(&path("/block"), r#"{"names": ["Floor/B"]}"#);
    let copy = node.post(&path("/copy"), r#"{"name": "Copy", "test_mode": true}"#)["event_id"].take();
    let seats = node.get(&format!("/v1/events/{copy}"))["seats"].take();
    assert_eq!([&seats["total"], &seats["blocked"]], [17, 5]);
    assert_eq!(node.get(&format!("/v1/events/{copy}/policy"))["source"], "[[entry]]\nsections = \"Floor\"\n");
    node.post(&format!("/v1/events/{copy}/unblock"), r#"{"names": ["Floor/B"]}"#);
}

#[test]
fn revision_blocks_existing_seats_and_skips_nothing_that_it_states() {
    let node = TestNode::start();
    let stalls = "name = 'Stalls'; rows = 1; seats = 4";
    let event = node.post("/v1/events?name=Aida&test_mode=true", &sketch(&[stalls]).to_string())["event_id"].take();
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let revise = |body: &Value| node.call("POST", &path("/plan/revisions"), &body.to_string()).json();
    node.put(&path("/prices"), "currency = 'EUR'\ntype.id = 'adult'\nprices.Stalls = 20");
    node.post(&path("/open"), "");
    node.order(best_hold(event.as_u64().unwrap(), 1));

    let plan = sketch(&[&format!("{stalls}; blocked = '1/1-4'")]);
    assert_eq!(revise(&json!({ "plan": plan, "prices": { "Stalls": "25" } }))["status"], 400);
    assert_eq!(revise(&json!({ "plan": plan, "renames": { "Stals": "Floor" } }))["status"], 400);
    assert_eq!(revise(&json!({ "plan": plan }))["newly_blocked"], 3);
    let seats = node.get(&path(""))["seats"].take();
    assert_eq!([&seats["blocked"], &seats["sold"]], [3, 1]);
    assert_eq!(revise(&json!({ "plan": plan }))["changed"], false);
}

#[test]
fn series_blocks_the_same_seat_after_a_revision() {
    let node = TestNode::start();
    let [pit, stalls, circle] = ["Pit", "Stalls", "Circle"].map(|name| format!("name = '{name}'; rows = 1; seats = 2"));
    let create = "/v1/events?name=Aida&test_mode=true&time_zone=UTC&starts_at=2083-07-09T10:00:00Z";
    let first = node.post(create, &sketch(&[&pit, &stalls]).to_string())["event_id"].take();
    let post = |tail: &str, body: Value| node.post(&format!("/v1/events/{first}{tail}"), &body.to_string());
    post("/series", json!({ "every": "day", "count": 2 }));
    post("/plan/revisions", json!({ "plan": sketch(&[&pit, &stalls, &circle]) }));
    post("/plan/revisions", json!({ "plan": sketch(&[&stalls, &circle]) }));
    // The second date has no circle, and the third has other indices.
    let third = post("/series", json!({ "every": "day", "count": 3 }))["performances"][2]["event_id"].take();
    for (section, name, second) in [(1, "Stalls/1/1", "changed"), (2, "Circle/1/1", "failed")] {
        let block = json!({ "seats": [{ "section": section, "seat": 0 }] });
        let result = post("/series/edits", json!({ "edits": [{ "edit": { "block": block } }] }));
        assert_eq!(result["performances"][1]["outcome"], second, "{result}");
        let names = json!({ "names": [name] }).to_string();
        assert_eq!(node.post(&format!("/v1/events/{third}/unblock"), &names)["seats"], 1);
    }
}

#[test]
fn line_charges_the_entered_fares_and_gets_a_larger_vehicle() {
    let node = TestNode::start();
    let mut line = json!({
        "stops": ["Oban", "Coll", "Tiree"],
        "fares": [["15", "18"], ["10"]],
        "percents": { "child": 50 },
        "vehicles": [{ "name": "Lounge", "capacity": 6, "row_seats": 4 }],
    });
    let body = json!({
        "event": { "name": "Ferry", "time_zone": "Europe/London", "starts_at": rfc3339(now_ms() + 86_400_000), "test_mode": true },
        "edits": { "currency": "GBP", "types": [{ "id": "adult", "name": "Adult" }, { "id": "child", "name": "Child" }], "line": line },
    });
    let event = node.post("/v1/events-from-products", &body.to_string())["event_id"].take();
    let edit = |line: &Value| {
        node.call("POST", &format!("/v1/events/{event}/products"), &json!({ "line": line }).to_string()).json()
    };
    line["vehicles"] =
        json!([{ "id": 0, "name": "Lounge", "capacity": 13 }, { "name": "Cabin", "capacity": 2, "percent": 200 }]);
    (line["fares"][0][1], line["percents"]) = (json!("18.50"), json!({}));
    assert_eq!(edit(&line)["capacity"], 30);
    let terms = node.get(&format!("/v1/events/{event}/terms"));
    let prices =
        json!({ "Lounge": { "adult": "0.50", "child": "0.25" }, "Cabin": { "adult": "1.00", "child": "0.50" } });
    assert_eq!(terms["prices"]["values"]["prices"], prices);
    let saved = &terms["policy"]["values"]["line"];
    assert_eq!([&saved["fares"][0], &saved["through"][0]["fare"]], ["30", "37"]);

    line["stops"] = json!(["Oban", "Coll", "Mull", "Tiree"]);
    line["fares"] = json!([["15"], ["4"], ["9.99"]]);
    assert!(edit(&line)["detail"].as_str().unwrap().contains("fraction"));
    line["fares"][2][0] = json!("9");
    assert_eq!(edit(&line)["capacity"], 45);

    // The cabin stays twice as dear without the lounge, and children pay half in a new class.
    line["vehicles"] = json!([{ "id": 7, "name": "Cabin", "capacity": 2 }, { "name": "Deck", "capacity": 1 }]);
    assert_eq!(edit(&line)["capacity"], 9);
    let tariff = node.get(&format!("/v1/events/{event}/tariff"));
    assert_eq!(tariff["prices"], json!([[100, 50], [200, 100], [100, 50]]));
}
