//! The shop inside a node, its reserved partner, and the parts of the API that let it start without any setup.

use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use serde_json::json;

use crate::admin::HALL;
use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id, now_ms, rfc3339};

#[test]
fn nodes_share_one_key_that_the_first_visit_creates() {
    let local = crate::support::nodes::start(2, Config::default());
    let call = |method, path: &str, body: &str| {
        ApiCall::new(&local, method, path).body(body).send_to(&local.nodes()[0].http_address).json()
    };
    assert_eq!(call("GET", "/v1/partners", "")["partners"], json!([]));
    for node in local.nodes() {
        let address = until("the node prints its shop", || {
            let log = std::fs::read_to_string(&node.log).ok()?;
            let (_, rest) = log.split_once("onsale: shop: http://")?;
            Some(rest.split_once('\n')?.0.to_owned())
        });
        until("the shop searches", || {
            let response = ApiCall::anonymous("GET", "/en/search").send_to(&address);
            (response.status == 200).then_some(())
        });
    }
    let keys = call("GET", "/v1/keys", "");
    let keys = keys["keys"].as_array().unwrap().iter();
    // Partner 60000 is reserved for the shop, and does not affect the numbering of other partners.
    assert_eq!(keys.filter(|key| key["partner_id"] == 60_000).count(), 1);
    let partner = call("POST", "/v1/partners", r#"{"name": "First"}"#);
    assert_eq!(partner["partner_id"], 1);
}

#[test]
fn built_in_sandbox_pays_and_refunds_only_its_own_test_payments() {
    let node = TestNode::start();
    let test = node.add_event(OPERA);
    let real = node.post("/v1/events?name=Real&dedupe=true", HALL)["event_id"].as_u64().unwrap();
    node.put_on_sale(test);
    node.put_on_sale(real);
    let start = |event_id, provider: &str| {
        let request = pb::StartPaymentRequest {
            event_id,
            idempotency_key: id(),
            hold_id: node.hold(best_hold(event_id, 1)).hold_id,
            provider: provider.into(),
            ..Default::default()
        };
        let started = node.shop_rpc::<pb::StartPaymentResponse>("start_payment", request);
        started.map(|started| started.payment.unwrap().order_id)
    };
    let finish = |order_id, abandon| {
        let request = pb::FinishTestPaymentRequest { event_id: test, order_id, abandon };
        let finished = node.shop_rpc::<pb::FinishTestPaymentResponse>("finish_test_payment", request);
        finished.map(|finished| finished.payment.unwrap())
    };
    // `onsale-test` is the built-in provider, and `sandbox` an external one. The flag of `finish` abandons the payment.
    let error = start(real, "Onsale-Test").unwrap_err();
    assert!(error.message().contains("test mode"));
    assert!(finish(start(test, "sandbox").unwrap(), false).is_err());
    let abandoned = finish(start(test, "onsale-test").unwrap(), true).unwrap();
    assert_eq!(abandoned.state(), pb::PaymentState::Over);

    let order_id = start(test, "onsale-test").unwrap();
    let paid = finish(order_id.clone(), false).unwrap();
    assert_eq!(paid.state(), pb::PaymentState::Paid);
    assert_eq!(finish(order_id.clone(), false).unwrap(), paid);
    let cancel = pb::CancelOrderRequest {
        event_id: test,
        idempotency_key: id(),
        order_id: order_id.clone(),
        ..Default::default()
    };
    node.shop_send("cancel_order", cancel).unwrap();
    until("the refund is complete", || (finish(order_id.clone(), false).ok()?.refunded == paid.amount).then_some(()));
}

#[test]
fn offer_lists_a_season_and_the_only_organiser_brands_the_shop() {
    let node = TestNode::start();
    let [later, earlier, other] = [(9, "Winter"), (2, " Winter"), (5, "Summer")].map(|(days, season)| {
        let event = node.add_event(OPERA);
        let change = json!({ "season": season, "starts_at": rfc3339(now_ms() + days * 86_400_000) });
        node.call_ok("PATCH", &format!("/v1/events/{event}"), &change.to_string());
        event
    });
    let season = |event_id| {
        let response =
            node.shop_rpc::<pb::GetOfferResponse>("get_offer", pb::GetOfferRequest { event_id, ..Default::default() });
        response.unwrap().offer.unwrap().season_event_ids
    };
    assert_eq!((season(later), season(other)), (vec![earlier, later], vec![]));

    node.put(&format!("/v1/profile?organiser={OPERA}"), r#"{"color": "C00", "texts": {"en": {"terms": "No dogs."}}}"#);
    let profile = || node.shop_rpc::<pb::GetProfileResponse>("get_profile", pb::GetProfileRequest::default()).unwrap();
    assert_eq!([profile().color, profile().terms], ["#cc0000", "No dogs."]);
    node.add_event("Circus");
    assert_eq!(profile(), pb::GetProfileResponse::default());
}
