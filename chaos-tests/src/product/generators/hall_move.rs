//! The generator that moves an event to another hall while it sells.

use std::sync::Arc;

use onsale_core::ids::SeatRef;
use onsale_domain::administration::plan::reseating::{Assignment, TicketMoves};
use onsale_domain::command::Service;

use super::Generator;
use super::inventory::{current_map, revision_to};
use crate::product::draw::Draw;
use crate::product::fixture::{ADD_ON, STARTS_MS};

pub(crate) const GENERATORS: &[Generator] = &[(2, move_to_hall)];

/// The new sections come in reverse order, so the tickets of an order change their positions.
fn move_to_hall(d: &Draw<'_>) -> Option<()> {
    let mut map = current_map(d)?;
    let first = map.sections.len() as u16;
    // The other generators sell the first two sections, so most moves leave those alone.
    let lowest = if d.sale.orders_placed() > 5 && d.one_in(3) { 0 } else { ADD_ON };
    for old in (lowest..first).rev().filter(|it| *it != ADD_ON).map(usize::from) {
        let mut new = map.sections[old].clone();
        if !std::mem::replace(&mut map.sections[old].retired, true) {
            new.capacity = new.capacity.div_ceil(1 + d.below(2));
            map.sections.push(new);
        }
    }
    map.sections.get(usize::from(first))?;
    let mut moves = TicketMoves { request: d.id(), allows_worse: d.one_in(2), ..TicketMoves::default() };
    let order = d.pick(0..d.sale.orders_placed()).and_then(|it| d.sale.nth_order(it));
    if let Some(ticket) = order.and_then(|it| d.sale.tickets(it).ok()?.pop()) {
        let to = SeatRef { section: first, seat: 0 };
        moves.assigned.push(Assignment { party: ticket.order.0, from: ticket.place, to });
    }
    let announcement = &mut moves.announcement;
    announcement.replaces = d.sale.extensions().directory_entry.as_ref().map_or(0, |it| it.version);
    announcement.schedule = d.sale.after_sale_header().schedule.unwrap_or_default();
    announcement.schedule.starts_at_ms = Some(STARTS_MS);
    announcement.schedule.refund_until_ms = STARTS_MS;
    announcement.schedule.moves += 1;
    let mut revision = revision_to(d, map)?;
    revision.moves = Some(moves);
    d.send(Service::RevisePlan { revision: Arc::new(revision) })
}
