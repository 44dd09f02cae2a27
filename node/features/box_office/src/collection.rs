//! Computes the deadline by which a buyer must collect and pay for a reservation at the counter.

use onsale_api::defaults::{OPEN_RESERVATION_MS, RESERVATION_MARGIN_MS};
use onsale_domain::Sale;

/// The longest reservation for an event without an end time.
const UNDATED_MAX_MS: u64 = 366 * 86_400_000;

pub(crate) fn latest_deadline_ms(sale: &Sale, now_ms: u64) -> u64 {
    sale.event_ends_ms().unwrap_or(now_ms + UNDATED_MAX_MS)
}

/// Returns the default deadline for tickets in these sections. The earliest ticket decides, but an add-on does not.
pub(crate) fn default_deadline_ms(sale: &Sale, sections: impl Iterator<Item = u16>, now_ms: u64) -> u64 {
    let is_add_on = |section| sale.inventory().additions.iter().any(|it| it.section == section);
    let earliest = sections.min_by_key(|it| (is_add_on(*it), starts_ms(sale, *it)));
    let (starts_ms, latest_ms) = (earliest.map_or(0, |it| starts_ms(sale, it)), latest_deadline_ms(sale, now_ms));
    let is_open_ended = earliest.is_none_or(|it| sale.slot(it).is_none()) && latest_ms > now_ms + OPEN_RESERVATION_MS;
    let until_ms = if starts_ms <= now_ms && is_open_ended {
        now_ms + OPEN_RESERVATION_MS
    } else {
        starts_ms.saturating_sub(RESERVATION_MARGIN_MS).max(now_ms + RESERVATION_MARGIN_MS)
    };
    until_ms.min(latest_ms)
}

/// Returns the start of a section's slot or of the event, or else the later time from which it admits.
fn starts_ms(sale: &Sale, section: u16) -> u64 {
    let admits_ms = sale.entry_rules(section).map(|rule| rule.from_ms).min();
    sale.section_starts_ms(section).max(admits_ms.unwrap_or(0))
}
