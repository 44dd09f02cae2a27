//! Tests the prices that partners see: the price list, quotes, and the totals of holds and orders.

use std::sync::Arc;

use onsale_core::orders::PriceList;
use onsale_core::price::{Audience, Fee, FeePer, Kind, Limits, List, Rule, Terms};
use onsale_domain::command::Command;
use onsale_proto::channel::v1::prices_service_client::PricesServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::*;
use tonic::Code;
use tonic_types::StatusExt as _;

use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};
use super::session::Session;
use crate::support::partner::status_reason;

/// Adults pay 60.00 and children 30.00, plus a fee of 2.00 per ticket. The promo code FRIENDS takes 10.00 off.
fn list() -> List {
    let friends = Rule {
        kind: Kind::Amount { off: 1_000 },
        types: vec![],
        sections: vec![],
        misses_slot: false,
        add_on_slots: None,
        from_ms: 0,
        until_ms: 0,
        min_count: 0,
        min_total: 0,
        best_of: None,
        gives_rest: false,
        tickets_per_use: None,
    };
    let mut list = List::plain(&[6_000, 6_000]);
    let mut child = list.types[0].clone();
    child.id = "child".into();
    child.names = vec![("de".into(), "Kind".into())];
    list.types.push(child);
    list.prices.iter_mut().for_each(|row| row.push(Some(3_000)));
    list.fees = vec![Fee { name: "Booking".into(), amount: 200, per: FeePer::Ticket, tax_ppm: 0, ..Fee::default() }];
    list.limits = vec![Limits {
        id: "friends".into(),
        audience: Audience { codes: vec!["FRIENDS".into()], ..Audience::default() },
        budget: Some(1_500),
        uses: None,
        uses_per_buyer: None,
        reopens: true,
    }];
    list.terms = Terms::new(1, 0, vec![friends]).unwrap();
    list
}

pub async fn priced_node() -> TestNode {
    with_prices(TestNode::open(2, 50).await).await
}

pub async fn with_prices(node: TestNode) -> TestNode {
    let source = String::new();
    let command = Command::SetPrices(Arc::new(PriceList { list: list(), source }));
    node.apply(command).await;
    node
}

fn tickets(ticket_type: &str, count: u32) -> TicketCount {
    TicketCount { ticket_type: ticket_type.into(), count, amount: None }
}

/// Builds a hold for two adults and a child, with the promo code.
pub fn family_hold(node: &TestNode) -> PlaceHoldRequest {
    let mut request = new_hold(node, best(3));
    request.lines[0].tickets = vec![tickets("adult", 2), tickets("Child", 1)];
    request.codes = vec!["friends ".into()];
    request
}

