//! A move to another hall through the HTTP API.

use serde_json::{Value, json};

use super::matrix::fixture::{TestNode, best_hold, id_text};
use super::revision::sketch;

#[test]
fn old_code_admits_to_the_new_seat_under_the_old_entry_rule() {
    let node = TestNode::start();
    let old = sketch(&["name = 'Stalls'; rows = 2; seats = 4"]);
    let event =
        node.post("/v1/events?name=Aida&venue=Opera&test_mode=true", &old.to_string())["event_id"].as_u64().unwrap();
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let post = |tail: &str, body: &Value| node.call("POST", &path(tail), &body.to_string()).json();
    node.put(&path("/policy"), "[[entry]]\nsections = 'Stalls'\ndoors = 'north'");
    node.post(&path("/open"), "");
    let order = id_text(&node.order(best_hold(event, 2)));
    let code = node.get(&path(&format!("/orders/{order}/tickets")))["tickets"][0]["code"].take();

    let plan = sketch(&["name = 'Floor'; rows = 1; seats = 9", "name = 'Gallery'; rows = 1; seats = 9"]);
    let mut request = json!({ "plan": plan, "venue": "Annex", "plan_version": 0 });
    let refused = post("/plan/moves", &request);
    assert!(refused["status"] == 409 && refused.to_string().contains(&order), "{refused}");

    (request["sections"], request["preview"]) = (json!({ "Stalls": "Floor" }), json!(true));
    request["parties"] = post("/plan/moves", &request)["parties"].take();
    request["parties"][0]["tickets"][0]["to"]["seat"] = json!(8);
    request["preview"] = json!(false);
    node.order(best_hold(event, 3));
    assert_eq!(post("/plan/moves", &request)["applied"], true);
    assert_eq!(post("/plan/moves", &request)["reason"], "PLAN_CHANGED");
    let summary = node.get(&path(""));
    assert_eq!((&summary["venue"], &summary["seats"]["sold"]), (&json!("Annex"), &json!(5)));

    let scan = |gate: &str| post("/gate/redeem", &json!({ "gate": gate, "code": code }));
    assert_eq!(scan("south")["passes"], false);
    let verdict = scan("north");
    assert_eq!((&verdict["passes"], &verdict["place"]), (&json!(true), &json!("Floor/1/9")));
}

#[test]
fn house_seats_are_given_up_only_on_request() {
    let node = TestNode::start();
    let plan = sketch(&["name = 'Stalls'; rows = 2; seats = 4"]);
    let event = node.post("/v1/events?name=Aida&venue=Opera&test_mode=true", &plan.to_string())["event_id"].take();
    node.post(&format!("/v1/events/{event}/block"), r#"{"seats": [{"section": 0, "seat": 1}], "purpose": "Press"}"#);
    let post = |body: &Value| node.call("POST", &format!("/v1/events/{event}/plan/moves"), &body.to_string());
    let mut request = json!({ "plan": plan, "venue": "Annex", "plan_version": 0, "preview": true });
    assert_eq!(post(&request).json()["house_seats_lost"], 1);
    request["preview"] = json!(false);
    let refused = post(&request);
    assert!(refused.status == 409 && refused.text().contains("house seats"), "{}", refused.text());
    request["without_house_seats"] = json!(true);
    assert_eq!(post(&request).json()["applied"], true);
}

/// Returns the path of a series' second date, which has moved from the hall `Main` to `Annex`, and the first hall.
fn moved_date(node: &TestNode) -> (String, Value) {
    let [main, annex] = [("Main", 2), ("Annex", 9)].map(|(name, rows)| {
        let mut plan = sketch(&[&format!("name = 'Stalls'; rows = {rows}; seats = 4")]);
        plan["name"] = name.into();
        plan
    });
    let create = "/v1/events?name=Aida&venue=Opera&test_mode=true&time_zone=UTC&starts_at=2083-07-09T10:00:00Z";
    let first = node.post(create, &main.to_string())["event_id"].take();
    let added = node.post(&format!("/v1/events/{first}/series"), r#"{"every": "day", "count": 2}"#);
    let path = format!("/v1/events/{}", added["performances"][1]["event_id"]);
    let request = json!({ "plan": annex, "venue": "Park", "address": "Hill Road", "plan_version": 0 });
    node.post(&format!("{path}/plan/moves"), &request.to_string());
    (path, main)
}

#[test]
fn added_date_keeps_its_hall_and_its_venue_together() {
    let node = TestNode::start();
    let (path, _) = moved_date(&node);
    let added = node.post(&format!("{path}/series?inherit=true"), r#"{"every": "day", "count": 2}"#);
    let new = node.get(&format!("/v1/events/{}", added["performances"][1]["event_id"]));
    assert_eq!(json!([new["venue"], new["address"], new["seats"]["total"]]), json!(["Park", "Hill Road", 36]));
}

#[test]
fn moved_date_refuses_the_plan_of_the_hall_that_it_left() {
    let node = TestNode::start();
    let (path, mut plan) = moved_date(&node);
    let revise =
        |plan: &Value| node.call("POST", &format!("{path}/plan/revisions"), &json!({ "plan": plan }).to_string());
    assert_eq!(revise(&plan).status, 409);
    plan["name"] = node.get(&format!("{path}/products"))["hall"].take();
    assert_eq!(revise(&plan).json()["applied"], true);
}

#[test]
fn listing_never_keeps_a_city_that_the_new_address_contradicts() {
    let node = TestNode::start();
    let plan = sketch(&["name = 'Stalls'; rows = 1; seats = 4"]);
    let event = node.post("/v1/events?name=Aida&venue=Opera&test_mode=true", &plan.to_string())["event_id"].take();
    let path = format!("/v1/events/{event}");
    let moves = [
        ("1 Main Street", Some("Berlin"), "Berlin"),
        ("2 Side Street, 10115 berlin", None, "Berlin"),
        ("9 Hill Road, Potsdam", None, ""),
    ];
    for (version, (address, city, expected)) in moves.into_iter().enumerate() {
        let venue = format!("Hall {version}");
        let request =
            json!({ "plan": plan, "venue": venue, "address": address, "city": city, "plan_version": version });
        node.post(&format!("{path}/plan/moves"), &request.to_string());
        assert_eq!(node.get(&format!("{path}/listing"))["city"], expected);
    }
}
