//! The catalogue for partners and for staff, on one node and where each event is on another.

use proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::ask::{event, get, post, put, until};
use crate::admin::matrix::house::{House, OURS, POLICY, PRICES, best};

#[test]
fn a_partner_finds_what_is_published_hot_or_upcoming() {
    let mut house = House::start();
    let shop = format!("Bearer {}", house.key(json!({ "partner_id": 1 })).1);
    let [quiet, hot, soon, draft] = [(); 4].map(|()| house.event(OURS));
    let set = |method, event, tail, body: &str| {
        house.done(method, &format!("/v1/events/{event}{tail}"), body)
    };
    for event in [quiet, hot, draft] {
        house.put_on_sale(event);
    }
    house.order(best(hot, 1));
    set("PUT", soon, "/policy", POLICY);
    set("PUT", draft, "/listing", r#"{"draft": true}"#);
    set("PATCH", hot, "", r#"{"starts_at": "2099-07-01T17:30:00Z"}"#);
    set(
        "PUT",
        hot,
        "/listing",
        r#"{"kind": "Opera", "zone": "Europe/Berlin", "texts": {"zh": {"title": "阿依达"}}}"#,
    );

    let search = |request: pb::SearchEventsRequest| {
        let found: pb::SearchEventsResponse = house
            .rpc(Some(&shop), "search_events", request)
            .expect("is found");
        found
    };
    let ordered = |order: pb::EventOrder| {
        search(pb::SearchEventsRequest {
            order: order.into(),
            ..Default::default()
        })
        .events
    };
    assert!(
        ordered(pb::EventOrder::Hot)
            .iter()
            .map(|event| event.event_id)
            .eq([hot, quiet])
    );
    let upcoming = ordered(pb::EventOrder::Upcoming);
    assert!(
        upcoming
            .iter()
            .map(|event| (event.event_id, event.takes_reminders))
            .eq([(soon, true)])
    );

    let found = search(pb::SearchEventsRequest {
        words: "依达".into(),
        ..Default::default()
    })
    .events;
    let whole: pb::GetEventResponse = house
        .rpc(
            Some(&shop),
            "get_event",
            pb::GetEventRequest { event_id: hot },
        )
        .expect("is there");
    assert_eq!(found, whole.event.as_slice());
    assert_eq!(found[0].starts_at_local, "2099-07-01T19:30:00+02:00");
    assert_eq!(
        found[0]
            .prices
            .as_ref()
            .map(|prices| (prices.least, prices.most)),
        Some((2_000, 3_000))
    );

    let first = search(pb::SearchEventsRequest {
        page_size: 2,
        ..Default::default()
    });
    let rest = search(pb::SearchEventsRequest {
        page_token: first.next_page_token,
        ..Default::default()
    });
    assert_eq!(
        (first.total, rest.events.len(), &*rest.next_page_token),
        (3, 1, "")
    );
    assert_eq!(
        house.done("GET", "/v1/catalogue", "")["total"],
        4,
        "staff see drafts"
    );
}

#[test]
fn any_node_finds_and_exports_an_event_of_another_and_says_what_a_list_lacks() {
    let event = event("Wanderlust");
    let at = |tail: &str| format!("/v1/events/{event}{tail}");
    assert_eq!(put(&at("/prices"), PRICES).send(0).status, 200);
    assert_eq!(post(&at("/open"), "").send(0).status, 200);
    let mut lacking = 0;
    for node in 0..3 {
        let cart = post(&at("/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#)
            .send(node)
            .json();
        let order = json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" }).to_string();
        assert_eq!(
            post(&at("/counter/orders"), &order).send(node).json()["number"],
            node + 1
        );
        until("the catalogue has its figures", || {
            let found = get("/v1/catalogue?q=wanderlust&currency=eur&price_most=25")
                .send(node)
                .json();
            (found["events"][0]["popularity"] == node + 1).then_some(())
        });
        let cheaper = get("/v1/catalogue?q=wanderlust&currency=eur&price_most=20").send(node);
        assert_eq!(
            cheaper.json()["total"],
            0,
            "the category at 20 has no seats"
        );
        let file = get(&format!("/v1/reports/orders?event={event}&format=csv")).send(node);
        assert!(file.header("content-disposition").starts_with("attachment"));
        assert_eq!(file.text().lines().count(), node + 2);
        let accounting = get(&format!(
            "/v1/reports/accounting?test_mode=true&events={event}&from=2020-01-01T00:00%2B01:00&format=ndjson"
        ));
        let row: serde_json::Value = serde_json::from_str(&accounting.send(node).text()).unwrap();
        assert_eq!(row["tickets"], node + 1, "{row}");

        let list = get("/v1/reports/orders").send(node).json();
        if !list.to_string().contains("Wanderlust") {
            lacking += 1;
            assert_ne!(list["about"]["events_elsewhere"], 0);
            assert_eq!(
                get("/v1/reports/orders?format=csv").send(node).problem(),
                "CONFLICT"
            );
        }
    }
    assert_eq!(lacking, 2);
}
