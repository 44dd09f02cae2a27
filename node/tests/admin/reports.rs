//! Reports, lists and exports of one small sale with two sellers, a cancellation, a partial refund and an entry.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id, id_text};

const PRICES: &str = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "child" }]
fee = { name = "Booking", amount = 2, per = "order" }
prices = { Front = { adult = 30, child = "12.50" }, Middle = 25, Back = 20 }
"#;

struct SmallSale {
    node: TestNode,
    event: u64,
    /// The response to the box office's sale, with its tickets.
    counter_order: Value,
}

impl SmallSale {
    /// The shop's orders 1 to 3 have 1, 2 and 3 tickets. Order 1 is cancelled, and one ticket of order 3 is refunded.
    /// Order 4 is sold at the box office, to a child and an adult who has checked in.
    fn sell() -> SmallSale {
        let node = TestNode::start();
        let event = node.add_event(OPERA);
        let call = |method, tail: &str, body: Value| {
            let path = format!("/v1/events/{event}{tail}");
            node.call_ok(method, &path, &body.to_string())
        };
        node.put(&format!("/v1/events/{event}/prices"), PRICES);
        call("PUT", "/listing", json!({ "zone": "Asia/Kolkata" }));
        call("POST", "/open", Value::Null);
        let orders = [1, 2, 3].map(|quantity| {
            let mut hold = best_hold(event, quantity);
            hold.buyer = format!("00{quantity}").into();
            hold.lines[0].line = Some(pb::hold_line::Line::BestAvailable(pb::BestAvailable {
                quantity,
                category: Some(0),
                ..Default::default()
            }));
            id_text(&node.order(hold))
        });
        let cancel = format!("/orders/{}/cancel", orders[0]);
        call("POST", &cancel, Value::Null);
        let refund = format!("/orders/{}/refund", orders[2]);
        call("POST", &refund, json!({ "places": [2], "reason": "ill" }));
        let lines = ["adult", "child"].map(|kind| json!({ "quantity": 1, "category": 0, "ticket_type": kind }));
        let cart = call("POST", "/counter/holds", json!({ "lines": lines }));
        assert_eq!(cart["price"]["total"], 4_450);
        let buyer = json!({ "hold_id": cart["hold_id"], "payment_reference": "Slip 7", "name": "Zoë Müller", "email": "zoe@example.org" });
        let counter_order = call("POST", "/counter/orders", buyer);
        let scan = json!({ "gate": "north", "code": counter_order["tickets"][0]["code"] });
        call("POST", "/gate/redeem", scan);
        SmallSale { node, event, counter_order }
    }

    fn report(&self, name: &str) -> Value {
        self.node.get(&format!("/v1/events/{}/reports/{name}", self.event))
    }

    fn text(&self, path: &str) -> String {
        self.node.call("GET", path, "").text()
    }

    /// Returns the numbers of the orders that a query finds, concatenated: "32" is order 3, then order 2.
    fn search(&self, query: &[(&str, &str)]) -> String {
        let encoded = |text: &str| String::from_iter(text.bytes().map(|it| format!("%{it:02x}")));
        let pairs = query.iter().map(|(name, value)| format!("{name}={}", encoded(value)));
        let path = format!("/v1/reports/orders?{}", Vec::from_iter(pairs).join("&"));
        let numbers = column(&self.node.get(&path), "number");
        numbers.iter().filter_map(Value::as_str).collect()
    }
}

fn column_index(table: &Value, name: &str) -> usize {
    let mut columns = table["columns"].as_array().unwrap().iter();
    columns.position(|column| column["name"] == name).unwrap()
}

fn column(table: &Value, name: &str) -> Vec<Value> {
    let rows = table["rows"].as_array().unwrap().iter();
    rows.map(|row| row[column_index(table, name)].clone()).collect()
}

fn total(table: &Value, name: &str) -> Value {
    table["totals"][column_index(table, name)].clone()
}

#[test]
fn report_totals_match_the_ledger() {
    let sale = SmallSale::sell();
    // Six tickets remain: five at 30.00 and one at 12.50. The three orders' booking fees add 6.00.
    for name in ["sales", "channels", "sections", "prices"] {
        let report = sale.report(name);
        assert_eq!(total(&report, "tickets"), 6, "{name}");
        assert_eq!(total(&report, "amount"), "162.50", "{name}");
    }
    let earnings = sale.node.get(&format!("/v1/events/{}/earnings", sale.event));
    assert_eq!(earnings["total"], 16_850);
    let channels = sale.report("channels");
    let orders = sale.node.get("/v1/reports/orders");
    assert_eq!(total(&channels, "total"), "168.50");
    assert_eq!(total(&orders, "total"), "168.50");
    // "house" is the organiser's own box office, partner 0.
    assert_eq!(column(&channels, "partner"), ["house", "Shop"]);
    assert_eq!(total(&sale.report("heat"), "tickets"), 6);

    let refunds = sale.report("refunds");
    assert_eq!(total(&refunds, "tickets_issued"), 8);
    assert_eq!(total(&refunds, "tickets_back"), 2);
    // Order 1 with its fee is 32.00, and the ticket of order 3 is 30.00.
    assert_eq!(total(&refunds, "returned"), "62.00");
    assert_eq!(total(&orders, "returned"), "62.00");
    assert_eq!(column(&sale.report("funnel"), "count"), [4, 3, 1]);
    let settlement = sale.report("settlement");
    assert_eq!(column(&settlement, "account"), ["organiser", "partner:0", "partner:1", "fee_income"]);
    assert_eq!(column(&settlement, "owed")[1..], ["-44.50", "-124.00", "6.00"]);
    assert_eq!(total(&settlement, "owed"), "0.00");
    assert_eq!(column(&settlement, "name")[2], "Shop");

    let entries = sale.report("entries");
    assert_eq!(total(&entries, "entries"), 1);
    let from = column(&entries, "from").remove(0);
    assert!(from.as_str().unwrap().ends_with(":00+05:30"), "{entries}");
    let pace = sale.text(&format!("/v1/events/{}/reports/pace", sale.event));
    assert!(pace.contains("has no start"), "{pace}");
}

