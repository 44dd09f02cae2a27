//! The shop inside a node, its reserved partner, and the parts of the API that let it start without any setup.

use onsale::config::Config;
use proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::HALL;
use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OURS, best, id, moment, now_ms};

#[test]
fn nodes_share_one_key_that_the_first_visit_creates() {
    let local = crate::support::nodes::start(2, Config::default());
    let call = |method, path: &str, body: &str| {
        Asked::by(&local, method, path)
            .body(body)
            .send_to(&local.nodes()[0].http_address)
            .json()
    };
    assert_eq!(call("GET", "/v1/partners", "")["partners"], json!([]));
    for node in local.nodes() {
        let address = until("the node prints its shop", || {
            let log = std::fs::read_to_string(&node.log).ok()?;
            Some(
                log.split_once("onsale: shop: http://")?
                    .1
                    .split_once('\n')?
                    .0
                    .to_owned(),
            )
        });
        until("the shop searches", || {
            (Asked::nobody("GET", "/en/search").send_to(&address).status == 200).then_some(())
        });
    }
    let keys = call("GET", "/v1/keys", "");
    assert_eq!(
        keys["keys"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|key| key["partner_id"] == 60_000)
            .count(),
        1
    );
    assert_eq!(
        call("POST", "/v1/partners", r#"{"name": "First"}"#)["partner_id"],
        1
    );
}

#[test]
fn built_in_sandbox_pays_and_refunds_only_its_own_test_payments() {
    let house = House::start();
    let test = house.event(OURS);
    let real = house.done("POST", "/v1/events?name=Real&dedupe=true", HALL)["event_id"]
        .as_u64()
        .unwrap();
    house.put_on_sale(test);
    house.put_on_sale(real);
    let start = |event_id, provider: &str| {
        let request = pb::StartPaymentRequest {
            event_id,
            idempotency_key: id(),
            hold_id: house.hold(best(event_id, 1)).hold_id,
            provider: provider.into(),
            ..Default::default()
        };
        let started = house.ask_as_shop::<pb::StartPaymentResponse>("start_payment", request);
        started.map(|started| started.payment.unwrap().order_id)
    };
    let finish = |order_id, abandon| {
        let request = pb::FinishTestPaymentRequest {
            event_id: test,
            order_id,
            abandon,
        };
        let finished =
            house.ask_as_shop::<pb::FinishTestPaymentResponse>("finish_test_payment", request);
        finished.map(|finished| finished.payment.unwrap())
    };
    assert!(
        start(real, "Onsale-Test")
            .unwrap_err()
            .message()
            .contains("test mode")
    );
    assert!(finish(start(test, "sandbox").unwrap(), false).is_err());
    assert_eq!(
        finish(start(test, "onsale-test").unwrap(), true)
            .unwrap()
            .state(),
        pb::PaymentState::Over
    );

    let order_id = start(test, "onsale-test").unwrap();
    let paid = finish(order_id.clone(), false).unwrap();
    assert_eq!(paid.state(), pb::PaymentState::Paid);
    assert_eq!(finish(order_id.clone(), false).unwrap(), paid);
    let cancel = pb::CancelOrderRequest {
        event_id: test,
        idempotency_key: id(),
        order_id: order_id.clone(),
    };
    house.as_shop("cancel_order", cancel).unwrap();
    until("the refund is complete", || {
        (finish(order_id.clone(), false).ok()?.refunded == paid.amount).then_some(())
    });
}

#[test]
fn offer_lists_a_season_and_the_only_organiser_brands_the_shop() {
    let house = House::start();
    let [later, earlier, other] =
        [(9, "Winter"), (2, " Winter"), (5, "Summer")].map(|(days, season)| {
            let event = house.event(OURS);
            let change =
                json!({ "season": season, "starts_at": moment(now_ms() + days * 86_400_000) });
            house.done("PATCH", &format!("/v1/events/{event}"), &change.to_string());
            event
        });
    let season = |event_id| {
        let answer = house.ask_as_shop::<pb::GetOfferResponse>(
            "get_offer",
            pb::GetOfferRequest {
                event_id,
                ..Default::default()
            },
        );
        answer.unwrap().offer.unwrap().season_event_ids
    };
    assert_eq!(
        (season(later), season(other)),
        (vec![earlier, later], vec![])
    );

    house.done(
        "PUT",
        &format!("/v1/profile?organiser={OURS}"),
        r#"{"color": "C00", "texts": {"en": {"terms": "No dogs."}}}"#,
    );
    let own = || {
        house
            .ask_as_shop::<pb::GetProfileResponse>("get_profile", pb::GetProfileRequest::default())
            .unwrap()
    };
    assert_eq!([own().color, own().terms], ["#cc0000", "No dogs."]);
    house.event("Circus");
    assert_eq!(own(), pb::GetProfileResponse::default());
}
