//! `onsale ctl events change`, and how commands show an event's date and place.

use onsale_api::local_time::at_venue;
use onsale_api::requests::ChangeEvent;
use onsale_api::responses::EventEntry;

use crate::args::Change;
use crate::client::Client;
use crate::{Output, api, terminal};

pub fn change(client: &Client, change: Change) -> anyhow::Result<Output> {
    let (event, details) = (change.event, change.details);
    let body = ChangeEvent {
        name: change.name,
        venue: change.venue,
        organiser: change.organiser,
        starts_at: change.starts_at,
        time_zone: details.time_zone,
        address: details.address,
        ends_at: details.ends_at,
        sale_opens_at: details.sale_opens_at,
        sale_closes_at: details.sale_closes_at,
        season: details.season,
        join_season: change.join_season.then_some(true),
        refund_until: change.refund_until,
        correction: change.correction,
        take_over_orders: change.take_over_orders,
    };
    // With an idempotency key, this may be a retry whose first attempt made the change, so do not compare.
    let before = client.send_as::<EventEntry>(&api::get_event(event)).ok().filter(|_| !client.has_idempotency_key());
    let changed = client.send(&api::ChangeEvent { event_id: event, body })?;
    terminal::warn(&changed.warnings);
    let mut lines = vec![format!("event {event}: {}", changed.entry.label())];
    lines.extend(rows(&changed.entry).map(|(name, value)| format!("  {name}: {value}")));
    if changed.entry_rules_moved {
        lines.push("The entry rules moved with the event. Update your copy of the policy.".into());
    }
    if let Some(until) = &changed.refund_until {
        lines.push(format!(
            "The change is announced to buyers, who can request a full refund until {}.",
            at_venue(until)
        ));
    }
    let is_same = before.as_ref() == Some(&changed.entry) && changed.refund_until.is_none();
    Ok(Output::new(&changed, lines.join("\n"))?.unchanged_if(is_same, "the event already has these details"))
}

/// Returns table rows for an event's details other than its start and venue.
pub fn rows(entry: &EventEntry) -> impl Iterator<Item = (&'static str, String)> {
    let time = |text: &Option<String>| text.as_deref().map(at_venue);
    let rows = [
        ("ends at", time(&entry.ends_at)),
        ("time zone", entry.time_zone.clone().filter(|zone| zone != "UTC")),
        ("season", entry.season.clone()),
        ("address", entry.address.clone()),
        ("sale opens at", time(&entry.sale_opens_at)),
        ("sale closes at", time(&entry.sale_closes_at)),
    ];
    rows.into_iter().filter_map(|(name, value)| Some((name, value?)))
}
