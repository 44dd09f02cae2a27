//! Report tests that need orders from several days or shops. `node/tests/admin/reports.rs` checks a real sale's totals.

use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, SeatRef};
use onsale_core::order::{Order, OrderState};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::ticket::TicketNumber;
use serde_json::{Value, json};

use super::*;
use crate::facts::TicketFacts;

fn order(at: &str, tickets: u16, (partner, buyer): (u32, u128)) -> OrderFacts {
    let ticket = |place| TicketFacts {
        also: Vec::new(),
        last_section: 0,
        number: TicketNumber { order: 0, place },
        number_ending: onsale_domain::orders::ticket_numbers::NumberEnding::Keyed { value: 0 },
        place: SeatRef { section: 0, seat: 0 },
        kind: None,
        price: None,
        sealed_holder: None,
        holder: String::new(),
    };
    let order = Order {
        id: OrderId(1),
        hold: HoldId(1),
        buyer: BuyerId(buyer),
        partner: PartnerId(partner),
        channel: ChannelId(1),
        payment: PaymentReference::new(b"cash").unwrap(),
        placed_at_ms: timestamp::parse(at).unwrap() as u64,
        seats: Default::default(),
        state: OrderState::Paid,
    };
    let (name, mail) = Default::default();
    OrderFacts {
        number: 0,
        order,
        priced: None,
        tickets: (0..tickets).map(ticket).collect(),
        issued: tickets.into(),
        scans: Vec::new(),
        is_lease: false,
        returned: 0,
        kept: 0,
        withheld: 0,
        contact: None,
        name,
        mail,
    }
}

fn in_shanghai() -> EventFacts {
    EventFacts {
        starts_at_ms: timestamp::parse("2027-02-01T19:30+08:00").unwrap(),
        zone: Zone::find("Asia/Shanghai").unwrap(),
        sellable: 10,
        ..EventFacts::default()
    }
}

/// Runs a report over the orders, and returns the given columns of its rows.
fn report(tally: &mut dyn Tally, orders: &[OrderFacts], columns: &[usize]) -> Value {
    let event = in_shanghai();
    orders.iter().for_each(|order| tally.add(&event, order));
    let rows = tally.rows(&event).into_iter();
    rows.map(|row| columns.iter().map(|at| json!(row[*at])).collect::<Value>()).collect()
}

#[test]
fn day_ends_at_local_midnight() {
    let orders = [("2027-01-05T15:59Z", 1), ("2027-01-05T16:00Z", 2), ("2027-01-06T01:00Z", 3)]
        .map(|(at, tickets)| order(at, tickets, (1, 1)));
    // The columns are the day, its tickets, and the running total.
    let days = report(&mut Sales::by(Some(Step::Day)), &orders, &[0, 2, 6]);
    assert_eq!(days, json!([["2027-01-05T00:00:00+08:00", 1, 1], ["2027-01-06T00:00:00+08:00", 5, 6]]));
}

#[test]
fn pace_includes_empty_weeks_and_counts_late_sales_in_week_zero() {
    let orders =
        [("2027-01-12", 1), ("2027-01-31", 2), ("2027-02-02", 1)].map(|(at, tickets)| order(at, tickets, (1, 1)));
    // The columns are the weeks before the event, the tickets, and the share sold so far.
    assert_eq!(
        report(&mut WeeklySales::default(), &orders, &[2, 3, 5]),
        json!([[2, 1, 0.1], [1, 0, 0.1], [0, 3, 0.4]])
    );
}

#[test]
fn unsold_lease_seats_are_not_refunds() {
    // A lease is an order that assigns seats to an offline box office.
    let shrunk = |is_lease| OrderFacts { issued: 3, is_lease, ..order("2027-01-12", 1, (1, 1)) };
    // The columns are the tickets issued and the tickets returned.
    let rows = report(&mut Refunds::default(), &[true, false].map(shrunk), &[1, 2]);
    assert_eq!(rows, json!([[3, 2]]));
}
