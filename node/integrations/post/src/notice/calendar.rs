//! Writes the calendar file of an email (RFC 5545). Calendars are often shared, so it has no code and no link to the order.
//! The link for joining an online event opens nothing else.

pub(super) use onsale_units::calendar::CONTENT_TYPE;
use onsale_units::visit::Visit;

use super::Notice;

/// A calendar without entries is not attached. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Calendar {
    pub entries: Vec<CalendarEntry>,
    /// An entry replaces one with the same ID and a lower revision.
    pub revision: u32,
    pub is_cancelled: bool,
    pub written_at_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CalendarEntry {
    pub id: String,
    pub starts_at_ms: i64,
    pub ends_at_ms: Option<i64>,
}

pub(super) fn file(notice: &Notice) -> String {
    let (details, calendar) = (&notice.details, &notice.details.calendar);
    let entries =
        calendar.entries.iter().map(|it| (it.id.clone(), Visit::of_event(it.starts_at_ms, it.ends_at_ms.unwrap_or(0))));
    let file = onsale_units::calendar::Calendar {
        entries: entries.collect(),
        revision: calendar.revision,
        written_at_ms: calendar.written_at_ms,
        is_cancelled: calendar.is_cancelled,
        title: &notice.event,
        location: &notice.phrases().list(&[&details.venue, &details.address]),
        description: &details.join_link,
        url: &details.join_link,
        ..Default::default()
    };
    file.file().unwrap_or_default()
}
