//! Tests the tickets of paid orders: their codes, reissuing, and who may read them.
//!
//! Partner 0 buys the `family_hold` basket: two adults and a child. A *place* is a ticket's position in its order, so ticket
//! "1-3" is place 3 of order 1. `draw` requests each code as an SVG image.

use bytes::Bytes;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::tickets_service_client::TicketsServiceClient;
use onsale_proto::channel::v1::*;
use tonic::Status;
use tonic::transport::Channel;

use super::fixture::{EVENT, TestNode};
use super::prices::{family_hold, priced_node};
use crate::support::partner::error_reason;

async fn pay(node: &TestNode) -> Bytes {
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let held = sales.place_hold(node.auth(family_hold(node))).await;
    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: held.unwrap().into_inner().hold_id,
        order_id: Bytes::new(),
        payment_reference: "paid".into(),
        ..Default::default()
    };
    let order = sales.confirm_hold(node.auth(confirm)).await;
    order.unwrap().into_inner().order_id
}

async fn tickets(
    node: &TestNode,
    partner: usize,
    client: &mut TicketsServiceClient<Channel>,
    order_id: &Bytes,
) -> Result<Vec<Ticket>, Status> {
    let request = GetTicketsRequest { event_id: EVENT, order_id: order_id.clone(), draw: true, places: vec![] };
    let response = client.get_tickets(node.auth_as(partner, request)).await;
    response.map(|response| response.into_inner().tickets)
}

#[tokio::test]
async fn tickets_are_neither_shown_nor_denied_without_proof_of_leadership() {
    let node = priced_node().await;
    let order = pay(&node).await;
    let mut client = TicketsServiceClient::new(node.channel.clone());
    tickets(&node, 0, &mut client, &order).await.unwrap();
    node.partition();
    // Another leader may have cancelled the first order, and confirmed the second.
    for order in [order, node.key()] {
        assert_eq!(error_reason(tickets(&node, 0, &mut client, &order).await), "NO_LEADER");
    }
}

#[tokio::test]
async fn paid_order_has_one_reissuable_ticket_per_seat() {
    let node = priced_node().await;
    let order = pay(&node).await;
    let mut client = TicketsServiceClient::new(node.channel.clone());
    let first = tickets(&node, 0, &mut client, &order).await.unwrap();
    assert_eq!(first.len(), 3);
    assert_eq!((&*first[2].number, &*first[2].ticket_type), ("1-3", "child"));
    let seat = first[0].seat.as_ref().unwrap();
    assert!(!seat.section.is_empty() && !seat.first.is_empty());
    assert!(first[0].drawn.contains("<svg"));
    // A second read returns the same tickets, because reading creates nothing.
    let again = tickets(&node, 0, &mut client, &order).await.unwrap();
    assert_eq!(again, first);

    let last = GetTicketsRequest { event_id: EVENT, order_id: order.clone(), draw: false, places: vec![3] };
    let last = client.get_tickets(node.auth(last)).await.unwrap();
    assert_eq!(last.into_inner().tickets[0].number, "1-3");

    let reissue = ReissueTicketRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        order_id: order.clone(),
        place: 2,
        ..Default::default()
    };
    let reissued = client.reissue_ticket(node.auth(reissue.clone())).await;
    reissued.unwrap();
    let repeated = client.reissue_ticket(node.auth(reissue)).await;
    repeated.unwrap();
    let second = tickets(&node, 0, &mut client, &order).await.unwrap();
    let changed: Vec<bool> = (first.iter().zip(&second))
        .map(|(first, second)| first.code != second.code && first.rotating != second.rotating)
        .collect();
    assert_eq!(changed, [false, true, false]);
    let rotating = second[1].rotating.as_ref().unwrap();
    // Order 1, place 2, reissued once: the retry did not reissue it again.
    assert!(rotating.value_pattern.starts_with("1-2-1-"));

    let foreign = tickets(&node, 1, &mut client, &order).await;
    assert_eq!(error_reason(foreign), "ORDER_OF_ANOTHER_PARTNER");
    let cancel = CancelOrderRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        order_id: order.clone(),
        ..Default::default()
    };
    let mut sales = SalesServiceClient::new(node.channel.clone());
    sales.cancel_order(node.auth(cancel)).await.unwrap();
    let cancelled = tickets(&node, 0, &mut client, &order).await;
    assert_eq!(error_reason(cancelled), "ORDER_CANCELLED");
}

/// Retries create only one order, and a refused purchase holds no seats.
#[tokio::test]
async fn buy_tickets_holds_confirms_and_issues_in_one_call() {
    let node = priced_node().await;
    let mut client = TicketsServiceClient::new(node.channel.clone());
    let buy = BuyTicketsRequest { hold: Some(family_hold(&node)), payment_reference: "bill 17".into(), draw: true };
    let bought = client.buy_tickets(node.auth(buy.clone())).await;
    let bought = bought.unwrap().into_inner();
    assert_eq!(bought.tickets.len(), 3);
    assert!(bought.tickets[0].drawn.contains("<svg"));
    assert!(bought.price.as_ref().is_some_and(|price| price.total > 0));
    let retry = client.buy_tickets(node.auth(buy.clone())).await;
    assert_eq!(retry.unwrap().into_inner(), bought);
    let order = tickets(&node, 0, &mut client, &bought.order_id).await;
    assert_eq!(order.unwrap(), bought.tickets);

    let mut cheap = family_hold(&node);
    cheap.total_max = Some(1);
    let cheap = BuyTicketsRequest { hold: Some(cheap), ..buy.clone() };
    let refused = client.buy_tickets(node.auth(cheap)).await;
    let refused = refused.unwrap_err();
    assert_eq!(refused.code(), tonic::Code::FailedPrecondition);
    let unpaid = BuyTicketsRequest { payment_reference: String::new(), ..buy };
    let refused = client.buy_tickets(node.auth(unpaid)).await;
    let refused = refused.unwrap_err();
    assert_eq!(refused.code(), tonic::Code::InvalidArgument);
}
