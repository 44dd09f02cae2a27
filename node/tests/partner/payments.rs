//! Tests orders that are paid on a provider's page, and the `WatchOrders` feed.
//!
//! Each hold is the `family_hold` basket, which costs 146.00. Partner 0 is the default caller, and partner 1 another shop. A
//! payment is `Closing` while its outcome is unknown, and `Over` once it has ended without a valid order.

use bytes::Bytes;
use onsale_api::privacy::{Criterion, Field};
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, Money};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::Command;
use onsale_engine::privacy_search::Search;
use onsale_engine::providers::{PaymentConfig, ProviderConfig, Providers};
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_call::Call as Nested;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::*;
use tonic::Status;
use tonic_types::StatusExt as _;

use super::fixture::{EVENT, TestNode};
use super::prices::{family_hold, priced_node, with_prices};
use super::session::Session;
use crate::support::partner::error_reason;

/// Starts a node with a price list and a payment provider.
async fn start_node() -> TestNode {
    let provider = ProviderConfig {
        name: "sandbox".into(),
        page: "https://pay.example/".into(),
        address: "127.0.0.1:9".into(),
        secret: "a secret of some length".into(),
        ..ProviderConfig::default()
    };
    let payment = PaymentConfig { providers: vec![provider], ..PaymentConfig::default() };
    let config = onsale_grpc::Config { providers: Providers::from(&payment), ..onsale_grpc::Config::default() };
    with_prices(TestNode::open_with(config, onsale_actors::Config::default(), 2, 50).await).await
}

async fn hold(node: &TestNode) -> Bytes {
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let held = sales.place_hold(node.auth(family_hold(node))).await;
    held.unwrap().into_inner().hold_id
}

fn start_request(node: &TestNode, hold_id: &Bytes) -> StartPaymentRequest {
    StartPaymentRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: hold_id.clone(),
        return_url: "https://shop.example/thanks?order=1&buyer=2".into(),
        options: [("method".to_owned(), "ideal".to_owned())].into(),
        ..StartPaymentRequest::default()
    }
}

async fn get_payment(node: &TestNode, partner: usize, order_id: &Bytes) -> Result<Payment, Status> {
    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    let request = GetPaymentRequest { event_id: EVENT, order_id: order_id.clone() };
    let response = payments.get_payment(node.auth_as(partner, request)).await;
    response.map(|response| response.into_inner().payment.unwrap())
}

/// Records a charge, as a provider's webhook would.
async fn record_charge(node: &TestNode, order_id: &Bytes, reference: &str, amount: i64) {
    let order = OrderId(u128::from_be_bytes(order_id.as_ref().try_into().unwrap()));
    let charge = Command::RecordCharge {
        order,
        charge: Box::new(ChargeName {
            provider: ShortString::new("sandbox").unwrap(),
            reference: PaymentReference::new(reference.as_bytes()).unwrap(),
        }),
        money: Money::new("EUR", amount),
        is_open: false,
    };
    node.apply(charge).await;
}

#[tokio::test]
async fn hold_can_be_paid_by_bank_transfer_after_an_abandoned_payment() {
    let node = start_node().await;
    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    let hold_id = hold(&node).await;
    let card = start_request(&node, &hold_id);
    let abandon = AbandonPaymentRequest { event_id: EVENT, order_id: card.idempotency_key.clone() };
    payments.start_payment(node.auth(card)).await.unwrap();
    let by_other_partner = payments.abandon_payment(node.auth_as(1, abandon.clone()));
    assert_eq!(error_reason(by_other_partner.await), "UNKNOWN_PAYMENT");
    let ended = payments.abandon_payment(node.auth(abandon)).await;
    let ended = ended.unwrap().into_inner();
    assert_eq!(ended.payment.unwrap().state(), PaymentState::Closing);

    let transfer = || StartPaymentRequest { provider: "Bank_Transfer".into(), ..start_request(&node, &hold_id) };
    assert_eq!(error_reason(payments.start_payment(node.auth(transfer())).await), "BANK_TRANSFER_NOT_OFFERED");
    let text = "bank_transfer = { account_holder = 'A', iban = 'GB82WEST12345698765432', pay_within = '1 h' }";
    let policy = onsale_prices::policy::read(text, &Default::default(), &[], |_| None).unwrap().0.into();
    node.apply(onsale_domain::command::Service::SetPolicy { policy }.into()).await;
    let started = payments.start_payment(node.auth(transfer())).await;
    let started = started.unwrap().into_inner().payment.unwrap();
    assert_eq!(started.state(), PaymentState::Processing);
    assert_eq!(started.pay_until_ms, started.started_at_ms + 3_600_000);
    assert_eq!(started.transfer.unwrap().iban, "GB82WEST12345698765432");
}