#[tokio::test]
async fn a_shop_shows_prices_and_a_buyer_pays_what_was_shown() {
    let node = priced_node().await;
    let mut prices = PricesServiceClient::new(node.channel.clone());
    let request = node.auth(GetPriceListRequest { event_id: EVENT });
    let list = prices.get_price_list(request).await.unwrap();
    let list = list.into_inner();
    assert_eq!((list.list_version, &*list.currency), (1, "EUR"));
    assert_eq!(list.ticket_types[1].names["de"], "Kind");
    assert_eq!(list.categories[0].prices[1].price, 3_000);

    let line =
        |ticket_type, count| QuoteLine { category: 0, tickets: Some(tickets(ticket_type, count)), section: None };
    let quote = QuoteTicketsRequest {
        event_id: EVENT,
        lines: vec![line("adult", 2), line("child", 1)],
        codes: vec!["FRIENDS".into()],
        ..Default::default()
    };
    let mut without_code = quote.clone();
    without_code.codes.clear();
    let skipped = prices.quote_tickets(node.auth(without_code)).await.unwrap().into_inner().skipped;
    assert_eq!(Vec::from_iter(skipped.iter().map(|it| it.name.as_str())), [""]);
    let quoted = prices.quote_tickets(node.auth(quote)).await;
    let quoted = quoted.unwrap().into_inner();
    let shown = quoted.price.unwrap();
    assert_eq!(shown.total, 2 * 6_000 + 3_000 + 600 - 1_000);

    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut request = family_hold(&node);
    request.total_max = Some(shown.total);
    let held = sales.place_hold(node.auth(request.clone())).await;
    let held = held.unwrap().into_inner();
    let price = held.price.unwrap();
    assert_eq!((price.total, price.tickets.len()), (shown.total, 3));
    assert_eq!(price.fees[0].amount, 600);
    let child = price.tickets.last().unwrap();
    assert_eq!((&*child.ticket_type, child.list), ("child", 3_000));
    assert_eq!(child.off[0].name, "friends");
    // A retry returns the same price.
    let retry = sales.place_hold(node.auth(request)).await.unwrap();
    assert_eq!(retry.into_inner().price, Some(price.clone()));

    // The remaining budget is less than the discount, so the next hold is refused instead of costing more than was
    // shown.
    let mut next = family_hold(&node);
    next.total_max = Some(shown.total);
    let refused = sales.place_hold(node.auth(next)).await.expect_err("the price has risen");
    assert_eq!(status_reason(&refused), "PRICE_ABOVE_MAXIMUM");
    let info = refused.get_details_error_info().unwrap();
    assert_eq!(info.metadata["total"], (shown.total + 1_000).to_string());

    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: node.key(),
        hold_id: held.hold_id,
        order_id: bytes::Bytes::new(),
        // Some providers' references are this long.
        payment_reference: "p".repeat(66),
        ..Default::default()
    };
    let order = sales.confirm_hold(node.auth(confirm)).await.unwrap();
    let request =
        node.auth(GetOrderRequest { event_id: EVENT, order_id: order.into_inner().order_id, name_seats: false });
    let order = sales.get_order(request).await.unwrap().into_inner();
    assert_eq!(order.price, Some(price));
    assert_eq!(order.payment_reference.len(), 66);
}

#[tokio::test]
async fn session_returns_the_prices_of_holds() {
    let node = priced_node().await;
    let mut session = Session::open(&node).await;
    let call = |call_id, request| SessionCall { call_id, call: Some(Call::PlaceHold(request)) };
    let calls = vec![call(1, family_hold(&node)), call(2, new_hold(&node, best(1)))];
    session.send(calls, vec![]).await;
    let mut prices = [None, None];
    let (_, results) = session.receive(0, 2).await;
    for SessionResult { call_id, result } in results {
        let Some(Outcome::Done(done)) = result else {
            panic!("{result:?}");
        };
        prices[call_id as usize - 1] = done.price;
    }
    let price = prices[0].as_ref().unwrap();
    assert_eq!(price.total, 2 * 6_000 + 3_000 + 600 - 1_000);
    assert_eq!(price.tickets.iter().sum::<i64>(), 14_000);
    assert_eq!(prices[1], None, "a call without ticket types gets no price");
}

#[tokio::test]
async fn ticket_types_need_a_price_list() {
    let node = TestNode::open(2, 50).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let refused = sales.place_hold(node.auth(family_hold(&node))).await;
    let refused = refused.unwrap_err();
    assert_eq!((refused.code(), &*status_reason(&refused)), (Code::FailedPrecondition, "NO_PRICES"));
    let mut request = new_hold(&node, best(1));
    request.tell_price = true;
    let held = sales.place_hold(node.auth(request)).await.expect("the seats are available");
    assert_eq!(held.into_inner().price, None);

    let mut mismatched = family_hold(&node);
    mismatched.lines[0].tickets.pop();
    let refused = sales.place_hold(node.auth(mismatched)).await;
    let refused = refused.expect_err("two types for three seats");
    assert!(refused.message().contains("lines[0].tickets"), "{refused:?}");
}
