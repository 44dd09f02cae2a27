//! Orders that are paid on a provider's page, and the feed that tells of them.

use bytes::Bytes;
use domain::command::{Command, PaymentReference};
use domain::ids::OrderId;
use domain::price::Word;
use domain::{ChargeName, Money};
use onsale_engine::providers::{PaymentConfig, ProviderConfig, Providers};
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::session_call::Call as Nested;
use proto::channel::v1::session_result::Result as Outcome;
use proto::channel::v1::*;
use tonic::Status;
use tonic::transport::Channel;
use tonic_types::StatusExt as _;

use super::house::{EVENT, House};
use super::prices::{family, priced, with_prices};
use super::session::Session;
use crate::support::partner::error_reason;

/// Where buyers can pay at a provider.
async fn house() -> House {
    let provider = ProviderConfig {
        name: "sandbox".into(),
        page: "https://pay.example/".into(),
        address: "127.0.0.1:9".into(),
        secret: "a secret of some length".into(),
        ..ProviderConfig::default()
    };
    let payment = PaymentConfig {
        providers: vec![provider],
    };
    let config = onsale_grpc::Config {
        providers: Providers::from(&payment),
        ..onsale_grpc::Config::default()
    };
    with_prices(House::open_with(config, actors::Config::default(), 2, 50).await).await
}

async fn hold(house: &House) -> Bytes {
    let mut sales = SalesServiceClient::new(house.channel.clone());
    let held = sales.place_hold(house.ask(family(house))).await;
    held.expect("holds").into_inner().hold_id
}

fn start(house: &House, hold_id: &Bytes) -> StartPaymentRequest {
    StartPaymentRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        hold_id: hold_id.clone(),
        return_url: "https://shop.example/thanks?order=1&buyer=2".into(),
        options: [("method".to_owned(), "ideal".to_owned())].into(),
        ..StartPaymentRequest::default()
    }
}

async fn stands(house: &House, partner: usize, order_id: &Bytes) -> Result<Payment, Status> {
    let mut payments: PaymentsServiceClient<Channel> =
        PaymentsServiceClient::new(house.channel.clone());
    let ask = GetPaymentRequest {
        event_id: EVENT,
        order_id: order_id.clone(),
    };
    let told = payments.get_payment(house.ask_as(partner, ask)).await;
    told.map(|told| told.into_inner().payment.expect("has one"))
}

/// As a provider's news would.
async fn take_money(house: &House, order_id: &Bytes, name: &str, amount: i64) {
    let order = OrderId(u128::from_be_bytes(
        order_id.as_ref().try_into().expect("an id"),
    ));
    let charge = Command::RecordCharge {
        order,
        charge: Box::new(ChargeName {
            provider: Word::new("sandbox").expect("short"),
            reference: PaymentReference::new(name.as_bytes()).expect("short"),
        }),
        money: Money::new("EUR", amount),
        is_open: false,
    };
    house.tell(charge).await;
}

#[tokio::test]
async fn an_abandoned_payment_leaves_its_hold_to_a_bank_transfer() {
    let house = house().await;
    let mut payments = PaymentsServiceClient::new(house.channel.clone());
    let hold_id = hold(&house).await;
    let card = start(&house, &hold_id);
    let abandon = AbandonPaymentRequest {
        event_id: EVENT,
        order_id: card.idempotency_key.clone(),
    };
    payments
        .start_payment(house.ask(card))
        .await
        .expect("starts");
    let foreign = payments
        .abandon_payment(house.ask_as(1, abandon.clone()))
        .await;
    assert_eq!(error_reason(foreign), "UNKNOWN_PAYMENT");
    let ended = payments
        .abandon_payment(house.ask(abandon))
        .await
        .expect("ends")
        .into_inner();
    assert_eq!(
        ended.payment.expect("has one").state(),
        PaymentState::Closing
    );

    let transfer = || StartPaymentRequest {
        provider: "Bank_Transfer".into(),
        ..start(&house, &hold_id)
    };
    assert_eq!(
        error_reason(payments.start_payment(house.ask(transfer())).await),
        "BANK_TRANSFER_NOT_OFFERED"
    );
    let text = "bank_transfer = { account_holder = 'A', iban = 'GB82WEST12345698765432', pay_within = '1 h' }";
    let policy = prices::policy::read(text, &Default::default(), |_| None)
        .expect("is valid")
        .into();
    house
        .tell(domain::command::Service::SetPolicy { policy }.into())
        .await;
    let started = payments
        .start_payment(house.ask(transfer()))
        .await
        .expect("starts")
        .into_inner();
    let started = started.payment.expect("has one");
    assert_eq!(started.state(), PaymentState::Processing);
    assert_eq!(started.pay_until_ms, started.started_at_ms + 3_600_000);
    assert_eq!(
        started.transfer.expect("has instructions").iban,
        "GB82WEST12345698765432"
    );
}

