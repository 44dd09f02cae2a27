//! Makes groups agree whose logs end at different times.
//!
//! Each leader ships its own group, so the backup may have an effect in one log and lack its cause in another. Running
//! nodes never meet that, so it is settled here. Only moves and season tickets span groups.

mod seasons;

use std::collections::{BTreeMap, BTreeSet};

use cluster::map::{SaleState, Stay};
use cluster::types::GroupId;
use proto::log::v1 as log;

use crate::cut::Cut;

/// Settles the last states of all groups, before `mend`. Returns what the operator has to look at.
pub fn sales(groups: &mut BTreeMap<GroupId, log::GroupSnapshot>) -> anyhow::Result<Vec<String>> {
    keep_newest_copies(groups);
    seasons::settle(groups)
}

/// Keeps of each event the copy that came by the last move, whatever the map says: it has all orders of the others.
fn keep_newest_copies(groups: &mut BTreeMap<GroupId, log::GroupSnapshot>) {
    let mut newest = BTreeMap::new();
    for state in groups.values() {
        for sale in &state.sales {
            let came_by = newest.entry(sale.sale_id).or_insert(0);
            *came_by = moves_of(state, sale.sale_id).came_by.max(*came_by);
        }
    }
    let retired = groups.values().flat_map(|state| &state.retired);
    let deleted: BTreeSet<u64> = retired.map(|sale| sale.sale_id).collect();
    for state in groups.values_mut() {
        let events = state.sales.iter().map(|sale| sale.sale_id);
        let is_stale = |event: &u64| {
            deleted.contains(event) || moves_of(state, *event).came_by < newest[event]
        };
        let stale: BTreeSet<u64> = events.filter(is_stale).collect();
        state.sales.retain(|sale| !stale.contains(&sale.sale_id));
        state.moved.retain(|sale| !stale.contains(&sale.sale_id));
    }
}

/// Runs after `mend`. Makes the map name the group that has each event, and ends all moves. A leader lifts a fence that is left.
pub fn map(cut: &mut Cut) {
    for (group, state) in &cut.groups {
        for event in state.sales.iter().map(|sale| sale.sale_id) {
            let Some(entry) = cut.map.sales.get_mut(&event) else {
                continue;
            };
            let moved = moves_of(state, event);
            let known = cut.map.stays.get(&event).map_or(0, |stay| stay.moves);
            let moves = known.max(moved.came_by).max(moved.fenced_by);
            if moves == 0 {
                continue;
            }
            entry.group = *group;
            if entry.state == SaleState::Reserved {
                entry.state = SaleState::Opened;
            }
            let stay = Stay {
                group: *group,
                came_by: moved.came_by,
                moves,
                ..Stay::default()
            };
            cut.map.stays.insert(event, stay);
        }
    }
}

fn moves_of(state: &log::GroupSnapshot, event: u64) -> log::MovedSale {
    let moved = state.moved.iter().find(|sale| sale.sale_id == event);
    moved.copied().unwrap_or_default()
}
