//! Limits within a role's permissions: discounts that the platform funds, other partners' orders, and promo codes.

use onsale_proto::channel::v1 as pb;
use serde_json::json;

use super::fixture::{CIRCUS, OPERA, PRICES, TestNode, best_hold, id_text};
use crate::admin::client::until;

#[test]
fn organiser_cannot_raise_the_cost_of_a_funded_rule() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let event = format!("/v1/events/{}", node.add_event(OPERA));
    let status = |method, tail, body: &str| node.call_as(&key, method, &format!("{event}{tail}"), body).status;
    let list =
        format!("{PRICES}zone = '+00:00'\nrule = {{ id = 'monday', kind = 'percent', off = 10, slot.weekdays = [1] }}");
    // The platform pays for the Monday discount. Only an operator (`node.put`) may decide that.
    let policy = "platform_pays = 'monday'";
    assert_eq!(status("PUT", "/prices", &list), 200);
    assert_eq!(status("PUT", "/policy", policy), 403);
    node.put(&format!("{event}/policy"), policy);

    // The organiser may lower a price, but not raise the discount or a price, or move the event to a Monday.
    assert_eq!(status("PUT", "/prices", &list.replace("10", "90")), 403);
    assert_eq!(status("PUT", "/prices", &list.replace("30", "300")), 403);
    assert_eq!(status("PUT", "/prices", &list.replace("30", "28")), 200);
    let [monday, tuesday] = [5, 6].map(|day| format!(r#"{{"starts_at": "2099-01-0{day}T12:00:00Z"}}"#));
    for recovery in ["/reapply", "/reinstatements"] {
        assert_eq!(status("POST", recovery, "{}"), 403);
    }
    assert_eq!(status("PATCH", "", &tuesday), 200);
    assert_eq!(status("PATCH", "", &monday), 403);

    // The organiser may remove the discount, but only an operator may add it back.
    assert_eq!(status("PUT", "/prices", PRICES), 200);
    assert_eq!(status("PUT", "/policy", &format!("{policy}\ntransfer = 'none'")), 200);
    assert_eq!(status("PUT", "/prices", &list), 403);
    node.put(&format!("{event}/prices"), &list);
}

#[test]
fn codes_are_hidden_from_roles_that_cannot_create_them() {
    let mut node = TestNode::start();
    let event = node.add_event(OPERA);
    let [prices, policy] = ["prices", "policy"].map(|file| format!("/v1/events/{event}/{file}"));
    let list = format!("{PRICES}rule = {{ id = 'sesame', kind = 'percent', off = 50, codes = 'SESAME' }}");
    node.put(&prices, &list);
    node.put(&policy, "referrals = { code = 'SESAME', partner = 1, percent = 5 }");
    for (role, path, field) in [("scanner", &prices, "file"), ("sre", &prices, "file"), ("auditor", &policy, "source")]
    {
        let (_, key) = node.add_key(json!({ "role": role, "organiser": OPERA }));
        let response = node.call_as(&key, "GET", path, "").json();
        let copy = response[field].as_str().unwrap();
        assert!(copy.contains("percent") && !copy.to_lowercase().contains("sesame"), "{copy}");
        let saved = node.call("PUT", path, copy);
        assert!(saved.status == 400 && saved.text().contains("redacted copy"));
    }
    assert_eq!(node.get(&prices)["file"], list);
}

#[test]
fn box_office_handles_only_the_orders_in_its_scope() {
    let mut node = TestNode::start();
    for name in ["Kiosk", "Foyer"] {
        node.post("/v1/partners", &json!({ "name": name }).to_string());
    }
    let id = node.add_event(OPERA);
    node.put_on_sale(id);
    let event = format!("/v1/events/{id}");
    let sellers = "sellers = [{ partner = 1, kind = 'point of sale' }, { partner = 2, kind = 'point of sale' }]";
    node.put(&format!("{event}/policy"), sellers);
    // A lease assigns seats to a box office for offline sale. Only its own partner may see it, whatever the scope.
    let lease = r#"{"partner_id": 1, "until": "2099-01-01", "seats": ["0:1-2"]}"#;
    let lease = node.post(&format!("{event}/leases"), lease);
    let lease = lease["lease_id"].as_str().unwrap();

    // All orders belong to partner 1. Unless its key sets `all_orders`, a partner sees only its own orders, whether
    // the policy lists it as a seller (1 and 2) or not (3).
    for (partner, all_orders, in_scope) in [
        (1, None, true),
        (2, None, false),
        (2, Some(true), true),
        (3, None, false),
        (3, Some(true), true),
        (3, Some(false), false),
    ] {
        let spec = json!({ "role": "box-office", "organiser": OPERA, "partner_id": partner, "all_orders": all_orders });
        let (_, key) = node.add_key(spec.clone());
        let order = id_text(&node.order(best_hold(id, 1)));
        let hold = id_text(&node.hold(best_hold(id, 1)).hold_id);
        until("the index has the order", || {
            let orders = node.get("/v1/orders").to_string();
            orders.contains(&order).then_some(())
        });
        for list in ["/v1/orders", "/v1/orders?partner=1", "/v1/reports/orders", "/v1/reports/tickets?format=csv"] {
            let response = node.call_as(&key, "GET", list, "");
            assert_eq!((response.status, response.text().contains(&order)), (200, in_scope), "{list} {spec}");
            assert_eq!(response.text().contains(lease), partner == 1, "{list} {spec}");
        }
        for (method, tail, body, is_allowed) in [
            ("GET", format!("orders/{order}"), "", in_scope),
            ("GET", format!("orders/{order}/tickets"), "", in_scope),
            ("POST", format!("orders/{order}/tickets/1/reissue"), "", in_scope),
            ("POST", format!("orders/{order}/cancel"), "", in_scope),
            ("POST", format!("holds/{hold}/release"), "", in_scope),
            ("GET", format!("orders/{lease}/tickets"), "", partner == 1),
            ("POST", format!("leases/{lease}/report"), r#"{"sold": [1]}"#, partner == 1),
        ] {
            let status = node.call_as(&key, method, &format!("{event}/{tail}"), body).status;
            assert_eq!(status, if is_allowed { 200 } else { 404 }, "{tail} {spec}");
        }
        let get = |tail| node.call_as(&key, "GET", &format!("{event}/{tail}"), "");
        assert_eq!(get("leases").text().contains(lease), partner == 1);
        // These routes cover the whole event, so they need access to all orders. Partner 1 has access only to its own.
        for tail in ["unusual", "emails", "gate/bundle", "gate/updates"] {
            assert_eq!(get(tail).status == 200, in_scope && partner != 1, "{tail} {spec}");
        }
        for (claim, is_search) in [("code", false), ("name", true), ("number", true)] {
            let body = json!({ "gate": "north", claim: "999-1" }).to_string();
            let status = node.call_as(&key, "POST", &format!("{event}/gate/redeem"), &body).status;
            assert_eq!(status == 403, is_search && (!in_scope || partner == 1), "{claim} {spec}");
        }
    }
}

#[test]
fn watch_ends_when_its_event_passes_to_another_organiser() {
    let mut node = TestNode::start();
    let event_id = node.add_event(OPERA);
    let (_, key) = node.add_key(json!({ "role": "partner", "organiser": OPERA, "partner_id": node.partner_id }));
    let mut request = tonic::Request::new(pb::WatchSeatsRequest { event_id, ..Default::default() });
    request.set_timeout(super::TIMEOUT);
    request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
    let mut client = pb::seats_service_client::SeatsServiceClient::new(node.channel.clone());
    let watch = node.runtime.block_on(client.watch_seats(request));
    let mut watch = watch.unwrap().into_inner();
    let next = || node.runtime.block_on(watch.message()).transpose();
    let new_owner = json!({ "organiser": CIRCUS }).to_string();
    node.call_ok("PATCH", &format!("/v1/events/{event_id}"), &new_owner);
    let end = std::iter::from_fn(next).find_map(Result::err).unwrap();
    assert_eq!(end.code(), tonic::Code::NotFound);
}
