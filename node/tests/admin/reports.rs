//! Reports, lists and exports of one small sale with two sellers, a cancellation, a partial refund and an entry.

use proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OURS, best, id_text};

const PRICES: &str = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "child" }]
fee = { name = "Booking", amount = 2, per = "order" }
prices = { Front = { adult = 30, child = "12.50" }, Middle = 25, Back = 20 }
"#;

struct Evening {
    house: House,
    event: u64,
    /// The counter's order, as it was printed.
    printed: Value,
}

impl Evening {
    /// The shop's orders 1 to 3 have 1, 2 and 3 tickets. Order 1 is cancelled, and order 3 has given one back. Order 4 is
    /// the counter's, for an adult who has entered and a child.
    fn sell() -> Evening {
        let house = House::start();
        let event = house.event(OURS);
        let call = |method, tail: &str, body: Value| {
            house.done(
                method,
                &format!("/v1/events/{event}{tail}"),
                &body.to_string(),
            )
        };
        house.done("PUT", &format!("/v1/events/{event}/prices"), PRICES);
        call("PUT", "/listing", json!({ "zone": "Asia/Kolkata" }));
        call("POST", "/open", Value::Null);
        let orders = [1, 2, 3].map(|quantity| {
            let mut hold = best(event, quantity);
            hold.buyer = format!("00{quantity}").into();
            hold.lines[0].line = Some(pb::hold_line::Line::BestAvailable(pb::BestAvailable {
                quantity,
                category: Some(0),
                ..Default::default()
            }));
            id_text(&house.order(hold))
        });
        call(
            "POST",
            &format!("/orders/{}/cancel", orders[0]),
            Value::Null,
        );
        call(
            "POST",
            &format!("/orders/{}/take-back", orders[2]),
            json!({ "places": [2], "reason": "ill" }),
        );
        let lines = ["adult", "child"]
            .map(|kind| json!({ "quantity": 1, "category": 0, "ticket_type": kind }));
        let cart = call("POST", "/counter/holds", json!({ "lines": lines }));
        assert_eq!(cart["price"]["total"], 4_450);
        let buyer = json!({ "hold_id": cart["hold_id"], "payment_reference": "Slip 7", "name": "Zoë Müller", "mail": "zoe@example.org" });
        let printed = call("POST", "/counter/orders", buyer);
        call(
            "POST",
            "/gate/redeem",
            json!({ "gate": "north", "code": printed["tickets"][0]["code"] }),
        );
        Evening {
            house,
            event,
            printed,
        }
    }

    fn report(&self, name: &str) -> Value {
        self.house.done(
            "GET",
            &format!("/v1/events/{}/reports/{name}", self.event),
            "",
        )
    }

    fn text(&self, path: &str) -> String {
        self.house
            .ask(self.house.local.operator_key(), "GET", path, "")
            .text()
    }

    /// Returns the numbers of the orders that a query finds.
    fn found(&self, query: &[(&str, &str)]) -> String {
        let encoded = |text: &str| {
            text.bytes()
                .map(|byte| format!("%{byte:02x}"))
                .collect::<String>()
        };
        let query: Vec<_> = query
            .iter()
            .map(|(name, value)| format!("{name}={}", encoded(value)))
            .collect();
        let list = self.house.done(
            "GET",
            &format!("/v1/reports/orders?{}", query.join("&")),
            "",
        );
        column(&list, "number")
            .iter()
            .filter_map(Value::as_str)
            .collect()
    }
}

fn place(table: &Value, name: &str) -> usize {
    let mut columns = table["columns"].as_array().expect("has columns").iter();
    columns
        .position(|column| column["name"] == name)
        .expect("is a column")
}

fn column(table: &Value, name: &str) -> Vec<Value> {
    table["rows"]
        .as_array()
        .expect("has rows")
        .iter()
        .map(|row| row[place(table, name)].clone())
        .collect()
}

fn total(table: &Value, name: &str) -> Value {
    table["totals"][place(table, name)].clone()
}

