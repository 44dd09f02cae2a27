//! `onsale ctl release`: behaviours for a share of the buyers.

use clap::{Args, Subcommand};
use onsale_api::feature_flags::Side;
use onsale_api::requests::SetRelease;
use onsale_api::responses::ReleaseList;

use crate::client::Client;
use crate::{Shown, tables};

#[derive(Subcommand, Debug)]
pub enum Release {
    /// List the releases, with the last window that the node at --url has judged.
    List,
    /// Begin a release or change it. What is not named stays as it is.
    Set(Set),
    /// Switch a release off. Its buyers are the same when it is set again.
    Off {
        /// The release, as `release list` shows it.
        name: String,
    },
    /// Forget a release and its buckets.
    Remove {
        /// The release, as `release list` shows it.
        name: String,
    },
}

#[derive(Args, Debug)]
pub struct Set {
    /// hold-time, join-challenge, or a shop's own that begins with shop-.
    name: String,
    /// The share of the buyers, in steps of 0.01. A new release begins with 1.
    #[arg(long)]
    percent: Option<f64>,
    /// The seconds of a hold, the bits of work, or any number for a shop.
    #[arg(long)]
    value: Option<u32>,
    /// Only for this sales channel; may be repeated.
    #[arg(long = "channel", value_name = "CHANNEL")]
    channels: Vec<u16>,
    /// For all channels again.
    #[arg(long, conflicts_with = "channels")]
    all_channels: bool,
    /// Only for this event; may be repeated.
    #[arg(long = "event", value_name = "EVENT")]
    events: Vec<u64>,
    /// For all events again.
    #[arg(long, conflicts_with = "events")]
    all_events: bool,
    /// By how many of 100 calls its buyers may fare worse before it is returned. A new release has 5; 100 is never.
    #[arg(long)]
    tolerance: Option<u32>,
    /// Switch it on although it was returned.
    #[arg(long)]
    again: bool,
}

pub fn run(client: &Client, verb: Release) -> anyhow::Result<Shown> {
    let asked = match verb {
        Release::List => return shown(&client.get("/v1/releases")?),
        Release::Set(set) => {
            // JSON would make it null, which leaves the share as it is.
            let is_number = set.percent.is_none_or(f64::is_finite);
            anyhow::ensure!(is_number, "--percent: must be 0 to 100");
            SetRelease {
                name: set.name,
                percent: set.percent,
                value: set.value,
                channels: Some(set.channels).filter(|named| set.all_channels || !named.is_empty()),
                event_ids: Some(set.events).filter(|named| set.all_events || !named.is_empty()),
                tolerance: set.tolerance,
                again: set.again,
                remove: false,
            }
        }
        Release::Off { name } => SetRelease {
            name,
            percent: Some(0.0),
            ..SetRelease::default()
        },
        Release::Remove { name } => SetRelease {
            name,
            remove: true,
            ..SetRelease::default()
        },
    };
    shown(&client.put("/v1/releases", &asked)?)
}

fn shown(list: &ReleaseList) -> anyhow::Result<Shown> {
    if list.releases.is_empty() {
        return Shown::new(list, "no releases".into());
    }
    let columns = "name state percent value channels events tolerance with without";
    let mut table = tables::with(&columns.split(' ').collect::<Vec<_>>());
    let mut findings = String::new();
    for release in &list.releases {
        table.add_row([
            release.name.clone(),
            release.state.clone(),
            release.percent.to_string(),
            release.value.to_string(),
            listed(&release.channels),
            listed(&release.event_ids),
            release.tolerance.to_string(),
            side(release.on),
            side(release.off),
        ]);
        if let Some(why) = &release.returned {
            findings += &format!("\n{} was returned: {why}", release.name);
        }
    }
    Shown::new(list, table.trim_fmt() + &findings)
}

fn listed<T: ToString>(named: &[T]) -> String {
    if named.is_empty() {
        return "all".into();
    }
    named
        .iter()
        .map(T::to_string)
        .collect::<Vec<_>>()
        .join(", ")
}

fn side(side: Option<Side>) -> String {
    side.map_or_else(
        || "not judged".into(),
        |side| {
            format!(
                "{} calls, {} failed, {} slow",
                side.calls, side.failed, side.slow
            )
        },
    )
}
