//! Tests changing the contents of a hold, and checking out a hold that costs nothing.

use std::sync::Arc;

use onsale_core::orders::PriceList;
use onsale_core::price::List;
use onsale_domain::command::Command;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::*;
use tonic::Code;

use super::fixture::{EVENT, TestNode};
use super::prices::priced_node;
use super::selling::{best, new_hold};

fn seats(numbers: &[u32], ticket_type: &str) -> HoldLine {
    let seats = numbers.iter().map(|&seat| SeatRef { section: 0, seat }).collect();
    HoldLine {
        line: Some(hold_line::Line::Seats(ChosenSeats { seats, ..Default::default() })),
        tickets: vec![TicketCount { ticket_type: ticket_type.into(), count: numbers.len() as u32, amount: None }],
    }
}

#[tokio::test]
async fn changed_hold_shows_watchers_only_the_seats_that_differ() {
    let node = priced_node().await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = new_hold(&node, vec![seats(&[1, 2, 3], "adult")]);
    let held = sales.place_hold(node.auth(request)).await;
    let held = held.unwrap().into_inner();
    let watch = node.auth(WatchSeatsRequest { event_id: EVENT, from_revision: held.revision });
    let mut watcher = SeatsServiceClient::new(node.channel.clone());
    let mut changes = watcher.watch_seats(watch).await.unwrap().into_inner();
    // The change swaps seat 1 for seat 4, and makes seat 2 a child's. An invalid change must have no effect.
    let change = |code: &str| ChangeHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: held.hold_id.clone(),
        lines: vec![seats(&[3, 4], "adult"), seats(&[2], "Child")],
        codes: vec![code.into()],
        ..Default::default()
    };
    let unknown_code = node.auth(change("wrong"));
    assert!(sales.change_hold(unknown_code).await.is_err());
    let without_lines = ChangeHoldRequest { lines: Vec::new(), ..change("friends") };
    let refused = sales.change_hold(node.auth(without_lines)).await;
    assert_eq!(refused.unwrap_err().code(), Code::InvalidArgument);
    let full_width_code = node.auth(change("ｆｒｉｅｎｄｓ"));
    sales.change_hold(full_width_code).await.unwrap();

    let updates = changes.message().await.unwrap().unwrap().changes;
    let updates: Vec<_> = updates.iter().map(|it| (it.first, it.count, it.to())).collect();
    assert_eq!(updates, [(1, 1, SeatState::Free), (4, 1, SeatState::Held)]);
    let read = GetHoldRequest { event_id: EVENT, hold_id: held.hold_id.clone(), name_seats: false };
    let hold = sales.get_hold(node.auth(read)).await.unwrap().into_inner();
    let price = hold.price.unwrap();
    assert_eq!(hold.tickets[0].seat, Some(2));
    assert_eq!(price.tickets[0].ticket_type, "child");
    assert_eq!((price.total, hold.deadline_ms), (14_600, held.deadline_ms));
    assert_eq!(hold.codes, ["FRIENDS"]);
}

#[tokio::test]
async fn node_without_a_provider_sells_only_free_tickets() {
    let node = TestNode::open(2, 50).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut payments = PaymentsServiceClient::new(node.channel.clone());
    for (price, expected) in [(0, Ok(PaymentState::Paid)), (100, Err(Code::InvalidArgument))] {
        let list = PriceList { list: List::plain(&[price; 2]), source: String::new() };
        node.apply(Command::SetPrices(Arc::new(list))).await;
        let held = sales.place_hold(node.auth(new_hold(&node, best(1)))).await;
        let hold_id = held.unwrap().into_inner().hold_id;
        let start = StartPaymentRequest { event_id: EVENT, idempotency_key: node.key(), hold_id, ..Default::default() };
        let started = payments.start_payment(node.auth(start)).await;
        let state = started.map(|it| it.into_inner().payment.unwrap().state());
        assert_eq!(state.map_err(|status| status.code()), expected);
    }
}
