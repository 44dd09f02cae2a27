//! `onsale ctl tickets …`: whether a code opens the gate, and the key for scanners.

use onsale_api::responses::{ScannerKey, TicketCheck};
use serde_json::json;

use super::Shown;
use super::args::Tickets;
use crate::client::Client;

pub fn run(client: &Client, verb: Tickets, as_json: bool) -> anyhow::Result<Shown> {
    match verb {
        Tickets::Check {
            event,
            code,
            exit_zero,
        } => {
            let path = format!("/v1/events/{event}/tickets/check");
            let check: TicketCheck = client.post(&path, &json!({ "code": code }))?;
            let shown = Shown::new(&check, told(&check))?;
            if !check.is_good && !exit_zero {
                crate::print(shown, as_json)?;
                anyhow::bail!("the ticket is not valid");
            }
            Ok(shown)
        }
        Tickets::Key { event } => {
            let key: ScannerKey = client.get(&format!("/v1/events/{event}/tickets/key"))?;
            Shown::new(&key, key.public_key.clone())
        }
    }
}

fn told(check: &TicketCheck) -> String {
    let TicketCheck {
        is_good,
        why,
        number,
        typed_number,
        ticket_type,
        place,
        is_rotating: _,
    } = check;
    if !is_good {
        return format!("invalid: {why}");
    }
    let place = place.as_deref().unwrap_or_default();
    // A node of an earlier release sends only the short number.
    let number = if typed_number.is_empty() {
        number
    } else {
        typed_number
    };
    let parts = [number.as_str(), ticket_type, place];
    let known: Vec<&str> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    format!("valid: {}", known.join(", "))
}
