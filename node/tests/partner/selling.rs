//! Tests holds, orders and the catalogue through unary calls.
//!
//! `TestNode::open(rows, standing)` sells one event with rows of ten seats and some standing places. `auth` calls as
//! the first partner, and `auth_as(1, …)` as another.

use bytes::Bytes;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::hold_line::Line;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::*;
use prost::Message as _;
use tonic::Code;
use tonic_types::StatusExt as _;

use super::fixture::{EVENT, NOW_MS, TestNode};
use crate::support::partner::{error_reason, status_reason};

/// Requests the best available seats.
pub fn best(quantity: u32) -> Vec<HoldLine> {
    let best = BestAvailable { quantity, ..BestAvailable::default() };
    vec![HoldLine { line: Some(Line::BestAvailable(best)), ..Default::default() }]
}

pub fn new_hold(node: &TestNode, lines: Vec<HoldLine>) -> PlaceHoldRequest {
    PlaceHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        buyer: Bytes::from_static(b"buyer 1"),
        ttl_s: 60,
        lines,
        ..Default::default()
    }
}

#[tokio::test]
async fn partitioned_leader_is_unavailable_instead_of_denying_an_order() {
    let node = TestNode::open(2, 50).await;
    node.partition();
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let order = GetOrderRequest { event_id: EVENT, order_id: node.key(), name_seats: false };
    let refused = sales.get_order(node.auth(order)).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unavailable);
    let hold = GetHoldRequest { event_id: EVENT, hold_id: node.key(), name_seats: false };
    let refused = sales.get_hold(node.auth(hold)).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unavailable);
}

#[tokio::test]
async fn a_buyer_takes_a_ticket_out_of_the_basket() {
    let node = TestNode::open(2, 50).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let held = sales.place_hold(node.auth(new_hold(&node, best(4)))).await;
    let held = held.unwrap().into_inner();
    let seat = |section, first| ReleaseSeatsRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: held.hold_id.clone(),
        seats: vec![SeatRun { section, first, count: 1 }],
        ..Default::default()
    };
    let SeatRun { section, first, .. } = held.seats[0];
    let freed = sales.release_seats(node.auth(seat(section, first))).await;
    let freed = freed.unwrap().into_inner().seats;
    assert_eq!(freed, seat(section, first).seats);
    let hold = GetHoldRequest { event_id: EVENT, hold_id: held.hold_id.clone(), name_seats: false };
    let rest = sales.get_hold(node.auth(hold)).await.unwrap();
    let rest = rest.into_inner();
    assert_eq!(rest.deadline_ms, held.deadline_ms);
    assert_eq!(rest.seats.iter().map(|run| run.count).sum::<u32>(), 3);
    let repeat = sales.release_seats(node.auth(seat(section, first))).await;
    assert_eq!(error_reason(repeat), "SEAT_NOT_HELD");
}

