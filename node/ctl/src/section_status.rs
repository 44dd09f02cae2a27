//! `onsale ctl events close-sections`, `reopen-sections` and `cancel-sections`.

use onsale_api::ledger::format_amount;
use onsale_api::revision::SectionChoice;
use onsale_api::section_status::{NewSectionStatus, SectionStatusChange, SetSectionStatus};

use crate::args::Sections;
use crate::client::Client;
use crate::{Output, api};

pub(crate) fn set(
    client: &Client,
    args: Sections,
    status: NewSectionStatus,
    keep_passes: Option<bool>,
) -> anyhow::Result<Output> {
    let request = SetSectionStatus {
        status,
        sections: args.sections.into_iter().map(SectionChoice::Name).collect(),
        days: args.day,
        keep_passes,
        preview: args.dry_run,
    };
    let change = client.send(&api::SetSectionStatus { event_id: args.event, body: request })?;
    let SectionStatusChange { orders, tickets, holds, .. } = change;
    let count = change.sections.len();
    let mut text = match status {
        NewSectionStatus::Open => format!("sections reopened: {count}"),
        NewSectionStatus::Closed => {
            format!("sections closed: {count}\ntickets that stay valid: {tickets}")
        }
        NewSectionStatus::Cancelled => format!(
            "sections affected: {count}\ntickets cancelled: {tickets}\norders: {orders}\nholds released: {holds}\nrefund: {}",
            format_amount(change.refund, &change.currency)
        ),
    };
    if !change.passes.is_empty() {
        text += &format!("\npasses taken off sale: {}", change.passes.join(", "));
    }
    if !change.applied {
        text += "\nthis is a preview; nothing was changed";
    }
    Output::new(&change, text)
}