#[test]
fn all_reports_come_to_the_sums_of_the_books() {
    let evening = Evening::sell();
    for name in ["sales", "channels", "sections", "prices"] {
        let report = evening.report(name);
        assert_eq!(
            (total(&report, "tickets"), total(&report, "amount")),
            (json!(6), json!("162.50")),
            "{name}"
        );
    }
    let earnings = evening
        .house
        .done("GET", &format!("/v1/events/{}/earnings", evening.event), "");
    assert_eq!(earnings["total"], 16_850);
    let (channels, orders) = (
        evening.report("channels"),
        evening.house.done("GET", "/v1/reports/orders", ""),
    );
    assert_eq!(
        [total(&channels, "total"), total(&orders, "total")],
        ["168.50"; 2]
    );
    assert_eq!(column(&channels, "partner"), ["house", "Shop"]);
    assert_eq!(total(&evening.report("heat"), "tickets"), 6);

    let refunds = evening.report("refunds");
    assert_eq!(
        [
            total(&refunds, "tickets_issued"),
            total(&refunds, "tickets_back")
        ],
        [8, 2]
    );
    assert_eq!(
        [total(&refunds, "returned"), total(&orders, "returned")],
        ["62.00"; 2]
    );
    assert_eq!(column(&evening.report("funnel"), "count"), [4, 3, 1]);
    let settlement = evening.report("settlement");
    assert_eq!(
        column(&settlement, "account"),
        ["organiser", "partner:0", "partner:1", "fee_income"]
    );
    assert_eq!(
        column(&settlement, "owed")[1..],
        ["-44.50", "-124.00", "6.00"]
    );
    assert_eq!(total(&settlement, "owed"), "0.00");
    assert_eq!(column(&settlement, "name")[2], "Shop");

    let entries = evening.report("entries");
    assert_eq!(total(&entries, "entries"), 1);
    assert!(
        column(&entries, "from")[0]
            .as_str()
            .expect("is text")
            .ends_with(":00+05:30"),
        "{entries}"
    );
    let pace = evening.text(&format!("/v1/events/{}/reports/pace", evening.event));
    assert!(pace.contains("has no start"), "{pace}");
}

#[test]
fn one_box_finds_an_order_by_all_that_people_know_of_it() {
    let evening = Evening::sell();
    let ticket = &evening.printed["tickets"][1];
    let texts = [
        &ticket["code"],
        &ticket["place"],
        &evening.printed["order_id"],
    ]
    .map(|text| text.as_str().expect("is text"));
    for words in texts
        .into_iter()
        .chain(["MÜLLER zoë", "zoe@", "slip 7", "4", "#4", "4-2"])
    {
        assert_eq!(
            evening.found(&[("q", words), ("state", "paid")]),
            "4",
            "{words}"
        );
    }
    // A buyer's key, which is an order's number, too.
    assert_eq!(evening.found(&[("q", "002")]), "2");
    assert_eq!(evening.found(&[("q", "nobody")]), "");
    assert_eq!(evening.found(&[("state", "paid"), ("partner", "1")]), "32");
    assert_eq!(evening.found(&[("until", "2020-01-01")]), "");

    let first = evening
        .house
        .done("GET", "/v1/reports/orders?page_size=3", "");
    assert_eq!(column(&first, "state"), ["paid", "partly returned", "paid"]);
    assert_eq!(
        evening.found(&[("page", first["next_page"].as_str().expect("has more"))]),
        "1"
    );
}

#[test]
fn a_file_has_the_rows_of_the_screen() {
    let evening = Evening::sell();
    let of_event = ["sales", "prices", "heat", "settlement"]
        .map(|name| format!("/v1/events/{}/reports/{name}?", evening.event));
    for path in of_event
        .iter()
        .map(String::as_str)
        .chain(["/v1/reports/orders?state=paid&", "/v1/reports/tickets?"])
    {
        let screen = evening.house.done("GET", path, "");
        let lines = evening.text(&format!("{path}format=ndjson"));
        let lines: Vec<Value> = lines
            .lines()
            .map(|line| serde_json::from_str(line).expect("is JSON"))
            .collect();
        for name in screen["columns"]
            .as_array()
            .expect("has columns")
            .iter()
            .filter_map(|column| column["name"].as_str())
        {
            assert_eq!(
                Vec::from_iter(lines.iter().map(|line| line[name].clone())),
                column(&screen, name),
                "{path} {name}"
            );
        }
        assert_eq!(
            evening.text(&format!("{path}format=csv")).lines().count(),
            lines.len() + 1,
            "{path}"
        );
    }
}

