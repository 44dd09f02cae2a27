//! `onsale ctl notifications show`, `resend` and `dismiss`: lists and resolves messages that were not delivered.

use clap::Args;
use onsale_api::responses::Applied;
use onsale_units::url::percent_encode;
use serde_json::{Value, json};

use crate::Output;
use crate::client::Client;
use crate::reports::report;

#[derive(Args, Debug)]
pub struct Messages {
    /// Event ID or unique name.
    event: u64,
    /// Destination name.
    destination: String,
    /// The message's sequence number, from `notifications show`.
    #[arg(required_unless_present = "all")]
    sequence: Option<u32>,
    /// Select all failed messages of the destination.
    #[arg(long, conflicts_with = "sequence")]
    all: bool,
}

pub fn show(client: &Client, event: u64) -> anyhow::Result<Output> {
    let progress: Value = client.get(&format!("/v1/events/{event}/notifications"))?;
    let columns = "destination through waiting waiting_since failed last_trouble";
    let mut tables = vec![("destinations", columns)];
    if progress["undelivered"][0].is_object() {
        let columns = "destination sequence order_id state attempts next_attempt cause";
        tables.push(("undelivered", columns));
    }
    Ok(report(progress, "", &tables))
}

/// Resends or dismisses messages. `verb` is the route's last segment, and `outcome` is printed on success.
pub fn resolve(
    client: &Client,
    verb: &str,
    outcome: &str,
    messages: Messages,
    to: Option<String>,
) -> anyhow::Result<Output> {
    let (event, sequence) = (messages.event, messages.sequence);
    let destination = percent_encode(&messages.destination);
    let path = format!("/v1/events/{event}/notifications/{destination}/{verb}");
    let body = json!({ "sequence": sequence, "all": messages.all, "to": to });
    let applied: Applied = client.post(&path, &body)?;
    crate::terminal::warn(&applied.warnings);
    let subject = sequence.map_or("failed messages".into(), |it| format!("message {it}"));
    Output::new(&applied, format!("event {event}: {subject} {outcome}"))
}
