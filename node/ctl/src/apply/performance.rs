//! Compares the date, place, sales window and listing of an event file with those of its event.

use anyhow::bail;
use onsale_api::listing::Listing;
use onsale_api::local_time::at_venue;
use onsale_api::performance::one_line;
use onsale_api::requests::{self, ChangeEvent};
use onsale_api::responses::EventEntry;
use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use prices::policy::suits_start;

use super::file::EventFile;
use crate::client::Client;

fn at(text: &Option<String>) -> Option<i64> {
    timestamp::read(text.as_deref()?)
}

pub fn is_moved(wanted: &EventFile, known: &EventEntry) -> bool {
    wanted.starts_at.is_some() && at(&wanted.starts_at) != at(&known.starts_at)
}

pub fn difference(wanted: &EventFile, known: &EventEntry) -> ChangeEvent {
    let text = |wanted: &Option<String>, known: &str| wanted.clone().filter(|to| to != known);
    let is_moved = is_moved(wanted, known);
    // The node would move a time that is left out, but the file's must hold.
    let time = |wanted: &Option<String>, known: &Option<String>| {
        wanted
            .clone()
            .filter(|_| is_moved || at(wanted) != at(known))
    };
    // Earlier versions did not keep the offset of the start.
    let lacks_offset = known.time_zone.as_deref() == Some("UTC")
        && wanted
            .starts_at
            .as_deref()
            .and_then(Zone::of_timestamp)
            .is_some_and(|zone| zone.name() != "UTC");
    let venue = text(&wanted.venue, &known.venue);
    // The node removes the address if a new venue comes without one.
    let kept_address = known.address.as_deref().filter(|_| venue.is_none());
    ChangeEvent {
        name: (wanted.name.trim() != known.name.trim()).then(|| wanted.name.clone()),
        venue,
        organiser: text(&wanted.organiser, &known.organiser),
        starts_at: wanted
            .starts_at
            .clone()
            .filter(|_| is_moved || lacks_offset),
        time_zone: text(
            &wanted.time_zone,
            known.time_zone.as_deref().unwrap_or_default(),
        ),
        address: text(
            &wanted.address.as_deref().map(one_line),
            kept_address.unwrap_or_default(),
        ),
        ends_at: time(&wanted.ends_at, &known.ends_at),
        sale_opens_at: time(&wanted.sale_opens_at, &known.sale_opens_at),
        sale_closes_at: time(&wanted.sale_closes_at, &known.sale_closes_at),
        ..ChangeEvent::default()
    }
}

pub fn in_words(change: &ChangeEvent) -> String {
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
    let given = fields.into_iter().filter_map(|(name, value)| {
        Some(match value.as_deref()? {
            "" => format!("{name} (removed)"),
            time if name.ends_with(" at") => format!("{name} {}", at_venue(time)),
            text => format!("{name} {text}"),
        })
    });
    Vec::from_iter(given).join(", ")
}

/// Refuses to move an event whose policy file would put the entry times of the old date back.
pub fn check_entry(
    policy: &str,
    is_unchanged: bool,
    wanted: &EventFile,
    known: &EventEntry,
) -> anyhow::Result<()> {
    let suits = |start: &Option<String>| {
        at(start).is_some_and(|at_ms| suits_start(policy, timestamp::read, at_ms))
    };
    if !suits(&wanted.starts_at) && (is_unchanged || suits(&known.starts_at)) {
        bail!(
            "starts_at has changed, but the entry rules in the policy file are still those of the old date. Update \
             their `from` and `until`, and apply the file again"
        );
    }
    Ok(())
}

/// Returns the file's listing if the event has a different one.
pub fn other_listing(
    client: &Client,
    wanted: &EventFile,
    event: u64,
) -> anyhow::Result<Option<Listing>> {
    let Some(listing) = &wanted.listing else {
        return Ok(None);
    };
    let mut known: Listing = client.get(&format!("/v1/events/{event}/listing"))?;
    known.zone.clear();
    let differs = requests::listing(event, known)? != requests::listing(event, listing.clone())?;
    Ok(differs.then(|| listing.clone()))
}
