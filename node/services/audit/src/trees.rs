//! The Merkle trees over a group's trails. They are no state: a node grows them from copies when a checkpoint is asked
//! for, and keeps them so that the next one hashes only what is new.

use std::collections::{BTreeMap, HashMap};

use cluster::types::GroupId;
use domain::waiting_room::merkle::{Hash, Tree};
use proto::log::v1::Seal;

use crate::log::AuditLog;

#[derive(Default)]
pub struct Trees {
    /// The trees by their trails' names, each with its last leaf.
    grown: HashMap<String, (Tree, Option<Hash>)>,
}

impl Trees {
    /// Returns the root over all records of a trail.
    pub fn root(&mut self, trail: &AuditLog) -> Hash {
        let (tree, last) = self.grown.entry(trail.name.clone()).or_default();
        let known = (tree.len() as usize).checked_sub(1);
        if known.and_then(|at| trail.line(at)).map(|line| line.leaf()) != *last {
            // This copy is older than the one before.
            (*tree, *last) = Default::default();
        }
        for line in (tree.len() as usize..).map_while(|at| trail.line(at)) {
            tree.push(*last.insert(line.leaf()));
        }
        tree.root()
    }

    /// Returns seals for those of a group's trails that have grown since the cluster's trail last sealed them, or
    /// have come from another group since.
    pub fn seals(
        &mut self,
        group_id: GroupId,
        trails: &[AuditLog],
        cluster: &cluster::map::Trail,
    ) -> Vec<Seal> {
        let mut sealed: BTreeMap<&str, u64> = trails.iter().map(|it| (&*it.name, 0)).collect();
        self.grown.retain(|name, _| sealed.contains_key(&**name));
        for seal in cluster.iter().filter_map(|record| record.seal.as_ref()) {
            if let Some(size) = sealed.get_mut(&*seal.trail) {
                *size = if seal.group_id == group_id {
                    seal.size.max(*size)
                } else {
                    0
                };
            }
        }
        let has_grown = |trail: &&AuditLog| trail.size() as u64 > sealed[&*trail.name];
        let seals = trails.iter().filter(has_grown).map(|trail| Seal {
            trail: trail.name.clone(),
            group_id,
            size: trail.size() as u64,
            root: self.root(trail).to_vec().into(),
        });
        seals.collect()
    }
}
