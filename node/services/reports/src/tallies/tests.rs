//! What needs orders of other days, or of two shops. `node/tests/admin/reports.rs` has the sums of a real sale.

use domain::TicketNumber;
use domain::command::PaymentReference;
use domain::ids::{BuyerId, ChannelId, HoldId, OrderId, SeatRef};
use domain::order::{Order, OrderState};
use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use serde_json::{Value, json};

use super::*;
use crate::facts::TicketFacts;

fn order(at: &str, tickets: u16, (partner, buyer): (u32, u128)) -> OrderFacts {
    let ticket = |place| TicketFacts {
        also: Vec::new(),
        last_section: 0,
        number: TicketNumber { order: 0, place },
        place: SeatRef {
            section: 0,
            seat: 0,
        },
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
        placed_at_ms: timestamp::read(at).unwrap() as u64,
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
        starts_at_ms: timestamp::read("2027-02-01T19:30+08:00").unwrap(),
        zone: Zone::find("Asia/Shanghai").unwrap(),
        sellable: 10,
        ..EventFacts::default()
    }
}

/// Returns these columns of the rows.
fn tallied(tally: &mut dyn Tally, orders: &[OrderFacts], columns: &[usize]) -> Value {
    let event = in_shanghai();
    orders.iter().for_each(|order| tally.add(&event, order));
    let rows = tally.rows(&event).into_iter();
    rows.map(|row| columns.iter().map(|at| json!(row[*at])).collect::<Value>())
        .collect()
}

#[test]
fn a_day_ends_at_the_venues_midnight() {
    let orders = [
        ("2027-01-05T15:59Z", 1),
        ("2027-01-05T16:00Z", 2),
        ("2027-01-06T01:00Z", 3),
    ]
    .map(|(at, tickets)| order(at, tickets, (1, 1)));
    let days = tallied(&mut Sales::by(Some(Step::Day)), &orders, &[0, 2, 6]);
    assert_eq!(
        days,
        json!([
            ["2027-01-05T00:00:00+08:00", 1, 1],
            ["2027-01-06T00:00:00+08:00", 5, 6]
        ])
    );
}

#[test]
fn pace_has_the_weeks_without_a_sale_and_counts_latecomers_to_the_last() {
    let orders = [("2027-01-12", 1), ("2027-01-31", 2), ("2027-02-02", 1)]
        .map(|(at, tickets)| order(at, tickets, (1, 1)));
    assert_eq!(
        tallied(&mut Pace::default(), &orders, &[2, 3, 5]),
        json!([[2, 1, 0.1], [1, 0, 0.1], [0, 3, 0.4]])
    );
}

#[test]
fn a_customer_number_of_two_shops_is_two_buyers() {
    let mut buyers = ReturningBuyers::new([7; 32]);
    let bought = |who| order("2027-01-12", 2, who);
    tallied(
        &mut buyers,
        &[(1, 1001), (1, 1002), (1, 1003), (1, 1003), (1, 0)].map(bought),
        &[],
    );
    tallied(
        &mut buyers,
        &[(1, 1001), (2, 1002), (1, 1001), (1, 0)].map(bought),
        &[],
    );
    let rows = buyers.into_rows();
    assert_eq!(rows.len(), 1);
    assert_eq!(rows[0][1..], [2, 3, 6].map(Cell::Count));
}

#[test]
fn the_unsold_places_of_a_lease_are_no_refunds() {
    let shrunk = |is_lease| OrderFacts {
        issued: 3,
        is_lease,
        ..order("2027-01-12", 1, (1, 1))
    };
    assert_eq!(
        tallied(
            &mut Refunds::default(),
            &[shrunk(true), shrunk(false)],
            &[1, 2]
        ),
        json!([[3, 2]])
    );
}
