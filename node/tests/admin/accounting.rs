//! The accounting report over several events. `money_walk` checks its sums after exchanges, seasons and disputes.

use serde_json::{Value, json};

use crate::admin::client::{self, create_event, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, now_ms, rfc3339};

const DAY_MS: u64 = 86_400_000;

/// Two tickets cost 214.00 after their discount, with 14.00 tax. The fee has 1.90 tax.
const EUROS: &str = r#"currency = "EUR"
tax = 7
type = { id = "adult" }
prices = { Any = "133.75" }
fee = { name = "Booking", amount = "11.90", per = "order", tax = 19 }
rule = { id = "early", kind = "percent", off = 20 }
"#;
const YEN: &str = r#"currency = "JPY"
tax = { rate = 10, included = false }
type = { id = "adult" }
prices = { Any = 5000 }
"#;

/// Creates an event and sells two tickets. Returns its ID, its path and the order's path.
fn sell(node: &TestNode, prices: &str, starts_ms: u64, test_mode: bool) -> (u64, String, String) {
    let plan = String::from_utf8(onsale_tools::load::venue::plan("Hall", 1, 600)).unwrap();
    let create =
        format!("/v1/events?name=Aida&organiser={OPERA}&test_mode={test_mode}&starts_at={}", rfc3339(starts_ms));
    let id = node.post(&create, &plan)["event_id"].as_u64().unwrap();
    let path = format!("/v1/events/{id}");
    node.put(&format!("{path}/prices"), prices);
    node.post(&format!("{path}/open"), "");
    let cart = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 2}]}"#);
    let order = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" });
    let order = node.post(&format!("{path}/counter/orders"), &order.to_string());
    let order = format!("{path}/orders/{}", order["order_id"].as_str().unwrap());
    (id, path, order)
}

/// Returns some columns of each currency's totals, separated by spaces.
fn totals(node: &TestNode, path: &str, names: &str) -> Vec<String> {
    let table = node.get(path);
    let columns = table["columns"].as_array().unwrap();
    let line = |row: &Value| {
        let index = |name: &str| columns.iter().position(|column| column["name"] == name);
        let cell = |name: &str| row[index(name).expect(name)].to_string();
        let cells = names.split(' ').map(cell);
        Vec::from_iter(cells).join(" ").replace('"', "")
    };
    let rows = table["totals_by_currency"].as_array().unwrap();
    rows.iter().map(line).collect()
}

fn report(node: &TestNode, query: &str, names: &str) -> Vec<String> {
    totals(node, &format!("/v1/reports/accounting?{query}"), names)
}

#[test]
fn report_keeps_currencies_and_test_money_apart() {
    let (node, soon) = (TestNode::start(), now_ms() + 30 * DAY_MS);
    let (first, path, _) = sell(&node, EUROS, soon, false);
    sell(&node, EUROS, soon + DAY_MS, false);
    let (yen, ..) = sell(&node, YEN, soon + 2 * DAY_MS, false);
    let (test, ..) = sell(&node, EUROS, soon, true);
    for by in ["by=event", "by=day", "by=month"] {
        assert_eq!(
            report(
                &node,
                by,
                "currency tickets gross tax_7_percent tax_10_percent tax_19_percent net fee_income commission discounts"
            ),
            ["EUR 4 451.80 28.00 0.00 3.80 420.00 20.00 0.00 107.00", "JPY 2 11000 0 1000 0 10000 0 0 0"]
        );
    }
    let gross = |query: &str| report(&node, query, "gross").join(" ");
    assert_eq!(gross("test_mode=true"), "225.90");
    let with_duplicate = format!("events={first},{yen},{first}");
    assert_eq!(gross(&with_duplicate), "225.90 11000");
    assert_eq!(gross(&format!("series={yen}")), "11000");
    let after_first_event = format!("basis=performance&from={}", rfc3339(soon + DAY_MS / 2));
    assert_eq!(gross(&after_first_event), "225.90 11000");
    // By default, the period selects by the time of the sale.
    assert_eq!(gross(&format!("from={}", rfc3339(soon))), "");
    assert_eq!(gross("organiser=Nobody"), "");

    let get = |path: &str| node.call("GET", path, "");
    for query in [format!("events={first},{test}").as_str(), "events=", "from=May", "from=2030-01-02&until=2030-01-01"]
    {
        let response = get(&format!("/v1/reports/accounting?{query}"));
        assert_eq!(response.status, 400, "{query}");
    }
    // Unlike the accounting report, the lists of orders and tickets include the test event.
    assert_eq!(totals(&node, "/v1/reports/orders", "discount fees tax"), ["160.50 35.70 47.70", "0 0 1000"]);
    assert_eq!(totals(&node, "/v1/reports/tickets", "discount"), ["160.50", "0"]);
    for file in ["/v1/reports/accounting".into(), format!("{path}/reports/sales"), format!("{path}/reports/settlement")]
    {
        let text = get(&format!("{file}?format=csv")).text();
        assert!(text.contains(&format!("\"Aida\",{}", &rfc3339(soon)[..16])), "{text}");
    }
}