#[tokio::test]
async fn erasure_reaches_an_order_that_is_paid_after_its_search() {
    let (node, directory) = (&start_node().await, tempfile::tempdir().unwrap());
    let router = node.add_master_key(directory.path());
    let contact = Contact { mail: "ada@example.org".into(), ..Default::default() };
    let ada = Criterion::Text(Field::Mail, contact.mail.clone());
    let request = StartPaymentRequest { contact: Some(contact.into()), ..start_request(node, &hold(node).await) };
    let started = PaymentsServiceClient::new(node.channel.clone()).start_payment(node.auth(request)).await;
    let order_id = started.unwrap().into_inner().payment.unwrap().order_id;
    let deadline = tokio::time::Instant::now() + std::time::Duration::from_secs(60);
    let search = Search::new(router.clone(), |_| true, None, deadline);
    let findings = search.find(&ada).await.unwrap();
    assert_eq!(findings.entries().len(), 1);

    record_charge(node, &order_id, "ch_1", 14_600).await;
    let erased = findings.erase(router, |commands| async move {
        for (_, command) in commands {
            node.apply(command.into()).await;
        }
        Ok::<_, ()>(Vec::new())
    });
    erased.await.unwrap();
    assert_eq!(search.find(&ada).await.unwrap().entries().len(), 0);
}

#[tokio::test]
async fn hold_becomes_an_order_when_its_charge_arrives() {
    let node = start_node().await;
    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    let hold_id = hold(&node).await;
    let request = start_request(&node, &hold_id);
    let started = payments.start_payment(node.auth(request.clone())).await;
    let started = started.unwrap().into_inner().payment.unwrap();
    assert_eq!(started.state(), PaymentState::Awaiting);
    assert_eq!(started.amount, 14_600);
    let url = &started.url;
    let page = "https://pay.example/pay?payment=4711-";
    assert!(url.starts_with(page), "{url}");
    assert!(url.contains("thanks%3Forder%3D1%26buyer%3D2"), "{url}");
    let retry = payments.start_payment(node.auth(request)).await.unwrap();
    assert_eq!(retry.into_inner().payment, Some(started.clone()));

    let mut sales = SalesServiceClient::new(node.channel.clone());
    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: hold_id.clone(),
        order_id: Bytes::new(),
        payment_reference: "paid elsewhere".into(),
        ..Default::default()
    };
    let refused = sales.confirm_hold(node.auth(confirm)).await;
    assert_eq!(error_reason(refused), "PAYMENT_OPEN");
    assert_eq!(error_reason(get_payment(&node, 1, &started.order_id).await), "UNKNOWN_PAYMENT");

    // A repeated webhook is not a second charge.
    record_charge(&node, &started.order_id, "ch_1", 14_600).await;
    record_charge(&node, &started.order_id, "ch_1", 14_600).await;
    let paid = get_payment(&node, 0, &started.order_id).await.unwrap();
    assert_eq!((paid.state(), paid.refund_due), (PaymentState::Paid, 0));

    let cancel = CancelOrderRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        order_id: started.order_id.clone(),
        ..Default::default()
    };
    sales.cancel_order(node.auth(cancel)).await.unwrap();
    let ended = get_payment(&node, 0, &started.order_id).await.unwrap();
    assert_eq!(ended.state(), PaymentState::Over);
    assert_eq!(ended.refund_due, 14_600);
}

/// A buyer who released seats does not get them back by paying on a page that was left open.
#[tokio::test]
async fn charge_for_a_released_hold_is_refunded() {
    let node = start_node().await;
    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    let hold_id = hold(&node).await;
    let started = payments.start_payment(node.auth(start_request(&node, &hold_id))).await;
    let started = started.unwrap().into_inner().payment;
    let order_id = started.unwrap().order_id;
    let release = ReleaseHoldRequest { event_id: EVENT, idempotency_key: node.key(), hold_id, ..Default::default() };
    let mut sales = SalesServiceClient::new(node.channel.clone());
    sales.release_hold(node.auth(release)).await.unwrap();
    // It is not yet known whether the buyer has paid.
    let closing = get_payment(&node, 0, &order_id).await.unwrap();
    assert_eq!(closing.state(), PaymentState::Closing);
    record_charge(&node, &order_id, "ch_1", 14_600).await;
    let ended = get_payment(&node, 0, &order_id).await.unwrap();
    assert_eq!(ended.state(), PaymentState::Over);
    assert_eq!(ended.refund_due, 14_600);
}

