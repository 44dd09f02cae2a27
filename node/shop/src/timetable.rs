//! The times at which a train calls at its stops.

use crate::prelude::*;

/// Returns the time at a stop, with its date if the train has run past midnight.
pub fn time(
    cx: &Context,
    event: &api::Event,
    line: &api::GetInventoryResponse,
    stop: usize,
) -> Option<String> {
    let (zone, start_ms) = (event.time_zone.as_str(), event.starts_at_ms);
    let minutes = line
        .stop_minutes
        .get(stop)
        .copied()
        .or((stop == 0).then_some(0))
        .filter(|_| start_ms != 0)?;
    let at_ms = start_ms + i64::from(minutes) * 60_000;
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
