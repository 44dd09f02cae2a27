//! Checks that changes of inventory neither oversell nor lose a ticket. It counts tickets, and ignores the seat states.

use std::collections::BTreeMap;

use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::ticket::Ticket;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_domain::event::sections::SectionStatus;

fn tickets(sale: &Sale) -> impl Iterator<Item = Ticket> {
    let orders = (0..sale.orders_placed()).filter_map(|it| sale.nth_order(it));
    orders.flat_map(|it| sale.tickets(it).unwrap_or_default())
}

/// Returns what a revision must preserve: the ID and the type of every valid ticket, from which its code is derived.
pub(crate) fn codes(sale: &Sale) -> BTreeMap<(OrderId, u16), (u16, Option<u16>)> {
    tickets(sale).map(|it| ((it.order, it.number.place), (it.generation, it.kind))).collect()
}

/// Finds a place with more tickets than it has room for, once all refunds are done.
pub fn oversold(sale: &Sale) -> Option<String> {
    let mut counts = BTreeMap::<SeatRef, u32>::new();
    tickets(sale).find_map(|Ticket { mut place, order, .. }| {
        let capacity = match sale.venue().sections[usize::from(place.section)] {
            _ if sale.is_retired(place) || sale.section_status(place.section) == SectionStatus::Cancelled => 0,
            SectionPlan::Seated { .. } => 1,
            SectionPlan::General { capacity, .. } => {
                place.seat = 0;
                capacity
            }
        };
        let count = counts.entry(place).or_default();
        *count += 1;
        (*count > capacity).then(|| format!("{order:?} exceeds the capacity of {place:?}, which is {capacity}"))
    })
}
