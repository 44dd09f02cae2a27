//! The times at which a train calls at its stops, and at which tickets start and end.
//!
//! A time of 0 is unset: the event has no date or no end, the ticket starts with its event, or entry never closes.
//! An event's inventory lists its stops. A `Visit` is the period in which a ticket's holder is expected.

use onsale_units::visit::{TicketTimes, Visit};

use crate::offer::Sale;
use crate::prelude::*;

/// Returns the positions of a trip's stops, which may be in any case. An empty name is that end of the line.
pub(crate) fn find_stops(stops: &[String], from: &str, to: &str) -> Option<(usize, usize)> {
    let find = |name: &str, default: usize| {
        let typed = name.to_lowercase();
        if typed.is_empty() { Some(default) } else { stops.iter().position(|stop| stop.to_lowercase() == typed) }
    };
    find(from, 0).zip(find(to, stops.len().checked_sub(1)?)).filter(|(from, to)| from < to)
}

/// Returns the time zone in which to show the time at a stop.
pub(crate) fn zone<'a>(event: &'a api::Event, stop: &'a api::StopTime) -> &'a str {
    if stop.time_zone.is_empty() { &event.time_zone } else { &stop.time_zone }
}

/// Returns the local time at a stop, with its date if the train has run past midnight.
pub fn time(cx: &Context, event: &api::Event, inventory: &api::GetInventoryResponse, stop: usize) -> Option<String> {
    let stop = stop_time(event, inventory, stop)?;
    let (at_ms, zone) = (stop.at_ms, zone(event, &stop));
    let is_first_day = cx.date(at_ms, zone) == cx.date(event.starts_at_ms, &event.time_zone);
    Some(if is_first_day { cx.time(at_ms, zone) } else { cx.date_time(at_ms, zone) })
}

/// Returns "Kassel 08:37 → Mannheim 10:46", if the line has a timetable.
pub(crate) async fn trip_times(cx: &Context, event: &api::Event, trip: &api::Trip) -> Option<String> {
    let inventory = cx.inventory(event.event_id, TtlSecs(1)).await.ok()?;
    let label = |name: &str| {
        let stop = inventory.stops.iter().position(|stop| stop == name)?;
        let stop_name = cx.name(event, name);
        Some(format!("{stop_name} {}", time(cx, event, &inventory, stop)?))
    };
    let (from, to) = (label(&trip.from_stop)?, label(&trip.to_stop)?);
    Some(format!("{from} → {to}"))
}

/// Returns when the train calls at a stop. Without a timetable, only the first stop has a time: the event's start.
pub(crate) fn stop_time(
    event: &api::Event,
    inventory: &api::GetInventoryResponse,
    stop: usize,
) -> Option<api::StopTime> {
    inventory.stop_times.get(stop).cloned().or_else(|| {
        // Older nodes send only the minutes.
        let minutes = inventory.stop_minutes.get(stop).or((stop == 0).then_some(&0))?;
        let starts_ms = u64::try_from(event.starts_at_ms).ok().filter(|at_ms| *at_ms > 0)?;
        Some(api::StopTime { at_ms: starts_ms + u64::from(*minutes) * 60_000, time_zone: String::new() })
    })
}

/// Returns the event with the times of a hold's days, slots or departure, if it has any.
pub(crate) fn at_held_time(sale: &Sale, hold: &api::GetHoldResponse) -> api::Event {
    let tickets = hold.tickets.iter().filter(|it| !it.is_undated);
    let times = Vec::from_iter(tickets.map(|ticket| {
        let entry = ticket.entry.unwrap_or_default();
        // Older nodes omit `starts_ms`. If entry opens after the event's start, the ticket is for a later day.
        let later_day_ms = Some(entry.from_ms).filter(|it| *it as i64 > sale.event.starts_at_ms);
        TicketTimes {
            section: ticket.section,
            own_start_ms: ticket.starts_ms.or(later_day_ms).unwrap_or(0),
            is_timed: ticket.is_timed,
            last_entry_ms: entry.until_ms,
            ..TicketTimes::default()
        }
    }));
    spanning(&sale.event, &times, hold.tickets.iter().find_map(|it| it.departure.as_ref()))
}

/// Works like `at_held_time` for issued tickets.
pub(crate) fn at_ticket_time(event: &api::Event, tickets: &[api::Ticket]) -> api::Event {
    spanning(event, &ticket_times(tickets), tickets.iter().find_map(|it| it.departure.as_ref()))
}

pub(crate) fn ticket_times(tickets: &[api::Ticket]) -> Vec<TicketTimes> {
    let dated = tickets.iter().filter(|it| !it.is_undated);
    Vec::from_iter(dated.map(|ticket| {
        // The start of the time slot or the departure. Each is 0 if the ticket has none.
        let timed_ms = ticket.slot_starts_ms.max(ticket.departs_ms);
        TicketTimes {
            section: ticket.section,
            own_start_ms: ticket.starts_ms.unwrap_or(timed_ms),
            is_timed: timed_ms > 0,
            last_entry_ms: ticket.entry.map_or(0, |entry| entry.until_ms),
            arrives_ms: ticket.arrival.as_ref().map_or(0, |stop| stop.at_ms),
            has_id_by_end: ticket.has_calendar_id_by_end,
        }
    }))
}

pub fn visits(event: &api::Event, times: &[TicketTimes]) -> Vec<Visit> {
    Visit::of_event(event.starts_at_ms, event.ends_at_ms).of_tickets(times)
}

/// Returns a copy of the event that runs from the tickets' earliest start to their latest end. For a trip, it is in the
/// time zone of the `departure`.
fn spanning(event: &api::Event, times: &[TicketTimes], departure: Option<&api::StopTime>) -> api::Event {
    let (visits, mut event) = (visits(event, times), event.clone());
    if let Some(first) = visits.first().filter(|_| !times.is_empty()) {
        // `section` is set if a visit has its own times. Without an end, as for a slot, such a visit lasts 1 ms.
        let end = |it: &Visit| it.end_ms().or(it.section.map(|_| it.starts_ms + 1));
        event.starts_at_ms = first.starts_ms;
        event.ends_at_ms = visits.iter().filter_map(end).max().unwrap_or(0);
        // Otherwise `format::last_ms` could extend the period until the sale closes.
        event.sale_closes_at_ms = 0;
    }
    if let Some(departure) = departure {
        event.time_zone = zone(&event, departure).to_owned();
    }
    event
}