#[tokio::test]
async fn hold_becomes_an_order_and_cancelling_it_frees_the_seats() {
    let node = TestNode::open(2, 50).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = new_hold(&node, best(4));
    let response = sales.place_hold(node.auth(request.clone())).await;
    let held = response.unwrap().into_inner();
    assert_eq!(held.hold_id, request.idempotency_key);
    assert_eq!(held.deadline_ms, NOW_MS + 60_000);
    assert_eq!(held.seats.iter().map(|run| run.count).sum::<u32>(), 4);

    // A retry gets the first answer.
    let response = sales.place_hold(node.auth(request)).await;
    let retry = response.unwrap().into_inner();
    assert_eq!((retry.hold_id, retry.seats, retry.revision), (held.hold_id.clone(), held.seats.clone(), held.revision));

    // Only the partner that placed the hold can read it.
    let hold = GetHoldRequest { event_id: EVENT, hold_id: held.hold_id.clone(), name_seats: false };
    let response = sales.get_hold(node.auth(hold.clone())).await;
    let stored = response.unwrap().into_inner();
    assert_eq!(stored.deadline_ms, held.deadline_ms);
    assert_eq!(stored.seats, held.seats);
    let foreign = sales.get_hold(node.auth_as(1, hold)).await.unwrap_err();
    assert_eq!(foreign.code(), Code::PermissionDenied);

    let extended = sales
        .extend_hold(node.auth(ExtendHoldRequest {
            event_id: EVENT,
            idempotency_key: node.key(),
            hold_id: held.hold_id.clone(),
            ttl_s: 120,
            ..Default::default()
        }))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(extended.deadline_ms, NOW_MS + 120_000);

    // Confirming the hold creates a paid order with the same seats.
    let confirmed = sales
        .confirm_hold(node.auth(ConfirmHoldRequest {
            event_id: EVENT,
            idempotency_key: node.key(),
            hold_id: held.hold_id.clone(),
            order_id: node.key(),
            payment_reference: "pay-1".into(),
            ..Default::default()
        }))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(confirmed.seats, held.seats);
    let order = GetOrderRequest { event_id: EVENT, order_id: confirmed.order_id.clone(), name_seats: true };
    let response = sales.get_order(node.auth(order.clone())).await;
    let stored = response.unwrap().into_inner();
    assert_eq!(stored.state(), OrderState::Paid);
    assert_eq!(stored.payment_reference, "pay-1");
    let held: u32 = stored.seats.iter().map(|run| run.count).sum();
    let named: u32 = stored.names.iter().map(|seats| seats.count).sum();
    assert_eq!(named, held);
    assert_eq!(stored.names[0].section, "Section 0");

    // Cancelling the order makes all 70 places available again.
    sales
        .cancel_order(node.auth(CancelOrderRequest {
            event_id: EVENT,
            idempotency_key: node.key(),
            order_id: confirmed.order_id,
            ..Default::default()
        }))
        .await
        .unwrap();
    let response = sales.get_order(node.auth(order)).await;
    let stored = response.unwrap().into_inner();
    assert_eq!(stored.state(), OrderState::Cancelled);
    let event = CatalogueServiceClient::new(node.channel.clone())
        .get_event(node.auth(GetEventRequest { event_id: EVENT }))
        .await
        .unwrap()
        .into_inner()
        .event
        .unwrap();
    assert_eq!(event.phase(), EventPhase::Open);
    let seats = event.seats.unwrap();
    assert_eq!((seats.total, seats.free, seats.held, seats.sold), (70, 70, 0, 0));
}

#[tokio::test]
async fn ended_hold_reports_how_it_ended() {
    let node = TestNode::open(2, 50).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut holds = Vec::new();
    for _ in 0..3 {
        let placed = sales.place_hold(node.auth(new_hold(&node, best(1)))).await;
        holds.push(placed.unwrap().into_inner().hold_id);
    }
    let [released, confirmed, unknown] = [&holds[0], &holds[1], &node.key()].map(Bytes::clone);
    let release = ReleaseHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: released.clone(),
        ..Default::default()
    };
    sales.release_hold(node.auth(release)).await.unwrap();
    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: confirmed.clone(),
        order_id: node.key(),
        payment_reference: "pay-1".into(),
        ..Default::default()
    };
    let order = confirm.order_id.clone();
    let sold = sales.confirm_hold(node.auth(confirm)).await;
    sold.unwrap();

    let mut get_error = async |partner: usize, hold_id: Bytes| {
        let request = GetHoldRequest { event_id: EVENT, hold_id, name_seats: false };
        let refused = sales.get_hold(node.auth_as(partner, request)).await;
        let refused = refused.unwrap_err();
        let info = refused.get_details_error_info().unwrap();
        let order = info.metadata.get("order_id").cloned();
        (refused.code(), info.reason, order)
    };
    let error = get_error(0, released).await;
    assert_eq!(error, (Code::FailedPrecondition, "HOLD_RELEASED".into(), None));
    let order = uuid::Uuid::from_slice(&order).unwrap().to_string();
    let (_, reason, order_id) = get_error(0, confirmed.clone()).await;
    assert_eq!((reason, order_id), ("HOLD_CONFIRMED".into(), Some(order)));
    let (code, _, order_id) = get_error(1, confirmed).await;
    assert_eq!((code, order_id), (Code::PermissionDenied, None));
    let error = get_error(0, unknown).await;
    assert_eq!(error, (Code::NotFound, "UNKNOWN_HOLD".into(), None));
}