/// A large partner starts many payments at once, and gets the same results as from unary calls.
#[tokio::test]
async fn payments_can_start_in_a_session() {
    let node = start_node().await;
    let hold_id = hold(&node).await;
    let request = start_request(&node, &hold_id);
    let call = |call_id, request: &StartPaymentRequest| SessionCall {
        call_id,
        call: Some(Nested::StartPayment(request.clone())),
    };
    let unknown_provider = StartPaymentRequest { provider: "bank".into(), ..request.clone() };
    let unknown_hold = StartPaymentRequest { hold_id: node.key(), idempotency_key: node.key(), ..request.clone() };
    let mut session = Session::open(&node).await;
    let with_contact = StartPaymentRequest { contact: Some(Box::default()), ..request.clone() };
    let calls = vec![call(1, &request), call(2, &unknown_provider), call(3, &unknown_hold), call(4, &with_contact)];
    session.send(calls, vec![]).await;
    let (_, mut results) = session.receive(0, 4).await;
    results.sort_by_key(|result| result.call_id);
    assert!(matches!(&results[3].result, Some(Outcome::Failed(failed)) if failed.detail.contains("unary")));
    let Some(Outcome::Payment(started)) = &results[0].result else {
        panic!("{results:?}");
    };
    let Some(Outcome::Failed(failed)) = &results[1].result else {
        panic!("{results:?}");
    };
    assert!(failed.detail.contains("configured providers: sandbox"), "{failed:?}");
    let Some(Outcome::Rejected(rejected)) = &results[2].result else {
        panic!("{results:?}");
    };
    assert_eq!(rejected.reason(), RejectionReason::UnknownHold);

    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    let retry = payments.start_payment(node.auth(request)).await;
    let retry = retry.unwrap().into_inner();
    assert_eq!(started.payment, retry.payment);
    assert!(!retry.payment.unwrap().url.is_empty());
}

#[tokio::test]
async fn node_without_providers_names_the_missing_setting() {
    let node = priced_node().await;
    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    let hold_id = hold(&node).await;
    let refused = payments.start_payment(node.auth(start_request(&node, &hold_id))).await;
    let status = refused.unwrap_err();
    let details = status.get_details_bad_request().unwrap();
    let violation = &details.field_violations[0];
    assert_eq!(violation.field, "provider");
    assert!(violation.description.contains("[[payment.providers]]"));
}

#[tokio::test]
async fn order_feed_reports_a_partners_own_orders_and_their_changes() {
    let node = start_node().await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut orders = Vec::new();
    for partner in [0, 1, 0] {
        let held = sales.place_hold(node.auth_as(partner, family_hold(&node))).await;
        let confirm = ConfirmHoldRequest {
            event_id: EVENT,
            idempotency_key: node.key(),
            hold_id: held.unwrap().into_inner().hold_id,
            order_id: Bytes::new(),
            payment_reference: "paid".into(),
            ..Default::default()
        };
        let order = sales.confirm_hold(node.auth_as(partner, confirm)).await;
        orders.push(order.unwrap().into_inner().order_id);
    }
    let follow =
        |position: &str| WatchOrdersRequest { event_id: EVENT, position: position.to_owned(), heartbeats: false };
    let feed = sales.watch_orders(node.auth(follow(""))).await;
    let mut feed = feed.unwrap().into_inner();
    let first = feed.message().await.unwrap().unwrap();
    let ids: Vec<&Bytes> = first.orders.iter().map(|order| &order.order_id).collect();
    assert_eq!(ids, [&orders[0], &orders[2]]);
    assert!(first.orders[0].price.is_some());

    let cancel = CancelOrderRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        order_id: orders[0].clone(),
        ..Default::default()
    };
    sales.cancel_order(node.auth(cancel)).await.unwrap();
    let second = feed.message().await.unwrap().unwrap();
    assert_eq!(second.orders.len(), 1);
    assert_eq!(second.orders[0].state(), OrderState::Cancelled);

    // A client that reconnects resumes from its last position.
    let resumed = sales.watch_orders(node.auth(follow(&first.position))).await;
    let mut resumed = resumed.unwrap().into_inner();
    let missed = resumed.message().await.unwrap().unwrap();
    assert_eq!(missed, second);
    let mut with_heartbeats = follow(&first.position);
    with_heartbeats.heartbeats = true;
    let stream = sales.watch_orders(node.auth(with_heartbeats)).await;
    let mut stream = stream.unwrap().into_inner();
    let backlog = stream.message().await.unwrap().unwrap();
    assert_eq!(backlog.orders, missed.orders);
    assert!(backlog.caught_up && !missed.caught_up);
    for position in ["soon", "1.0.0.0"] {
        let wrong = sales.watch_orders(node.auth(follow(position))).await;
        let refused = wrong.unwrap_err();
        assert_eq!(refused.code(), tonic::Code::InvalidArgument);
    }
}
