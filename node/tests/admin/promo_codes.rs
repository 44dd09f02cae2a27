//! Promo codes through the HTTP API of three nodes: from generation and import to the counter and the report.

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, create_event, get, post, put, until};

const PRICES: &str =
    "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Front = 30, Middle = 30, Back = 30 }\n";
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
        assert_eq!(
            [&first["price"]["total"], &second["price"]["total"]],
            [2000, 4000]
        );
        assert_eq!(second["unused_codes"][0]["reason"], "USED_UP");
        let order = json!({ "hold_id": first["hold_id"], "payment_reference": "cash" });
        send(post(&path("counter/orders"), &order.to_string()), 2);
    }
    let row = json!([
        "00-GRÜN", "guests", null, "added", 1, 0, 1, "2", "20.00", "EUR"
    ]);
    until("the report has the order", || {
        (send(get(&path("codes")), 0)["rows"][0] == row).then_some(())
    });

    let remove = r#"{"rule": "guests", "all": true}"#;
    let removed = send(post(&path("codes/remove"), remove), 0);
    assert_eq!(removed["removed"], 3001);
    assert_eq!(hold("00-GRÜN").send(1).json()["reason"], "UNKNOWN_CODE");
    send(put(&path("prices"), PRICES), 2);
}
