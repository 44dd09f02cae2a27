//! What partners are told of prices: the list, quotes, and what holds and orders cost.

use std::sync::Arc;

use domain::PriceList;
use domain::command::Command;
use domain::price::{Fee, FeePer, Kind, Limits, List, Rule, Terms, Who};
use proto::channel::v1::prices_service_client::PricesServiceClient;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::session_call::Call;
use proto::channel::v1::session_result::Result as Outcome;
use proto::channel::v1::*;
use tonic::Code;
use tonic_types::StatusExt as _;

use super::house::{EVENT, House};
use super::selling::{best, place};
use super::session::Session;
use crate::support::partner::status_reason;

/// Adults at 60.00, children at 30.00, 2.00 a ticket, 10.00 off for friends.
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
    };
    let mut list = List::plain(&[6_000, 6_000]);
    let mut child = list.types[0].clone();
    child.id = "child".into();
    child.names = vec![("de".into(), "Kind".into())];
    list.types.push(child);
    list.prices.iter_mut().for_each(|row| row.push(Some(3_000)));
    list.fees = vec![Fee {
        name: "Booking".into(),
        amount: 200,
        per: FeePer::Ticket,
        tax_ppm: 0,
        ..Fee::default()
    }];
    list.limits = vec![Limits {
        id: "friends".into(),
        who: Who {
            codes: vec!["FRIENDS".into()],
            ..Who::default()
        },
        budget: Some(1_500),
        uses: None,
        uses_per_buyer: None,
        reopens: true,
    }];
    list.terms = Terms::new(1, 0, vec![friends]).expect("is valid");
    list
}

pub async fn priced() -> House {
    with_prices(House::open(2, 50).await).await
}

pub async fn with_prices(house: House) -> House {
    house.raise_level();
    let source = String::new();
    let put = Command::SetPrices(Arc::new(PriceList {
        list: list(),
        source,
    }));
    house.tell(put).await;
    house
}

fn tickets(ticket_type: &str, count: u32) -> TicketCount {
    TicketCount {
        ticket_type: ticket_type.into(),
        count,
    }
}

pub fn family(house: &House) -> PlaceHoldRequest {
    let mut request = place(house, best(3));
    request.lines[0].tickets = vec![tickets("adult", 2), tickets("Child", 1)];
    request.codes = vec!["friends ".into()];
    request
}

#[tokio::test]
async fn a_shop_shows_prices_and_a_buyer_pays_what_was_shown() {
    let house = priced().await;
    let mut prices = PricesServiceClient::new(house.channel.clone());
    let ask = house.ask(GetPriceListRequest { event_id: EVENT });
    let list = prices.get_price_list(ask).await.expect("has one");
    let list = list.into_inner();
    assert_eq!((list.list_version, &*list.currency), (1, "EUR"));
    assert_eq!(list.ticket_types[1].names["de"], "Kind");
    assert_eq!(list.categories[0].prices[1].price, 3_000);

    let line = |ticket_type, count| QuoteLine {
        category: 0,
        tickets: Some(tickets(ticket_type, count)),
        section: None,
    };
    let quote = QuoteTicketsRequest {
        event_id: EVENT,
        lines: vec![line("adult", 2), line("child", 1)],
        codes: vec!["FRIENDS".into()],
        ..Default::default()
    };
    let quoted = prices.quote_tickets(house.ask(quote)).await;
    let quoted = quoted.expect("has a price").into_inner();
    let shown = quoted.price.expect("is told");
    assert_eq!(shown.total, 2 * 6_000 + 3_000 + 600 - 1_000);

    let mut sales = SalesServiceClient::new(house.channel.clone());
    let mut request = family(&house);
    request.total_max = Some(shown.total);
    let held = sales.place_hold(house.ask(request.clone())).await;
    let held = held.expect("costs what was shown").into_inner();
    let told = held.price.expect("is told");
    assert_eq!((told.total, told.tickets.len()), (shown.total, 3));
    assert_eq!(told.fees[0].amount, 600);
    let child = told.tickets.last().expect("three tickets");
    assert_eq!((&*child.ticket_type, child.list), ("child", 3_000));
    assert_eq!(child.off[0].name, "friends");
    // A retry is told the same.
    let again = sales.place_hold(house.ask(request)).await.expect("again");
    assert_eq!(again.into_inner().price, Some(told.clone()));

    // What is left of the budget is less than the discount: the next buyer is asked before paying more.
    let mut next = family(&house);
    next.total_max = Some(shown.total);
    let refused = sales.place_hold(house.ask(next)).await.expect_err("dearer");
    assert_eq!(status_reason(&refused), "PRICE_ABOVE_MAXIMUM");
    let info = refused.get_details_error_info().expect("says how much");
    assert_eq!(info.metadata["total"], (shown.total + 1_000).to_string());

    let confirm = ConfirmHoldRequest {
        event_id: EVENT,
        idempotency_key: house.key(),
        hold_id: held.hold_id,
        order_id: bytes::Bytes::new(),
        // As long as those of some providers.
        payment_reference: "p".repeat(66),
    };
    let order = sales.confirm_hold(house.ask(confirm)).await.expect("pays");
    let ask = house.ask(GetOrderRequest {
        event_id: EVENT,
        order_id: order.into_inner().order_id,
        name_seats: false,
    });
    let order = sales.get_order(ask).await.expect("is there").into_inner();
    assert_eq!(order.price, Some(told));
    assert_eq!(order.payment_reference.len(), 66);
}

#[tokio::test]
async fn a_session_is_told_what_its_holds_cost() {
    let house = priced().await;
    let mut session = Session::open(&house).await;
    let call = |call_id, request| SessionCall {
        call_id,
        call: Some(Call::PlaceHold(request)),
    };
    let calls = vec![call(1, family(&house)), call(2, place(&house, best(1)))];
    session.send(calls, vec![]).await;
    let mut told = [None, None];
    let (_, results) = session.receive(0, 2).await;
    for SessionResult { call_id, result } in results {
        let Some(Outcome::Done(done)) = result else {
            panic!("{result:?}");
        };
        told[call_id as usize - 1] = done.price;
    }
    let price = told[0].as_ref().expect("it said types");
    assert_eq!(price.total, 2 * 6_000 + 3_000 + 600 - 1_000);
    assert_eq!(price.tickets.iter().sum::<i64>(), 14_000);
    assert_eq!(
        told[1], None,
        "calls of the first release are answered as ever"
    );
}

#[tokio::test]
async fn an_event_without_prices_and_a_cluster_in_an_upgrade_say_so() {
    let house = House::open(2, 50).await;
    let mut sales = SalesServiceClient::new(house.channel.clone());
    let early = sales.place_hold(house.ask(family(&house))).await;
    assert_eq!(
        status_reason(&early.expect_err("too early")),
        "UPGRADE_UNFINISHED"
    );

    house.raise_level();
    let refused = sales.place_hold(house.ask(family(&house))).await;
    let refused = refused.expect_err("names types");
    assert_eq!(
        (refused.code(), &*status_reason(&refused)),
        (Code::FailedPrecondition, "NO_PRICES")
    );
    let mut request = place(&house, best(1));
    request.tell_price = true;
    let held = sales.place_hold(house.ask(request)).await.expect("is free");
    assert_eq!(held.into_inner().price, None);

    let mut uneven = family(&house);
    uneven.lines[0].tickets.pop();
    let refused = sales.place_hold(house.ask(uneven)).await;
    let refused = refused.expect_err("two types for three seats");
    assert!(
        refused.message().contains("lines[0].tickets"),
        "{refused:?}"
    );
}
