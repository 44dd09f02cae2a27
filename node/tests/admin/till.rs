//! Cash sessions through the HTTP API. Every ticket costs 20.50.

use serde_json::{Value, json};

use crate::admin::ask::{Asked, Replied, until};
use crate::admin::matrix::house::{House, OTHERS, OURS, best, fresh, id, id_text};

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Front = '20.50', Middle = '20.50', Back = '20.50' }";

pub fn opening() -> Value {
    json!({ "name": format!("Window {}", fresh()), "currency": "eur", "float": 10_000, "test_mode": true })
}

/// Opens a till of partner 1's counter, and returns its ID.
pub fn open(house: &House) -> String {
    let clerk = Staff::new(
        house,
        json!({ "role": "box-office", "organiser": OURS, "partner_id": 1 }),
    );
    text(&clerk.post("/v1/tills", opening())["till_id"])
}

fn text(value: &Value) -> String {
    value.as_str().expect("is text").to_owned()
}

struct Staff {
    address: String,
    key: String,
}

impl Staff {
    fn new(house: &House, access: Value) -> Staff {
        let key = text(&house.done("POST", "/v1/keys", &access.to_string())["key"]);
        Staff {
            address: house.local.nodes()[0].http_address.clone(),
            key,
        }
    }

    fn ask(&self, method: &'static str, path: &str, body: &str, call: &[u8]) -> Replied {
        let asked =
            Asked::nobody(method, path).header("authorization", &format!("Bearer {}", self.key));
        asked
            .header("idempotency-key", &id_text(call))
            .body(body)
            .send_to(&self.address)
    }

    #[track_caller]
    fn done(&self, method: &'static str, path: &str, body: &str) -> Value {
        let answer = self.ask(method, path, body, &id());
        assert!(answer.status < 300, "{path}: {}", answer.text());
        answer.json()
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        self.done("GET", path, "")
    }

    #[track_caller]
    fn post(&self, path: &str, body: Value) -> Value {
        self.done("POST", path, &body.to_string())
    }

    fn refusal(&self, path: &str, body: Value) -> String {
        self.ask("POST", path, &body.to_string(), &id()).problem()
    }

    /// Returns the till's path.
    fn open(&self, opening: Value) -> String {
        format!(
            "/v1/tills/{}",
            text(&self.post("/v1/tills", opening)["till_id"])
        )
    }

    /// Sells one ticket, and returns the order's path.
    fn sell(&self, event: u64, reference: &str, name: &str) -> String {
        let path = format!("/v1/events/{event}");
        let cart = self.post(
            &format!("{path}/counter/holds"),
            json!({ "lines": [{ "quantity": 1 }] }),
        );
        let order =
            json!({ "hold_id": cart["hold_id"], "payment_reference": reference, "name": name });
        let order = self.post(&format!("{path}/counter/orders"), order);
        format!("{path}/orders/{}", text(&order["order_id"]))
    }
}

/// Invites a team member, and signs them in.
fn staff(house: &House, role: &str, name: &str) -> Staff {
    let email = format!("{name}@opera.example");
    let member = json!({ "email": email, "name": name, "roles": [role], "organiser": OURS, "console_url": "https://opera.example" });
    let invited = house.ask(
        house.local.operator_key(),
        "POST",
        "/v1/team",
        &member.to_string(),
    );
    Staff {
        address: house.local.nodes()[0].http_address.clone(),
        key: super::team::session(&super::team::accept(house, &invited)),
    }
}

fn event(house: &House) -> u64 {
    let event = house.event(OURS);
    house.done("PUT", &format!("/v1/events/{event}/prices"), PRICES);
    house.done("POST", &format!("/v1/events/{event}/open"), "");
    event
}

/// Returns the clerk, the method, and the amounts taken and paid out.
fn totals(report: &Value) -> Vec<String> {
    let events = report["events"].as_array().unwrap().iter();
    let rows = events.flat_map(|event| event["totals"].as_array().unwrap());
    let mut rows = Vec::from_iter(rows.map(|it| {
        format!(
            "{} {} {} {}",
            text(&it["clerk"]),
            text(&it["method"]),
            it["taken"],
            it["paid_out"]
        )
    }));
    rows.sort();
    rows
}

