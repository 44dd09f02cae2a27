//! Makes the groups consistent although their logs end at different times.
//!
//! Each leader ships its own group, so the backup may have an effect in one log and lack its cause in another. Running
//! nodes never see such a state, so it is resolved here for the operations that span groups. The `resolver` handles the
//! protocol's transactions and messages, and `legacy` the work of earlier log levels. Moves are settled here.
//!
//! An event's moves between groups are numbered. `came_by` is the move that brought a copy to its group, and
//! `fenced_by` the move that *fenced* it, which stops it from accepting commands. A [`RestoreState`] holds the states
//! at the restore point and at the end of the backup.

pub mod events;
mod legacy;
mod outcomes;
pub(crate) mod reinstatement;
mod resolver;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Result;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_log::v1 as log;
use onsale_map::{Assignment, SaleState, level};

use self::events::Events;
use self::legacy::exchanges::Exchanges;
use self::legacy::imports::Imports;
use self::legacy::{seasons, tail};
use crate::Backup;
use crate::cut::{Groups, RestoreState};

/// Steps from this long before the end of the shortest log are examined too, because clocks differ.
const TAIL_MS: u64 = 60_000;
/// The same margin for transactions. Re-examining one is harmless, so it is wide enough for a provisional clock.
const TRANSACTION_MARGIN_MS: u64 = 7 * 86_400_000;
/// An import that was decided this long before that end still counts as possibly incomplete.
const IMPORT_MARGIN_MS: u64 = 1_000;

/// Settles the last states of all groups, before `carry_over::prepare`. The shortest log ends at `complete_ms`. Returns
/// notes for the operator.
pub(crate) fn settle_sales(backup: &Backup, complete_ms: u64, groups: &mut Groups) -> Result<Vec<String>> {
    keep_newest_copies(groups);
    let mut events = Events::new(groups);
    let (mut exchanges, mut imports) = scan(&events)?;
    let from_ms = complete_ms.saturating_sub(TAIL_MS);
    tail::read(backup, from_ms, |event, at_ms, command| {
        exchanges.add_terms(event, command);
        exchanges.add_finish(event, command);
        imports.add_step(event, command, at_ms + IMPORT_MARGIN_MS > complete_ms);
    })?;
    // An exchange may have begun before the tail, so search the whole log for its terms.
    if exchanges.lacks_terms() {
        tail::read(backup, 0, |event, _, command| exchanges.add_terms(event, command))?;
    }
    // An imported order can be exchanged, or be part of a season ticket.
    let mut notes = imports.settle(&mut events)?;
    notes.extend(exchanges.settle(&mut events)?);
    notes.extend(exchanges.list_lost(&mut events, from_ms)?);
    events.into_changed().store(groups)?;
    notes.extend(seasons::settle(groups)?);
    notes.extend(resolve_groups(groups, complete_ms, crate::now_ms())?);
    Ok(notes)
}

/// Runs the resolver on the last states of all groups, without I/O. The shortest log ends at `complete_ms`. Returns
/// notes for the operator.
pub fn resolve_groups(groups: &mut Groups, complete_ms: u64, now_ms: u64) -> Result<Vec<String>> {
    keep_newest_copies(groups);
    let mut events = Events::new(groups);
    let notes = resolver::run(&mut events, complete_ms.saturating_sub(TRANSACTION_MARGIN_MS), now_ms)?;
    events.into_changed().store(groups)?;
    Ok(notes)
}

/// Works like [`resolve_groups`], on unpacked actors.
pub fn resolve_sales(sales: &mut BTreeMap<SaleId, Sale>, complete_ms: u64, now_ms: u64) -> Result<Vec<String>> {
    let mut events = Events::from_unpacked(std::mem::take(sales));
    let notes = resolver::run(&mut events, complete_ms.saturating_sub(TRANSACTION_MARGIN_MS), now_ms);
    *sales = events.into_unpacked();
    notes
}

