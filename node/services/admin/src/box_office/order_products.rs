//! Describes the products of an order for the counter: what an exchange starts from, and which add-ons can follow.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::requests::CounterTrip;
use onsale_api::text::id_text;
use onsale_domain::Sale;
use onsale_domain::ids::OrderId;
use onsale_domain::inventory::Trip;
use onsale_domain::rejection::Rejection;
use onsale_engine::seat_names::ticket_seat_name;
use schemars::JsonSchema;
use serde::Serialize;

use crate::Admin;

#[derive(Serialize, JsonSchema)]
pub struct OrderProducts {
    /// The order's number, counted from 1.
    number: u32,
    tickets: Vec<TicketProduct>,
    trip: Option<CounterTrip>,
    /// The add-ons that the tickets allow, whether or not any are left.
    add_ons_allowed: Vec<AllowedAddOn>,
    /// The orders with add-ons that were bought later for these tickets, or with the tickets for these add-ons.
    linked_orders: Vec<LinkedOrder>,
}

#[derive(Serialize, JsonSchema)]
struct TicketProduct {
    /// The ticket's position in the order, starting at 1.
    place: u32,
    section: u16,
    /// The name of its product.
    name: String,
    is_add_on: bool,
}

#[derive(Serialize, JsonSchema)]
struct AllowedAddOn {
    section: u16,
    count: u32,
}

#[derive(Serialize, JsonSchema)]
struct LinkedOrder {
    order_id: String,
    number: u32,
    /// The name of each ticket's place.
    places: Vec<String>,
}

pub async fn read(admin: &Admin, caller: &Operator, event_id: u64, order: OrderId) -> Answer<OrderProducts> {
    let seller = admin.confined_to(admin.order_scope(caller), Some(event_id)).await?;
    let map = admin.seat_names(&admin.leading_replica(event_id)?).await?;
    let read = admin.query(event_id, move |sale, _| {
        let tickets = |id| sale.tickets(id).unwrap_or_default().into_iter();
        let mut linked = sale.party_orders(order);
        linked.retain(|id| seller.is_none() || sale.seller_of(*id) == seller);
        let linked = linked.into_iter().filter_map(|id| {
            Some(LinkedOrder {
                order_id: id_text(id.0),
                number: sale.order_history(id)?.number,
                places: tickets(id).map(|it| ticket_seat_name(&map, it.place, it.last_section)).collect(),
            })
        });
        let own = tickets(order).map(|it| TicketProduct {
            place: u32::from(it.number.place) + 1,
            section: it.place.section,
            name: onsale_api::products::name(sale, &map, it.place.section).to_owned(),
            is_add_on: sale.inventory().additions.iter().any(|add_on| add_on.section == it.place.section),
        });
        let allowed = sale.add_ons_allowed(order).into_iter();
        Some(OrderProducts {
            number: sale.order_history(order)?.number,
            tickets: own.collect(),
            trip: tickets(order).find_map(|it| stops_of(sale, it.trip?)),
            add_ons_allowed: allowed.map(|(section, count)| AllowedAddOn { section, count }).collect(),
            linked_orders: linked.collect(),
        })
    });
    read.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownOrder).into())
}

pub(super) fn stops_of(sale: &Sale, trip: Trip) -> Option<CounterTrip> {
    let stops = &sale.inventory().line.as_ref()?.stops;
    Some(CounterTrip { from: stops.get(usize::from(trip.from))?.clone(), to: stops.get(usize::from(trip.to))?.clone() })
}
