//! `onsale ctl events revise` and `events capacity`: change the seating plan of an existing event.

use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use onsale_api::revision::{CategoryPrice, NewCapacity, RevisePlan, Revised, SectionChoice};
use onsale_core::ids::SaleId;
use onsale_proto::channel::v1::SeatMap;

use crate::args::Revise;
use crate::client::Client;
use crate::reports::rows;
use crate::{Output, api, plans, tables, terminal};

/// How long a node may take to read and replicate a large plan.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) fn revise(client: &Client, args: Revise) -> Result<Output> {
    let request = RevisePlan {
        plan: args.plan.as_deref().map(plans::read_json).transpose()?,
        hall_id: args.hall.map(|hall| hall_id(client, &hall)).transpose()?,
        match_ids: args.match_ids,
        renames: args.rename.into_iter().collect(),
        prices: args.price.into_iter().map(|(name, amount)| (name, CategoryPrice::Same(amount))).collect(),
        preview: args.dry_run,
        ..RevisePlan::default()
    };
    send_and_describe(client, args.event, request)
}

pub(crate) fn set_capacity(
    client: &Client,
    event: SaleId,
    section: String,
    capacity: u32,
    preview: bool,
) -> Result<Output> {
    let section = SectionChoice::Name(section);
    let request = RevisePlan { capacities: vec![NewCapacity { section, capacity }], preview, ..RevisePlan::default() };
    send_and_describe(client, event, request)
}

/// Returns whether an event sells exactly the places of a map. Their indices may differ after a revision.
pub(crate) fn has_places(client: &Client, event: SaleId, map: &SeatMap) -> Result<bool> {
    let request = RevisePlan {
        plan: Some(serde_json::from_slice(&onsale_plan::write(map))?),
        preview: true,
        ..RevisePlan::default()
    };
    Ok(post(client, event, request)?.changes.is_empty())
}

/// Returns whether a plan's file blocks seats that the event has on sale.
pub(crate) fn blocks_more(client: &Client, event: SaleId, file: &Path) -> Result<bool> {
    let plan = Some(serde_json::from_slice(&plans::read(file)?)?);
    Ok(post(client, event, RevisePlan { plan, preview: true, ..RevisePlan::default() })?.newly_blocked > 0)
}

/// Finds a saved hall by its ID or unique name.
pub(crate) fn hall_id(client: &Client, text: &str) -> Result<String> {
    let list = client.json(&api::ListHalls { query: Default::default() })?;
    let halls = Vec::from_iter(rows(&list["halls"]).filter_map(|it| it["hall_id"].as_str().zip(it["name"].as_str())));
    let mut found = halls.iter().filter(|(id, name)| *id == text || onsale_units::text::same_in_order(name, text));
    let only = found.next().filter(|_| found.next().is_none());
    only.map(|(id, _)| (*id).to_owned()).with_context(|| {
        let known = Vec::from_iter(halls.iter().map(|(id, name)| format!("{name} ({id})")));
        format!("{text:?} does not name exactly one saved hall. The halls are: [{}]", known.join(", "))
    })
}

fn post(client: &Client, event: SaleId, request: RevisePlan) -> Result<Revised> {
    client.with_timeout(TIMEOUT).send(&api::RevisePlan { event_id: event, body: request })
}

fn send_and_describe(client: &Client, event: SaleId, request: RevisePlan) -> Result<Output> {
    let revised = post(client, event, request)?;
    terminal::warn(&revised.warnings);
    let mut text = String::new();
    if !revised.changes.is_empty() {
        let mut table = tables::new_table(&["section", "added", "retired", "relabelled", "recategorised", "places"]);
        for section in &revised.changes {
            let mut name = section.name.clone();
            name.extend(section.previous_name.iter().map(|old| format!(" (was {old})")));
            let counts = [section.added, section.retired, section.relabelled, section.recategorised, section.capacity];
            table.add_row([name].into_iter().chain(counts.map(|count| count.to_string())));
        }
        writeln!(text, "{table}")?;
    }
    for category in &revised.unpriced {
        writeln!(text, "{category} needs a price: add --price \"{category}=AMOUNT\"")?;
    }
    for conflict in &revised.conflicts {
        let kind = if conflict.order_id.is_some() { "order" } else { "hold" };
        let id = conflict.order_id.as_deref().or(conflict.hold_id.as_deref()).unwrap_or_default();
        writeln!(text, "prevented by {kind} {id}: {}", conflict.places.join(", "))?;
    }
    let (before, after) = (revised.capacity_before, revised.capacity);
    if revised.applied {
        write!(text, "the plan was revised from {before} to {after} places")?;
    } else if revised.changed {
        write!(text, "the plan would go from {before} to {after} places; nothing was changed")?;
    } else {
        text += "the event already has this plan";
    }
    Output::new(&revised, text)
}