#[test]
fn search_finds_an_order_by_any_identifier() {
    let sale = SmallSale::sell();
    let ticket = &sale.counter_order["tickets"][1];
    let texts = [&ticket["code"], &ticket["place"], &sale.counter_order["order_id"]].map(|text| text.as_str().unwrap());
    let typed = ["MÜLLER zoë", "zoe@", "slip 7", "4", "#4", "4-2"];
    for query in texts.into_iter().chain(typed) {
        let found = sale.search(&[("q", query), ("state", "paid")]);
        assert_eq!(found, "4", "{query}");
    }
    // This buyer key can also be read as an order number.
    assert_eq!(sale.search(&[("q", "002")]), "2");
    assert_eq!(sale.search(&[("q", "nobody")]), "");
    assert_eq!(sale.search(&[("state", "paid"), ("partner", "1")]), "32");
    assert_eq!(sale.search(&[("until", "2020-01-01")]), "");

    let first = sale.node.get("/v1/reports/orders?page_size=3");
    assert_eq!(column(&first, "state"), ["paid", "partly returned", "paid"]);
    let next_page = first["next_page"].as_str().unwrap();
    assert_eq!(sale.search(&[("page", next_page)]), "1");
}

#[test]
fn search_skips_no_match_among_many_later_orders() {
    let sale = SmallSale::sell();
    let sell = |count| {
        for _ in 0..count {
            sale.node.order(best_hold(sale.event, 1));
        }
    };
    // A search reads the terms of each full block of 64 orders once. The first block fills between two rounds.
    sell(58);
    let order = id_text(&sale.node.order(best_hold(sale.event, 1)));
    for more in [0, 7] {
        sell(more);
        for (query, numbers) in [("SLIP 7", "4"), ("MÜLLER zoë", "4"), ("002", "2"), ("#62", "62"), ("nobody", "")] {
            assert_eq!(sale.search(&[("q", query)]), numbers, "{query}");
        }
        assert_eq!(sale.search(&[("q", order.as_str())]), "63");
        assert_eq!(column(&sale.node.get("/v1/reports/orders?q=cash&page_size=200"), "number").len(), 62 + more);
    }
}

