//! The times at which a train calls at its stops, and at which held tickets start.

use crate::offer::Offered;
use crate::prelude::*;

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
    let request = api::GetInventoryRequest {
        event_id: event.event_id,
        trip: None,
    };
    let line = cx.cached(request, 1).await.ok()?;
    let call = |name: &str| {
        let stop = line.stops.iter().position(|stop| stop == name)?;
        Some(format!(
            "{} {}",
            cx.name(event, name),
            time(cx, event, &line, stop)?
        ))
    };
    Some(format!(
        "{} → {}",
        call(&trip.from_stop)?,
        call(&trip.to_stop)?
    ))
}

pub fn stop_ms(event: &api::Event, line: &api::GetInventoryResponse, stop: usize) -> Option<i64> {
    let minutes = line.stop_minutes.get(stop).or((stop == 0).then_some(&0))?;
    (event.starts_at_ms != 0).then(|| event.starts_at_ms + i64::from(*minutes) * 60_000)
}

/// Returns the event with the times of a hold's slots or departure, if it has any.
pub async fn at_held_time(
    cx: &Context,
    offered: &Offered,
    hold: &api::GetHoldResponse,
) -> api::Event {
    let mut event = offered.event.clone();
    let request = api::GetInventoryRequest {
        event_id: event.event_id,
        trip: None,
    };
    if offered.offer.has_inventory
        && let Ok(inventory) = cx.cached(request, 1).await
    {
        let departure = hold.trip.as_ref().and_then(|trip| {
            let stop = inventory
                .stops
                .iter()
                .position(|it| *it == trip.from_stop)?;
            stop_ms(&event, &inventory, stop)
        });
        let slots = inventory.sections.iter().filter(|slot| {
            slot.starts_ms > 0 && hold.tickets.iter().any(|it| it.section == slot.section)
        });
        let times = slots.map(|slot| slot.starts_ms as i64).chain(departure);
        if let Some((first, last)) = times.clone().min().zip(times.max()) {
            (event.starts_at_ms, event.ends_at_ms) = (first, last + 1);
        }
    }
    event
}
