//! `onsale ctl flags`: manages feature flags, which apply to a percentage of buyers. Responses call them releases.

use clap::{Args, Subcommand};
use onsale_api::feature_flags::CohortCounts;
use onsale_api::requests::SetRelease;
use onsale_api::responses::ReleaseList;
use onsale_core::ids::SaleId;
use serde_json::{Value, json};

use crate::client::Client;
use crate::{Output, api, tables};

#[derive(Subcommand, Debug)]
pub enum Flags {
    /// List feature flags, with the latest evaluation by the node at --url.
    List,
    /// Create or change a feature flag. Omitted values are kept.
    Set(Set),
    /// Turn a feature flag off. It applies to the same buyers if you turn it on again.
    Off {
        /// Flag name, from `flags list`.
        name: String,
    },
    /// Delete a feature flag and its assignment of buyers.
    Remove {
        /// Flag name, from `flags list`.
        name: String,
    },
}

#[derive(Args, Debug)]
pub struct Set {
    /// Flag name: `hold-time`, `join-challenge`, or a shop's own name starting with `shop-`.
    name: String,
    /// Percentage of buyers, in steps of 0.01. Defaults to 1 for a new flag.
    #[arg(long)]
    percent: Option<f64>,
    /// Seconds for `hold-time`, proof-of-work bits for `join-challenge`, or any number for a shop's flag.
    #[arg(long)]
    value: Option<u32>,
    /// Restrict the flag to this sales channel. Can be repeated.
    #[arg(long = "channel", value_name = "CHANNEL")]
    channels: Vec<u16>,
    /// Remove the channel restriction.
    #[arg(long, conflicts_with = "channels")]
    all_channels: bool,
    /// Restrict the flag to this event (ID or unique name). Can be repeated.
    #[arg(long = "event", value_name = "EVENT")]
    events: Vec<SaleId>,
    /// Remove the event restriction.
    #[arg(long, conflicts_with = "events")]
    all_events: bool,
    /// Percentage points by which flagged calls may fail or be slow more often before automatic rollback. Defaults to 5
    /// for a new flag. Use 100 to disable rollback.
    #[arg(long)]
    tolerance: Option<u32>,
    /// Turn the flag on again after an automatic rollback.
    #[arg(long)]
    again: bool,
}

pub fn run(client: &Client, verb: Flags) -> anyhow::Result<Output> {
    let request = match verb {
        Flags::List => return render(&client.send(&api::ListFeatureFlags {})?),
        Flags::Set(set) => {
            // JSON would encode NaN or infinity as null, which means "unchanged".
            let is_number = set.percent.is_none_or(f64::is_finite);
            anyhow::ensure!(is_number, "--percent must be between 0 and 100");
            SetRelease {
                name: set.name,
                percent: set.percent,
                value: set.value,
                // `None` keeps the current restriction, and an empty list removes it.
                channels: Some(set.channels).filter(|ids| set.all_channels || !ids.is_empty()),
                event_ids: Some(Vec::from_iter(set.events.iter().map(|id| id.0)))
                    .filter(|ids| set.all_events || !ids.is_empty()),
                tolerance: set.tolerance,
                again: set.again,
                remove: false,
            }
        }
        Flags::Off { name } => SetRelease { name, percent: Some(0.0), ..SetRelease::default() },
        Flags::Remove { name } => SetRelease { name, remove: true, ..SetRelease::default() },
    };
    let before = client.send(&api::ListFeatureFlags {}).ok();
    let after = client.send(&api::SetFeatureFlag { body: request })?;
    let is_same = before.is_some_and(|before| settings(&before) == settings(&after));
    Ok(render(&after)?.unchanged_if(is_same, "the flag already has these settings"))
}

/// Returns what `set` can change, without the counts of calls.
fn settings(list: &ReleaseList) -> Vec<Value> {
    let flags = list.releases.iter();
    flags.map(|it| json!([it.name, it.state, it.percent, it.value, it.channels, it.event_ids, it.tolerance])).collect()
}

fn render(list: &ReleaseList) -> anyhow::Result<Output> {
    if list.releases.is_empty() {
        return Output::new(list, "no feature flags".into());
    }
    let mut table =
        tables::new_table(&["name", "state", "percent", "value", "channels", "events", "tolerance", "with", "without"]);
    let mut rollbacks = String::new();
    for flag in &list.releases {
        table.add_row([
            flag.name.clone(),
            flag.state.replace("returned", "rolled back"),
            flag.percent.to_string(),
            flag.value.to_string(),
            join_or_all(&flag.channels),
            join_or_all(&flag.event_ids),
            flag.tolerance.to_string(),
            call_counts(flag.on),
            call_counts(flag.off),
        ]);
        // `returned` is the API's word for an automatic rollback.
        if let Some(reason) = &flag.returned {
            rollbacks += &format!("\n{} was rolled back: {reason}", flag.name);
        }
    }
    Output::new(list, table.trim_fmt() + &rollbacks)
}

fn join_or_all(ids: &[impl std::fmt::Display]) -> String {
    if ids.is_empty() { "all".into() } else { tables::joined(ids, ", ") }
}

fn call_counts(counts: Option<CohortCounts>) -> String {
    match counts {
        Some(it) => format!("{} calls, {} failed, {} slow", it.calls, it.failed, it.slow),
        None => "not evaluated".into(),
    }
}
