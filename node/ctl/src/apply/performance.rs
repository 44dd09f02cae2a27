//! Compares the date, place, sales window and listing of an event file with those of its event.

use anyhow::bail;
use onsale_api::listing::{DraftAccess, Listing};
use onsale_api::local_time::at_venue;
use onsale_api::performance::one_line;
use onsale_api::requests::{self, ChangeEvent};
use onsale_api::responses::EventEntry;
use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use onsale_prices::policy::suits_start;

use super::file::EventFile;
use crate::api;
use crate::client::Client;

pub fn unix_ms(text: &Option<String>) -> Option<i64> {
    timestamp::parse(text.as_deref()?)
}

pub(crate) fn is_rescheduled(spec: &EventFile, current: &EventEntry) -> bool {
    spec.starts_at.is_some() && unix_ms(&spec.starts_at) != unix_ms(&current.starts_at)
}

/// Returns a request with only the details that must change.
pub fn difference(spec: &EventFile, current: &EventEntry) -> ChangeEvent {
    let changed_text = |new: &Option<String>, old: &str| new.clone().filter(|to| to != old);
    let start_changed = is_rescheduled(spec, current);
    // When the start moves, the node shifts any time that the request omits, so send the file's times explicitly.
    let changed_time = |new: &Option<String>, old: &Option<String>| {
        new.clone().filter(|_| start_changed || unix_ms(new) != unix_ms(old))
    };
    // Earlier versions dropped the start's UTC offset and stored the event in UTC. Resending the start restores it.
    let file_zone = spec.starts_at.as_deref().and_then(Zone::of_timestamp);
    let lacks_offset =
        current.time_zone.as_deref() == Some("UTC") && file_zone.is_some_and(|zone| zone.name() != "UTC");
    let sends_start = start_changed || lacks_offset;
    let current_zone = current.time_zone.as_deref().unwrap_or_default();
    let venue = changed_text(&spec.venue, &current.venue);
    // The node removes the address if a new venue comes without one.
    let kept_address = current.address.as_deref().filter(|_| venue.is_none());
    ChangeEvent {
        name: (spec.name.trim() != current.name.trim()).then(|| spec.name.clone()),
        venue,
        organiser: changed_text(&spec.organiser, &current.organiser),
        starts_at: spec.starts_at.clone().filter(|_| sends_start),
        time_zone: changed_text(&spec.time_zone, current_zone),
        address: changed_text(&spec.address.as_deref().map(one_line), kept_address.unwrap_or_default()),
        ends_at: changed_time(&spec.ends_at, &current.ends_at),
        sale_opens_at: changed_time(&spec.sale_opens_at, &current.sale_opens_at),
        sale_closes_at: changed_time(&spec.sale_closes_at, &current.sale_closes_at),
        ..ChangeEvent::default()
    }
}

pub fn describe(change: &ChangeEvent) -> String {
    let fields = [
        ("name:", &change.name),
        ("venue:", &change.venue),
        ("organiser:", &change.organiser),
        ("time zone:", &change.time_zone),
        ("address:", &change.address),
        ("starts at", &change.starts_at),
        ("ends at", &change.ends_at),
        ("sale opens at", &change.sale_opens_at),
        ("sale closes at", &change.sale_closes_at),
    ];
    let parts = fields.into_iter().filter_map(|(name, value)| {
        Some(match value.as_deref()? {
            "" => format!("{name} (removed)"),
            time if name.ends_with(" at") => format!("{name} {}", at_venue(time)),
            text => format!("{name} {text}"),
        })
    });
    Vec::from_iter(parts).join(", ")
}

/// Refuses to reschedule an event if its policy file still has the entry times of the old date.
pub fn check_entry(policy: &str, is_same_policy: bool, spec: &EventFile, current: &EventEntry) -> anyhow::Result<()> {
    let fits_entry_times =
        |start: &Option<String>| unix_ms(start).is_some_and(|at_ms| suits_start(policy, timestamp::parse, at_ms));
    // The policy is stale if it does not fit the new start, and either was not edited or still fits the old one.
    if !fits_entry_times(&spec.starts_at) && (is_same_policy || fits_entry_times(&current.starts_at)) {
        bail!(
            "starts_at has changed, but the entry rules in the policy file are still those of the old date. Update \
             their `from` and `until`, and apply the file again"
        );
    }
    Ok(())
}

/// Returns the file's listing if the event has a different one.
pub(crate) fn changed_listing(
    client: &Client,
    spec: &EventFile,
    event: SaleId,
    has_opened: bool,
) -> anyhow::Result<Option<Listing>> {
    let Some(mut listing) = spec.listing.clone() else {
        return Ok(None);
    };
    if has_opened && listing.draft_access == Some(DraftAccess::UntilOpening) {
        (listing.draft, listing.draft_access) = (None, None);
    }
    let mut current = client.send(&api::GetListing { event_id: event })?;
    current.zone.clear();
    let access = current.draft_access;
    let differs = requests::listing(event, current, access)? != requests::listing(event, listing.clone(), access)?;
    Ok(differs.then_some(listing))
}
