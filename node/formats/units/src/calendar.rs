//! Writes the calendar files (RFC 5545) of the shop and of emails, so that each can replace the other's entries.

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::visit::Visit;

pub const CONTENT_TYPE: &str = "text/calendar; charset=utf-8";
const LINE_BYTES_MAX: usize = 75;
/// The length of an entry whose end is unknown. Some calendars mishandle an entry without one.
const DEFAULT_LENGTH_MS: i64 = 3_600_000;

/// Empty texts are left out.
#[derive(Default)]
pub struct Calendar<'a> {
    /// Each with its UID.
    pub entries: Vec<(String, Visit)>,
    pub revision: u32,
    pub written_at_ms: i64,
    pub is_cancelled: bool,
    pub title: &'a str,
    pub location: &'a str,
    pub description: &'a str,
    pub url: &'a str,
    /// Whether the calendar reminds its owner 15 minutes before the start.
    pub has_reminder: bool,
}

/// Gives each visit its UID. A UID must survive rescheduling, so it has the section (from 1, or 0 for the whole event)
/// instead of the time. A counter distinguishes ticket types that start at different times in one section.
pub fn entries(calendar_id: &str, visits: &[Visit]) -> Vec<(String, Visit)> {
    let mut counts: BTreeMap<u32, u32> = BTreeMap::new();
    Vec::from_iter(visits.iter().map(|visit| {
        let section = visit.section.map_or(0, |section| section + 1);
        let count = counts.entry(section).or_default();
        *count += 1;
        (format!("{calendar_id}-{section}-{count}"), *visit)
    }))
}

/// Returns the `SEQUENCE`. An entry replaces one with the same UID and a lower number. `changes` counts the
/// event's reschedulings and the revisions of its tickets' descriptions.
pub fn revision(changes: u32, is_cancelled: bool) -> u32 {
    changes + u32::from(is_cancelled)
}

impl Calendar<'_> {
    /// Returns `None` if there are no entries.
    pub fn file(&self) -> Option<String> {
        let mut file = String::new();
        let mut put = |name: &str, value: &str| property(&mut file, name, value);
        put("BEGIN", "VCALENDAR");
        put("VERSION", "2.0");
        put("PRODID", "-//Onsale//Tickets//EN");
        for (uid, visit) in &self.entries {
            let ends_ms = visit.end_ms().filter(|ends_ms| ends_ms / 1000 > visit.starts_ms / 1000);
            let ends_ms = ends_ms.unwrap_or(visit.starts_ms.saturating_add(DEFAULT_LENGTH_MS));
            put("BEGIN", "VEVENT");
            put("UID", uid);
            put("SEQUENCE", &self.revision.to_string());
            put("DTSTAMP", &utc(self.written_at_ms));
            put("DTSTART", &utc(visit.starts_ms));
            put("DTEND", &utc(ends_ms));
            put("SUMMARY", self.title);
            put("LOCATION", self.location);
            put("DESCRIPTION", self.description);
            put("URL", self.url);
            put("STATUS", if self.is_cancelled { "CANCELLED" } else { "CONFIRMED" });
            if self.has_reminder {
                put("BEGIN", "VALARM");
                put("ACTION", "DISPLAY");
                put("TRIGGER", "-PT15M");
                put("DESCRIPTION", self.title);
                put("END", "VALARM");
            }
            put("END", "VEVENT");
        }
        put("END", "VCALENDAR");
        (!self.entries.is_empty()).then_some(file)
    }
}

fn utc(unix_ms: i64) -> String {
    let at = Timestamp::from_millisecond(unix_ms).unwrap_or(Timestamp::MAX);
    format!("{at:.0}").replace(['-', ':'], "")
}

fn property(file: &mut String, name: &str, value: &str) {
    if value.is_empty() {
        return;
    }
    let value = value
        .replace('\\', "\\\\")
        .replace(';', "\\;")
        .replace(',', "\\,")
        .replace('\n', "\\n")
        .replace(char::is_control, " ");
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
        property(&mut file, "SUMMARY", &format!("a,b;c\\\r\nEND:{title}"));
        assert!(file.lines().all(|line| line.len() <= LINE_BYTES_MAX));
        assert_eq!(file.replace("\r\n ", ""), format!("SUMMARY:a\\,b\\;c\\\\ \\nEND:{title}\r\n"));
    }
}
