//! Converts the description of a ticket to the forms that pages, emails and calendars show.

use onsale_domain::tickets::description::Description;
use onsale_units::visit::TicketTimes;

/// Returns the times from which `Visit::of_ticket` derives when the holder is expected.
pub fn ticket_times(Description { section, times, .. }: &Description) -> TicketTimes {
    TicketTimes {
        section: (*section).into(),
        own_start_ms: times.starts_ms.unwrap_or(0),
        is_timed: times.is_timed(),
        last_entry_ms: times.validity().1,
        arrives_ms: times.arrival.as_ref().map_or(0, |stop| stop.at_ms),
        has_id_by_end: times.has_id_by_end,
    }
}
