//! Writes the calendar file of an email (RFC 5545). Calendars are often shared, so it has no code and no link to the order.

use jiff::Timestamp;

use super::{Notice, NoticeKind};
use crate::text::single_line;

pub(super) const CONTENT_TYPE: &str = "text/calendar; charset=utf-8";
const LINE_BYTES_MAX: usize = 75;

/// A calendar without entries is not attached. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Calendar {
    pub entries: Vec<CalendarEntry>,
    /// An entry replaces one with the same ID and a lower revision.
    pub revision: u32,
    pub written_at_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CalendarEntry {
    pub id: String,
    pub starts_at_ms: i64,
    pub ends_at_ms: Option<i64>,
}

pub(super) fn file(notice: &Notice) -> String {
    let (details, mut file) = (&notice.details, String::new());
    let calendar = &details.calendar;
    if calendar.entries.is_empty() {
        return file;
    }
    let location = notice.phrases().list(&[&details.venue, &details.address]);
    let status = if notice.about == NoticeKind::Cancelled {
        "CANCELLED"
    } else {
        "CONFIRMED"
    };
    let mut put = |name: &str, value: &str| property(&mut file, name, value);
    put("BEGIN", "VCALENDAR");
    put("VERSION", "2.0");
    put("PRODID", "-//Onsale//Tickets//EN");
    for entry in &calendar.entries {
        put("BEGIN", "VEVENT");
        put("UID", &entry.id);
        put("SEQUENCE", &calendar.revision.to_string());
        put("DTSTAMP", &utc(calendar.written_at_ms));
        put("DTSTART", &utc(entry.starts_at_ms));
        put("DTEND", &entry.ends_at_ms.map(utc).unwrap_or_default());
        put("SUMMARY", &notice.event);
        put("LOCATION", &location);
        put("STATUS", status);
        put("END", "VEVENT");
    }
    put("END", "VCALENDAR");
    file
}

fn utc(unix_ms: i64) -> String {
    let at = Timestamp::from_millisecond(unix_ms).unwrap_or(Timestamp::MAX);
    format!("{at:.0}").replace(['-', ':'], "")
}

/// Appends an escaped and folded line, unless the value is empty.
fn property(file: &mut String, name: &str, value: &str) {
    if value.is_empty() {
        return;
    }
    let value = single_line(value)
        .replace('\\', "\\\\")
        .replace(';', "\\;")
        .replace(',', "\\,");
    let mut length = 0;
    for character in format!("{name}:{value}").chars() {
        if length + character.len_utf8() > LINE_BYTES_MAX {
            file.push_str("\r\n ");
            length = 1;
        }
        file.push(character);
        length += character.len_utf8();
    }
    file.push_str("\r\n");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn properties_are_escaped_and_folded_between_characters() {
        let (mut file, title) = (String::new(), "茶花女".repeat(30));
        property(&mut file, "SUMMARY", &format!("a,b;c\\\nEND:{title}"));
        assert!(file.lines().all(|line| line.len() <= LINE_BYTES_MAX));
        assert_eq!(
            file.replace("\r\n ", ""),
            format!("SUMMARY:a\\,b\\;c\\\\ END:{title}\r\n")
        );
    }
}
