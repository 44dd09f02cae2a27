//! `onsale ctl privacy`: an event's terms for personal data, and finding, exporting and erasing a person.

use clap::builder::PossibleValue;
use clap::{ArgGroup, Args, Subcommand};
use onsale_api::requests::{ChangePrivacy, ChangeTerm, ErasureQuery, SubjectOrder, SubjectQuery};
use onsale_core::ids::SaleId;
use serde_json::Value;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

/// The fields of an erasure's progress. A node is *scrubbed* once the erased data is gone from its files too.
const ERASURE_FIELDS: &str = "receipt is_complete scrubbed_nodes pending_nodes";

#[derive(Subcommand, Debug)]
pub enum Privacy {
    /// Show an event's purposes and retention periods for personal data.
    Show {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Change an event's privacy settings. A shorter retention period also applies to existing data.
    #[command(group(ArgGroup::new("term").args(["statement", "keep_days"]).multiple(true).requires("purpose")))]
    Set {
        /// Event ID or unique name.
        event: SaleId,
        /// Whether ticket holders must give an identity document number, which gates check.
        #[arg(long, value_name = "true|false")]
        real_names: Option<bool>,
        /// Purpose that --statement and --keep-days apply to.
        #[arg(long, value_parser = purposes(), requires = "term")]
        purpose: Option<String>,
        /// Your description of the purpose.
        #[arg(long)]
        statement: Option<String>,
        /// Number of days after the event until the data is erased.
        #[arg(long, value_name = "DAYS")]
        keep_days: Option<u16>,
    },
    /// List a person's data in all events, masked.
    Find(Person),
    /// Export a person's data from all events, unmasked.
    Export(Person),
    /// Erase a person's data from all events. This cannot be undone.
    Erase(Person),
    /// Show which nodes have removed erased data from their files.
    Erasure {
        /// Receipt of one erasure. Defaults to all erasures so far.
        receipt: Option<String>,
    },
}

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("known_by").args(["subject", "email", "phone", "document", "entry", "order", "name"]).required(true)))]
pub struct Person {
    /// Only data supplied by this partner. Use 0 for in-house data.
    #[arg(long = "partner", value_name = "ID")]
    partner_id: Option<u32>,
    /// The partner's ID for the person.
    #[arg(long, requires = "partner_id")]
    subject: Option<String>,
    /// Email address.
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// Phone number.
    #[arg(long)]
    phone: Option<String>,
    /// Identity document number.
    #[arg(long)]
    document: Option<String>,
    /// Entry ID, from `privacy find`.
    #[arg(long)]
    entry: Option<String>,
    /// The buyer of an order, with the rest of the purchase.
    #[arg(long, value_name = "EVENT_ID/ORDER_ID", value_parser = parse_order)]
    order: Option<SubjectOrder>,
    /// Full name. Only `privacy find` accepts it.
    #[arg(long)]
    name: Option<String>,
}

impl From<Person> for SubjectQuery {
    fn from(Person { partner_id, subject, email, phone, document, entry, order, name }: Person) -> SubjectQuery {
        SubjectQuery { partner_id, subject, email, phone, document, entry, order, name }
    }
}

fn parse_order(text: &str) -> Result<SubjectOrder, &'static str> {
    let order = text
        .split_once('/')
        .and_then(|(event, id)| Some(SubjectOrder { event_id: event.parse().ok()?, order_id: id.into() }));
    order.ok_or("must be an event ID and an order ID, separated by a slash")
}

fn purposes() -> [PossibleValue; 3] {
    [
        PossibleValue::new("contact").help("The buyer's contact details"),
        PossibleValue::new("admission").help("Ticket holders' names and documents"),
        PossibleValue::new("reminder").help("Contact details for on-sale reminders"),
    ]
}

pub fn run(client: &Client, verb: Privacy) -> anyhow::Result<Output> {
    Ok(match verb {
        Privacy::Show { event } => render_terms(client.json(&api::GetPrivacy { event_id: event })?),
        Privacy::Set { event, real_names, purpose, statement, keep_days } => {
            let mut body = ChangePrivacy { real_names, ..Default::default() };
            let term = ChangeTerm { statement, keep_days };
            match purpose.as_deref() {
                Some("contact") => body.contact = term,
                Some("admission") => body.admission = term,
                Some("reminder") => body.reminder = term,
                Some(other) => anyhow::bail!("{other:?} is not a purpose"),
                None => {}
            }
            render_terms(client.json(&api::ChangePrivacyTerms { event_id: event, body })?)
        }
        Privacy::Find(person) => render_entries(client.json(&api::FindSubject { body: person.into() })?),
        Privacy::Export(person) => render_entries(client.json(&api::ExportSubject { body: person.into() })?),
        Privacy::Erase(person) => render_erased(client.json(&api::EraseSubject { body: person.into() })?)?,
        Privacy::Erasure { receipt } => {
            report(client.json(&api::GetErasure { query: ErasureQuery { receipt } })?, ERASURE_FIELDS, &[])
        }
    })
}

fn render_terms(json: Value) -> Output {
    let lines = "real_names counted_from entries erased expired readings";
    report(json, lines, &[("purposes", "purpose keep_days statement")])
}

pub(crate) fn render_erased(json: Value) -> anyhow::Result<Output> {
    let erasure = report(json["erasure"].clone(), ERASURE_FIELDS, &[]).table;
    let kept = json["invoices_kept_until"].as_str();
    let kept = kept.map_or(String::new(), |day| format!("invoices kept until: {day}\n"));
    let table = format!("erased: {}\n{kept}{erasure}", json["erased"]);
    Ok(Output::new(&json, table)?.unchanged_if(json["erased"] == 0, "no personal data matches"))
}

pub(crate) fn render_entries(json: Value) -> Output {
    if let Some(events) = json.get("incomplete_events") {
        eprintln!(
            "warning: other spellings of the name may be missing for the events {events}, which are archived or \
             were not reached in time. Search their orders, or search by email address"
        );
    }
    let mut flattened = json.clone();
    for entry in flattened["entries"].as_array_mut().into_iter().flatten() {
        let texts = entry["texts"].as_object().into_iter().flatten();
        let texts = texts.map(|(name, text)| format!("{name}: {}", text.as_str().unwrap_or_default()));
        entry["texts"] = texts.collect();
    }
    let columns = "entry partner_id purpose kept_until texts";
    let table = report(flattened, "", &[("entries", columns)]).table;
    Output { json, table, unchanged: None }
}
