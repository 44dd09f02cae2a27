//! A file with `[[season]]`: several events that share plan, prices and rules, so that season tickets can be sold over them.
//!
//! Each is applied as if it had a file of its own. They share the season's name, by which shops find them.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use domain::season::EVENTS_MAX;
use onsale_api::problem::Problem;
use serde::Deserialize;
use serde_json::json;

use super::super::Shown;
use super::file::{self, EventFile, Wanted};
use crate::client::Client;

/// One event of a season.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fixture {
    /// Follows the season's name in the event's.
    name: String,
    starts_at: String,
    ends_at: Option<String>,
    sale_closes_at: Option<String>,
    /// Finds the event by its number, to rename or move it.
    event: Option<u64>,
    /// Replaces the season's price list.
    prices: Option<PathBuf>,
}

/// Checks all events of the file, and then applies one after the other.
pub fn run(client: &Client, path: &Path, said: &EventFile, yes: bool) -> anyhow::Result<Shown> {
    check(said).with_context(|| path.display().to_string())?;
    let all = said.season.iter().map(|fixture| read(path, fixture));
    let all: Vec<Wanted> = all.collect::<anyhow::Result<_>>()?;
    for wanted in &all {
        let planned = match super::find(client, &wanted.said)?.0 {
            None => super::steps::all(wanted),
            Some(event) => super::steps::differences(client, wanted, &event),
        };
        planned.with_context(|| wanted.said.name.clone())?;
    }
    let (mut reports, mut tables) = (Vec::new(), Vec::new());
    let mut is_unchanged = true;
    for (done, wanted) in all.iter().enumerate() {
        let shown = super::apply_one(client, wanted, yes).with_context(|| {
            let name = &wanted.said.name;
            format!("{name} (the {done} events before it succeeded; the command is safe to repeat)")
        })?;
        is_unchanged &= shown.unchanged.is_some();
        reports.push(shown.json);
        tables.push(shown.table);
    }
    let ids = reports.iter().map(|report| report["event_id"].as_u64());
    let event_ids: Option<Vec<u64>> = ids.collect();
    if let Some(ids) = &event_ids {
        let ids: Vec<String> = ids.iter().map(u64::to_string).collect();
        tables.push(format!("season {}", ids.join(" ")));
    }
    let report = json!({ "event_ids": event_ids, "events": reports });
    let why = if reports.iter().all(|report| report["applied"] == true) {
        super::UP_TO_DATE
    } else {
        super::NOT_CONFIRMED
    };
    Ok(Shown::new(&report, tables.join("\n\n"))?.unchanged_if(is_unchanged, why))
}

/// Names an event's season. During an upgrade it returns a warning instead, because the file must still apply.
pub fn link(client: &Client, event: u64, name: &str) -> anyhow::Result<Option<String>> {
    // A node of an earlier release does not know the field.
    let is_too_early = |problem: &Problem| {
        problem.reason == "UPGRADE_UNFINISHED" || problem.detail.contains("unknown field")
    };
    let path = format!("/v1/events/{event}");
    match client.patch::<serde_json::Value>(&path, &json!({ "season": name })) {
        Err(error) if error.downcast_ref::<Problem>().is_some_and(is_too_early) => {
            Ok(Some(format!(
                "the built-in shop cannot offer event {event} in a season ticket yet. Apply the file again after \
             `onsale ctl upgrade finish`"
            )))
        }
        linked => linked.map(|_| None),
    }
}

fn check(said: &EventFile) -> anyhow::Result<()> {
    let many = said.season.len();
    if !(2..=EVENTS_MAX).contains(&many) {
        bail!("a season must have 2 to {EVENTS_MAX} events, but this one has {many}");
    }
    if said.starts_at.is_some() || said.event.is_some() {
        bail!("in a season file, set `starts_at` and `event` in each [[season]] table");
    }
    if said.ends_at.is_some() {
        bail!("in a season file, set `ends_at` in each [[season]] table");
    }
    if said.queue.is_some() {
        bail!(
            "a season file cannot have a waiting room. Enable one for its first event with \
             `onsale ctl queue enable`"
        );
    }
    for (at, fixture) in said.season.iter().enumerate() {
        let is_same = |other: &Fixture| {
            other.name.trim() == fixture.name.trim()
                || other.event.is_some() && other.event == fixture.event
        };
        if said.season[..at].iter().any(is_same) {
            bail!("the season lists {:?} twice", fixture.name);
        }
    }
    Ok(())
}

fn read(path: &Path, fixture: &Fixture) -> anyhow::Result<Wanted> {
    let Fixture {
        name,
        starts_at,
        ends_at,
        sale_closes_at,
        event,
        prices,
    } = fixture.clone();
    file::read_as(path, |said| {
        said.season_name = Some(said.name.trim().to_owned());
        said.name = format!("{}: {name}", said.name);
        (said.starts_at, said.event) = (Some(starts_at), event);
        said.ends_at = ends_at;
        said.sale_closes_at = sale_closes_at.or(said.sale_closes_at.take());
        said.prices = prices.or(said.prices.take());
    })
}
