//! `onsale ctl privacy`: an event's terms for personal data, and finding, exporting and erasing a person.

use clap::{ArgGroup, Args, Subcommand};
use serde::Serialize;
use serde_json::{Value, json};

use super::Shown;
use super::operations::escape;
use crate::client::Client;
use crate::reports::report;

const ERASURE: &str = "receipt is_complete scrubbed_nodes pending_nodes";

#[derive(Subcommand, Debug)]
pub enum Privacy {
    /// Show for which purposes and how long an event keeps personal data.
    Show {
        /// The event's number.
        event: u64,
    },
    /// Change those terms. A shorter retention also erases what is there already.
    #[command(group(ArgGroup::new("term").args(["statement", "keep_days"]).multiple(true).requires("purpose")))]
    Set {
        /// The event's number.
        event: u64,
        /// Whether holders need a document number, which gates check.
        #[arg(long, value_name = "true|false")]
        real_names: Option<bool>,
        /// The purpose that --statement and --keep-days are about.
        #[arg(long, value_parser = ["contact", "admission", "reminder"], requires = "term")]
        purpose: Option<String>,
        /// The purpose in your words.
        #[arg(long)]
        statement: Option<String>,
        /// The days after the event at which its data is erased.
        #[arg(long, value_name = "DAYS")]
        keep_days: Option<u16>,
    },
    /// List a person's entries in all events, masked.
    Find(Person),
    /// Print a person's entries in all events, in full.
    Export(Person),
    /// Erase a person's entries in all events. Nothing undoes this.
    Erase(Person),
    /// Show which nodes have scrubbed their files since an erasure.
    Erasure {
        /// The receipt of one erasure. The default is all erasures so far.
        receipt: Option<String>,
    },
}

#[derive(Args, Debug, Serialize)]
#[command(group(ArgGroup::new("known_by").args(["subject", "mail", "phone", "document", "entry", "name"]).required(true)))]
pub struct Person {
    /// Only what this partner has given; 0 is the house.
    #[arg(long = "partner", value_name = "ID")]
    partner_id: Option<u32>,
    /// The partner's number for the person.
    #[arg(long, requires = "partner_id")]
    subject: Option<String>,
    /// A mail address.
    #[arg(long)]
    mail: Option<String>,
    /// A phone number.
    #[arg(long)]
    phone: Option<String>,
    /// The number of an identity document.
    #[arg(long)]
    document: Option<String>,
    /// The id of an entry, as `find` shows it.
    #[arg(long)]
    entry: Option<String>,
    /// A whole name; for `find` only.
    #[arg(long)]
    name: Option<String>,
}

pub fn run(client: &Client, verb: Privacy) -> anyhow::Result<Shown> {
    Ok(match verb {
        Privacy::Show { event } => terms(client.get(&format!("/v1/events/{event}/privacy"))?),
        Privacy::Set {
            event,
            real_names,
            purpose,
            statement,
            keep_days,
        } => {
            let mut change = json!({ "real_names": real_names });
            if let Some(purpose) = purpose {
                change[purpose] = json!({ "statement": statement, "keep_days": keep_days });
            }
            terms(client.patch(&format!("/v1/events/{event}/privacy"), &change)?)
        }
        Privacy::Find(person) => entries(client.post("/v1/subjects/search", &person)?),
        Privacy::Export(person) => entries(client.post("/v1/subjects/export", &person)?),
        Privacy::Erase(person) => {
            let json: Value = client.post("/v1/subjects/erase", &person)?;
            let erasure = report(json["erasure"].clone(), ERASURE, &[]).table;
            let table = format!("erased: {}\n{erasure}", json["erased"]);
            Shown { json, table }
        }
        Privacy::Erasure { receipt } => {
            let query = receipt.map(|receipt| format!("?receipt={}", escape(&receipt)));
            let path = format!("/v1/erasures{}", query.unwrap_or_default());
            report(client.get(&path)?, ERASURE, &[])
        }
    })
}

fn terms(json: Value) -> Shown {
    let lines = "real_names counted_from entries erased expired readings";
    report(json, lines, &[("purposes", "purpose keep_days statement")])
}

fn entries(json: Value) -> Shown {
    let mut shown = json.clone();
    for entry in shown["entries"].as_array_mut().into_iter().flatten() {
        let texts = entry["texts"].as_object().into_iter().flatten();
        let texts =
            texts.map(|(name, text)| format!("{name}: {}", text.as_str().unwrap_or_default()));
        entry["texts"] = texts.collect();
    }
    let columns = "entry partner_id purpose kept_until texts";
    let table = report(shown, "", &[("entries", columns)]).table;
    Shown { json, table }
}