#[test]
fn session_counts_the_cash_of_its_clerks_across_events() {
    let house = House::start();
    let (ann, bob, manager) = (
        staff(&house, "box-office", "Ann"),
        staff(&house, "box-office", "Bob"),
        staff(&house, "organiser", "Max"),
    );
    let (first, second, till) = (event(&house), event(&house), ann.open(opening()));
    ann.sell(first, "Cash", "");
    ann.sell(second, "card 4411", "");
    bob.sell(first, "cash", "");
    manager.post(&format!("{till}/join"), json!({}));
    manager.sell(second, "cash", "");
    ann.post(
        &format!("{till}/movements"),
        json!({ "amount": -5_000, "note": "Safe" }),
    );

    assert_eq!(
        totals(&bob.get(&till)),
        ["Ann card 2050 0", "Ann cash 2050 0", "Max cash 2050 0"]
    );
    assert_eq!(totals(&bob.get("/v1/takings")), ["Bob cash 2050 0"]);
    assert_eq!(totals(&manager.get("/v1/takings")).len(), 4);
    assert!(totals(&manager.get("/v1/takings?until=2020-01-01")).is_empty());
    let close = format!("{till}/close");
    for access in [
        json!({ "role": "organiser", "organiser": OTHERS }),
        json!({ "role": "box-office", "organiser": OURS, "partner_id": 1 }),
    ] {
        let outsider = Staff::new(&house, access);
        assert_eq!(outsider.get("/v1/tills")["open"], json!([]));
        assert!(totals(&outsider.get("/v1/takings")).is_empty());
        assert_eq!(
            outsider.refusal(&close, json!({ "counted": 0 })),
            "UNKNOWN_TILL"
        );
    }

    assert_eq!(ann.refusal(&close, json!({ "counted": -1 })), "BAD_REQUEST");
    assert_eq!(
        ann.refusal(&close, json!({ "counted": 1, "expected": 7_050 })),
        "TILL_CHANGED"
    );
    assert_eq!(
        ann.post(&close, json!({ "counted": 9_099, "expected": 9_100 }))["difference"],
        -1
    );
    assert_eq!(
        ann.refusal(&close, json!({ "counted": 9_100 })),
        "TILL_CHANGED"
    );

    let real = ann.open(json!({ "currency": "EUR", "float": 0 }));
    ann.sell(first, "cash", "");
    assert_eq!(ann.get(&till)["expected"], 9_100);
    let report = ann.get(&real);
    assert_eq!(
        [
            &report["expected"],
            &report["not_counted"][0]["totals"][0]["taken"]
        ],
        [0, 2_050]
    );
}

#[test]
fn refund_of_a_cancelled_show_is_paid_once_and_agrees_with_the_ledger() {
    let house = House::start();
    let (ann, event) = (staff(&house, "box-office", "Ann"), event(&house));
    let order = ann.sell(event, "cash", "Ada");
    let till = ann.open(opening());
    ann.sell(event, "card", "Zoë");
    let of_agency = format!(
        "/v1/events/{event}/orders/{}/payout",
        id_text(&house.order(best(event, 1)))
    );
    house.done(
        "POST",
        &format!("/v1/events/{event}/cancel"),
        r#"{"name": "Aida"}"#,
    );
    until("all orders are refunded", || {
        (ann.get(&of_agency)["amount"] == 2_050).then_some(())
    });
    assert_eq!(ann.get("/v1/refunds-owed")["events"][0]["total"], 4_100);
    let kiosk = Staff::new(
        &house,
        json!({ "role": "box-office", "organiser": OURS, "partner_id": 1, "all_orders": false }),
    );
    assert_eq!(kiosk.get("/v1/refunds-owed")["events"][0]["total"], 2_050);

    let (payout, cash, call) = (
        format!("{order}/payout"),
        json!({ "amount": 2_050, "method": "cash" }),
        id(),
    );
    let pay = || ann.ask("POST", &payout, &cash.to_string(), &call).status;
    assert_eq!(pay(), 200);
    assert_eq!(ann.refusal(&payout, cash.clone()), "AMOUNT_NOT_ALLOWED");
    ann.post(&of_agency, cash.clone());
    assert_eq!(
        ann.post(&format!("{till}/close"), json!({ "counted": 5_900 }))["difference"],
        0
    );
    assert_eq!(
        pay(),
        200,
        "a retry after the closing gets its first answer"
    );

    let left = ann.get("/v1/refunds-owed")["events"][0]["refunds"].take();
    assert_eq!([&left[0]["name"], &left[0]["method"]], ["Zoë", "card"]);
    assert_eq!(
        ann.get(&till)["events"][0]["reconciliation"],
        json!({ "these_takings": -2_050, "other_takings": 2_050, "refunds_owed": 2_050, "outside_tills": 0, "ledger": -2_050 })
    );
}

