//! Makes sure that a restored cluster has every organiser actor, in a group and in the map.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use onsale_actors::codec::snapshot;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_log::v1 as log;
use onsale_map::{GroupId, SaleEntry, SaleState};

use crate::cut::{Groups, RestoreState, unpack};

fn stored_in(groups: &Groups) -> impl Iterator<Item = (GroupId, &log::SaleSnapshot)> {
    let actors = groups.iter().flat_map(|(group, state)| state.sales.iter().map(|it| (*group, it)));
    actors.filter(|(_, it)| SaleId(it.sale_id).is_organiser())
}

fn name_of(sale: &Sale) -> anyhow::Result<&str> {
    let organiser = sale.organiser().context("an organiser's snapshot has no name")?;
    Ok(&organiser.name)
}

/// Adds the organisers that were created after the restore point, empty. `rewind` then gives them what a restore keeps.
pub(crate) fn add_later(restore: &mut RestoreState) -> anyhow::Result<()> {
    let mut existing = BTreeSet::from_iter(stored_in(&restore.groups).map(|(_, it)| it.sale_id));
    let (map, level) = (&restore.map, restore.later_map.log_level());
    for (group, stored) in stored_in(&restore.later_groups).filter(|(_, it)| existing.insert(it.sale_id)) {
        let listed = map.actor(stored.sale_id).map(|entry| entry.group);
        let mut choices = listed.iter().chain([&group]).chain(map.groups.keys());
        let Some(group) = choices.find(|it| map.groups.contains_key(it)) else {
            continue;
        };
        let last = unpack(stored)?;
        let mut empty = Sale::named_organiser(name_of(&last)?, last.export().hash_seed)?;
        empty.raise_level(level);
        let state = restore.groups.entry(*group).or_default();
        state.log_level = onsale_map::level::to_proto(level);
        state.sales.push(log::SaleSnapshot { sale_id: stored.sale_id, ..snapshot::write(&empty.export(), level) });
    }
    Ok(())
}

/// Makes the map list the organisers that the groups have. One that no group has is created again when the cluster runs.
pub fn reconcile(restore: &mut RestoreState, homes: &BTreeMap<SaleId, GroupId>) -> anyhow::Result<()> {
    let map = &mut restore.map;
    for (group, stored) in stored_in(&restore.groups) {
        if map.actor(stored.sale_id).is_none() {
            map.insert_actor(SaleEntry::of_organiser(stored.sale_id, group, name_of(&unpack(stored)?)?));
        }
    }
    for (id, entry) in &mut map.organisers {
        if homes.contains_key(&SaleId(*id)) {
            entry.state = SaleState::Opened;
        } else {
            entry.state = SaleState::Reserved;
            map.assignments.remove(id);
        }
    }
    Ok(())
}
