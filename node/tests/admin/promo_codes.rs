//! Promo codes through the HTTP API of three nodes: from generation and import to the counter and the report.

use serde_json::{Value, json};

use crate::admin::CLUSTER;
use crate::admin::client::{ApiCall, create_event, delete, get, patch, post, put, until};
use crate::admin::prices::quote;
use crate::support::partner::new_runtime;

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Front = 30, Middle = 30, Back = 30 }\n";
const RULE: &str = "rule = { id = 'guests', kind = 'percent', off = 50, uses_per_code = 1 }";

fn send(request: ApiCall, node: usize) -> Value {
    let response = request.send(node);
    assert!(response.status < 300, "{}", response.text());
    response.json()
}

#[test]
fn added_codes_work_once_and_survive_the_price_file() {
    let event = create_event("Guests");
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    let hold = |code: &str| {
        let cart = json!({ "lines": [{ "quantity": 1 }], "codes": [code] });
        post(&path("counter/holds"), &cart.to_string())
    };
    send(put(&path("prices"), &format!("{PRICES}{RULE}")), 0);
    send(post(&path("open"), ""), 0);
    let generate = r#"{"rule": "Guests", "count": 3000}"#;
    let generated = send(post(&path("codes/generate"), generate), 1);
    let csv = "Name;Code\nAnn;00-GRÜN\n";
    let imported = send(post(&path("codes/import?rule=guests"), csv), 2);
    assert_eq!([&generated["added"], &imported["added"]], [3000, 1]);

    // A new price file may change prices, but not drop a rule that still has codes.
    let error = put(&path("prices"), PRICES).send(0).text();
    assert!(error.contains("codes remove"));
    let raised = PRICES.replace("30", "40") + RULE;
    send(put(&path("prices"), &raised), 1);
    for code in [generated["codes"][7].as_str().unwrap(), "00 grun"] {
        let [first, second] = [0, 1].map(|node| send(hold(code), node));
        assert_eq!([&first["price"]["total"], &second["price"]["total"]], [2000, 4000]);
        assert_eq!(second["unused_codes"][0]["reason"], "USED_UP");
        let order = json!({ "hold_id": first["hold_id"], "payment_reference": "cash" });
        send(post(&path("counter/orders"), &order.to_string()), 2);
    }
    let row = json!(["00-GRÜN", "guests", null, "added", 1, 0, 1, "2", "20.00", "EUR"]);
    until("the report has the order", || (send(get(&path("codes")), 0)["rows"][0] == row).then_some(()));

    // Pages have every code once, in the order of one long page, and the totals of all codes.
    let all = send(get(&path("codes")), 0);
    let totals = json!([null, null, null, null, 2, 2999, 2, null, "40.00", "EUR"]);
    let (mut page, mut paged) = (send(get(&path("codes?page_size=1000")), 0), Vec::new());
    assert_eq!((page["rows"].as_array().unwrap().len(), &page["rows_in_all"]), (1000, &json!(3001)));
    loop {
        assert_eq!((&page["totals"], &page["totals_by_currency"]), (&totals, &json!([totals])));
        paged.extend(page["rows"].as_array().unwrap().iter().map(|row| row[0].clone()));
        let Some(next) = page["next_page"].as_str().map(str::to_owned) else { break };
        page = send(get(&path(&format!("codes?page_size=1000&page={next}"))), 0);
    }
    assert_eq!(paged.len(), 3001);
    assert!(paged.iter().eq(all["rows"].as_array().unwrap().iter().map(|row| &row[0])));
    for query in ["page=x", "page_size=0", "page_size=5001", "page=0&format=csv"] {
        assert_eq!(get(&path(&format!("codes?{query}"))).send(0).status, 400, "{query}");
    }

    let remove = r#"{"rule": "guests", "all": true}"#;
    let removed = send(post(&path("codes/remove"), remove), 0);
    assert_eq!(removed["removed"], 3001);
    until("only the two used codes are left in the report", || {
        let report = send(get(&path("codes")), 0);
        (report["rows_in_all"] == 2 && report["rows"][0][3] == "removed").then_some(())
    });
    assert_eq!(hold("00-GRÜN").send(1).json()["reason"], "UNKNOWN_CODE");
    send(put(&path("prices"), PRICES), 2);
}