#[test]
fn kept_summaries_follow_sales_and_refunds() {
    let node = TestNode::start();
    let (_, path, order) = sell(&node, EUROS, now_ms() + 30 * DAY_MS, false);
    let sums = || report(&node, "by=event", "tickets sales refunds");
    let takings = || node.get("/v1/takings")["events"].as_array().unwrap().len();
    assert_eq!([sums(), sums()], [["2 225.90 0.00"]; 2]);
    assert_eq!(takings(), 1);

    let cart = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 2}]}"#);
    let second = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" });
    node.post(&format!("{path}/counter/orders"), &second.to_string());
    assert_eq!(sums(), ["4 451.80 0.00"]);
    node.post(&format!("{order}/refund"), r#"{"places": [1], "reason": "ill"}"#);
    node.post(&format!("{order}/refund-paid"), r#"{"amount": "107"}"#);
    assert_eq!(sums(), ["3 451.80 -107.00"]);
}

/// Each event of the shared cluster has one replica, so two of the three nodes must ask another.
#[test]
fn every_node_reports_the_same_money() {
    let send = |call: client::ApiCall, node: usize| {
        let response = call.send(node);
        assert!(response.status < 300, "{}", response.text());
        response.json()
    };
    let prices = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Front = 30, Middle = 30, Back = 30 }";
    let events = ["MoneyOne", "MoneyTwo"].map(create_event);
    for (node, event) in events.into_iter().enumerate() {
        let path = |tail: &str| format!("/v1/events/{event}{tail}");
        send(client::patch(&path(""), r#"{"starts_at": "2099-01-01"}"#), node);
        send(client::put(&path("/prices"), prices), node);
        send(client::post(&path("/open"), ""), node);
        let cart = send(client::post(&path("/counter/holds"), r#"{"lines": [{"quantity": 2}]}"#), node);
        let order = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" });
        send(client::post(&path("/counter/orders"), &order.to_string()), node);
    }
    let [first, second] = events;
    for node in 0..3 {
        let read = |path: &str| send(client::get(path), node);
        until("the node knows both events and their starts", || {
            let pace = client::get(&format!("/v1/events/{first}/reports/pace?compare={second}")).send(node);
            let rows = (pace.status == 200).then(|| pace.json()["rows"].take())?;
            (rows[0][3] == 2 && rows[1][0] == "MoneyTwo" && rows[1][3] == 2).then_some(())
        });
        until("the accounting report has both events", || {
            let path = format!("/v1/reports/accounting?test_mode=true&by=month&events={first},{second}");
            let accounting = client::get(&path).send(node);
            (accounting.status == 200 && accounting.json()["totals"][3] == "120.00").then_some(())
        });
        let takings = read("/v1/takings");
        for event in events {
            let found = takings["events"].as_array().unwrap().iter().find(|it| it["event"]["event_id"] == event);
            assert_eq!(found.expect("the event's takings")["totals"][0]["taken"], 6_000);
        }
    }
}

#[test]
fn closed_period_survives_a_refund_and_archiving() {
    let node = TestNode::start_with(|config| config.sale.archive_after_s = 1);
    let (_, path, order) = sell(&node, EUROS, now_ms() + 30 * DAY_MS, false);
    let end_ms = now_ms() + 1;
    until("the period is over", || (now_ms() > end_ms).then_some(()));
    let end = rfc3339(end_ms);
    // Close the accounting period, then refund one ticket. The refund must fall into the next period.
    node.post(&format!("{path}/ledger/close"), &json!({ "until": end }).to_string());
    node.post(&format!("{order}/refund"), r#"{"places": [1], "reason": "ill"}"#);
    node.post(&format!("{order}/refund-paid"), r#"{"amount": "107"}"#);
    let assert_both_periods = || {
        let names = "tickets sales refunds tax ticket_income commission discounts";
        assert_eq!(report(&node, &format!("until={end}"), names), ["2 225.90 0.00 15.90 200.00 0.00 53.50"]);
        assert_eq!(report(&node, &format!("from={end}"), names), ["-1 0.00 -107.00 -7.00 -100.00 0.00 0.00"]);
    };
    assert_both_periods();
    // The amount owed to the organiser, in the first row of the settlement.
    let owed = |query: &str| node.get(&format!("{path}/reports/settlement?{query}"))["rows"][0][5].take();
    assert_eq!([owed(&format!("until={end}")), owed("")], ["200.00", "100.00"]);

    node.post(&format!("{path}/close"), "");
    let is_archived = || {
        let metrics = onsale_tools::local::api::metrics(&node.local.nodes()[0].http_address).unwrap();
        metrics.lines().any(|line| line == "onsale_sale_resting 1")
    };
    until("the event is archived, although it is being reported", || {
        assert_both_periods();
        is_archived().then_some(())
    });
    assert_both_periods();
    assert!(is_archived());
}

/// Closes the period after everything so far, and returns its end.
fn close_period(node: &TestNode, path: &str) -> String {
    let end_ms = now_ms() + 1;
    until("the period is over", || (now_ms() > end_ms).then_some(()));
    let end = rfc3339(end_ms);
    node.post(&format!("{path}/ledger/close"), &json!({ "until": end }).to_string());
    end
}

#[test]
fn closed_period_keeps_its_time_zone_and_organiser() {
    let node = TestNode::start();
    // The two offsets are a day apart, so they never have the same date.
    let (east, west) = ("2083-07-09T20:00+13:00", "2083-07-09T20:00-11:00");
    for (method, route, body) in [
        ("PATCH", "", json!({ "time_zone": "Pacific/Niue" }).to_string()),
        ("PATCH", "", json!({ "starts_at": west }).to_string()),
        ("PUT", "/listing", json!({ "zone": "Pacific/Niue" }).to_string()),
        ("PUT", "/policy", "time_zone = 'Pacific/Niue'".into()),
        ("PATCH", "", json!({ "organiser": CIRCUS, "take_over_orders": true }).to_string()),
    ] {
        let (id, path, _) = sell(&node, EUROS, now_ms() + 30 * DAY_MS, false);
        node.call("PATCH", &path, &json!({ "starts_at": east }).to_string());
        let end = close_period(&node, &path);
        let rows = |by: &str| {
            let query = format!("organiser={OPERA}&events={id}&until={end}&by={by}");
            node.get(&format!("/v1/reports/accounting?{query}"))["rows"].take()
        };
        let days = rows("day");
        let reply = node.call(method, &format!("{path}{route}"), &body);
        assert!(reply.status < 300, "{body}: {}", reply.text());
        assert_eq!(rows("day"), days, "{body}");
        assert_eq!(rows("event")[0][2], "+13:00", "{body}");
    }
    assert!(report(&node, &format!("organiser={CIRCUS}"), "gross").is_empty());
}

#[test]
fn event_with_a_balance_or_a_closed_period_cannot_be_deleted() {
    let node = TestNode::start();
    let plan = String::from_utf8(onsale_tools::load::venue::plan("Hall", 1, 600)).unwrap();
    for (amounts, closes, is_kept) in
        [(&["10"][..], false, true), (&["10", "-10"], true, true), (&["10", "-10"], false, false), (&[], true, false)]
    {
        let path = format!("/v1/events/{}", node.post("/v1/events?name=Aida", &plan)["event_id"]);
        node.put(&format!("{path}/prices"), EUROS);
        for amount in amounts {
            let advance = json!({ "kind": "organiser_paid", "amount": amount, "reference": amount });
            node.post(&format!("{path}/ledger/transfers"), &advance.to_string());
        }
        if closes {
            close_period(&node, &path);
        }
        let statuses = ["DELETE", "GET"].map(|method| node.call(method, &path, "").status);
        assert_eq!(statuses == [409, 200], is_kept, "{amounts:?}: {statuses:?}");
    }
}