#[tokio::test]
async fn a_hold_waits_for_its_money_and_becomes_an_order() {
    let house = house().await;
    let mut payments = PaymentsServiceClient::new(house.channel.clone());
    let hold_id = hold(&house).await;
    let ask = start(&house, &hold_id);
    let begun = payments.start_payment(house.ask(ask.clone())).await;
    let begun = begun
        .expect("begins")
        .into_inner()
        .payment
        .expect("has one");
    assert_eq!(
        (begun.state(), begun.amount),
        (PaymentState::Awaiting, 14_600)
    );
    assert!(
        begun
            .url
            .starts_with("https://pay.example/pay?payment=4711-"),
        "{}",
        begun.url
    );
    assert!(
        begun.url.contains("thanks%3Forder%3D1%26buyer%3D2"),
        "{}",
        begun.url
    );
    let again = payments
        .start_payment(house.ask(ask))
        .await
        .expect("is the same");
    assert_eq!(again.into_inner().payment, Some(begun.clone()));

    let mut sales = SalesServiceClient::new(house.channel.clone());
    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        hold_id: hold_id.clone(),
        order_id: Bytes::new(),
        payment_reference: "paid elsewhere".into(),
    };
    let refused = sales.confirm_hold(house.ask(confirm)).await;
    assert_eq!(error_reason(refused), "PAYMENT_OPEN");
    assert_eq!(
        error_reason(stands(&house, 1, &begun.order_id).await),
        "UNKNOWN_PAYMENT"
    );

    take_money(&house, &begun.order_id, "ch_1", 14_600).await;
    take_money(&house, &begun.order_id, "ch_1", 14_600).await;
    let paid = stands(&house, 0, &begun.order_id).await.expect("theirs");
    assert_eq!((paid.state(), paid.refund_due), (PaymentState::Paid, 0));

    let cancel = CancelOrderRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        order_id: begun.order_id.clone(),
    };
    sales.cancel_order(house.ask(cancel)).await.expect("theirs");
    let over = stands(&house, 0, &begun.order_id).await.expect("theirs");
    assert_eq!(
        (over.state(), over.refund_due),
        (PaymentState::Over, 14_600)
    );
}

/// Whoever let seats go does not get them back by paying on a page that was left open.
#[tokio::test]
async fn a_hold_that_was_released_is_not_paid_any_more() {
    let house = house().await;
    let mut payments = PaymentsServiceClient::new(house.channel.clone());
    let hold_id = hold(&house).await;
    let begun = payments
        .start_payment(house.ask(start(&house, &hold_id)))
        .await;
    let begun = begun.expect("begins").into_inner().payment;
    let order_id = begun.expect("has one").order_id;
    let release = ReleaseHoldRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        hold_id,
    };
    let mut sales = SalesServiceClient::new(house.channel.clone());
    sales
        .release_hold(house.ask(release))
        .await
        .expect("theirs");
    // Nobody knows yet whether the buyer has paid.
    let closing = stands(&house, 0, &order_id).await.expect("theirs");
    assert_eq!(closing.state(), PaymentState::Closing);
    take_money(&house, &order_id, "ch_1", 14_600).await;
    let over = stands(&house, 0, &order_id).await.expect("theirs");
    assert_eq!(
        (over.state(), over.refund_due),
        (PaymentState::Over, 14_600)
    );
}

