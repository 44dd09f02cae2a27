//! Compares the real sale with the reference model: cheaply after every command, and occasionally in full.

use std::collections::HashMap;

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::order::OrderState;
use onsale_core::seating::SectionPlanes;
use onsale_domain::Sale;
use onsale_domain::sale::invariants;

use crate::layer1::harness::Violation;
use crate::layer1::reference::{Reference, Section, State};

/// Compares the counters and times.
pub(super) fn quick(sale: &Sale, reference: &Reference) -> Result<(), Violation> {
    if let Some(violation) = invariants::check_cheap(sale) {
        return Err(format!("{violation:?}"));
    }
    let counts = sale.counts();
    let actual = (
        sale.revision().0,
        sale.now_ms(),
        sale.next_deadline_ms(),
        [counts.free, counts.held, counts.sold, counts.blocked],
        counts.holds,
        counts.orders,
    );
    let expected = (
        reference.revision,
        reference.now_ms,
        reference.deadlines.first().map(|(at_ms, _)| *at_ms),
        reference.totals,
        reference.holds.len(),
        reference.orders.len(),
    );
    if actual == expected && !sale.is_changing() {
        Ok(())
    } else {
        Err(format!(
            "revision, now, next deadline, free/held/sold/blocked, holds, orders are {actual:?}, must be {expected:?}"
        ))
    }
}

/// Checks that the changes have consecutive revisions, starting after `revision`.
pub(super) fn revisions(revision: u64, changes: &[Change]) -> Result<(), Violation> {
    for (number, change) in (revision + 1..).zip(changes) {
        if change.revision.0 != number {
            return Err(format!("{change:?} must have revision {number}"));
        }
    }
    Ok(())
}

/// Checks that each paid order has one ticket per seat or standing place, whose generation counts its reissues, and
/// that other orders have none.
fn check_tickets(sale: &Sale, reference: &Reference) -> Result<(), Violation> {
    let secret = reference.ticket_secret.map(|byte| [byte; 32]);
    if sale.ticket_secret() != secret {
        return Err("the secret of tickets differs".to_owned());
    }
    for (id, order) in &reference.orders {
        let tickets = sale.tickets(OrderId(*id)).unwrap_or_default();
        let generations = tickets.iter().map(|ticket| ticket.generation);
        let places = if order.paid { order.runs.seats() } else { 0 };
        let expected = (0..places as u16).map(|place| {
            let times = reference.reissued.get(&(*id, place));
            times.copied().unwrap_or(0)
        });
        if !generations.eq(expected) {
            return Err(format!("order {id:x} has the tickets {tickets:?}"));
        }
    }
    Ok(())
}

/// Compares every seat, hold and order.
pub(super) fn full(sale: &Sale, reference: &Reference) -> Result<(), Violation> {
    if !reference.totals_are_correct() {
        return Err("the reference's own sums are wrong".to_owned());
    }
    for (number, section) in (0..).zip(&reference.sections) {
        check_seats(sale.planes(number).as_ref(), section)
            .map_err(|violation| format!("section {number}: {violation}"))?;
    }
    if !reference.has_notes(sale.note(), sale.purposes()) {
        return Err("the note or the purposes of seats differ".to_owned());
    }
    check_tickets(sale, reference)?;
    let holds = sale.holds().map(|hold| (hold.deadline_ms, hold.id.0));
    if !holds.eq(reference.deadlines.iter().copied()) {
        return Err("the holds differ".to_owned());
    }
    for hold in sale.holds() {
        let expected = reference.holds.get(&hold.id.0);
        if expected.map(|hold| &hold.runs) != Some(&hold.seats) {
            return Err(format!("{hold:?} must be {expected:?}"));
        }
    }
    let orders = sale.orders().map(|order| order.id.0);
    if !orders.eq(reference.order_ids.iter().copied()) {
        return Err("the orders differ".to_owned());
    }
    for order in sale.orders() {
        let actual = (&order.seats, order.state == OrderState::Paid);
        let expected = reference.orders.get(&order.id.0);
        if expected.map(|order| (&order.runs, order.paid)) != Some(actual) {
            return Err(format!("{order:?} must be {expected:?}"));
        }
    }
    Ok(())
}

/// Compares one section. Its `planes` are bitmaps of the held, sold and blocked seats, or counts for general admission.
fn check_seats(planes: Option<&SectionPlanes>, section: &Section) -> Result<(), Violation> {
    match (planes, section) {
        (
            Some(SectionPlanes::General { capacity, held, sold }),
            Section::General { capacity: places, held: model_held, sold: model_sold },
        ) if (capacity, held, sold) == (places, model_held, model_sold) => Ok(()),
        (Some(SectionPlanes::Seated { seats: count, held, sold, blocked }), Section::Seats(seats))
            if seats.len() == *count as usize =>
        {
            for (at, seat) in seats.iter().enumerate() {
                let bit = |plane: &[u64]| plane[at / 64] >> (at % 64) & 1 == 1;
                let actual = [bit(held), bit(sold), bit(blocked)];
                let expected = [State::Held, State::Sold, State::Blocked].map(|s| s == seat.state);
                if actual != expected {
                    return Err(format!("seat {at} must be {:?}", seat.state));
                }
            }
            Ok(())
        }
        (planes, section) => Err(format!("{planes:?} must be {section:?}")),
    }
}

/// Checks that exactly the acknowledged orders exist, each in its last acknowledged state.
pub(super) fn acknowledged_orders(sale: &Sale, acknowledged: &HashMap<u128, bool>) -> Result<(), Violation> {
    if sale.counts().orders != acknowledged.len() {
        return Err("the orders differ from the acknowledged ones".to_owned());
    }
    for order in sale.orders() {
        let acked = acknowledged.get(&order.id.0);
        if acked != Some(&(order.state == OrderState::Paid)) {
            return Err(format!("{order:?} was acknowledged as paid: {acked:?}"));
        }
    }
    Ok(())
}
