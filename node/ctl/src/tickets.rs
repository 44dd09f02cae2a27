//! `onsale ctl tickets`: verifies a ticket code, and prints the public key for scanners.

use onsale_api::requests::TicketCode;
use onsale_api::responses::TicketCheck;

use crate::args::Tickets;
use crate::client::Client;
use crate::{Output, api};

pub fn run(client: &Client, verb: Tickets, as_json: bool) -> anyhow::Result<Output> {
    match verb {
        Tickets::Check { event, code, exit_zero } => {
            let check = client.send(&api::CheckTicket { event_id: event, body: TicketCode { code } })?;
            let output = Output::new(&check, describe(&check))?;
            if !check.is_good && !exit_zero {
                crate::print(output, as_json)?;
                anyhow::bail!("the ticket is not valid");
            }
            Ok(output)
        }
        Tickets::Key { event } => {
            let key = client.send(&api::GetScannerKey { event_id: event })?;
            Output::new(&key, key.public_key.clone())
        }
    }
}

fn describe(check: &TicketCheck) -> String {
    if !check.is_good {
        return format!("invalid: {}", check.why);
    }
    let place = check.place.as_deref().unwrap_or_default();
    let mut parts = vec![check.typed_number.as_str(), check.ticket_type.as_str(), place];
    parts.retain(|part| !part.is_empty());
    format!("valid: {}", parts.join(", "))
}