#[tokio::test]
async fn rejections_include_details() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = new_hold(&node, best(10));
    sales.place_hold(node.auth(request.clone())).await.unwrap();
    let status = sales.place_hold(node.auth(new_hold(&node, best(2)))).await.unwrap_err();
    let details = status.get_error_details();
    let info = details.error_info().expect("has ErrorInfo");
    assert_eq!(info.domain, "onsale.dev");
    assert_eq!(info.metadata["retry"], "later");
    assert!(details.retry_info().is_some());

    let mut other = request.clone();
    other.ttl_s += 1;
    let status = sales.place_hold(node.auth(other)).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
    assert_eq!(status_reason(&status), "KEY_REUSED");

    let foreign = ReleaseHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: request.idempotency_key,
        ..Default::default()
    };
    let status = sales.release_hold(node.auth_as(1, foreign)).await.unwrap_err();
    assert_eq!(status.code(), Code::PermissionDenied);
}

#[tokio::test]
async fn catalogue_supports_pagination_and_etags() {
    let node = TestNode::open(1, 5).await;
    let mut catalogue = CatalogueServiceClient::new(node.channel.clone());
    let list = |page_size, page_token: &str| ListEventsRequest {
        page_size,
        page_token: page_token.into(),
        ..Default::default()
    };
    let page = catalogue.list_events(node.auth(list(0, ""))).await.unwrap().into_inner();
    assert_eq!(page.events.len(), 1);
    assert_eq!(page.events[0].event_id, EVENT);
    assert_eq!(page.next_page_token, "");
    for (size, token) in [(1001, ""), (1, "not a token")] {
        let status = catalogue.list_events(node.auth(list(size, token))).await.unwrap_err();
        assert_eq!(status.code(), Code::InvalidArgument);
    }
    let map = |if_none_match: String| GetSeatMapRequest { event_id: EVENT, if_none_match, ..Default::default() };
    let first = catalogue.get_seat_map(node.auth(map(String::new()))).await.unwrap().into_inner();
    let layout = SeatMap::decode(first.seat_map.unwrap()).unwrap();
    assert_eq!(layout.name, "The Bowl");
    let second = catalogue.get_seat_map(node.auth(map(first.etag.clone()))).await.unwrap().into_inner();
    assert_eq!((second.etag, second.seat_map), (first.etag.clone(), None));

    // Each page of a seat map lists all sections, with some of their rows.
    let mut page = map(String::new());
    page.page_bytes = 64 << 10;
    let mut rows = 0;
    loop {
        let response = catalogue.get_seat_map(node.auth(page.clone())).await;
        let response = response.unwrap().into_inner();
        let part = SeatMap::decode(response.seat_map.unwrap()).unwrap();
        assert_eq!(part.sections.len(), layout.sections.len());
        rows += part.sections.iter().map(|it| it.rows.len()).sum::<usize>();
        if response.next_page_token.is_empty() {
            break;
        }
        page.page_token = response.next_page_token;
    }
    let first_page = format!("{}.0.0", first.etag);
    let row_counts = layout.sections.iter().map(|section| section.rows.len());
    assert_eq!(rows, row_counts.sum::<usize>());
    // Refused: a tiny page, a token of another layout, and a token without a page size.
    for (page_bytes, page_token) in [(1, ""), (1 << 20, "another layout.0.0"), (0, &*first_page)] {
        let mut wrong = map(String::new());
        (wrong.page_bytes, wrong.page_token) = (page_bytes, page_token.to_owned());
        let status = catalogue.get_seat_map(node.auth(wrong)).await.unwrap_err();
        assert_eq!(status.code(), Code::InvalidArgument, "{page_bytes} {page_token}");
    }
}

#[tokio::test]
async fn call_waits_for_a_new_leader() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    node.set_leader(false).await;
    let call = sales.place_hold(node.auth(new_hold(&node, best(1))));
    let election = async {
        tokio::time::sleep(std::time::Duration::from_millis(60)).await;
        node.set_leader(true).await;
    };
    let (held, ()) = tokio::join!(call, election);
    held.expect("the call succeeds once there is a leader");
}
