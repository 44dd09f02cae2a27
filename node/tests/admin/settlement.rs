//! Counter cash, goodwill and money owed to buyers, through the HTTP API of one node.
//!
//! *Counter cash* is money that the organiser took at its own box office (partner 0). It is deducted from the
//! organiser's payout unless it is handed in. *Goodwill* is a partial refund that leaves the tickets valid.

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, PRICES, TestNode, id, id_text};
use crate::support::program::{as_operator, stdout_of};

/// An event with one counter order of 60.00.
struct Counter {
    node: TestNode,
    event: String,
    order: String,
}

impl Counter {
    fn sell() -> Counter {
        let node = TestNode::start();
        let event = node.add_event(OPERA);
        Counter::sell_in(node, event)
    }

    fn sell_in(node: TestNode, event: u64) -> Counter {
        node.put_on_sale(event);
        let mut counter = Counter { node, event: format!("/v1/events/{event}"), order: String::new() };
        counter.buy();
        counter
    }

    fn buy(&mut self) {
        let lines = json!({ "lines": [{ "quantity": 2, "category": 0 }] });
        let cart = self.post("counter/holds", lines);
        let order = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" });
        let sold = self.post("counter/orders", order);
        self.order = format!("orders/{}", sold["order_id"].as_str().unwrap());
    }

    /// Returns a path below the event. `ORDER` in `tail` stands for the order's path.
    fn path(&self, tail: &str) -> String {
        format!("{}/{}", self.event, tail.replace("ORDER", &self.order))
    }

    fn get(&self, tail: &str) -> Value {
        self.node.get(&self.path(tail))
    }

    #[track_caller]
    fn post(&self, tail: &str, body: Value) -> Value {
        self.node.post(&self.path(tail), &body.to_string())
    }

    /// Sends a request twice with the same idempotency key.
    fn post_twice(&self, tail: &str, body: Value) {
        let (local, key) = (&self.node.local, id_text(&id()));
        for _ in 0..2 {
            let request = ApiCall::new(local, "POST", &self.path(tail)).header("idempotency-key", &key);
            let response = request.body(&body.to_string()).send_to(&local.nodes()[0].http_address);
            assert_eq!(response.status, 200, "{}", response.text());
        }
    }

