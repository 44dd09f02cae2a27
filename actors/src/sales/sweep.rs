//! Selects the sales that a periodic task must visit, so that an idle sale costs the task nothing.

use std::collections::{BTreeMap, BTreeSet};

use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
use onsale_map::GroupId;

use super::Sales;
use crate::sale::SaleHandle;

/// The sales and organisers that concern a task.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scope {
    /// `None` stands for all groups.
    pub groups: Option<BTreeSet<GroupId>>,
    pub includes_archived: bool,
}

/// One task's position in the node's lists of changes, and its state for each sale.
#[derive(Default)]
pub struct Sweep<T> {
    /// The scope of the last round, or `None` if the next one visits every sale.
    scope: Option<Scope>,
    applied_position: u64,
    archive_position: u64,
    unfinished: BTreeSet<SaleId>,
    states: BTreeMap<SaleId, (GroupId, T)>,
}

pub fn led_groups(cluster: &Cluster) -> BTreeSet<GroupId> {
    let (map, node) = (cluster.map(), Some(cluster.node_id()));
    map.groups.keys().copied().filter(|it| cluster.leader(*it) == node).collect()
}

impl Scope {
    /// The sales that this node leads and has in memory.
    pub fn led(cluster: &Cluster) -> Scope {
        Scope { groups: Some(led_groups(cluster)), includes_archived: false }
    }

    fn contains(&self, sale: &SaleHandle) -> bool {
        let groups = self.groups.as_ref();
        groups.is_none_or(|it| it.contains(&sale.group())) && (self.includes_archived || !sale.is_archived())
    }
}

impl<T: Default> Sweep<T> {
    /// Returns, in order, the sales that have applied an entry, arrived or been loaded since the last round, and the
    /// unfinished ones. Each comes with its state, which the task hands back with `put`.
    ///
    /// It returns the whole scope if that has changed, or if there were too many changes to list. A task therefore
    /// checks its state before it wakes a sale.
    pub fn next_round(&mut self, sales: &Sales, scope: Scope) -> Vec<(SaleHandle, T)> {
        let context = &sales.context;
        let applied = context.applied.lock().read(&mut self.applied_position);
        let archived = sales.archive_changes(&mut self.archive_position);
        let mut ids = std::mem::take(&mut self.unfinished);
        match applied.zip(archived) {
            Some((applied, archived)) if self.scope.as_ref() == Some(&scope) => {
                ids.extend(applied.into_iter().chain(archived).map(SaleId));
            }
            _ => {
                ids.extend(self.states.keys());
                if scope.includes_archived {
                    ids.extend(sales.actors().iter().map(SaleHandle::id));
                } else {
                    ids.extend(context.in_memory.ids());
                }
            }
        }
        let visits = Vec::from_iter(ids.into_iter().filter_map(|id| {
            let last = self.states.remove(&id);
            let sale = sales.actor(id).filter(|it| scope.contains(it))?;
            // The copy in another group has its own entry count.
            let last = last.filter(|(group, _)| *group == sale.group());
            Some((sale, last.map(|(_, state)| state).unwrap_or_default()))
        }));
        self.scope = Some(scope);
        visits
    }

    /// Stores a sale's state. An unfinished sale is visited in the next round even if it does not change.
    pub fn put(&mut self, sale: &SaleHandle, state: T, is_finished: bool) {
        self.states.insert(sale.id(), (sale.group(), state));
        if !is_finished {
            self.unfinished.insert(sale.id());
        }
    }

    /// Makes the next round return the whole scope.
    pub fn visit_all(&mut self) {
        self.scope = None;
    }

    pub fn states(&self) -> impl Iterator<Item = (SaleId, &T)> {
        self.states.iter().map(|(id, (_, state))| (*id, state))
    }

    pub(super) fn forget(&mut self, id: SaleId) {
        self.states.remove(&id);
    }
}
