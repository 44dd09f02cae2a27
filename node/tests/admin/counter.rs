//! Who may issue complimentary tickets and handle reservations, and what a retry does.

use serde_json::{Value, json};

use crate::admin::ask::Asked;
use crate::admin::matrix::house::{House, OURS, ROOM, id, id_text, moment, now_ms};

pub fn reservation() -> Value {
    json!({ "name": "Ada Lovelace", "phone": "020 7946 0000", "until": moment(now_ms() + 86_400_000) })
}

/// Reserves two seats as the operator, and returns the hold's ID.
pub fn reserve(house: &House, event: u64) -> String {
    let cart = house.done(
        "POST",
        &format!("/v1/events/{event}/counter/holds"),
        r#"{"lines": [{"quantity": 2}]}"#,
    );
    let hold = cart["hold_id"].as_str().unwrap();
    house.done(
        "PUT",
        &format!("/v1/events/{event}/holds/{hold}/reservation"),
        &reservation().to_string(),
    );
    hold.into()
}

#[test]
fn only_the_venues_clerks_collect_reservations_and_issue_complimentary_tickets() {
    let mut house = House::start();
    let [clerk, agency] = [true, false].map(|all| house.key(json!({ "role": "box-office", "organiser": OURS, "partner_id": 1, "all_orders": all })).1);
    let event = house.event(OURS);
    house.put_on_sale(event);
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let listed =
        |key: &str| house.ask(key, "GET", &path("/reservations"), "").json()["reservations"].take();
    let hold = reserve(&house, event);
    assert_eq!(listed(&agency), json!([]));
    assert_eq!(listed(&clerk)[0]["name"], "Ada Lovelace");
    for (field, bad) in [
        ("name", " "),
        ("phone", "ask Bob"),
        ("until", "2020-01-01"),
        ("until", "soon"),
    ] {
        let mut body = reservation();
        body[field] = bad.into();
        let answer = house.ask(
            &clerk,
            "PUT",
            &path(&format!("/holds/{hold}/reservation")),
            &body.to_string(),
        );
        assert_eq!(answer.status, 400, "{bad}");
    }

    let total = listed(&clerk)[0]["cart"]["price"]["total"]
        .as_i64()
        .unwrap();
    let order = id_text(&id());
    let sell = |key: &str, total: i64, tendered: i64| {
        let body = json!({ "hold_id": hold, "payment_reference": "cash", "name": "Ada", "total": total, "tendered": tendered });
        Asked::nobody("POST", &path("/counter/orders"))
            .header("authorization", &format!("Bearer {key}"))
            .header("idempotency-key", &order)
            .body(&body.to_string())
            .send_to(&house.local.nodes()[0].http_address)
    };
    assert_eq!(sell(&agency, total, total).problem(), "UNKNOWN_HOLD");
    assert_eq!(
        [
            sell(&clerk, total - 1, total).status,
            sell(&clerk, total, total - 1).status
        ],
        [409, 400]
    );
    for _attempt in 0..2 {
        assert_eq!(sell(&clerk, total, 10_000).json()["number"], 1);
    }
    assert_eq!(listed(&clerk), json!([]));
    assert_eq!(
        house.done("GET", &path(&format!("/orders/{order}")), "")["partner_id"],
        1
    );

    let queued = house.event(OURS);
    house.fill_lobby(queued, ROOM);
    let hold = |key: &str, complimentary: bool| {
        let body = json!({ "lines": [{ "quantity": 2 }], "complimentary": complimentary });
        house.ask(
            key,
            "POST",
            &format!("/v1/events/{queued}/counter/holds"),
            &body.to_string(),
        )
    };
    assert_eq!(hold(&clerk, false).problem(), "NOT_ON_SALE");
    assert_eq!(
        [hold(&agency, true).status, hold(&clerk, true).status],
        [403, 200]
    );
}