#[test]
fn search_finds_an_order_whose_reference_a_repeated_exchange_has_replaced() {
    let node = TestNode::start();
    let [old_event, event_id] = [(); 2].map(|()| {
        let event = node.add_event(OPERA);
        let path = format!("/v1/events/{event}");
        node.call_ok("PATCH", &path, r#"{"starts_at": "2099-01-01"}"#);
        node.put_on_sale(event);
        node.put(&format!("{path}/policy"), "returns = { refund_tiers = [], exchange = { before = '2 h' } }");
        event
    });
    let front_hold = |event, quantity| {
        let mut hold = best_hold(event, quantity);
        let best = pb::BestAvailable { quantity, category: Some(0), ..Default::default() };
        hold.lines[0].line = Some(pb::hold_line::Line::BestAvailable(best));
        hold
    };
    let (old_order, hold_id, order_id) = (node.order(front_hold(old_event, 2)), id(), id());
    let hold = || node.hold(pb::PlaceHoldRequest { hold_id: hold_id.clone(), ..front_hold(event_id, 1) });
    let exchange = |place, reference: &str| {
        let order = pb::StartPaymentRequest {
            event_id,
            hold_id: hold_id.clone(),
            order_id: order_id.clone(),
            reference: reference.into(),
            ..Default::default()
        };
        let tickets = pb::OldTickets { event_id: old_event, order_id: old_order.clone(), places: vec![place] };
        let request = pb::ExchangeDateRequest { order: Some(order), tickets: Some(tickets), ..Default::default() };
        node.shop_send("exchange_date", request).unwrap();
    };
    let search = |text: &str| column(&node.get(&format!("/v1/reports/orders?q={text}")), "number");

    hold();
    exchange(1, "earlier");
    // A repeat reaches the sale only if it gets a quote, which needs a hold with that ID and another old ticket.
    hold();
    // The first search reads the terms of this full block of 64 orders, and later ones do not.
    for _ in 1..64 {
        node.order(best_hold(event_id, 1));
    }
    assert_eq!(search("earlier"), ["1"]);
    exchange(2, "replaced");
    assert_eq!(search("replaced"), ["1"]);
    assert!(search("earlier").is_empty());
}

#[test]
fn exports_have_the_same_rows_as_the_json_table() {
    let sale = SmallSale::sell();
    let event_reports =
        ["sales", "prices", "heat", "settlement"].map(|name| format!("/v1/events/{}/reports/{name}?", sale.event));
    let lists = ["/v1/reports/orders?state=paid&", "/v1/reports/tickets?"];
    for path in event_reports.iter().map(String::as_str).chain(lists) {
        let table = sale.node.get(path);
        let lines = sale.text(&format!("{path}format=ndjson"));
        let lines: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let columns = table["columns"].as_array().unwrap();
        for name in columns.iter().filter_map(|column| column["name"].as_str()) {
            let exported = Vec::from_iter(lines.iter().map(|line| line[name].clone()));
            assert_eq!(exported, column(&table, name), "{path} {name}");
        }
        let csv = sale.text(&format!("{path}format=csv"));
        assert_eq!(csv.lines().count(), lines.len() + 1, "{path}");
    }
}

#[test]
fn export_spans_batches_and_events_without_a_gap() {
    let node = TestNode::start();
    let plan = String::from_utf8(onsale_tools::load::venue::plan("Hall", 1, 700)).unwrap();
    for orders in [2, 0, 601] {
        let event = node.post("/v1/events?name=Derby", &plan)["event_id"].as_u64().unwrap();
        let prices = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Any = 10 }";
        node.put(&format!("/v1/events/{event}/prices"), prices);
        node.post(&format!("/v1/events/{event}/open"), "");
        std::thread::scope(|threads| {
            for thread in 0..8 {
                let node = &node;
                threads.spawn(move || (thread..orders).step_by(8).for_each(|_| drop(node.order(best_hold(event, 1)))));
            }
        });
    }
    let file = node.call("GET", "/v1/reports/orders?format=csv", "").text();
    let numbers = file.lines().skip(1).map(|line| line.split('"').nth(1).unwrap().parse::<u32>().unwrap());
    // Newest first: the last event's 601 orders, then the first event's two.
    assert!(numbers.eq((1..=601).rev().chain([2, 1])));
    let accounting = node.get("/v1/reports/accounting");
    assert_eq!(total(&accounting, "gross"), "6030.00");
    assert_eq!(total(&accounting, "ticket_income"), "6030.00");
}

#[test]
fn refund_matches_its_quote_keeps_the_entry_and_blocks_a_retried_sale() {
    let SmallSale { node, event, counter_order } = &SmallSale::sell();
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let id = counter_order["order_id"].as_str().unwrap();
    let order = path(&format!("/orders/{id}"));
    // Refund the ticket that has checked in, then the rest. A GET of the same path returns the quote.
    let mut quoted = 0;
    for (query, places) in [("?place=1", json!([1])), ("", json!([]))] {
        let quote = node.get(&format!("{order}/refund{query}"));
        quoted += quote["refund"].as_i64().unwrap();
        let refund = json!({ "places": places, "reason": "ill" });
        node.post(&format!("{order}/refund"), &refund.to_string());
        assert_eq!(node.get(&order)["returned"], quoted);
    }
    assert_eq!(quoted, 4_450);
    assert_eq!(total(&node.get(&path("/reports/entries")), "entries"), 1);

    // Retrying the original sale with its idempotency key must not report the refunded order as sold.
    let hold_id = until("the index has the order", || {
        let indexed = node.call("GET", &format!("/v1/orders/{id}"), "").json();
        indexed.get("hold_id").cloned()
    });
    let retry = ApiCall::new(&node.local, "POST", &path("/counter/orders")).header("idempotency-key", id);
    let buyer =
        json!({ "hold_id": hold_id, "payment_reference": "Slip 7", "name": "Zoë Müller", "email": "zoe@example.org" });
    let retry = retry.body(&buyer.to_string());
    let reply = retry.send_to(&node.local.nodes()[0].http_address);
    assert_eq!(reply.problem_reason(), "ORDER_CANCELLED");
}

#[test]
fn goodwill_above_the_ticket_prices_reduces_the_fees() {
    let SmallSale { node, event, counter_order } = SmallSale::sell();
    let order_id = counter_order["order_id"].as_str().unwrap();
    let order = format!("/v1/events/{event}/orders/{order_id}");
    // The order cost 42.50 in tickets and 2.00 in fees, so refunding 44.00 leaves 50 cents.
    let goodwill = r#"{"amount": "44", "reason": "late"}"#;
    node.post(&format!("{order}/goodwill"), goodwill);
    let order = node.get(&order);
    assert_eq!(order["total"], 50);
    assert!(order["fees"][0]["amount"].as_i64() <= Some(50), "{order}");
}