/// A large partner begins payments many at a time, and is told the same as with a call of its own.
#[tokio::test]
async fn payments_begin_over_a_session_too() {
    let house = house().await;
    let hold_id = hold(&house).await;
    let ask = start(&house, &hold_id);
    let call = |call_id, request: &StartPaymentRequest| SessionCall {
        call_id,
        call: Some(Nested::StartPayment(request.clone())),
    };
    let elsewhere = StartPaymentRequest {
        provider: "bank".into(),
        ..ask.clone()
    };
    let of_nothing = StartPaymentRequest {
        hold_id: house.key(),
        idempotency_key: house.key(),
        ..ask.clone()
    };
    let mut session = Session::open(&house).await;
    let personal = StartPaymentRequest {
        contact: Some(Box::default()),
        ..ask.clone()
    };
    let calls = vec![
        call(1, &ask),
        call(2, &elsewhere),
        call(3, &of_nothing),
        call(4, &personal),
    ];
    session.send(calls, vec![]).await;
    let (_, mut told) = session.receive(0, 4).await;
    told.sort_by_key(|told| told.call_id);
    assert!(
        matches!(&told[3].result, Some(Outcome::Failed(failed)) if failed.detail.contains("unary"))
    );
    let Some(Outcome::Payment(begun)) = &told[0].result else {
        panic!("{told:?}");
    };
    let Some(Outcome::Failed(failed)) = &told[1].result else {
        panic!("{told:?}");
    };
    assert!(
        failed.detail.contains("configured providers: sandbox"),
        "{failed:?}"
    );
    let Some(Outcome::Rejected(rejected)) = &told[2].result else {
        panic!("{told:?}");
    };
    assert_eq!(rejected.reason(), RejectionReason::UnknownHold);

    let mut payments = PaymentsServiceClient::new(house.channel.clone());
    let again = payments.start_payment(house.ask(ask)).await;
    let again = again.expect("is the same").into_inner();
    assert_eq!(begun.payment, again.payment);
    assert!(!again.payment.expect("has one").url.is_empty());
}

#[tokio::test]
async fn a_node_without_providers_says_so() {
    let house = priced().await;
    let mut payments = PaymentsServiceClient::new(house.channel.clone());
    let hold_id = hold(&house).await;
    let refused = payments
        .start_payment(house.ask(start(&house, &hold_id)))
        .await;
    let status = refused.expect_err("there are none");
    let details = status.get_details_bad_request().expect("names the field");
    assert_eq!(details.field_violations[0].field, "provider");
    assert!(
        details.field_violations[0]
            .description
            .contains("[[payment.providers]]")
    );
}

#[tokio::test]
async fn whoever_follows_orders_hears_of_each_and_of_each_change() {
    let house = house().await;
    let mut sales = SalesServiceClient::new(house.channel.clone());
    let mut orders = Vec::new();
    for partner in [0, 1, 0] {
        let held = sales
            .place_hold(house.ask_as(partner, family(&house)))
            .await;
        let confirm = ConfirmHoldRequest {
            event_id: EVENT,
            idempotency_key: house.key(),
            hold_id: held.expect("holds").into_inner().hold_id,
            order_id: Bytes::new(),
            payment_reference: "paid".into(),
        };
        let order = sales.confirm_hold(house.ask_as(partner, confirm)).await;
        orders.push(order.expect("pays").into_inner().order_id);
    }
    let follow = |position: &str| WatchOrdersRequest {
        event_id: EVENT,
        position: position.to_owned(),
        heartbeats: false,
    };
    let mut feed = sales
        .watch_orders(house.ask(follow("")))
        .await
        .expect("begins")
        .into_inner();
    let first = feed.message().await.expect("goes on").expect("is told");
    let told: Vec<&Bytes> = first.orders.iter().map(|order| &order.order_id).collect();
    assert_eq!(told, [&orders[0], &orders[2]]);
    assert!(first.orders[0].price.is_some());

    let cancel = CancelOrderRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        order_id: orders[0].clone(),
    };
    sales.cancel_order(house.ask(cancel)).await.expect("theirs");
    let second = feed.message().await.expect("goes on").expect("is told");
    assert_eq!(second.orders.len(), 1);
    assert_eq!(second.orders[0].state(), OrderState::Cancelled);

    // Whoever was away goes on where they were.
    let mut later = sales
        .watch_orders(house.ask(follow(&first.position)))
        .await
        .expect("begins")
        .into_inner();
    let missed = later.message().await.expect("goes on").expect("is told");
    assert_eq!(missed, second);
    let mut with_heartbeats = follow(&first.position);
    with_heartbeats.heartbeats = true;
    let job = sales.watch_orders(house.ask(with_heartbeats)).await;
    let backlog = job.unwrap().into_inner().message().await.unwrap().unwrap();
    assert_eq!(backlog.orders, missed.orders);
    assert!(backlog.caught_up && !missed.caught_up);
    for position in ["soon", "1.0.0.0"] {
        let wrong = sales.watch_orders(house.ask(follow(position))).await;
        let refused = wrong.expect_err("is not this event's");
        assert_eq!(refused.code(), tonic::Code::InvalidArgument);
    }
}