    #[track_caller]
    fn assert_error(&self, tail: &str, body: Value, expected: &str) {
        let reply = self.node.call("POST", &self.path(tail), &body.to_string());
        let text = reply.text();
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn counter_cash_is_handed_in_or_kept() {
    let counter = Counter::sell();
    let payout = || {
        let settlement = counter.get("ledger/settlement");
        ["owed", "counter_cash", "net"].map(|field| settlement["payouts"][0][field].clone())
    };
    assert_eq!(payout(), [6_000, 6_000, 0]);
    // A negative payment to the partner is cash that it hands in. Repeating it under the same reference has no effect.
    let mut handed_in = json!({ "kind": "partner_paid", "partner_id": 0, "amount": "-20", "reference": "bag 1" });
    for _ in 0..2 {
        counter.post("ledger/transfers", handed_in.clone());
    }
    handed_in["amount"] = "-21".into();
    counter.assert_error("ledger/transfers", handed_in, "REFERENCE_IN_USE");
    assert_eq!(payout(), [6_000, 4_000, 2_000]);
    counter.post("ledger/transfers", json!({ "kind": "counter_cash_kept", "amount": "40", "reference": "May" }));
    assert_eq!(payout(), [2_000, 0, 2_000]);
    assert_eq!(counter.get("ledger/movements?partner_id=0")["tickets"], 2);
}

#[test]
fn organiser_keeps_its_tax_and_a_payment_leaves_its_share_alone() {
    let mut counter = Counter::sell();
    let prices = format!("tax = 20\n{PRICES}");
    counter.node.call_ok("PUT", &counter.path("prices"), &prices);
    counter.buy();
    let payout = || {
        let settlement = counter.get("ledger/settlement");
        ["share", "tax", "paid", "net"].map(|field| settlement["payouts"][0][field].clone())
    };
    assert_eq!(payout(), [11_000, 1_000, 0, 0]);
    counter.post("ledger/transfers", json!({ "kind": "organiser_paid_in", "amount": "28", "reference": "May" }));
    assert_eq!(payout(), [11_000, 1_000, -2_800, 2_800]);
}

#[test]
fn holder_of_an_iban_applies_to_later_events() {
    let node = TestNode::start();
    let iban = "DE02120300000000202051";
    let [first, later] = [(); 2].map(|()| node.add_event(OPERA));
    let use_iban = |event: u64| {
        node.put_on_sale(event);
        let policy = format!("[bank_transfer]\naccount_holder = 'Hall'\niban = '{iban}'\npay_within = '7 days'");
        node.call_ok("PUT", &format!("/v1/events/{event}/policy"), &policy);
    };
    use_iban(first);
    let holder = json!({ "account": iban, "holder": "platform" });
    node.post(&format!("/v1/events/{first}/ledger/holders"), &holder.to_string());
    use_iban(later);
    node.get(&format!("/v1/events/{later}/ledger/settlement"));
    // A change of organiser reports whose the IBAN is.
    let moved = node.call("PATCH", &format!("/v1/events/{later}"), r#"{"organiser":"Jazz"}"#).text();
    assert!(moved.contains("which belongs to the platform"), "{moved}");
}

#[test]
fn event_stays_with_the_organiser_that_would_issue_its_credit_notes() {
    let mut node = TestNode::start();
    // Without a profile, the buyer gets a receipt.
    for series in ["REC-", "INV-"] {
        let path = format!("/v1/events?name={series}Aida&dedupe=true&organiser=Opera");
        let real = node.post(&path, crate::admin::HALL);
        let counter = Counter::sell_in(node, real["event_id"].as_u64().unwrap());
        let billing = json!({ "name": "Ada", "billing_address": "Engines Ltd" });
        counter.node.call_ok("PATCH", &counter.path("ORDER/contact"), &billing.to_string());
        until("the document is filed", || counter.get("ORDER/invoices").to_string().contains(series).then_some(()));
        let move_to_jazz = |body: &str| counter.node.call("PATCH", &counter.event, body);
        assert!(move_to_jazz(r#"{"organiser":"Jazz","take_over_orders":true}"#).text().contains("has invoiced orders"));
        counter.post("ORDER/counter-refund", json!({ "terms": "full", "method": "cash", "reason": "moving" }));
        assert_eq!(move_to_jazz(r#"{"organiser":"Jazz"}"#).status, 200);

        node = counter.node;
        let seller = json!({ "name": "Opera Ltd", "address": "1 Old Street", "vat_number": "DE111111111" });
        node.call_ok("PUT", "/v1/profile?organiser=Opera", &seller.to_string());
    }
}

#[test]
fn former_organiser_keeps_its_debt_until_it_pays_in() {
    let node = TestNode::start();
    let real = node.post("/v1/events?name=Aida&dedupe=true&organiser=Opera", crate::admin::HALL);
    let mut counter = Counter::sell_in(node, real["event_id"].as_u64().unwrap());
    let (_, key) = counter.node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let advance = json!({ "kind": "organiser_paid", "amount": "10", "reference": "advance" });
    counter.post("ledger/transfers", advance);
    let refused = counter.node.call("PATCH", &counter.event, r#"{"organiser":"Jazz"}"#).text();
    assert!(refused.contains("has paid orders"), "{refused}");
    let moved = counter.node.call("PATCH", &counter.event, r#"{"organiser":"Jazz","take_over_orders":true}"#);
    assert_eq!(moved.status, 200, "{}", moved.text());
    let payouts = || -> Value {
        let settlement = counter.get("ledger/settlement");
        let rows = settlement["payouts"].as_array().unwrap().iter();
        rows.map(|row| json!([row["organiser"], row["net"]])).collect()
    };
    assert_eq!(payouts(), json!([[OPERA, -1_000]]));
    let mut settle = as_operator(&counter.node.local, 0, "ctl money settle all");
    let own = stdout_of(settle.env("ONSALE_KEY", &key)).unwrap();
    assert!(own.contains("-10.00"), "{own}");
    let mut paid = json!({ "kind": "organiser_paid_in", "amount": "10", "reference": "back", "organiser": "Zoo" });
    counter.assert_error("ledger/transfers", paid.clone(), "no part in this event");
    paid["organiser"] = OPERA.into();
    counter.post("ledger/transfers", paid);
    assert_eq!(payouts(), json!([[OPERA, 0]]));

    let expected = counter.get("ledger/settlement")["payouts"].take();
    let advance = json!({ "kind": "organiser_paid", "amount": "7", "reference": "new" });
    counter.post("ledger/transfers", advance);
    let own = counter.node.call_as(&key, "GET", &counter.path("ledger/settlement"), "");
    assert_eq!(own.json()["payouts"], expected);
    assert!(!own.text().contains("Jazz"), "{}", own.text());
}

#[test]
fn goodwill_keeps_the_tickets_and_is_paid_once() {
    let counter = Counter::sell();
    let goodwill = |amount| json!({ "amount": amount, "reason": "late start" });
    counter.post_twice("ORDER/goodwill", goodwill("12.50"));
    counter.assert_error("ORDER/goodwill", goodwill("47.51"), "only 47.50");
    counter.assert_error("ORDER/goodwill", goodwill("0"), "greater than zero");
    counter.post_twice("ORDER/refund-paid", json!({ "amount": "2.50" }));
    let order = counter.get("ORDER");
    assert_eq!(order["state"], "paid");
    assert_eq!(["total", "returned", "refund_owed"].map(|field| order[field].clone()), [4_750, 1_250, 1_000]);
    assert_eq!(counter.get("reports/sales")["totals"][4], "47.50");
    counter.post("ORDER/refund-paid", json!({ "amount": "10" }));
    counter.assert_error("ORDER/refund-paid", json!({ "amount": "10" }), "nothing is");
}

#[test]
fn goodwill_is_repeated_only_on_request() {
    let counter = Counter::sell();
    let mut goodwill = json!({ "amount": "10", "reason": "late start" });
    counter.post("ORDER/goodwill", goodwill.clone());
    counter.assert_error("ORDER/goodwill", goodwill.clone(), "already got a refund");
    assert_eq!(counter.get("ORDER")["returned"], 1_000);
    goodwill["repeat"] = true.into();
    counter.post("ORDER/goodwill", goodwill);
    assert_eq!(counter.get("ORDER")["returned"], 2_000);
}

#[test]
fn order_lists_each_refund_with_its_seat_and_note() {
    let counter = Counter::sell();
    let seat = counter.get("ORDER")["tickets"][1]["place"].clone();
    let put = |note: &str| {
        let (node, path) = (&counter.node, counter.path("ORDER/reversals/0/note"));
        let body = json!({ "note": note }).to_string();
        node.call("PUT", &path, &body).status
    };
    assert_eq!(put("Too early"), 404);
    counter.post("ORDER/refund", json!({ "places": [2], "reason": "ill" }));
    assert_eq!(put(&"错".repeat(201)), 400);
    for note in ["错".repeat(200), String::new()] {
        assert_eq!(put(&note), 200);
        let order = counter.get("ORDER");
        let at = order["reversals"][0]["at"].as_str().unwrap();
        let refund = json!({ "at": at, "reason": "imposed", "note": note, "places": [seat], "amount": 3_000 });
        assert_eq!(order["reversals"], json!([refund]));
    }
}

#[test]
fn cancelled_event_lists_its_debts_until_they_are_paid() {
    let counter = Counter::sell();
    let voucher = json!({ "kind": "voucher_sold", "amount": "25", "reference": "gift", "code": "BIRTHDAY-2027-ADA" });
    counter.post("ledger/transfers", voucher);
    assert_eq!(counter.get("debts")["count"], 0);
    counter.post("cancel", json!({ "name": "Aida" }));
    let owed = until("both are listed", || Some(counter.get("debts")).filter(|owed| owed["total"] == 8_500));
    let returns = counter.get("returns");
    assert!(returns["unpaid_refunds"] == 1 && returns["unpaid_vouchers"] == 1, "{returns}");
    assert_eq!(counter.get("debts?partner_id=0")["total"], 6_000);
    assert_eq!(counter.get("debts?offset=1")["debts"][0], owed["debts"][1]);
    assert_eq!(counter.get("ledger/settlement")["debts"][1]["amount"], 2_500);
    let alerts = || counter.node.get("/v1/attention")["matters"].to_string();
    assert!(alerts().contains("unpaid_debts"));
    for debt in owed["debts"].as_array().unwrap() {
        let amount = (debt["amount"].as_i64().unwrap() / 100).to_string();
        let path = format!("debts/{}/paid", debt["debt_id"].as_str().unwrap());
        counter.post_twice(&path, json!({ "kind": debt["kind"], "amount": amount }));
    }
    assert!(!alerts().contains("unpaid_debts"));
    assert_eq!(counter.get("ledger")["balances"], json!([]));
}
