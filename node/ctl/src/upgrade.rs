//! `onsale ctl upgrade`: the progress of an upgrade, what finishing it changes, and what a migration has changed.

use std::collections::BTreeMap;

use onsale_api::responses::{AffectedEvent, MigrationReport};

use crate::args::Upgrade;
use crate::client::Client;
use crate::{Output, api, tables};

pub fn run(client: &Client, verb: Option<Upgrade>) -> anyhow::Result<Output> {
    let report = match &verb {
        None => client.send(&api::GetUpgrade {})?,
        Some(Upgrade::Finish { dry_run: true, .. }) => client.send(&api::PreviewUpgrade {})?,
        Some(Upgrade::Finish { without, .. }) => {
            let without = (!without.is_empty()).then(|| tables::joined(without, ","));
            client.send(&api::FinishUpgrade { query: api::FinishQuery { without } })?
        }
    };
    let mut text = tables::upgrade(&report) + &changes(&report.events);
    text.extend(report.migration.as_ref().map(migration));
    if matches!(verb, Some(Upgrade::Finish { dry_run: true, .. })) {
        text += "\n\nThis was a preview, and nothing was changed.";
        if report.events.is_empty() {
            text += " Finishing the upgrade affects no event.";
        }
    }
    Output::new(&report, text)
}

fn migration(report: &MigrationReport) -> String {
    let verb = if report.finished { "has migrated" } else { "is migrating" };
    let mut text = format!("\n\nThis node {verb} its data from log level {}.", report.from_log_level);
    if let Some(copy) = &report.copy {
        text += &format!(" The copy for going back is in {copy}, and may hold personal data.");
    }
    if !report.events.is_empty() {
        text += " The migration changes these events:";
    }
    text + &changes(&report.events)
}

/// Lists each change once, below the events that it affects. Rare changes come first, so that they are not overlooked.
fn changes(events: &[AffectedEvent]) -> String {
    let mut by_change: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for event in events {
        let caveat = if event.examined { "" } else { ", not examined" };
        for change in &event.changes {
            let name = format!("{} (event {}{caveat})", event.name, event.event_id);
            by_change.entry(&change.description).or_default().push(name);
        }
    }
    let mut changes = Vec::from_iter(&by_change);
    changes.sort_by_key(|&(_, names)| (names.len(), names));
    let mut text = String::new();
    // Changes that affect the same events share one heading.
    for group in changes.chunk_by(|(_, events), (_, next_events)| events == next_events) {
        let (_, events) = group[0];
        text += &format!("\n\n{}:", events.join(", "));
        for (description, _) in group {
            text += &format!("\n  - {description}");
        }
    }
    if events.iter().any(|event| !event.examined) {
        text += "\n\nAn event is not examined if its sale is frozen or no replica responds in time. It is listed with \
                 every change that may apply. `onsale ctl events release` unfreezes a sale.";
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_change_is_listed_once_and_the_rarest_first() {
        let [a, b, c] = ["A", "B", "C"].map(|it| json!({ "feature": it, "description": it }));
        let events = json!([
            { "event_id": 1, "name": "Play", "examined": true, "changes": [a, b] },
            { "event_id": 2, "name": "Fair", "examined": true, "changes": [a, b, c] },
        ]);
        let events: Vec<AffectedEvent> = serde_json::from_value(events).unwrap();
        assert_eq!(changes(&events), "\n\nFair (event 2):\n  - C\n\nPlay (event 1), Fair (event 2):\n  - A\n  - B");
    }
}
