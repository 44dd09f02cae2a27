//! `onsale ctl notifications show`, `resend` and `dismiss`.

use clap::Args;
use onsale_api::responses::Applied;
use serde_json::{Value, json};

use crate::Shown;
use crate::client::Client;
use crate::operations::escape;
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

pub fn show(client: &Client, event: u64) -> anyhow::Result<Shown> {
    let progress: Value = client.get(&format!("/v1/events/{event}/post"))?;
    let mut tables = vec![(
        "destinations",
        "destination through waiting waiting_since failed last_trouble",
    )];
    if progress["undelivered"][0].is_object() {
        tables.push((
            "undelivered",
            "destination sequence order_id state attempts next_attempt cause",
        ));
    }
    Ok(report(progress, "", &tables))
}

/// Resends or dismisses messages. `verb` ends the route, and `outcome` the confirmation.
pub fn resolve(
    client: &Client,
    (verb, outcome): (&str, &str),
    messages: Messages,
    to: Option<String>,
) -> anyhow::Result<Shown> {
    let Messages {
        event,
        destination,
        sequence,
        all,
    } = messages;
    let path = format!(
        "/v1/events/{event}/notifications/{}/{verb}",
        escape(&destination)
    );
    let applied: Applied = client.post(
        &path,
        &json!({ "sequence": sequence, "all": all, "to": to }),
    )?;
    crate::terminal::warn(&applied.warnings);
    let subject = sequence.map_or("failed messages".into(), |it| format!("message {it}"));
    Shown::new(&applied, format!("event {event}: {subject} {outcome}"))
}
