//! Tills (the box office's cash sessions) through the HTTP API. Every ticket costs 20.50.
//!
//! A till opens with a *float* of cash, here 100.00, and closes by comparing the counted cash with the expected amount.
//! *Takings* are the money that clerks took, with or without a till.

mod hosting;

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id, id_text, unique_number};

const PRICES: &str =
    "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Front = '20.50', Middle = '20.50', Back = '20.50' }";

/// Returns the body of a request to open a till.
pub fn open_request() -> Value {
    json!({ "name": format!("Window {}", unique_number()), "currency": "eur", "float": 10_000, "test_mode": true })
}

/// Opens a till of partner 1's counter, and returns its ID.
pub fn open(node: &TestNode) -> String {
    let clerk =
        Staff::new(node, json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": true }));
    text(&clerk.post("/v1/tills", open_request())["till_id"])
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

struct Staff {
    address: String,
    key: String,
}

impl Staff {
    fn new(node: &TestNode, access: Value) -> Staff {
        let key = text(&node.post("/v1/keys", &access.to_string())["key"]);
        Staff { address: node.local.nodes()[0].http_address.clone(), key }
    }

    fn send(&self, method: &'static str, path: &str, body: &str, call_id: &[u8]) -> Reply {
        let request = ApiCall::anonymous(method, path).header("authorization", &format!("Bearer {}", self.key));
        request.header("idempotency-key", &id_text(call_id)).body(body).send_to(&self.address)
    }

    #[track_caller]
    fn call_ok(&self, method: &'static str, path: &str, body: &str) -> Value {
        let response = self.send(method, path, body, &id());
        assert!(response.status < 300, "{path}: {}", response.text());
        response.json()
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        self.call_ok("GET", path, "")
    }

    #[track_caller]
    fn post(&self, path: &str, body: Value) -> Value {
        self.call_ok("POST", path, &body.to_string())
    }

    fn refusal(&self, path: &str, body: Value) -> String {
        self.send("POST", path, &body.to_string(), &id()).problem_reason()
    }

    /// Returns the till's path.
    fn open_till(&self, opening: Value) -> String {
        format!("/v1/tills/{}", text(&self.post("/v1/tills", opening)["till_id"]))
    }

    /// Sells one ticket, and returns the order's path.
    fn sell(&self, event: u64, reference: &str, name: &str) -> String {
        let path = format!("/v1/events/{event}");
        let cart = self.post(&format!("{path}/counter/holds"), json!({ "lines": [{ "quantity": 1 }] }));
        let order = json!({ "hold_id": cart["hold_id"], "payment_reference": reference, "name": name });
        let order = self.post(&format!("{path}/counter/orders"), order);
        format!("{path}/orders/{}", text(&order["order_id"]))
    }
}

/// Invites a team member, and signs them in.
fn invite_staff(node: &TestNode, role: &str, name: &str) -> Staff {
    let email = format!("{name}@opera.example");
    let member = json!({ "email": email, "name": name, "roles": [role], "organiser": OPERA, "console_url": "https://opera.example" });
    let invited = node.call("POST", "/v1/team", &member.to_string());
    Staff {
        address: node.local.nodes()[0].http_address.clone(),
        key: super::team::session(&super::team::accept(node, &invited)),
    }
}

fn open_event(node: &TestNode) -> u64 {
    let event = node.add_event(OPERA);
    node.put(&format!("/v1/events/{event}/prices"), PRICES);
    node.post(&format!("/v1/events/{event}/open"), "");
    event
}

/// Returns the clerk, the method, and the amounts taken and paid out.
fn totals(report: &Value) -> Vec<String> {
    let events = report["events"].as_array().unwrap().iter();
    let rows = events.flat_map(|event| event["totals"].as_array().unwrap());
    let mut rows = Vec::from_iter(
        rows.map(|it| format!("{} {} {} {}", text(&it["clerk"]), text(&it["method"]), it["taken"], it["paid_out"])),
    );
    rows.sort();
    rows
}

#[test]
fn former_organiser_keeps_its_takings_and_sees_no_later_ones() {
    let node = TestNode::start();
    let [old, new] = [OPERA, CIRCUS].map(|name| Staff::new(&node, json!({ "role": "organiser", "organiser": name })));
    let (event, till) = (open_event(&node), old.open_till(open_request()));
    let path = format!("/v1/events/{event}");
    old.sell(event, "cash", "");
    let routes = [till.as_str(), "/v1/takings", &format!("{path}/revenue")];
    let before = routes.map(|route| old.get(route));
    node.call("PATCH", &path, &json!({ "organiser": CIRCUS, "take_over_orders": true }).to_string());
    new.sell(event, "cash", "");
    assert_eq!(routes.map(|route| old.get(route)), before);
    assert_eq!(totals(&new.get("/v1/takings")).len(), 1);
    assert_eq!(old.send("GET", &path, "", &id()).status, 404);
    let settlement = old.get(&format!("{path}/ledger/settlement")).to_string();
    assert!(settlement.contains(OPERA) && !settlement.contains(CIRCUS));

    old.post(&format!("{till}/close"), json!({ "counted": 0 }));
    node.post(&format!("{path}/leave-test-mode"), "");
    assert_eq!(old.get(&till)["expected"], 12_050);
}

#[test]
fn session_counts_the_cash_of_its_clerks_across_events() {
    let node = TestNode::start();
    let [ann, bob] = ["Ann", "Bob"].map(|name| invite_staff(&node, "box-office", name));
    let manager = invite_staff(&node, "organiser", "Max");
    let (first, second) = (open_event(&node), open_event(&node));
    let till = ann.open_till(open_request());
    ann.sell(first, "Cash", "");
    ann.sell(second, "card 4411", "");
    bob.sell(first, "cash", "");
    manager.post(&format!("{till}/join"), json!({}));
    manager.sell(second, "cash", "");
    ann.post(&format!("{till}/movements"), json!({ "amount": -5_000, "note": "Safe" }));

    // Bob has not joined the till, so his sale appears only in his takings.
    assert_eq!(totals(&bob.get(&till)), ["Ann card 2050 0", "Ann cash 2050 0", "Max cash 2050 0"]);
    assert_eq!(totals(&bob.get("/v1/takings")), ["Bob cash 2050 0"]);
    assert_eq!(totals(&manager.get("/v1/takings")).len(), 4);
    assert!(totals(&manager.get("/v1/takings?until=2020-01-01")).is_empty());
    let close = format!("{till}/close");
    for access in [
        json!({ "role": "organiser", "organiser": CIRCUS }),
        json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": true }),
    ] {
        let outsider = Staff::new(&node, access);
        assert_eq!(outsider.get("/v1/tills")["open"], json!([]));
        assert!(totals(&outsider.get("/v1/takings")).is_empty());
        assert_eq!(outsider.refusal(&close, json!({ "counted": 0 })), "UNKNOWN_TILL");
    }

    // The till should hold 91.00: the float and two cash sales, minus 50.00. A stale figure or a second close fails.
    assert_eq!(ann.refusal(&close, json!({ "counted": -1 })), "BAD_REQUEST");
    let stale = json!({ "counted": 1, "expected": 7_050 });
    assert_eq!(ann.refusal(&close, stale), "TILL_CHANGED");
    let one_cent_short = json!({ "counted": 9_099, "expected": 9_100 });
    assert_eq!(ann.post(&close, one_cent_short)["difference"], -1);
    let second_close = json!({ "counted": 9_100 });
    assert_eq!(ann.refusal(&close, second_close), "TILL_CHANGED");

    // A till that is not in test mode does not count sales of test events.
    let real = ann.open_till(json!({ "currency": "EUR", "float": 0 }));
    ann.sell(first, "cash", "");
    let closed = ann.get(&till);
    assert_eq!((&closed["expected"], &closed["after_closing"]), (&json!(9_100), &json!([])));
    let report = ann.get(&real);
    assert_eq!(report["expected"], 0);
    assert_eq!(report["not_counted"][0]["totals"][0]["taken"], 2_050);
}

#[test]
fn till_gives_out_no_more_than_it_holds() {
    let node = TestNode::start();
    let ann = invite_staff(&node, "box-office", "Ann");
    let till = ann.open_till(open_request());
    ann.sell(open_event(&node), "cash", "");
    let (path, removal) = (format!("{till}/movements"), |amount: i64| json!({ "amount": -amount, "note": "Safe" }));
    assert_eq!(ann.refusal(&path, removal(12_051)), "CONFLICT");
    let key = id();
    for _attempt in 0..2 {
        assert_eq!(ann.send("POST", &path, &removal(12_050).to_string(), &key).status, 200);
    }
    assert_eq!(ann.get(&till)["expected"], 0);
}

#[test]
fn refund_of_a_cancelled_show_is_paid_once_and_agrees_with_the_ledger() {
    let node = TestNode::start();
    let (ann, event) = (invite_staff(&node, "box-office", "Ann"), open_event(&node));
    let order = ann.sell(event, "cash", "Ada");
    let till = ann.open_till(open_request());
    ann.sell(event, "card", "Zoë");
    let agency_payout = format!("/v1/events/{event}/orders/{}/payout", id_text(&node.order(best_hold(event, 1))));
    node.post(&format!("/v1/events/{event}/cancel"), r#"{"name": "Aida"}"#);
    until("all orders are refunded", || (ann.get(&agency_payout)["amount"] == 2_050).then_some(()));
    // Each counter sees the refunds that it owes: two for Ann's orders, and one for partner 1's.
    assert_eq!(ann.get("/v1/refunds-owed")["events"][0]["total"], 4_100);
    let kiosk =
        Staff::new(&node, json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": false }));
    assert_eq!(kiosk.get("/v1/refunds-owed")["events"][0]["total"], 2_050);

    // Paying two refunds in cash leaves 59.00 of the float.
    let (payout, call_id) = (format!("{order}/payout"), id());
    let cash = json!({ "amount": 2_050, "method": "cash" });
    let pay = || ann.send("POST", &payout, &cash.to_string(), &call_id).status;
    assert_eq!(pay(), 200);
    assert_eq!(ann.refusal(&payout, cash.clone()), "AMOUNT_NOT_ALLOWED");
    assert_eq!(kiosk.get(&agency_payout)["is_asked_of_partner"], false);
    assert_eq!(ann.get(&agency_payout)["is_asked_of_partner"], true);
    assert_eq!(ann.refusal(&agency_payout, cash.clone()), "FORBIDDEN");
    ann.post(&agency_payout, json!({ "amount": 2_050, "method": "cash", "instead_of_partner": true }));
    until("the audit log names the choice", || {
        node.get("/v1/audit").to_string().contains("unsafe choice: a refund is paid instead").then_some(())
    });
    assert_eq!(ann.post(&format!("{till}/close"), json!({ "counted": 5_900 }))["difference"], 0);
    assert_eq!(pay(), 200, "a retry succeeds after the till is closed");

    let unpaid = ann.get("/v1/refunds-owed")["events"][0]["refunds"].take();
    assert_eq!([&unpaid[0]["name"], &unpaid[0]["method"]], ["Zoë", "card"]);
    assert_eq!(
        ann.get(&till)["events"][0]["reconciliation"],
        json!({ "these_takings": -2_050, "other_takings": 2_050, "refunds_owed": 2_050, "outside_tills": 0, "ledger": -2_050 })
    );
}

#[test]
fn clerks_cash_is_owed_and_settled_like_the_organisers() {
    let node = TestNode::start();
    let ann = invite_staff(&node, "box-office", "Ann");
    let manager = invite_staff(&node, "organiser", "Max");
    let event = open_event(&node);
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    ann.sell(event, "cash", "");
    manager.sell(event, "cash", "");
    let payout = || {
        let settlement = manager.get(&path("ledger/settlement"));
        ["owed", "counter_cash", "net"].map(|field| settlement["payouts"][0][field].clone())
    };
    assert_eq!(payout(), [4_100, 4_100, 0]);
    let transfer = json!({ "kind": "counter_cash_kept", "amount": "41", "reference": "May" });
    node.post(&path("ledger/transfers"), &transfer.to_string());
    assert_eq!(payout(), [0, 0, 0]);

    // Cancelling an untouched sale would void it and return the cash at once. After goodwill, the money stays owed.
    let order = ann.sell(event, "cash", "");
    manager.post(&format!("{order}/goodwill"), json!({ "amount": "1", "reason": "late start" }));
    ann.post(&format!("{order}/cancel"), json!({}));
    assert_eq!(ann.get("/v1/refunds-owed")["events"][0]["total"], 2_050);
}

#[test]
fn till_spans_nodes_and_can_be_closed_while_one_is_down() {
    let mut base = onsale_server::config::Config::default();
    base.cluster.replicas = 1;
    let mut local = super::start(3, base);
    let nodes = Vec::from_iter(
        local
            .nodes()
            .iter()
            .map(|node| Staff { address: node.http_address.clone(), key: local.operator_key().to_owned() }),
    );
    let clerk = &nodes[0];
    let till = clerk.open_till(open_request());
    let group = clerk.get("/v1/organiser-actors")["organisers"][0]["group_id"].as_u64();
    let group = clerk.get("/v1/groups")["groups"][group.unwrap() as usize].take();
    let till_host = local.index_of(group["replicas"][0].as_u64().unwrap());
    let (event, host) = until("another node hosts an event", || {
        let path = "/v1/events?name=Tosca&test_mode=true&dedupe=true";
        let created = clerk.call_ok("POST", path, super::HALL);
        let event = created["event_id"].as_u64()?;
        let host = local.index_of(clerk.get(&format!("/v1/events/{event}"))["leader"].as_u64()?)?;
        (host != 0 && Some(host) != till_host).then_some((event, host))
    });
    clerk.call_ok("PUT", &format!("/v1/events/{event}/prices"), PRICES);
    clerk.call_ok("POST", &format!("/v1/events/{event}/open"), "");
    clerk.sell(event, "cash", "");
    let await_sale = |node: &Staff| {
        until("the report has the sale", || {
            (node.send("GET", &till, "", &id()).json()["expected"] == 12_050).then_some(())
        });
    };
    nodes.iter().for_each(await_sale);

    // Without the event's only host, reports are incomplete, and closing needs `allow_incomplete`.
    local.kill(host);
    for path in [&till, "/v1/takings", "/v1/refunds-owed"] {
        assert_eq!(clerk.get(path)["unavailable"][0]["event_id"], event);
    }
    let (close, call_id) = (format!("{till}/close"), id());
    assert_eq!(clerk.refusal(&close, json!({ "counted": 12_050 })), "CONFLICT");
    let forced = json!({ "counted": 12_050, "allow_incomplete": true }).to_string();
    until("the till is closed", || (clerk.send("POST", &close, &forced, &call_id).status == 200).then_some(()));
    local.restart(host).unwrap();
    await_sale(clerk);
}