#[test]
fn clerks_cash_is_owed_and_settled_like_the_organisers() {
    let house = House::start();
    let (ann, manager, event) = (
        staff(&house, "box-office", "Ann"),
        staff(&house, "organiser", "Max"),
        event(&house),
    );
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    ann.sell(event, "cash", "");
    manager.sell(event, "cash", "");
    let payout = || {
        let settlement = manager.get(&path("ledger/settlement"));
        ["owed", "counter_cash", "net"].map(|field| settlement["payouts"][0][field].clone())
    };
    assert_eq!(payout(), [4_100, 4_100, 0]);
    let kept = json!({ "kind": "counter_cash_kept", "amount": "41", "reference": "May" });
    house.done("POST", &path("ledger/transfers"), &kept.to_string());
    assert_eq!(payout(), [0, 0, 0]);

    // After a refund, the cancellation is not a void, so no till pays it.
    let order = ann.sell(event, "cash", "");
    manager.post(
        &format!("{order}/goodwill"),
        json!({ "amount": "1", "reason": "late start" }),
    );
    ann.post(&format!("{order}/cancel"), json!({}));
    assert_eq!(ann.get("/v1/refunds-owed")["events"][0]["total"], 2_050);
}

#[test]
fn till_spans_nodes_and_can_be_closed_while_one_is_down() {
    let mut base = onsale::config::Config::default();
    base.cluster.replicas = 1;
    let mut local = super::start(3, base);
    let nodes = Vec::from_iter(local.nodes().iter().map(|node| Staff {
        address: node.http_address.clone(),
        key: local.operator_key().to_owned(),
    }));
    let clerk = &nodes[0];
    let till = clerk.open(opening());
    let (event, carrier) = until("another node carries an event", || {
        let created = clerk.done(
            "POST",
            "/v1/events?name=Tosca&test_mode=true&dedupe=true",
            super::HALL,
        );
        let event = created["event_id"].as_u64()?;
        let carrier =
            local.index_of(clerk.get(&format!("/v1/events/{event}"))["leader"].as_u64()?)?;
        (carrier != 0).then_some((event, carrier))
    });
    clerk.done("PUT", &format!("/v1/events/{event}/prices"), PRICES);
    clerk.done("POST", &format!("/v1/events/{event}/open"), "");
    clerk.sell(event, "cash", "");
    let counts_the_sale = |node: &Staff| {
        until("the report has the sale", || {
            (node.ask("GET", &till, "", &id()).json()["expected"] == 12_050).then_some(())
        });
    };
    nodes.iter().for_each(counts_the_sale);

    local.kill(carrier);
    for path in [&till, "/v1/takings", "/v1/refunds-owed"] {
        assert_eq!(clerk.get(path)["unavailable"][0]["event_id"], event);
    }
    let (close, call) = (format!("{till}/close"), id());
    assert_eq!(
        clerk.refusal(&close, json!({ "counted": 12_050 })),
        "CONFLICT"
    );
    let anyway = json!({ "counted": 12_050, "allow_incomplete": true }).to_string();
    until("the till is closed", || {
        (clerk.ask("POST", &close, &anyway, &call).status == 200).then_some(())
    });
    local.restart(carrier).unwrap();
    counts_the_sale(clerk);
}