/// Ends the transactions that are in progress at a restore point. The running cluster would decide them at a
/// later time, and in a race with `orders reinstate`. Runs after `carry_over::prepare`, whose recordings need the
/// unchanged state.
pub(crate) fn settle_restore_point(restore: &mut RestoreState) -> Result<Vec<String>> {
    let (mut events, mut later) = (Events::new(&restore.groups), Events::new(&restore.later_groups));
    let (mut exchanges, imports) = scan(&events)?;
    exchanges.adopt_decisions(&mut later)?;
    let mut notes = imports.settle(&mut events)?;
    notes.extend(exchanges.settle(&mut events)?);
    outcomes::repeat(&mut events, &mut later)?;
    // The logs are cut by their own clocks, so one may still have an effect whose cause another lacks.
    notes.extend(resolver::run(&mut events, 0, crate::now_ms())?);
    // A waiting edit of a series could open or publish an event that must stay off sale.
    let drafts = restore.later_map.listings.iter().filter(|(_, it)| it.0.is_draft);
    for event in restore.stopped.iter().copied().chain(drafts.map(|(event, _)| SaleId(*event))) {
        if let Some(sale) = events.get_mut(event)?
            && sale.next_series_update().is_some()
        {
            let mut state = sale.export();
            Arc::make_mut(&mut state.extensions.series).drop_edits();
            if state.extensions != *sale.extensions() {
                notes.push(format!("event {event} loses a change to its series that was in progress"));
                *sale = Sale::restore(state)?;
            }
        }
    }
    events.repeat_erasures(&mut later)?;
    events.into_changed().store(&mut restore.groups)?;
    Ok(notes)
}

/// Returns a note if some group's log has the end of an upgrade that the root group's log lacks.
pub(crate) fn describe_lost_upgrade(restore: &RestoreState) -> Option<String> {
    let level = restore.later_map.log_level();
    let is_ahead = restore.later_groups.values().any(|group| level::of_group(group).is_ok_and(|it| it > level));
    let note = "the backup has only a part of the last upgrade. When all nodes are up, \
        run `onsale ctl upgrade finish` again";
    is_ahead.then(|| note.into())
}

fn scan(events: &Events<'_>) -> Result<(Exchanges, Imports)> {
    let (mut exchanges, mut imports) = (Exchanges::default(), Imports::default());
    events.for_each(|event, sale| {
        exchanges.add_state(event, sale);
        imports.add_state(event, sale);
    })?;
    Ok((exchanges, imports))
}

/// Keeps only the copy of each event that its last move created, regardless of the map, because that copy has all
/// orders of the older ones. Removes every copy of a deleted event.
fn keep_newest_copies(groups: &mut Groups) {
    let mut newest = BTreeMap::new();
    for state in groups.values() {
        for sale in &state.sales {
            let event = SaleId(sale.sale_id);
            let last_move = newest.entry(event).or_insert(0);
            *last_move = moves_of(state, event).came_by.max(*last_move);
        }
    }
    let retired = groups.values().flat_map(|state| &state.retired);
    let deleted: BTreeSet<SaleId> = retired.map(|sale| SaleId(sale.sale_id)).collect();
    for state in groups.values_mut() {
        let events = state.sales.iter().map(|sale| SaleId(sale.sale_id));
        let is_stale = |event: &SaleId| deleted.contains(event) || moves_of(state, *event).came_by < newest[event];
        let stale: BTreeSet<SaleId> = events.filter(is_stale).collect();
        state.sales.retain(|sale| !stale.contains(&SaleId(sale.sale_id)));
        state.moved.retain(|sale| !stale.contains(&SaleId(sale.sale_id)));
    }
}

/// Makes the map name the group that has each event, and ends all moves. A leader lifts any remaining fence. Runs after
/// `carry_over::prepare`.
pub(crate) fn settle_map(restore: &mut RestoreState) {
    for (group, state) in &restore.groups {
        for event in state.sales.iter().map(|sale| sale.sale_id) {
            let moved = moves_of(state, SaleId(event));
            let in_map = restore.map.assignments.get(&event).map_or(0, |assignment| assignment.moves);
            let moves = in_map.max(moved.came_by).max(moved.fenced_by);
            let Some(entry) = restore.map.actor_mut(event).filter(|_| moves > 0) else {
                continue;
            };
            entry.group = *group;
            if entry.state == SaleState::Reserved {
                entry.state = SaleState::Opened;
            }
            let assignment = Assignment { group: *group, came_by: moved.came_by, moves, ..Assignment::default() };
            restore.map.assignments.insert(event, assignment);
        }
    }
}

fn moves_of(state: &log::GroupSnapshot, event: SaleId) -> log::MovedSale {
    let moved = state.moved.iter().find(|sale| sale.sale_id == event.0);
    moved.copied().unwrap_or_default()
}
