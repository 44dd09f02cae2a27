//! What a role's permission does not cover: the platform's money, other partners' orders, and codes.

use proto::channel::v1 as pb;
use serde_json::json;

use super::house::{House, OTHERS, OURS, PRICES, best, id_text};
use crate::admin::ask::until;

#[test]
fn organiser_cannot_raise_the_cost_of_a_funded_rule() {
    let mut house = House::start();
    let (_, key) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let event = format!("/v1/events/{}", house.event(OURS));
    let status = |method, tail, body: &str| {
        house
            .ask(&key, method, &format!("{event}{tail}"), body)
            .status
    };
    let list = format!(
        "{PRICES}zone = '+00:00'\nrule = {{ id = 'monday', kind = 'percent', off = 10, slot.weekdays = [1] }}"
    );
    let policy = "platform_pays = 'monday'";
    assert_eq!(status("PUT", "/prices", &list), 200);
    assert_eq!(status("PUT", "/policy", policy), 403);
    house.done("PUT", &format!("{event}/policy"), policy);

    assert_eq!(status("PUT", "/prices", &list.replace("10", "90")), 403);
    assert_eq!(status("PUT", "/prices", &list.replace("30", "300")), 403);
    assert_eq!(status("PUT", "/prices", &list.replace("30", "28")), 200);
    let [monday, tuesday] =
        [5, 6].map(|day| format!(r#"{{"starts_at": "2099-01-0{day}T12:00:00Z"}}"#));
    for recovery in ["/reapply", "/reinstatements"] {
        assert_eq!(status("POST", recovery, "{}"), 403);
    }
    assert_eq!(status("PATCH", "", &tuesday), 200);
    assert_eq!(status("PATCH", "", &monday), 403);

    assert_eq!(status("PUT", "/prices", PRICES), 200);
    assert_eq!(
        status("PUT", "/policy", &format!("{policy}\nhandover = 'none'")),
        200
    );
    assert_eq!(status("PUT", "/prices", &list), 403);
    house.done("PUT", &format!("{event}/prices"), &list);
}

#[test]
fn codes_are_hidden_from_roles_that_cannot_create_them() {
    let mut house = House::start();
    let event = house.event(OURS);
    let [prices, policy] = ["prices", "policy"].map(|file| format!("/v1/events/{event}/{file}"));
    let list =
        format!("{PRICES}rule = {{ id = 'sesame', kind = 'percent', off = 50, codes = 'SESAME' }}");
    house.done("PUT", &prices, &list);
    house.done(
        "PUT",
        &policy,
        "referrals = { code = 'SESAME', partner = 1, percent = 5 }",
    );
    for (role, path, field) in [
        ("scanner", &prices, "file"),
        ("sre", &prices, "file"),
        ("auditor", &policy, "source"),
    ] {
        let (_, key) = house.key(json!({ "role": role, "organiser": OURS }));
        let seen = house.ask(&key, "GET", path, "").json();
        let copy = seen[field].as_str().unwrap();
        assert!(
            copy.contains("percent") && !copy.to_lowercase().contains("sesame"),
            "{copy}"
        );
        let saved = house.ask(house.local.operator_key(), "PUT", path, copy);
        assert!(saved.status == 400 && saved.text().contains("redacted copy"));
    }
    assert_eq!(house.done("GET", &prices, "")["file"], list);
}

#[test]
fn box_office_handles_only_the_orders_in_its_scope() {
    let mut house = House::start();
    for name in ["Kiosk", "Foyer"] {
        house.done("POST", "/v1/partners", &json!({ "name": name }).to_string());
    }
    let id = house.event(OURS);
    house.put_on_sale(id);
    let event = format!("/v1/events/{id}");
    let sellers = "sellers = [{ partner = 1, kind = 'point of sale' }, { partner = 2, kind = 'point of sale' }]";
    house.done("PUT", &format!("{event}/policy"), sellers);
    let lease = r#"{"partner_id": 1, "until": "2099-01-01", "seats": ["0:1-2"]}"#;
    let lease = house.done("POST", &format!("{event}/leases"), lease);
    let lease = lease["lease_id"].as_str().unwrap();

    for (partner, all_orders, handles) in [
        (1, None, true),
        (2, None, false),
        (2, Some(true), true),
        (3, None, true),
        (3, Some(false), false),
    ] {
        let asked = json!({ "role": "box-office", "organiser": OURS, "partner_id": partner, "all_orders": all_orders });
        let (_, key) = house.key(asked.clone());
        let order = id_text(&house.order(best(id, 1)));
        let hold = id_text(&house.hold(best(id, 1)).hold_id);
        until("the index has the order", || {
            house
                .done("GET", "/v1/orders", "")
                .to_string()
                .contains(&order)
                .then_some(())
        });
        for list in [
            "/v1/orders",
            "/v1/orders?partner=1",
            "/v1/reports/orders",
            "/v1/reports/tickets?format=csv",
        ] {
            let seen = house.ask(&key, "GET", list, "");
            assert_eq!(
                (seen.status, seen.text().contains(&order)),
                (200, handles),
                "{list} {asked}"
            );
            assert_eq!(seen.text().contains(lease), partner == 1, "{list} {asked}");
        }
        for (method, tail, body, is_allowed) in [
            ("GET", format!("orders/{order}"), "", handles),
            ("GET", format!("orders/{order}/tickets"), "", handles),
            (
                "POST",
                format!("orders/{order}/tickets/1/reissue"),
                "",
                handles,
            ),
            ("POST", format!("orders/{order}/cancel"), "", handles),
            ("POST", format!("holds/{hold}/release"), "", handles),
            ("GET", format!("orders/{lease}/tickets"), "", partner == 1),
            (
                "POST",
                format!("leases/{lease}/report"),
                r#"{"sold": [1]}"#,
                partner == 1,
            ),
        ] {
            let status = house
                .ask(&key, method, &format!("{event}/{tail}"), body)
                .status;
            assert_eq!(status, if is_allowed { 200 } else { 404 }, "{tail} {asked}");
        }
        let get = |tail| house.ask(&key, "GET", &format!("{event}/{tail}"), "");
        assert_eq!(get("leases").text().contains(lease), partner == 1);
        for tail in ["unusual", "emails", "gate/kit", "gate/updates"] {
            assert_eq!(
                get(tail).status == 200,
                handles && partner != 1,
                "{tail} {asked}"
            );
        }
    }
}

#[test]
fn watch_ends_when_its_event_passes_to_another_organiser() {
    let mut house = House::start();
    let event_id = house.event(OURS);
    let (_, key) =
        house.key(json!({ "role": "partner", "organiser": OURS, "partner_id": house.partner_id }));
    let mut request = tonic::Request::new(pb::WatchSeatsRequest {
        event_id,
        ..Default::default()
    });
    request.set_timeout(super::PATIENCE);
    request
        .metadata_mut()
        .insert("authorization", format!("Bearer {key}").parse().unwrap());
    let mut client = pb::seats_service_client::SeatsServiceClient::new(house.channel.clone());
    let mut watch = house
        .runtime
        .block_on(client.watch_seats(request))
        .unwrap()
        .into_inner();
    let next = || house.runtime.block_on(watch.message()).transpose();
    house.done(
        "PATCH",
        &format!("/v1/events/{event_id}"),
        &json!({ "organiser": OTHERS }).to_string(),
    );
    let end = std::iter::from_fn(next).find_map(Result::err).unwrap();
    assert_eq!(end.code(), tonic::Code::NotFound);
}
