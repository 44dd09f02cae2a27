//! Calendar files (RFC 5545) for an event, and for the opening of its sale.

use crate::format::zoned;
use crate::offer;
use crate::prelude::*;

const LINE_BYTES_MAX: usize = 75;

pub async fn event(cx: Context) -> Reply {
    let offered = offer::requested(&cx).await?;
    let event = &offered.event;
    let place = [cx.place(event), event.address.clone()];
    let place: Vec<_> = place.into_iter().filter(|part| !part.is_empty()).collect();
    let mut lines = vec![
        format!("SUMMARY:{}", escape(cx.title(event))),
        format!("LOCATION:{}", escape(&place.join(", "))),
        format!("DESCRIPTION:{}", escape(cx.description(event))),
    ];
    if event.ends_at_ms > event.starts_at_ms {
        lines.push(format!("DTEND:{}", stamp(event.ends_at_ms)));
    }
    file(&cx, event, "event", event.starts_at_ms, &lines)
}

pub async fn sale(cx: Context) -> Reply {
    let offered = offer::requested(&cx).await?;
    let event = &offered.event;
    let title = escape(&cx.tf("browse.reminder.entry", &[("title", &cx.title(event))]));
    let alarm =
        format!("BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:-PT15M\nDESCRIPTION:{title}\nEND:VALARM");
    file(
        &cx,
        event,
        "sale",
        event.sale_opens_at_ms as i64,
        &[format!("SUMMARY:{title}"), alarm],
    )
}

fn file(cx: &Context, event: &api::Event, name: &str, starts_ms: i64, lines: &[String]) -> Reply {
    if starts_ms == 0 {
        return Err(Error::NotFound);
    }
    let id = event.event_id;
    let text = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Onsale//Shop//EN\nBEGIN:VEVENT\nUID:{name}-{id}@{host}\nDTSTAMP:{now}\n\
         DTSTART:{start}\nSTATUS:{status}\nURL:{url}\n{lines}\nEND:VEVENT\nEND:VCALENDAR",
        host = cx.origin().rsplit('/').next().unwrap_or_default(),
        now = stamp(now_ms() as i64),
        start = stamp(starts_ms),
        status = if event.cancelled {
            "CANCELLED"
        } else {
            "CONFIRMED"
        },
        url = cx.absolute_url(format!("/e/{id}")),
        lines = lines.join("\n"),
    );
    Ok(Response::new("text/calendar; charset=utf-8", fold(&text))
        .download(&format!("{name}-{id}.ics")))
}

fn stamp(at_ms: i64) -> String {
    zoned(at_ms, "UTC").strftime("%Y%m%dT%H%M%SZ").to_string()
}

fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '\\' | ';' | ',' => escaped.extend(['\\', letter]),
            '\n' => escaped.push_str("\\n"),
            _ if letter.is_control() => escaped.push(' '),
            _ => escaped.push(letter),
        }
    }
    escaped
}

/// Ends each line with CRLF, and breaks long lines between characters.
fn fold(text: &str) -> String {
    let mut folded = String::new();
    for line in text.lines() {
        let mut bytes = 0;
        for letter in line.chars() {
            if bytes + letter.len_utf8() > LINE_BYTES_MAX {
                folded.push_str("\r\n ");
                bytes = 1;
            }
            folded.push(letter);
            bytes += letter.len_utf8();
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
