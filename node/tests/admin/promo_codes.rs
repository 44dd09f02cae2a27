//! Promo codes through the HTTP API of three nodes: from generation and import to the counter and the report.

use serde_json::{Value, json};

use crate::admin::ask::{Asked, event, get, post, put, until};

const PRICES: &str =
    "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Front = 30, Middle = 30, Back = 30 }\n";
const RULE: &str = "rule = { id = 'guests', kind = 'percent', off = 50, uses_per_code = 1 }";

fn done(asked: Asked, node: usize) -> Value {
    let answer = asked.send(node);
    assert!(answer.status < 300, "{}", answer.text());
    answer.json()
}

#[test]
fn added_codes_work_once_and_survive_the_price_file() {
    let event = event("Guests");
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    let hold = |code: &str| {
        let cart = json!({ "lines": [{ "quantity": 1 }], "codes": [code] });
        post(&path("counter/holds"), &cart.to_string())
    };
    done(put(&path("prices"), &format!("{PRICES}{RULE}")), 0);
    done(post(&path("open"), ""), 0);
    let generated = done(
        post(
            &path("codes/generate"),
            r#"{"rule": "Guests", "count": 3000}"#,
        ),
        1,
    );
    let imported = done(
        post(
            &path("codes/import?rule=guests"),
            "Name;Code\nAnn;00-GRÜN\n",
        ),
        2,
    );
    assert_eq!([&generated["added"], &imported["added"]], [3000, 1]);

    assert!(
        put(&path("prices"), PRICES)
            .send(0)
            .text()
            .contains("codes remove")
    );
    done(
        put(&path("prices"), &(PRICES.replace("30", "40") + RULE)),
        1,
    );
    for code in [generated["codes"][7].as_str().unwrap(), "00 grun"] {
        let [first, second] = [0, 1].map(|node| done(hold(code), node));
        assert_eq!(
            [&first["price"]["total"], &second["price"]["total"]],
            [2000, 4000]
        );
        assert_eq!(second["unused_codes"][0]["reason"], "USED_UP");
        let order = json!({ "hold_id": first["hold_id"], "payment_reference": "cash" });
        done(post(&path("counter/orders"), &order.to_string()), 2);
    }
    let row = json!([
        "00-GRÜN", "guests", null, "added", 1, 0, 1, "2", "20.00", "EUR"
    ]);
    until("the report has the order", || {
        (done(get(&path("codes")), 0)["rows"][0] == row).then_some(())
    });

    let removed = done(
        post(&path("codes/remove"), r#"{"rule": "guests", "all": true}"#),
        0,
    );
    assert_eq!(removed["removed"], 3001);
    assert_eq!(hold("00-GRÜN").send(1).json()["reason"], "UNKNOWN_CODE");
    done(put(&path("prices"), PRICES), 2);
}
