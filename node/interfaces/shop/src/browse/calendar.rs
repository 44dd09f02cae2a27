//! Calendar files (RFC 5545) for an event, an order, and the opening of a sale.

use std::collections::BTreeMap;

use crate::format::zoned;
use crate::offer;
use crate::order_link::Order;
use crate::prelude::*;
use crate::timetable::ticket_times;

const LINE_BYTES_MAX: usize = 75;

pub async fn event(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    event_calendar(&cx, &sale.event, &[])
}

pub async fn order(cx: Context) -> Reply {
    let order = Order::open(&cx).await?;
    let event = cx.event(order.link.event_id).await?;
    event_calendar(&cx, &event, &order.tickets)
}

/// Returns a calendar with an entry for each distinct start time of the tickets, or else one for the event.
fn event_calendar(cx: &Context, event: &api::Event, tickets: &[api::Ticket]) -> Reply {
    let mut times = BTreeMap::new();
    for (start, end) in tickets.iter().filter_map(|it| ticket_times(event, it)) {
        let latest = times.entry(start).or_insert(end);
        *latest = end.max(*latest);
    }
    if times.is_empty() {
        times.insert(event.starts_at_ms, event.ends_at_ms);
    }
    let place = [cx.venue_and_city(event), event.address.clone()];
    let place: Vec<_> = place.into_iter().filter(|part| !part.is_empty()).collect();
    let lines = [
        format!("SUMMARY:{}", escape(cx.title(event))),
        format!("LOCATION:{}", escape(&place.join(", "))),
        format!("DESCRIPTION:{}", escape(cx.description(event))),
    ];
    file(cx, event, "event", &times, &lines)
}

pub async fn sale_opening(cx: Context) -> Reply {
    let sale = offer::from_path(&cx).await?;
    let event = &sale.event;
    let title = escape(&cx.tf("browse.reminder.entry", &[("title", &cx.title(event))]));
    let reminder =
        format!("BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:-PT15M\nDESCRIPTION:{title}\nEND:VALARM");
    let times = BTreeMap::from([(event.sale_opens_at_ms as i64, 0)]);
    let lines = [format!("SUMMARY:{title}"), reminder];
    file(&cx, event, "sale", &times, &lines)
}

/// Builds the download. `times` maps each start to its end in Unix milliseconds, where 0 means that the time is not
/// set.
fn file(
    cx: &Context,
    event: &api::Event,
    name: &str,
    times: &BTreeMap<i64, i64>,
    lines: &[String],
) -> Reply {
    if times.contains_key(&0) {
        return Err(Error::NotFound);
    }
    let id = event.event_id;
    let mut parts = vec!["BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Onsale//Shop//EN".to_owned()];
    for (&start, &end) in times {
        // A ticket with its own start time needs its own UID, or calendars would merge the entries.
        let uid = if name == "event" && start != event.starts_at_ms {
            format!("{name}-{id}-{start}")
        } else {
            format!("{name}-{id}")
        };
        parts.push(entry(cx, event, &uid, (start, end), lines));
    }
    let text = parts.join("\n") + "\nEND:VCALENDAR";
    Ok(Response::new("text/calendar; charset=utf-8", fold(&text))
        .download(&format!("{name}-{id}.ics")))
}

fn entry(
    cx: &Context,
    event: &api::Event,
    uid: &str,
    (starts_ms, ends_ms): (i64, i64),
    lines: &[String],
) -> String {
    let (id, mut lines) = (event.event_id, lines.to_vec());
    if ends_ms / 1000 > starts_ms / 1000 {
        lines.push(format!("DTEND:{}", format_utc(ends_ms)));
    }
    format!(
        "BEGIN:VEVENT\nUID:{uid}@{host}\nDTSTAMP:{now}\n\
         DTSTART:{start}\nSTATUS:{status}\nURL:{url}\n{lines}\nEND:VEVENT",
        host = cx.origin().rsplit('/').next().unwrap_or_default(),
        now = format_utc(now_ms() as i64),
        start = format_utc(starts_ms),
        status = if event.cancelled {
            "CANCELLED"
        } else {
            "CONFIRMED"
        },
        url = cx.absolute_url(format!("/e/{id}")),
        lines = lines.join("\n"),
    )
}

fn format_utc(at_ms: i64) -> String {
    zoned(at_ms, "UTC").strftime("%Y%m%dT%H%M%SZ").to_string()
}

fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\\' | ';' | ',' => escaped.extend(['\\', c]),
            '\n' => escaped.push_str("\\n"),
            _ if c.is_control() => escaped.push(' '),
            _ => escaped.push(c),
        }
    }
    escaped
}

/// Ends each line with CRLF, and breaks long lines between characters.
fn fold(text: &str) -> String {
    let mut folded = String::new();
    for line in text.lines() {
        let mut bytes = 0;
        for c in line.chars() {
            if bytes + c.len_utf8() > LINE_BYTES_MAX {
                folded.push_str("\r\n ");
                bytes = 1;
            }
            folded.push(c);
            bytes += c.len_utf8();
        }
        folded.push_str("\r\n");
    }
    folded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_start_a_property() {
        assert_eq!(escape("a;b,c\\\r\nEND:VEVENT"), r"a\;b\,c\\ \nEND:VEVENT");
    }

    #[test]
    fn long_lines_are_folded_between_characters() {
        let line = format!("SUMMARY:{}", "阿依达".repeat(40));
        let folded = fold(&line);
        assert!(folded.lines().all(|line| line.len() <= LINE_BYTES_MAX));
        assert_eq!(folded.replace("\r\n ", ""), line + "\r\n");
    }
}
