//! The times at which a train calls at its stops, and at which tickets start and end.

use crate::offer::Sale;
use crate::prelude::*;

const INVENTORY_TTL_S: u64 = 1;
const DAY_MS: i64 = 24 * 3_600_000;

/// Returns the time at a stop, with its date if the train has run past midnight.
pub fn time(
    cx: &Context,
    event: &api::Event,
    line: &api::GetInventoryResponse,
    stop: usize,
) -> Option<String> {
    let (zone, start_ms) = (event.time_zone.as_str(), event.starts_at_ms);
    let at_ms = stop_ms(event, line, stop)?;
    Some(if cx.date(at_ms, zone) == cx.date(start_ms, zone) {
        cx.time(at_ms, zone)
    } else {
        cx.date_time(at_ms, zone)
    })
}

/// Returns "Kassel 08:37 → Mannheim 10:46", if the line has a timetable.
pub async fn trip_times(cx: &Context, event: &api::Event, trip: &api::Trip) -> Option<String> {
    let line = cx.inventory(event.event_id, INVENTORY_TTL_S).await.ok()?;
    let label = |name: &str| {
        let stop = line.stops.iter().position(|stop| stop == name)?;
        let stop_name = cx.name(event, name);
        Some(format!("{stop_name} {}", time(cx, event, &line, stop)?))
    };
    let (from, to) = (label(&trip.from_stop)?, label(&trip.to_stop)?);
    Some(format!("{from} → {to}"))
}

/// Returns when the train calls at a stop. Without a timetable, only the first stop has a time: the event's start.
pub fn stop_ms(event: &api::Event, line: &api::GetInventoryResponse, stop: usize) -> Option<i64> {
    let minutes = line.stop_minutes.get(stop).or((stop == 0).then_some(&0))?;
    (event.starts_at_ms != 0).then(|| event.starts_at_ms + i64::from(*minutes) * 60_000)
}

/// Returns the event with the times of a hold's days, slots or departure, if it has any.
pub async fn at_held_time(cx: &Context, sale: &Sale, hold: &api::GetHoldResponse) -> api::Event {
    let periods = hold
        .tickets
        .iter()
        .filter_map(|ticket| match ticket.starts_ms {
            Some(at_ms) if ticket.is_timed => Some((at_ms as i64, at_ms as i64 + 1)),
            starts_ms => Some(entry_times(&sale.event, starts_ms, ticket.entry?)),
        });
    let mut event = spanning(&sale.event, periods);
    // A leader of release 0.3 does not report the tickets' starts.
    if sale.offer.has_inventory
        && hold.tickets.iter().any(|it| it.starts_ms.is_none())
        && let Ok(inventory) = cx.inventory(event.event_id, INVENTORY_TTL_S).await
    {
        let departure = hold.trip.as_ref().and_then(|trip| {
            let stops = &inventory.stops;
            let stop = stops.iter().position(|it| *it == trip.from_stop)?;
            stop_ms(&sale.event, &inventory, stop)
        });
        let slots = inventory.sections.iter().filter(|slot| {
            slot.starts_ms > 0 && hold.tickets.iter().any(|it| it.section == slot.section)
        });
        let times = slots.map(|slot| slot.starts_ms as i64).chain(departure);
        if let Some((first, last)) = times.clone().min().zip(times.max()) {
            // Slots and departures have no end time, so the period ends 1 ms after the last start.
            (event.starts_at_ms, event.ends_at_ms) = (first, last + 1);
        }
    }
    event
}

/// Returns the event with the times of these tickets.
pub fn at_ticket_time(event: &api::Event, tickets: &[api::Ticket]) -> api::Event {
    let periods = tickets.iter().filter_map(|it| ticket_times(event, it));
    spanning(event, periods)
}

/// Returns a ticket's start and end, or `None` if it has no times of its own.
pub fn ticket_times(event: &api::Event, ticket: &api::Ticket) -> Option<(i64, i64)> {
    match ticket.slot_starts_ms.max(ticket.departs_ms) as i64 {
        // The ticket has neither a time slot nor a departure.
        0 => Some(entry_times(event, ticket.starts_ms, ticket.entry?)),
        at_ms => Some((at_ms, at_ms + 1)),
    }
}

/// Narrows the event's times to the period in which a ticket allows entry. A time of 0 is unset.
fn entry_times(event: &api::Event, starts_ms: Option<u64>, entry: api::EntryPeriod) -> (i64, i64) {
    let start = match starts_ms {
        Some(at_ms @ 1..) => at_ms as i64,
        _ => event.starts_at_ms.max(entry.from_ms as i64),
    };
    let ends = [event.ends_at_ms, entry.until_ms as i64];
    // A single-day event keeps its own end time, rather than the time of last admission.
    if start == event.starts_at_ms && ends.iter().all(|end| end.saturating_sub(start) <= DAY_MS) {
        return (start, event.ends_at_ms);
    }
    let end = ends.into_iter().filter(|end| *end > start).min();
    (start, end.unwrap_or(start + 1))
}

/// Returns a copy of the event that runs from the earliest start to the latest end in `times`.
fn spanning(event: &api::Event, times: impl Iterator<Item = (i64, i64)>) -> api::Event {
    let mut event = event.clone();
    if let Some(span) = times.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1))) {
        (event.starts_at_ms, event.ends_at_ms) = span;
        // The end of the sale says nothing about these tickets.
        event.sale_closes_at_ms = 0;
    }
    event
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_times_narrow_a_festival_but_not_an_evening() {
        const HOUR_MS: i64 = DAY_MS / 24;
        // All times are in hours, and the event starts at 12.
        for (case, event_end, (from, until), expected) in [
            ("evening", 15, (11, 13), (12, 15)),
            ("evening without an end", 0, (11, 13), (12, 0)),
            ("first day", 72, (11, 26), (12, 26)),
            ("second day", 72, (36, 50), (36, 50)),
            ("pass", 72, (0, 74), (12, 72)),
            ("no rules", 72, (0, 0), (12, 72)),
        ] {
            let event = api::Event {
                starts_at_ms: 12 * HOUR_MS,
                ends_at_ms: event_end * HOUR_MS,
                ..Default::default()
            };
            let entry = api::EntryPeriod {
                from_ms: from * HOUR_MS as u64,
                until_ms: until * HOUR_MS as u64,
            };
            let (start, end) = entry_times(&event, None, entry);
            assert_eq!((start / HOUR_MS, end / HOUR_MS), expected, "{case}");
        }
    }
}
