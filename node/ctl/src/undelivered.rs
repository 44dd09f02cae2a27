//! `onsale ctl notifications show`, `resend` and `dismiss`: lists and resolves messages that were not delivered.

use anyhow::Result;
use clap::Args;
use onsale_api::requests::SelectMessages;
use onsale_api::responses::Applied;
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

#[derive(Args, Debug)]
pub struct Messages {
    /// Event ID or unique name.
    event: SaleId,
    /// Destination name.
    destination: String,
    /// The message's sequence number, from `notifications show`.
    #[arg(required_unless_present = "all")]
    sequence: Option<u32>,
    /// Select all failed messages of the destination.
    #[arg(long, conflicts_with = "sequence")]
    all: bool,
}

pub fn show(client: &Client, event: SaleId) -> Result<Output> {
    let progress = client.json(&api::GetDeliveryReport { event_id: event })?;
    let columns = "destination through waiting waiting_since failed last_trouble";
    let mut tables = vec![("destinations", columns)];
    if progress["undelivered"][0].is_object() {
        let columns = "destination sequence order_id state attempts next_attempt cause";
        tables.push(("undelivered", columns));
    }
    Ok(report(progress, "", &tables))
}

pub fn resend(client: &Client, messages: Messages, to: Option<String>) -> Result<Output> {
    let Messages { event, destination, sequence, all } = messages;
    let body = SelectMessages { sequence, all, to };
    let applied = client.send(&api::ResendMessages { event_id: event, destination, body })?;
    describe(applied, event, sequence, "queued for delivery")
}

pub fn dismiss(client: &Client, messages: Messages) -> Result<Output> {
    let Messages { event, destination, sequence, all } = messages;
    let body = SelectMessages { sequence, all, to: None };
    let applied = client.send(&api::DismissMessages { event_id: event, destination, body })?;
    describe(applied, event, sequence, "dismissed")
}

fn describe(applied: Applied, event: SaleId, sequence: Option<u32>, outcome: &str) -> Result<Output> {
    crate::terminal::warn(&applied.warnings);
    let subject = sequence.map_or("failed messages".into(), |it| format!("message {it}"));
    Output::new(&applied, format!("event {event}: {subject} {outcome}"))
}
