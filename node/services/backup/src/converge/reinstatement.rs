//! Brings the later orders back into a point-in-time restore, before its data directory is written.
//!
//! It makes the same merges as `orders reinstate`. Nothing has been sold meanwhile, so conflicts are rare.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_api::gap::Recorded;
use onsale_api::text::id_text;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;

use super::events::Events;
use super::resolver;
use crate::carry_over::{CarriedOver, cancel_sections};
use crate::cut::RestoreState;
use crate::gap::GAP_FILE;
use crate::reapply::{Choices, Recording};
use crate::rewind;

/// The orders in conflict, each with the event that has refused it.
type Refused = BTreeMap<u128, SaleId>;

/// Merges all recordings, cancels the sections that were cancelled later, brings each bank book back, and runs the
/// resolver. An event with a conflict stays paused, and the bookings then stay undone.
pub(crate) fn run(restore: &mut RestoreState, report: &mut CarriedOver) -> anyhow::Result<()> {
    let mut refused = Refused::new();
    // An exchange or a season ticket comes back in all of its events or in none, so a new conflict starts it over.
    let (mut events, conflicts) = loop {
        let (mut events, mut conflicts) = (Events::new(&restore.groups), BTreeMap::new());
        let refused_before = refused.len();
        report.reinstated = 0;
        for recorded in &report.recordings {
            let (count, conflict) = merge(&mut events, recorded, &mut refused)?;
            report.reinstated += count;
            conflicts.extend(conflict.map(|it| (SaleId(recorded.event_id), it)));
        }
        if refused.len() == refused_before {
            break (events, conflicts);
        }
    };
    for (event, sections) in restore.cancelled_sections.iter().filter(|(it, _)| !conflicts.contains_key(*it)) {
        if let Some(sale) = events.get_mut(*event)? {
            cancel_sections(sale, sections);
        }
    }
    let books = if conflicts.is_empty() { std::mem::take(&mut report.later_books) } else { BTreeMap::new() };
    for (id, later) in &books {
        // Reinstated orders keep the names of their bookings, so none counts again.
        if let Some(sale) = events.get_mut(*id)? {
            let mut state = sale.export();
            if let Some(organiser) = &mut state.extensions.organiser {
                Arc::make_mut(organiser).bank = Arc::clone(&later.bank);
            }
            *sale = Sale::restore(state)?;
        }
    }
    if !report.recordings.is_empty() || !books.is_empty() {
        report.notes.extend(resolver::run(&mut events, 0, crate::now_ms())?);
    }
    events.into_changed().store(&mut restore.groups)?;
    for (event, reason) in conflicts {
        report.leave_to_operator(
            event,
            format!(
                "event {event} stays paused, because not all of its later orders came back: {reason}. Run `onsale ctl \
                 orders reinstate` with {GAP_FILE} to list them"
            ),
        );
    }
    Ok(())
}

/// Returns the number of orders that have changed, and the first conflict.
fn merge(
    events: &mut Events<'_>,
    recorded: &Recorded,
    refused: &mut Refused,
) -> anyhow::Result<(usize, Option<String>)> {
    let (event, recording) = (SaleId(recorded.event_id), Recording::decode(&recorded.recording)?);
    let skipped = BTreeSet::from_iter(refused.iter().filter(|(_, by)| **by != event).map(|(id, _)| *id));
    let dependent = skipped.iter().map(|id| id_text(*id)).find(|id| recorded.ids.contains(id));
    let Some(sale) = events.get_mut(event)? else {
        return Ok((0, Some("it is frozen".into())));
    };
    let choices = Choices { skipped, allows_new_codes: false };
    let (merged, report) = match recording.merge(&sale.export(), &choices, crate::now_ms()) {
        Ok(merged) => merged,
        Err(error) => {
            for id in recording.ids().into_iter().filter(|id| recorded.ids.contains(&id_text(*id))) {
                refused.entry(id).or_insert(event);
            }
            return Ok((0, Some(format!("{error:#}"))));
        }
    };
    for id in report.unfit.keys() {
        refused.entry(id.0).or_insert(event);
    }
    *sale = merged;
    let conflict =
        report.first_conflict().or_else(|| Some(format!("order {} has a conflict in another event", dependent?)));
    if conflict.is_some() {
        let mut state = sale.export();
        rewind::pause_until_reinstated(&mut state);
        *sale = Sale::restore(state)?;
    }
    Ok((report.changed_orders(), conflict))
}