/// Holds one ticket with a code, and returns the cart.
fn cart(event: u64, code: &str, node: usize) -> Value {
    let cart = json!({ "lines": [{ "quantity": 1 }], "codes": [code] });
    post(&format!("/v1/events/{event}/counter/holds"), &cart.to_string()).send(node).json()
}

#[test]
fn single_use_code_works_once_over_added_dates() {
    let event = create_event("SharedDates");
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let rule = RULE.replace("uses_per_code", "codes = 'ONCE', budget = 30, uses_per_code");
    send(patch(&path(""), r#"{"starts_at": "2099-01-01"}"#), 0);
    send(put(&path("/prices"), &format!("{PRICES}{rule}")), 0);
    send(post(&path("/series"), r#"{"every": "day", "count": 3}"#), 1);
    send(patch(&path("/series"), r#"{"state": "open"}"#), 1);
    let series = send(get(&path("/series")), 1);
    let dates = [2, 1, 0].map(|at| series["events"][at]["event_id"].as_u64().unwrap());
    let totals = |code: &str| [0, 1, 2].map(|at| cart(dates[at], code, at)["price"]["total"].clone());
    assert_eq!(totals("once"), [1500, 3000, 3000]);
    let key = CLUSTER.api().create_partner("Shared codes").unwrap().key;
    until("quotes know that another date has used the code", || {
        let quoted = new_runtime().block_on(quote(event, &key, vec!["once".into()]));
        quoted.filter(|(total, _)| *total == 3000)
    });

    // Generated codes are valid on every date, within the one budget.
    let generated = send(post(&path("/codes/generate"), r#"{"rule": "guests", "count": 3000}"#), 2);
    let code = |at: usize| generated["codes"][at].as_str().unwrap();
    assert_eq!([totals(code(0)), totals(code(1))], [[1500, 3000, 3000], [3000; 3]]);
    let offer = &send(get(&path("/codes/shared")), 0)["offers"][0];
    assert_eq!([&offer["used"], &offer["discount"], &offer["codes"]], [2, 3000, 3000]);

    send(put(&path("/codes/shared"), r#"{"rule": "guests", "scope": "event", "allow_reuse": true}"#), 1);
    assert_eq!(cart(event, code(1), 0)["price"]["total"], 1500);
    until("the other dates have lost the codes", || {
        (cart(dates[0], code(2), 0)["reason"] == "UNKNOWN_CODE").then_some(())
    });
}

#[test]
fn limits_saved_for_a_series_are_not_lost_by_accident() {
    let event = create_event("SharedSaved");
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let total = |event, code: &str| cart(event, code, 0)["price"]["total"].clone();
    send(patch(&path(""), r#"{"starts_at": "2099-01-01"}"#), 0);
    send(post(&path("/series"), r#"{"every": "day", "count": 2}"#), 0);
    let rule = RULE.replace("uses_per_code", "codes = ['ONE', 'TWO'], uses_per_code");
    let change = json!({ "prices": format!("{PRICES}{rule}"), "state": "open" });
    send(patch(&path("/series"), &change.to_string()), 0);
    let series = send(get(&path("/series")), 0);
    let other = series["events"][1]["event_id"].as_u64().unwrap();
    assert_eq!([total(event, "one"), total(other, "one")], [1500, 3000]);

    let share = r#"{"rule": "guests", "scope": "series", "uses": 1}"#;
    send(put(&path("/codes/shared"), share), 0);
    let end = r#"{"rule": "guests", "scope": "event"}"#;
    assert_eq!(put(&path("/codes/shared"), end).send(0).status, 409);
    let transfer = r#"{"organiser": "Next company"}"#;
    assert_eq!(patch(&path(""), transfer).send(0).status, 409);

    let plain = send(post(&path("/copy"), r#"{"name": "SharedPlain"}"#), 0)["event_id"].take();
    let prices = send(get(&format!("/v1/events/{plain}/prices")), 0)["file"].take();
    assert!(prices.as_str().unwrap().contains("codes = [], uses_per_code"), "{prices}");

    let copy = post(&path("/copy"), r#"{"name": "SharedCopy", "allow_reuse": true}"#).send(0).json();
    assert!(copy["warnings"].to_string().contains("as its own"), "{copy}");
    let copy = copy["event_id"].as_u64().unwrap();
    send(post(&format!("/v1/events/{copy}/open"), ""), 0);
    assert_eq!([total(copy, "one"), total(copy, "two")], [1500, 3000]);
}

#[test]
fn shared_limit_follows_the_price_list() {
    let event = create_event("SharedRaised");
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let save = |limit: &str| {
        let prices = PRICES.to_owned() + &RULE.replace("uses_per_code = 1", &format!("codes = 'FEW'{limit}"));
        send(patch(&path("/series"), &json!({ "prices": prices, "state": "open" }).to_string()), 0).to_string()
    };
    let total = || cart(event, "few", 0)["price"]["total"].clone();
    let shared = || send(get(&path("/codes/shared")), 0)["offers"][0]["uses_per_code"].clone();
    send(patch(&path(""), r#"{"starts_at": "2099-01-01"}"#), 0);
    send(post(&path("/series"), r#"{"every": "day", "count": 2}"#), 0);
    save(", uses_per_code = 1");
    assert_eq!([total(), total()], [1500, 3000]);

    save(", uses_per_code = 2");
    assert_eq!(shared(), 2);
    until("the code has another use", || (total() == 1500).then_some(()));
    assert_eq!(total(), 3000);
    assert!(save("").contains("still applies"));
    assert_eq!(shared(), 2);
}

#[test]
fn organisers_limit_covers_later_events_until_they_are_handed_over() {
    let hand_over = |event: u64, organiser: &str| {
        send(patch(&format!("/v1/events/{event}"), &json!({ "organiser": organiser }).to_string()), 0)
    };
    let open = |name: &str| {
        let event = create_event(name);
        hand_over(event, "Sharing company");
        let prices = PRICES.to_owned() + &RULE.replace("uses_per_code = 1", "codes = 'ALL'");
        send(put(&format!("/v1/events/{event}/prices"), &prices), 0);
        send(post(&format!("/v1/events/{event}/open"), ""), 0);
        event
    };
    let first = open("SharedFirst");
    let share = r#"{"rule": "Guests", "scope": "organiser", "uses": 2}"#;
    send(put(&format!("/v1/events/{first}/codes/shared"), share), 1);
    let later = open("SharedLater");
    let total = |event| cart(event, "all", 2)["price"]["total"].clone();
    assert_eq!([later, first, later].map(total), [1500, 1500, 3000]);

    hand_over(later, "Another company");
    until("the event has left", || {
        let cart = cart(later, "all", 0);
        if let Some(hold) = cart["hold_id"].as_str() {
            send(post(&format!("/v1/events/{later}/holds/{hold}/release"), ""), 0);
        }
        (cart["price"]["total"] == 1500).then_some(())
    });
    assert_eq!(total(first), 3000);

    hand_over(later, "Sharing company");
    assert_eq!(total(later), 3000);

    // The report that a new price list causes does not stand in the way of a deletion.
    let unused = create_event("SharedUnused");
    hand_over(unused, "Sharing company");
    send(put(&format!("/v1/events/{unused}/prices"), &format!("{PRICES}{RULE}")), 0);
    assert_eq!(delete(&format!("/v1/events/{unused}")).send(0).status, 204);
}
