//! Applies an event file with `[[season]]` tables: several events that share a plan, prices and rules, so that season
//! tickets can cover them. Each is applied as if it had its own file. Shops group them by the season's name.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use onsale_api::requests::ChangeEvent;
use onsale_core::ids::SaleId;
use onsale_domain::protocol::EVENTS_MAX;
use serde::Deserialize;
use serde_json::json;

use super::file::{self, DesiredEvent, EventFile};
use crate::client::Client;
use crate::{Output, api};

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SeasonEvent {
    /// Appended to the season's name to form the event's name.
    name: String,
    starts_at: String,
    ends_at: Option<String>,
    sale_closes_at: Option<String>,
    /// Identifies the event by ID, so that it can be renamed or rescheduled.
    event: Option<u64>,
    /// Replaces the season's price list.
    prices: Option<PathBuf>,
}

/// Checks all events of the file, and then applies one after the other.
pub fn run(client: &Client, path: &Path, spec: &EventFile, yes: bool) -> Result<Output> {
    check(spec).with_context(|| path.display().to_string())?;
    let events: Vec<DesiredEvent> = spec.season.iter().map(|event| read(path, event)).collect::<Result<_>>()?;
    for desired in &events {
        let (current, _) = super::find(client, &desired.spec)?;
        let planned = match current {
            None => super::steps::plan_creation(desired),
            Some(event) => super::steps::plan_update(client, desired, &event),
        };
        planned.with_context(|| desired.spec.name.clone())?;
    }
    let (mut reports, mut tables) = (Vec::new(), Vec::new());
    let mut is_unchanged = true;
    for (done, desired) in events.iter().enumerate() {
        let output = super::apply_one(client, desired, yes).with_context(|| {
            let name = &desired.spec.name;
            format!("{name} (the {done} events before it succeeded; the command is safe to repeat)")
        })?;
        is_unchanged &= output.unchanged.is_some();
        reports.push(output.json);
        tables.push(output.table);
    }
    let event_ids: Option<Vec<u64>> = reports.iter().map(|report| report["event_id"].as_u64()).collect();
    if let Some(ids) = &event_ids {
        tables.push(format!("season {}", crate::tables::joined(ids, " ")));
    }
    let report = json!({ "event_ids": event_ids, "events": reports });
    let reason =
        if reports.iter().all(|report| report["applied"] == true) { super::UP_TO_DATE } else { super::NOT_CONFIRMED };
    Ok(Output::new(&report, tables.join("\n\n"))?.unchanged_if(is_unchanged, reason))
}

/// Sets the name of the season that an event belongs to.
pub fn link(client: &Client, event: SaleId, name: &str) -> Result<()> {
    // The file lists the season's events, which may be at several venues.
    let body = ChangeEvent { season: Some(name.into()), join_season: Some(true), ..ChangeEvent::default() };
    client.execute(&api::ChangeEvent { event_id: event, body })
}

fn check(spec: &EventFile) -> Result<()> {
    let count = spec.season.len();
    if !(2..=EVENTS_MAX).contains(&count) {
        bail!("a season must have 2 to {EVENTS_MAX} events, but this one has {count}");
    }
    if spec.starts_at.is_some() || spec.event.is_some() {
        bail!("in a season file, set `starts_at` and `event` in each [[season]] table");
    }
    if spec.ends_at.is_some() {
        bail!("in a season file, set `ends_at` in each [[season]] table");
    }
    if spec.queue.is_some() {
        bail!(
            "a season file cannot have a waiting room. Enable one for its first event with `onsale ctl queue enable`"
        );
    }
    for (at, season_event) in spec.season.iter().enumerate() {
        let is_same = |other: &SeasonEvent| {
            other.name.trim() == season_event.name.trim() || other.event.is_some() && other.event == season_event.event
        };
        if spec.season[..at].iter().any(is_same) {
            bail!("the season lists {:?} twice", season_event.name);
        }
    }
    Ok(())
}

fn read(path: &Path, season_event: &SeasonEvent) -> Result<DesiredEvent> {
    let season_event = season_event.clone();
    file::read_with(path, |spec| {
        spec.season_name = Some(spec.name.trim().to_owned());
        spec.name = format!("{}: {}", spec.name, season_event.name);
        (spec.starts_at, spec.event) = (Some(season_event.starts_at), season_event.event);
        spec.ends_at = season_event.ends_at;
        spec.sale_closes_at = season_event.sale_closes_at.or(spec.sale_closes_at.take());
        spec.prices = season_event.prices.or(spec.prices.take());
    })
}
