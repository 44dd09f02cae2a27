//! An organiser's customers, through the HTTP API.

mod marketing;

use serde_json::{Value, json};

use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, unique_number};

fn open_event(node: &TestNode, organiser: &str) -> u64 {
    let event = node.add_event(organiser);
    node.put_on_sale(event);
    event
}

fn sell_as(node: &TestNode, key: &str, event: u64, email: &str) {
    let post = |path: &str, body: Value| {
        let reply = node.call_as(key, "POST", &format!("/v1/events/{event}/counter/{path}"), &body.to_string());
        assert!(reply.status < 300, "{}", reply.text());
        reply.json()
    };
    let hold = post("holds", json!({ "lines": [{ "quantity": 1 }] }));
    post(
        "orders",
        json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": "Zoë Byron", "email": email }),
    );
}

/// Sells a ticket, and returns the ID of the newest customer with that address.
fn sell(node: &TestNode, event: u64, email: &str) -> String {
    sell_as(node, node.local.operator_key(), event, email);
    let found = node.get(&format!("/v1/customers?q={email}"));
    found["customers"][0]["customer_id"].as_str().unwrap().into()
}

/// Returns the ID of a new customer.
pub fn add(node: &TestNode) -> String {
    sell(node, open_event(node, OPERA), &format!("fan{}@buyer.example", unique_number()))
}

fn len(list: &Value) -> usize {
    list.as_array().unwrap().len()
}

#[test]
fn customer_keeps_one_id_through_merge_and_correction_until_erased() {
    let node = TestNode::start();
    let [first, second, foreign] = [OPERA, OPERA, CIRCUS].map(|it| open_event(&node, it));
    let id = sell(&node, first, "zoe@buyer.example");
    assert_eq!(sell(&node, first, "Zoe@Buyer.Example"), id);
    let duplicate = sell(&node, second, "zoe@work.example");
    let other = sell(&node, foreign, "zoe@buyer.example");
    let path = format!("/v1/customers/{id}");
    let total = || node.get("/v1/customers?organiser=Opera")["total"].take();
    let returning = || node.get("/v1/reports/returning-buyers?names=true")["rows"].take();
    assert_eq!((total(), returning()), (json!(2), json!([])));
    assert_eq!(len(&node.get("/v1/customers?q=byron+zoe")["customers"]), 3);

    let merge =
        |id: &str| node.call("POST", &format!("{path}/merge"), &json!({ "duplicate_id": id }).to_string()).status;
    assert_eq!([merge(&other), merge(&id), merge(&duplicate), merge(&duplicate)], [400, 400, 200, 404]);
    assert_eq!(node.get(&path)["merged"], json!(["zoe@work.example"]));
    assert_eq!(
        json!(returning()[0].as_array().unwrap()[1..]),
        json!([2, 3, 3, "Zoë Byron", "zoe@buyer.example", "", id])
    );
    assert_eq!(len(&node.post(&format!("{path}/export"), "")["entries"]), 3);

    let corrected = node.post(&format!("{path}/correct-email"), r#"{"email": "zoe@new.example"}"#);
    assert_eq!(corrected, json!({ "customer_id": id, "unchanged": 0 }));
    let customer = node.get(&path);
    assert_eq!((len(&customer["history"]), len(&customer["merged"])), (3, 0));
    assert_eq!(node.get("/v1/customers?q=zoe@work.example")["customers"], json!([]));

    assert_eq!(node.post(&format!("{path}/erase"), "")["erased"], 6);
    assert_eq!(node.call("GET", &path, "").problem_reason(), "UNKNOWN_CUSTOMER");
    assert_eq!((total(), returning()), (json!(0), json!([])));
    assert_eq!(node.get(&format!("/v1/customers/{other}"))["email"], "zoe@buyer.example");
}

#[test]
fn returning_buyers_follow_each_sale_and_each_new_event() {
    let node = TestNode::start();
    let buy = |event: u64, name: &str| {
        sell_as(&node, node.local.operator_key(), event, &format!("{name}@buyer.example"));
        let report = node.get("/v1/reports/returning-buyers?names=true");
        Value::from_iter(report["rows"].as_array().unwrap().iter().map(|row| json!([row[5], row[1], row[2]])))
    };
    let (zoe, ada) = ("zoe@buyer.example", "ada@buyer.example");
    let [first, second] = [OPERA; 2].map(|it| open_event(&node, it));
    for name in ["zoe", "ada", "zoe"] {
        assert_eq!(buy(first, name), json!([]));
    }
    assert_eq!(buy(second, "ada"), json!([[ada, 2, 2]]));
    assert_eq!(buy(second, "zoe"), json!([[zoe, 2, 3], [ada, 2, 2]]));
    assert_eq!(buy(second, "tom"), json!([[zoe, 2, 3], [ada, 2, 2]]));
    assert_eq!(buy(open_event(&node, OPERA), "ada"), json!([[ada, 3, 3], [zoe, 2, 3]]));
}

#[test]
fn agents_and_other_organisers_see_only_their_own_and_reads_are_audited() {
    let mut node = TestNode::start();
    let (_, agent) =
        node.add_key(json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": false }));
    let (_, circus) = node.add_key(json!({ "role": "organiser", "organiser": CIRCUS }));
    let event = open_event(&node, OPERA);
    let path = format!("/v1/customers/{}", sell(&node, event, "zoe@buyer.example"));
    let found = |key: &str, query: &str| {
        len(&node.call_as(key, "GET", &format!("/v1/customers?{query}"), "").json()["customers"])
    };
    for key in [&agent, &circus] {
        assert_eq!(node.call_as(key, "GET", &path, "").status, 404);
        for query in ["organiser=Opera", "q=byron", "q=zoe@buyer.example"] {
            assert_eq!(found(key, query), 0, "{query}");
        }
    }
    sell_as(&node, &agent, event, "zoe@buyer.example");
    let readings = || node.get(&format!("/v1/events/{event}/privacy"))["readings"].as_u64().unwrap();
    let before = readings();
    assert_eq!(len(&node.call_as(&agent, "GET", &path, "").json()["history"]), 1);
    assert_eq!(len(&node.get(&path)["history"]), 2);
    assert_eq!(readings(), before + 2);

    node.call_ok("PATCH", &format!("/v1/events/{event}"), r#"{"organiser": "Circus"}"#);
    assert_eq!(node.call("GET", &path, "").status, 404);
    assert_eq!(found(&circus, "q=zoe@buyer.example"), 1);
}
