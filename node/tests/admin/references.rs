//! Partners' own references, seat labels and long buyer IDs, through the partner API.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use serde_json::json;

use crate::admin::client::until;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold};
use crate::support::partner::error_reason;

const REFERENCE: &str = "ORD-1042";

fn hold(event_id: u64, quantity: u32) -> pb::PlaceHoldRequest {
    pb::PlaceHoldRequest {
        idempotency_key: Bytes::new(),
        reference: REFERENCE.into(),
        buyer: "cus_NffrFeUfNV2Hib".into(),
        name_seats: true,
        ..best_hold(event_id, quantity)
    }
}

/// Sends a call that must succeed in a session of its own.
fn in_session(node: &TestNode, auth: &str, call: Call) -> pb::SessionDone {
    let calls = vec![pb::SessionCall { call_id: 1, call: Some(call) }];
    let message = pb::SessionRequest { calls, ..Default::default() };
    let mut request = tonic::Request::new(tokio_stream::once(message));
    request.metadata_mut().insert("authorization", auth.parse().unwrap());
    let mut response = node.runtime.block_on(async {
        let stream = SessionServiceClient::new(node.channel.clone()).session(request).await;
        stream.unwrap().into_inner().message().await.unwrap().unwrap()
    });
    match response.results.remove(0).result {
        Some(Outcome::Done(done)) => done,
        other => panic!("{other:?}"),
    }
}

#[test]
fn references_repeat_calls_and_find_only_the_callers_orders() {
    let node = TestNode::start_with(|config| config.sale.archive_after_s = 1);
    let auth = |body: serde_json::Value| {
        format!("Bearer {}", node.post("/v1/keys", &body.to_string())["key"].as_str().unwrap())
    };
    let other = node.post("/v1/partners", r#"{"name": "Reseller"}"#);
    let other = auth(json!({ "role": "partner", "partner_id": other["partner_id"] }));
    let own = auth(json!({ "role": "partner", "partner_id": node.partner_id }));
    let bound = auth(json!({ "role": "partner", "partner_id": node.partner_id, "organiser": CIRCUS }));
    let find = |auth: &str| {
        let request = pb::FindOrdersRequest { reference: REFERENCE.into(), ..Default::default() };
        let found: pb::FindOrdersResponse = node.rpc(Some(auth), "find_orders", request).unwrap();
        Vec::from_iter(found.orders.into_iter().map(|it| {
            let order = it.order.unwrap();
            assert_eq!(order.reference, REFERENCE);
            (it.event_id, order.order_id)
        }))
    };
    let buy = |hold| {
        let request =
            pb::BuyTicketsRequest { hold: Some(hold), payment_reference: "paid".into(), ..Default::default() };
        node.shop_rpc::<pb::BuyTicketsResponse>("buy_tickets", request)
    };
    let [opera, circus] = [OPERA, CIRCUS].map(|organiser| {
        // The usual hall repeats its labels.
        let plan = String::from_utf8(onsale_tools::load::venue::plan("Hall", 1, 100)).unwrap();
        let created = node.post(&format!("/v1/events?name=Aida&test_mode=true&organiser={organiser}"), &plan);
        let event = created["event_id"].as_u64().unwrap();
        node.admit_all(event);
        let prices = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Any = 50 }";
        node.put(&format!("/v1/events/{event}/prices"), prices);
        node.post(&format!("/v1/events/{event}/open"), "");
        event
    });

    let bought = buy(hold(opera, 2)).unwrap();
    assert_eq!(find(&own), [(opera, bought.order_id.clone())]);
    assert_eq!(error_reason(buy(hold(opera, 3))), "KEY_REUSED");

    // The same reference and seats in another event, typed carelessly.
    let mut chosen = hold(circus, 2);
    let labels = bought.labels.iter().map(|it| it.to_lowercase().replace('/', " ")).collect();
    chosen.lines[0].line = Some(pb::hold_line::Line::Seats(pb::ChosenSeats { labels, ..Default::default() }));
    let held = in_session(&node, &own, Call::PlaceHold(chosen.clone()));
    assert_eq!((&held.seats, &held.labels), (&bought.seats, &bought.labels));
    let late = pb::PlaceHoldRequest { reference: "late".into(), ..chosen.clone() };
    let taken = node.shop_send("place_hold", late).unwrap_err();
    assert!(taken.message().contains(&held.labels[0]), "{taken}");
    assert_eq!(node.hold(chosen).hold_id, held.id);
    let confirm = pb::ConfirmHoldRequest {
        event_id: circus,
        reference: REFERENCE.into(),
        hold_id: held.id,
        payment_reference: "paid".into(),
        ..Default::default()
    };
    let order_id = in_session(&node, &own, Call::ConfirmHold(confirm)).id;
    assert_eq!(find(&bound), [(circus, order_id.clone())]);
    assert!(find(&other).is_empty());
    assert_ne!(in_session(&node, &other, Call::PlaceHold(hold(circus, 2))).seats, held.seats);
    let cancel =
        pb::CancelOrderRequest { event_id: circus, reference: REFERENCE.into(), order_id, ..Default::default() };
    for _ in 0..2 {
        node.shop_send("cancel_order", cancel.clone()).unwrap();
    }

    // Calls for an ended hold leave the next hold of its reference alone.
    let cart = |name_seats| pb::PlaceHoldRequest { reference: "cart".into(), name_seats, ..hold(circus, 1) };
    let release = pb::ReleaseHoldRequest {
        event_id: circus,
        reference: "cart".into(),
        hold_id: node.hold(cart(false)).hold_id,
        ..Default::default()
    };
    node.shop_send("release_hold", release.clone()).unwrap();
    let next = node.hold(cart(true));
    assert_ne!(next.hold_id, release.hold_id);
    node.shop_send("release_hold", release).unwrap();
    for name_seats in [false, true] {
        let again = in_session(&node, &own, Call::PlaceHold(cart(name_seats)));
        assert_eq!((&again.id, &again.seats), (&next.hold_id, &next.seats));
    }

    node.post(&format!("/v1/events/{opera}/close"), "");
    until("the event is archived", || {
        let metrics = onsale_tools::local::api::metrics(&node.local.nodes()[0].http_address).ok()?;
        metrics.lines().any(|line| line == "onsale_sale_resting 1").then_some(())
    });
    assert_eq!(find(&own).len(), 2);
    assert_eq!(buy(hold(opera, 2)).unwrap().order_id, bought.order_id);
}
