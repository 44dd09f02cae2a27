//! `onsale ctl upgrade`: the progress of an upgrade, and what finishing it changes.

use anyhow::Context as _;
use onsale_api::responses::{AffectedEvent, UpgradeReport};
use serde_json::json;

use crate::args::Upgrade;
use crate::client::Client;
use crate::{Shown, tables};

pub fn run(client: &Client, verb: Option<Upgrade>) -> anyhow::Result<Shown> {
    let report: UpgradeReport = match verb {
        None => client.get("/v1/upgrade")?,
        Some(Upgrade::Finish { dry_run: false }) => {
            client.post("/v1/upgrade/finish", &json!({}))?
        }
        Some(Upgrade::Finish { dry_run: true }) => client.get("/v1/upgrade/preview").context(
            "cannot preview the upgrade, which needs onsale 0.4.0 or later on the node at --url",
        )?,
    };
    let mut text = tables::upgrade(&report.upgrade) + &changes(&report.events);
    if matches!(verb, Some(Upgrade::Finish { dry_run: true })) {
        text += "\n\nThis was a preview, and nothing was changed.";
        if report.events.is_empty() {
            text += " Finishing the upgrade affects no event.";
        }
    }
    Shown::new(&report, text)
}

/// Lists each event with its changes. Events with the same changes share one list.
fn changes(events: &[AffectedEvent]) -> String {
    let mut events = Vec::from_iter(events);
    events.sort_by_key(|event| (event.examined, &event.changes));
    let mut text = String::new();
    for alike in events.chunk_by(|a, b| (a.examined, &a.changes) == (b.examined, &b.changes)) {
        text.push('\n');
        for event in alike {
            text += &format!("\n{} (event {})", event.name, event.event_id);
        }
        if !alike[0].examined {
            text += "\n  Not examined, because the sale is frozen or no replica responded in time. These changes may apply:";
        }
        for change in &alike[0].changes {
            text += &format!("\n  - {}", change.description);
        }
    }
    text
}
