//! Lists the organiser's departures that make a trip in the opposite direction, after it has arrived.

use futures::future::join_all;
use jiff::civil::Date;

use super::catalogue::{PAGE_SIZE, find, search_url};
use super::status;
use crate::prelude::*;
use crate::{offer, timetable};

/// `from` and `to` in the query are the stops of the outward trip, on the event that the path names.
pub async fn page(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    let event = &sale.event;
    let line = cx.inventory(event.event_id, TtlSecs(5)).await?;
    let (from, to) = timetable::find_stops(&line.stops, cx.value("from"), cx.value("to")).ok_or(Error::NotFound)?;
    let back = api::Trip { from_stop: line.stops[to].clone(), to_stop: line.stops[from].clone() };
    let arrives_ms = timetable::stop_time(event, &line, to).map_or(event.starts_at_ms, |it| it.at_ms as i64);
    // A vehicle that calls after the arrival may have started earlier, by about the time that the whole line takes.
    let line_ms = line.stop_minutes.last().map_or(0, |minutes| i64::from(*minutes) * 60_000);
    let day = cx.value("day").parse::<Date>().ok().map(|day| day.to_string()).unwrap_or_default();
    let number = cx.number("page").unwrap_or(1).clamp(1, 10_000);
    let request = api::SearchEventsRequest {
        trip: Some(back.clone()),
        organiser: event.organiser.clone(),
        from_ms: (arrives_ms - line_ms).max(0),
        first_day: day.clone(),
        only_current: true,
        only_live: !event.test_mode,
        include_test_events: event.test_mode,
        page_size: PAGE_SIZE,
        page_token: ((number - 1) * PAGE_SIZE).to_string(),
        ..Default::default()
    };
    let found = find(&cx, request).await?;
    let earliest_ms = arrives_ms.max(confirmed_ms() as i64);
    let rows: Vec<_> = found.events.iter().map(|other| departure(&cx, other, &back, earliest_ms)).collect();
    let rows = Vec::from_iter(join_all(rows).await.into_iter().flatten());

    let path = format!("/e/{}/return", event.event_id);
    let outward = [("from", back.to_stop.as_str()), ("to", back.from_stop.as_str())];
    let next_number = (number + 1).to_string();
    let next_query = encode_query([outward[0], outward[1], ("day", day.as_str()), ("page", next_number.as_str())]);
    let (origin, destination) = (cx.name(event, &back.from_stop), cx.name(event, &back.to_stop));
    let title = cx.tf("browse.return.title", &[("from", &origin), ("to", &destination)]);
    let body = html! {
        h1 { (title) }
        form.card action=(cx.url(&path)) {
            @for (name, value) in outward { input type="hidden" name=(name) value=(value); }
            (Field::new(&cx, "day", cx.t("browse.return.day")).kind("date"))
            button.button { (cx.t("browse.return.show")) }
        }
        @if !rows.is_empty() {
            section.card { ul.list { @for row in &rows { (row) } } }
        } @else if found.next_page_token.is_empty() {
            (ui::notice(Tone::Info, cx.t("browse.return.none")))
        }
        div.row {
            @if !found.next_page_token.is_empty() {
                a.button rel="next" href=(cx.url(format!("{path}?{next_query}"))) { (cx.t("browse.search.next")) }
            }
            a.button.quiet href=(search_url(&cx, &[("organiser", event.organiser.as_str())])) { (cx.t("browse.return.other")) }
        }
    };
    Page::new(&cx, title)
        .event(event.event_id)
        .style("browse.css")
        .narrow()
        .head(html! { meta name="robots" content="noindex, follow"; })
        .show(body)
        .await
}

/// Renders a link to the trip's tickets, unless the event does not make it, or leaves before `earliest_ms`.
async fn departure(cx: &Context, event: &api::Event, trip: &api::Trip, earliest_ms: i64) -> Option<Markup> {
    let (from, to) = timetable::find_stops(&event.stops, &trip.from_stop, &trip.to_stop)?;
    // If the timetable cannot be read, the departure is listed without its times.
    let line = cx.inventory(event.event_id, TtlSecs(5)).await.unwrap_or_default();
    if timetable::stop_time(event, &line, from).is_some_and(|it| (it.at_ms as i64) < earliest_ms) {
        return None;
    }
    let stop = |at: usize| {
        let time = timetable::time(cx, event, &line, at).unwrap_or_default();
        format!("{} {time}", cx.name(event, &event.stops[at]))
    };
    let query = encode_query([("from", &event.stops[from]), ("to", &event.stops[to])]);
    Some(html! {
        li.event-row {
            (ui::date_tile(cx, event))
            a.grow href=(cx.url(format!("/e/{}/tickets?{query}", event.event_id))) {
                b { (stop(from)) " → " (stop(to)) }
                small.muted {
                    (cx.title(event))
                    @if event.starts_at_ms != 0 { " · " (cx.date(event.starts_at_ms, &event.time_zone)) }
                }
            }
            div.end { (status::badges(cx, event)) }
        }
    })
}