#[test]
fn a_list_goes_on_over_many_looks_and_events_without_a_gap() {
    let house = House::start();
    let plan = String::from_utf8(tools::load::venue::plan("Hall", 1, 700)).expect("is text");
    for orders in [2, 0, 601] {
        let event = house.done("POST", "/v1/events?name=Derby", &plan)["event_id"]
            .as_u64()
            .expect("has an id");
        let prices = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Any = 10 }";
        house.done("PUT", &format!("/v1/events/{event}/prices"), prices);
        house.done("POST", &format!("/v1/events/{event}/open"), "");
        std::thread::scope(|threads| {
            for thread in 0..8 {
                let house = &house;
                threads.spawn(move || {
                    (thread..orders)
                        .step_by(8)
                        .for_each(|_| drop(house.order(best(event, 1))))
                });
            }
        });
    }
    let file = house
        .ask(
            house.local.operator_key(),
            "GET",
            "/v1/reports/orders?format=csv",
            "",
        )
        .text();
    let numbers = file.lines().skip(1).map(|line| {
        line.split('"')
            .nth(1)
            .expect("is there")
            .parse::<u32>()
            .expect("is one")
    });
    assert!(numbers.eq((1..=601).rev().chain([2, 1])));
    let accounting = house.done("GET", "/v1/reports/accounting", "");
    assert_eq!(
        ["gross", "ticket_income"].map(|name| total(&accounting, name)),
        ["6030.00"; 2]
    );
}

#[test]
fn a_refund_is_what_was_quoted_and_leaves_the_entry_and_no_sale_to_ask_for_again() {
    let Evening {
        house,
        event,
        printed,
    } = &Evening::sell();
    let at = |tail: &str| format!("/v1/events/{event}{tail}");
    let id = printed["order_id"].as_str().expect("is text");
    let order = at(&format!("/orders/{id}"));
    let mut quoted = 0;
    for (query, places) in [("?place=1", json!([1])), ("", json!([]))] {
        quoted += house.done("GET", &format!("{order}/take-back{query}"), "")["refund"]
            .as_i64()
            .expect("is an amount");
        house.done(
            "POST",
            &format!("{order}/take-back"),
            &json!({ "places": places, "reason": "ill" }).to_string(),
        );
        assert_eq!(house.done("GET", &order, "")["returned"], quoted);
    }
    assert_eq!(quoted, 4_450);
    assert_eq!(
        total(&house.done("GET", &at("/reports/entries"), ""), "entries"),
        1
    );

    let hold_id = until("the index has the order", || {
        let found = house
            .ask(
                house.local.operator_key(),
                "GET",
                &format!("/v1/orders/{id}"),
                "",
            )
            .json();
        found.get("hold_id").cloned()
    });
    let again =
        Asked::by(&house.local, "POST", &at("/counter/orders")).header("idempotency-key", id);
    let buyer = json!({ "hold_id": hold_id, "payment_reference": "Slip 7", "name": "Zoë Müller", "mail": "zoe@example.org" });
    let again = again.body(&buyer.to_string());
    assert_eq!(
        again
            .send_to(&house.local.nodes()[0].http_address)
            .problem(),
        "ORDER_CANCELLED"
    );
}

#[test]
fn goodwill_above_the_ticket_prices_reduces_the_fees() {
    let Evening {
        house,
        event,
        printed,
    } = Evening::sell();
    let order = format!(
        "/v1/events/{event}/orders/{}",
        printed["order_id"].as_str().unwrap()
    );
    house.done(
        "POST",
        &format!("{order}/goodwill"),
        r#"{"amount": "44", "reason": "late"}"#,
    );
    let order = house.done("GET", &order, "");
    assert_eq!(order["total"], 50);
    assert!(order["fees"][0]["amount"].as_i64() <= Some(50), "{order}");
}
