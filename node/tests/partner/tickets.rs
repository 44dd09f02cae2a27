//! Tickets of paid orders: codes, given out anew, and none for anybody else.

use bytes::Bytes;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::tickets_service_client::TicketsServiceClient;
use proto::channel::v1::*;
use tonic::Status;
use tonic::transport::Channel;

use super::house::{EVENT, House};
use super::prices::{family, priced};
use crate::support::partner::error_reason;

async fn pay(house: &House) -> Bytes {
    let mut sales = SalesServiceClient::new(house.channel.clone());
    let held = sales.place_hold(house.ask(family(house))).await;
    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        hold_id: held.expect("holds").into_inner().hold_id,
        order_id: Bytes::new(),
        payment_reference: "paid".into(),
    };
    let order = sales.confirm_hold(house.ask(confirm)).await;
    order.expect("pays").into_inner().order_id
}

async fn tickets(
    house: &House,
    partner: usize,
    client: &mut TicketsServiceClient<Channel>,
    order_id: &Bytes,
) -> Result<Vec<Ticket>, Status> {
    let ask = GetTicketsRequest {
        event_id: EVENT,
        order_id: order_id.clone(),
        draw: true,
        places: vec![],
    };
    let told = client.get_tickets(house.ask_as(partner, ask)).await;
    told.map(|told| told.into_inner().tickets)
}

#[tokio::test]
async fn tickets_are_neither_shown_nor_denied_without_proof_of_leadership() {
    let house = priced().await;
    let order = pay(&house).await;
    let mut client = TicketsServiceClient::new(house.channel.clone());
    tickets(&house, 0, &mut client, &order).await.expect("paid");
    house.cut_off();
    // Another leader may have cancelled the first order, and confirmed the second.
    for order in [order, house.key()] {
        assert_eq!(
            error_reason(tickets(&house, 0, &mut client, &order).await),
            "NO_LEADER"
        );
    }
}

#[tokio::test]
async fn each_place_of_a_paid_order_has_a_ticket_of_its_own() {
    let house = priced().await;
    let order = pay(&house).await;
    let mut client = TicketsServiceClient::new(house.channel.clone());
    let first = tickets(&house, 0, &mut client, &order).await.expect("paid");
    assert_eq!(first.len(), 3);
    assert_eq!(
        (&*first[2].number, &*first[2].ticket_type),
        ("1-3", "child")
    );
    let seat = first[0].seat.as_ref().expect("has one");
    assert!(!seat.section.is_empty() && !seat.first.is_empty());
    assert!(first[0].drawn.contains("<svg"));
    // Whoever asks again is told the same: nothing was made for the first.
    let again = tickets(&house, 0, &mut client, &order).await.expect("paid");
    assert_eq!(again, first);

    let last = GetTicketsRequest {
        event_id: EVENT,
        order_id: order.clone(),
        draw: false,
        places: vec![3],
    };
    let last = client.get_tickets(house.ask(last)).await.expect("paid");
    assert_eq!(last.into_inner().tickets[0].number, "1-3");

    let reissue = ReissueTicketRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        order_id: order.clone(),
        place: 2,
    };
    let anew = client.reissue_ticket(house.ask(reissue.clone())).await;
    anew.expect("is theirs");
    let repeated = client.reissue_ticket(house.ask(reissue)).await;
    repeated.expect("is done once");
    let second = tickets(&house, 0, &mut client, &order).await.expect("paid");
    let changed: Vec<bool> = (first.iter().zip(&second))
        .map(|(first, second)| first.code != second.code && first.rotating != second.rotating)
        .collect();
    assert_eq!(changed, [false, true, false]);
    assert!(
        second[1]
            .rotating
            .as_ref()
            .is_some_and(|code| code.value_pattern.starts_with("1-2-1-"))
    );

    let theirs = tickets(&house, 1, &mut client, &order).await;
    assert_eq!(error_reason(theirs), "ORDER_OF_ANOTHER_PARTNER");
    let cancel = CancelOrderRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        order_id: order.clone(),
    };
    let mut sales = SalesServiceClient::new(house.channel.clone());
    sales.cancel_order(house.ask(cancel)).await.expect("theirs");
    let gone = tickets(&house, 0, &mut client, &order).await;
    assert_eq!(error_reason(gone), "ORDER_CANCELLED");
}

/// However often it is sent, one order comes of it; and what cannot be had holds no seats.
#[tokio::test]
async fn one_call_buys_from_hold_to_ticket() {
    let house = priced().await;
    let mut client = TicketsServiceClient::new(house.channel.clone());
    let buy = BuyTicketsRequest {
        hold: Some(family(&house)),
        payment_reference: "bill 17".into(),
        draw: true,
    };
    let bought = client.buy_tickets(house.ask(buy.clone())).await;
    let bought = bought.expect("is bought").into_inner();
    assert_eq!(bought.tickets.len(), 3);
    assert!(bought.tickets[0].drawn.contains("<svg"));
    assert!(bought.price.as_ref().is_some_and(|price| price.total > 0));
    let again = client.buy_tickets(house.ask(buy.clone())).await;
    assert_eq!(again.expect("is the same").into_inner(), bought);
    let order = tickets(&house, 0, &mut client, &bought.order_id).await;
    assert_eq!(order.expect("is theirs"), bought.tickets);

    let mut cheap = family(&house);
    cheap.total_max = Some(1);
    let cheap = BuyTicketsRequest {
        hold: Some(cheap),
        ..buy.clone()
    };
    let refused = client.buy_tickets(house.ask(cheap)).await;
    let refused = refused.expect_err("costs more");
    assert_eq!(refused.code(), tonic::Code::FailedPrecondition);
    let unpaid = BuyTicketsRequest {
        payment_reference: String::new(),
        ..buy
    };
    let refused = client.buy_tickets(house.ask(unpaid)).await;
    let refused = refused.expect_err("has no reference");
    assert_eq!(refused.code(), tonic::Code::InvalidArgument);
}
