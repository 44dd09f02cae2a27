//! What an agent can reach, and which partners may sell an event.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::fixture::{CIRCUS, OPERA, TestNode, best_hold, id_text, now_ms, rfc3339};
use super::routes::AGENT_ROUTES;
use crate::admin::HALL;
use crate::admin::client::ApiCall;
use crate::admin::team::{PASSWORD, post_public, session};

#[test]
fn agent_sells_its_allotment_of_a_series_and_reaches_nothing_else() {
    let mut node = TestNode::start();
    let tomorrow = rfc3339(now_ms() + 86_400_000);
    let [owner, temp, rival] = [(OPERA, None), (OPERA, Some(tomorrow)), (CIRCUS, None)].map(|(organiser, until)| {
        node.add_key(json!({ "role": "organiser", "organiser": organiser, "until": until })).1
    });
    let [id, uninvited] = [OPERA; 2].map(|it| node.add_event(it));
    let event = format!("/v1/events/{id}");
    node.call_ok("PATCH", &event, r#"{"starts_at": "2099-01-01"}"#);
    node.put_on_sale(id);
    let add_date = |count: usize| {
        let rule = json!({ "every": "day", "count": count }).to_string();
        node.post(&format!("{event}/series"), &rule)["performances"][count - 1]["event_id"].take()
    };
    let second = add_date(2);

    let person = r#"{"name": "City Agent", "email": "kim@agent.example"}"#;
    assert_eq!(node.call_as(&temp, "POST", "/v1/agents", person).status, 403);
    let invited = node.call_as(&owner, "POST", "/v1/agents", person).json();
    let token = invited["invitation"]["link"].as_str().unwrap().rsplit('=').next();
    let agent = session(&post_public(&node, "/v1/password", json!({ "token": token, "new_password": PASSWORD })));
    let partner = &invited["partner_id"];
    let assignment = format!("{event}/sellers/{partner}?series=true");
    let terms = r#"{"allotment": 2, "percent": "8"}"#;
    for (key, body, status) in [(&temp, terms, 403), (&owner, r#"{"percent": "800"}"#, 400), (&owner, terms, 204)] {
        assert_eq!(node.call_as(&agent, "GET", &event, "").status, 404);
        let reply = node.call_as(key, "PUT", &assignment, body);
        assert_eq!(reply.status, status, "{}", reply.text());
    }
    for date in [&second, &add_date(3)] {
        let row = node.get(&format!("/v1/events/{date}/sellers"))["sellers"][1].take();
        assert_eq!(json!([row["may_sell"], row["allotment"], row["percent"]]), json!([true, 2, "8"]));
    }
    // A change to one term of the series leaves each date's other term alone.
    let sellers = format!("/v1/events/{second}/sellers");
    node.put(&format!("{sellers}/{partner}"), r#"{"allotment": 0}"#);
    for (body, allotment) in
        [(r#"{"percent": "9", "keep_allotment": true}"#, 0), (r#"{"allotment": 2, "keep_commission": true}"#, 2)]
    {
        node.put(&assignment, body);
        let row = node.get(&sellers)["sellers"][1].take();
        assert_eq!(json!([row["allotment"], row["percent"]]), json!([allotment, "9"]));
    }
    for list in ["/v1/partners", "/v1/agents"] {
        assert!(!node.call_as(&rival, "GET", list, "").text().contains("City Agent"));
    }

    let counter =
        |tail: &str, body: Value| node.call_as(&agent, "POST", &format!("{event}/counter/{tail}"), &body.to_string());
    let lines = json!([{ "quantity": 2 }]);
    for privilege in ["complimentary", "house_seats"] {
        assert_eq!(counter("holds", json!({ "lines": lines, privilege: true })).status, 403);
    }
    let hold = counter("holds", json!({ "lines": lines })).json()["hold_id"].take();
    let pay = |more: &str, value: Value| {
        counter("orders", json!({ "hold_id": hold, "payment_reference": "cash", more: value }))
    };
    assert_eq!(pay("voucher", json!("GIFT")).status, 403);
    assert_eq!(pay("total", json!(1)).status, 409);
    let own = pay("name", json!("Bo")).json()["order_id"].as_str().unwrap().to_owned();
    assert_eq!(counter("holds", json!({ "lines": lines })).problem_reason(), "CHANNEL_QUOTA");

    // The platform holds none of the money, so it owes nothing before or after the agent pays.
    let settlement = || node.get(&format!("{event}/ledger/settlement"));
    let before = settlement();
    assert!(before["payouts"][0]["net"].as_i64().unwrap() <= 0);
    for (payer, status) in [(&json!(1), 400), (partner, 200), (partner, 200)] {
        let body = json!({ "partner_id": payer, "amount": "10", "reference": "May" });
        let path = format!("{event}/agent-payments");
        let reply = node.call_as(&owner, "POST", &path, &body.to_string());
        assert_eq!(reply.status, status, "{}", reply.text());
    }
    let after = settlement();
    for (field, change) in [
        ("/payouts/0/net", 0),
        ("/payouts/0/in_own_accounts", 1_000),
        ("/partners/0/commission", 0),
        ("/partners/0/settled", 1_000),
        ("/partners/0/owed", -1_000),
    ] {
        let read = |it: &Value| it.pointer(field).unwrap().as_i64().unwrap();
        assert_eq!(read(&after) - read(&before), change, "{field}");
    }

    let other = id_text(&node.order(best_hold(id, 1)));
    let other_hold = id_text(&node.hold(best_hold(id, 1)).hold_id);
    let get = |path: &str| node.call_as(&agent, "GET", path, "");
    for list in ["/v1/reports/orders", "/v1/reports/tickets"] {
        let text = get(list).text();
        assert!(text.contains(&own) && !text.contains(&other), "{text}");
    }
    assert_eq!(get(&format!("{event}/orders/{own}/tickets")).status, 200);
    assert_eq!(get(&event).json()["orders"], 0);
    assert_eq!(get(&event).json()["seats"]["sold"], 2);
    assert_eq!(get("/v1/events").json()["events"].as_array().unwrap().len(), 3);
    assert_eq!(get(&format!("/v1/live?topics=event:{uninvited}")).status, 404);
    for (method, pattern, _) in super::routes::policies() {
        let short = pattern.replace("/v1/events/{event_id}", "E").replace("E/orders/{order_id}", "O");
        let name = format!("{method} {short}");
        let status = |event: u64| {
            let parts = pattern.split('/').map(|part| match part {
                "{event_id}" => event.to_string(),
                "{order_id}" => other.clone(),
                "{hold_id}" => other_hold.clone(),
                _ if part.starts_with('{') => "1".into(),
                _ => part.into(),
            });
            let body = match pattern.rsplit('/').next() {
                Some("holder") => r#"{"holder": "Bo"}"#,
                Some("contact") => r#"{"email": "bo@buyer.example"}"#,
                Some("answers") => r#"{"answers": []}"#,
                _ => "",
            };
            node.call_as(&agent, method, &Vec::from_iter(parts).join("/"), body).status
        };
        if !AGENT_ROUTES.split(", ").any(|it| it == name) {
            assert_eq!(status(id), 403, "{name}");
        } else if short.starts_with('O') || short.contains("{hold_id}") {
            assert_eq!(status(id), 404, "{name}");
        } else if short.starts_with('E') {
            assert_eq!(status(uninvited), 404, "{name}");
        }
    }
    for method in onsale_proto::PARTNER_METHODS {
        let result = node.rpc::<(), ()>(Some(&format!("Bearer {agent}")), method.label, ());
        assert_eq!(result.unwrap_err().code(), tonic::Code::Unauthenticated, "{}", method.label);
    }

    assert_eq!(node.call_as(&owner, "DELETE", &assignment, "").status, 204);
    assert_eq!(counter("holds", json!({ "lines": lines })).problem_reason(), "PARTNER_NOT_ADMITTED");
    assert_eq!(get(&format!("{event}/orders/{own}/tickets")).status, 200);
    assert_eq!(node.call_as(&owner, "DELETE", &format!("/v1/agents/{partner}"), "").status, 204);
    assert_eq!(get("/v1/session").status, 401);
    assert!(node.get("/v1/reports/orders").to_string().contains("City Agent"));
}

#[test]
fn partner_neither_lists_nor_sells_where_it_is_uninvited_or_excluded() {
    let node = TestNode::start();
    let create = ApiCall::new(&node.local, "POST", "/v1/events?name=Gala&dedupe=true&organiser=Opera");
    let created = create.header("onsale-sellers", "invited").body(HALL).send_to(&node.local.nodes()[0].http_address);
    let restricted = created.json()["event_id"].as_u64().unwrap();
    let copy = node.post(&format!("/v1/events/{restricted}/copy"), r#"{"name": "Copy"}"#)["event_id"].as_u64().unwrap();
    let events = [restricted, copy, node.add_event(OPERA), node.add_event(CIRCUS)];
    events.iter().for_each(|it| node.put_on_sale(*it));
    let is_refusal = |status: tonic::Status| status.message().contains("does not let this partner");
    let sells = |event: u64| {
        let listed: pb::ListEventsResponse = node.shop_rpc("list_events", ()).unwrap();
        let is_listed = listed.events.iter().any(|it| it.event_id == event);
        let held = node.shop_send("place_hold", best_hold(event, 1));
        assert_eq!(held.map_err(is_refusal), if is_listed { Ok(()) } else { Err(true) });
        is_listed
    };
    assert_eq!(events.map(sells), [false, false, true, true]);
    node.post(&format!("/v1/events/{copy}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    for is_shop in [true, false] {
        node.put("/v1/partners/1/shop", &json!({ "is_shop": is_shop }).to_string());
        assert_eq!(sells(copy), is_shop);
    }
    for (organiser, is_own_counter) in [(CIRCUS, false), (OPERA, true)] {
        let key = json!({ "role": "box-office", "partner_id": 1, "all_orders": true, "organiser": organiser });
        let key = node.post("/v1/keys", &key.to_string());
        assert_eq!(sells(copy), is_own_counter, "{organiser}");
        let path = format!("/v1/keys/{}", key["key_id"].as_str().unwrap());
        node.call_ok("DELETE", &path, "");
    }
    // A date that the console adds follows its source.
    for (source, invited_only) in [(copy, true), (events[2], false)] {
        let path = format!("/v1/events/{source}");
        node.call_ok("PATCH", &path, r#"{"starts_at": "2099-01-01"}"#);
        let series = ApiCall::new(&node.local, "POST", &format!("{path}/series"))
            .header("onsale-sellers", "invited")
            .body(r#"{"every": "day", "count": 2}"#)
            .send_to(&node.local.nodes()[0].http_address)
            .json();
        let date = &series["performances"][1]["event_id"];
        let sellers = node.get(&format!("/v1/events/{date}/sellers"));
        assert_eq!(sellers["invited_only"], invited_only);
    }
    node.put(&format!("/v1/events/{restricted}/sellers/1"), "{}");
    assert_eq!(events.map(sells), [true, false, true, true]);

    let earlier = best_hold(restricted, 1);
    let order_id = node.order(earlier.clone());
    let exclusion = "/v1/agents/1/exclusion?organiser=Opera";
    node.put(exclusion, r#"{"is_excluded": true}"#);
    assert_eq!(events.map(sells), [false, false, false, true]);
    let later = node.add_event(OPERA);
    node.put_on_sale(later);
    assert!(!sells(later));
    // An order that a restore has lost comes back, and its partner stays excluded.
    let lost_id = id_text(&super::fixture::id());
    let lost = json!({
        "told": "confirmed", "partner_id": 1, "channel": 1, "hold_id": lost_id, "order_id": lost_id,
        "buyer": "1001", "payment_reference": "cash", "seats": [{ "section": 0, "first": 0, "count": 1 }],
    });
    let reinstated = node.post(&format!("/v1/events/{later}/reinstatements"), &lost.to_string());
    assert_eq!(reinstated["changed"], true);
    assert!(!sells(later));
    let season = pb::HoldSeasonRequest {
        hold: Some(best_hold(later, 1)),
        other_event_ids: vec![events[2]],
        ..Default::default()
    };
    assert!(node.shop_send("hold_season", season).is_err_and(is_refusal));
    // A retry gets its first answer, and the order can still be read.
    node.hold(earlier);
    let order = pb::GetOrderRequest { event_id: restricted, order_id, ..Default::default() };
    node.shop_send("get_order", order).unwrap();
    node.put(exclusion, r#"{"is_excluded": false}"#);
    assert!(sells(later));

    // A basket cannot grow after an exclusion, but its buyer can still pay.
    let parts = [later, events[2]].map(|event_id| {
        let held = node.hold(pb::PlaceHoldRequest { tell_price: true, ..best_hold(event_id, 1) });
        pb::BasketPart {
            total: held.price.unwrap().total,
            payment: Some(pb::StartPaymentRequest {
                event_id,
                idempotency_key: super::fixture::id(),
                hold_id: held.hold_id,
                ..Default::default()
            }),
            ..Default::default()
        }
    });
    node.put(exclusion, r#"{"is_excluded": true}"#);
    let larger = pb::ChangeHoldRequest {
        event_id: later,
        idempotency_key: super::fixture::id(),
        hold_id: parts[0].payment.as_ref().unwrap().hold_id.clone(),
        lines: best_hold(later, 2).lines,
        ..Default::default()
    };
    assert!(node.shop_send("change_hold", larger).is_err_and(is_refusal));
    let basket = pb::StartBasketPaymentRequest { parts: parts.into() };
    node.shop_send("start_basket_payment", basket).unwrap();
}

#[test]
fn exclusion_confines_a_key_for_all_orders() {
    let mut node = TestNode::start();
    let id = node.add_event(OPERA);
    node.put_on_sale(id);
    let order = id_text(&node.order(best_hold(id, 1)));
    node.post("/v1/partners", r#"{"name": "Kiosk", "partner_id": 76, "channel": 8}"#);
    let spec = json!({ "role": "box-office", "organiser": OPERA, "partner_id": 76, "all_orders": true });
    let key = node.add_key(spec).1;
    let free = r#"{"lines": [{"quantity": 1}], "complimentary": true}"#;
    for (organiser, expected) in [(CIRCUS, [200; 3]), (OPERA, [404, 403, 403])] {
        let exclusion = format!("/v1/agents/76/exclusion?organiser={organiser}");
        node.put(&exclusion, r#"{"is_excluded": true}"#);
        let status = |method: &'static str, tail: &str, body: &str| {
            let path = format!("/v1/events/{id}/{tail}");
            node.call_as(&key, method, &path, body).status
        };
        let statuses = [
            status("GET", &format!("orders/{order}/tickets"), ""),
            status("GET", "gate/bundle", ""),
            status("POST", "counter/holds", free),
        ];
        assert_eq!(statuses, expected, "{organiser}");
        let list = node.call_as(&key, "GET", "/v1/reports/orders", "").text();
        assert_eq!(list.contains(&order), organiser == CIRCUS);
    }
}
