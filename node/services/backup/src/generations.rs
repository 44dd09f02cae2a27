//! The *generations* of a backup: one complete backup for each history that a location has served.
//!
//! A restore or a forced takeover forks the logs, so the new history cannot continue the old objects. The first
//! generation is the location itself, and the later ones are its directories `generation-2`, `generation-3` and so on.
//! The configuration, the key and the recovery file therefore stay as they are.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result};
use onsale_cluster::Cluster;
use onsale_map::{CollectMap as _, NodeId, Term};

use crate::claim::{self, Claim};
use crate::layout::{self, HEADS, REPAIRS, UPLOADS};
use crate::{Backup, Store};

const PREFIX: &str = "generation-";

/// What tells a cluster's own generation from those of the clusters that it has replaced, and of strangers.
#[derive(Clone, Debug, Default)]
pub struct Lineage {
    pub(crate) incarnations: BTreeSet<(NodeId, u64)>,
    /// The term of the last forced takeover. It is at least 1 after a restore.
    pub(crate) term: Term,
    pub(crate) expelled: BTreeSet<(NodeId, u64)>,
    pub(crate) restored_from: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Owner {
    Nobody,
    Own,
    Predecessor,
    Stranger,
}

impl Lineage {
    pub async fn of(cluster: &Cluster) -> Lineage {
        let map = cluster.map();
        Lineage {
            incarnations: cluster.incarnations().await,
            term: map.fencing.term,
            expelled: map.fencing.expelled.iter().map(|it| (it.node, it.incarnation)).collect(),
            restored_from: map.recovery.as_ref().map(|it| it.old_backup.clone()).unwrap_or_default(),
        }
    }

    /// Returns the generation that this cluster writes to. It begins a new one only after a predecessor's, so a
    /// stranger's location is returned as it is, and its claim refuses the cluster.
    pub fn own_generation(&self, location: &Store) -> Result<Store> {
        if self.term == 0 {
            return Ok(location.clone());
        }
        let all = all(location)?;
        let last = all.keys().copied().max().unwrap_or(1);
        let (mut has_predecessor, mut is_last_unused) = (false, false);
        for (number, store) in all.into_iter().rev() {
            match self.owner(&store)? {
                // An older generation whose data has expired looks like an unused one.
                Owner::Own if !has_predecessor => return Ok(store),
                Owner::Predecessor => has_predecessor = true,
                Owner::Nobody => is_last_unused |= number == last,
                Owner::Own | Owner::Stranger => {}
            }
        }
        Ok(if has_predecessor { nth(location, last + u32::from(!is_last_unused)) } else { location.clone() })
    }

    /// Returns the newest generation of a cluster that this one has replaced, if the location has any.
    pub fn predecessor(&self, location: &Store) -> Result<Option<Store>> {
        for (number, store) in all(location)?.into_iter().rev() {
            if self.owner(&store)? == Owner::Predecessor && (number == 1 || has_begun(&store)?) {
                return Ok(Some(store));
            }
        }
        Ok(None)
    }

    fn owner(&self, store: &Store) -> Result<Owner> {
        let claim = Claim::read(store)?;
        if claim.is_none() && !claim::has_data(store)? {
            return Ok(Owner::Nobody);
        }
        let recorded = claim::incarnations(store)?;
        Ok(if !recorded.is_disjoint(&self.incarnations) {
            // A takeover keeps some data directories. A standby's store that has no data yet serves any term.
            let is_earlier = claim.is_some_and(|it| it.term() < self.term);
            if is_earlier && claim::has_data(store)? { Owner::Predecessor } else { Owner::Own }
        } else if !recorded.is_disjoint(&self.expelled) || store.to_string() == self.restored_from {
            Owner::Predecessor
        } else {
            Owner::Stranger
        })
    }
}

/// Returns a generation of a location, counting from 1. It need not exist.
pub fn nth(location: &Store, number: u32) -> Store {
    if number > 1 { location.nested(&format!("{PREFIX}{number}")) } else { location.clone() }
}

/// Returns the generations of a location, by number.
pub fn all(location: &Store) -> Result<BTreeMap<u32, Store>> {
    let dirs = location.dirs()?;
    let numbers = dirs.iter().filter_map(|dir| number_of(dir)).chain([1]);
    Ok(numbers.map(|number| (number, nth(location, number))).collect_map())
}

/// Returns the number of the generation that a directory holds, if it holds one.
pub(crate) fn number_of(dir: &str) -> Option<u32> {
    dir.strip_prefix(PREFIX)?.parse::<u16>().ok().map(u32::from).filter(|it| *it > 1)
}

impl Backup {
    /// Lists the generation of a location that has the latest state.
    pub fn newest(location: &Store) -> Result<Backup> {
        for (number, store) in all(location)?.into_iter().rev() {
            if number > 1 && has_begun(&store)? {
                return Backup::of(store);
            }
        }
        Backup::of(location.clone())
    }
}

/// Splits the name of a generation into that of its location, and its number.
pub fn split(name: &str) -> (&str, u32) {
    let parts = name.rsplit_once('/').and_then(|(location, dir)| Some((location, number_of(dir)?)));
    parts.unwrap_or((name, 1))
}

/// Returns false for a generation whose cluster was lost again before its first snapshots were complete. That cluster
/// had not sold anything yet. A damaged generation counts, so that a restore never falls back unnoticed.
fn has_begun(store: &Store) -> Result<bool> {
    if !claim::has_data(store)? {
        return Ok(false);
    }
    let backup = Backup::of(store.clone())?;
    let has_start = |group| backup.history(group).is_ok_and(|it| !it.starts().is_empty());
    if !has_start(onsale_map::ROOT_GROUP) {
        return Ok(!store.list(HEADS)?.is_empty());
    }
    let map = backup.last_map().with_context(|| format!("cannot read {store}"))?;
    Ok(!map.is_recovering() || map.groups.keys().copied().all(has_start))
}

/// Deletes the data of the generations before `own` that were replaced before `until_ms`. Their claims and audit
/// checkpoints stay. Returns the number of objects.
pub fn delete_replaced(location: &Store, own: &Store, until_ms: u64) -> Result<usize> {
    let own_name = own.to_string();
    let (_, own_number) = split(&own_name);
    let (mut is_replaced_long_enough, mut deleted) = (false, 0);
    // Go from newest to oldest. Once a generation began before `until_ms`, all older ones were replaced before then.
    // A start time of 0 is unknown, and proves nothing.
    for (_, store) in all(location)?.range(..=own_number).rev() {
        if is_replaced_long_enough {
            for dir in store.dirs()? {
                if layout::group_of(&dir).is_some() || [HEADS, REPAIRS, UPLOADS].contains(&dir.as_str()) {
                    let names = Vec::from_iter(store.list(&dir)?.into_iter().map(|(name, _)| format!("{dir}/{name}")));
                    store.delete_all(&names)?;
                    deleted += names.len();
                }
            }
        } else {
            is_replaced_long_enough = Claim::read(store)?.is_some_and(|it| (1..until_ms).contains(&it.started_ms()));
        }
    }
    Ok(deleted)
}
