//! A cache of the Merkle trees over a Raft group's audit logs.
//!
//! The trees are not replicated state. A node builds them from snapshots of the logs when a checkpoint is requested,
//! and keeps them so that the next checkpoint hashes only new records.

use std::collections::{BTreeMap, HashMap};

use onsale_core::waiting_room::merkle::{Hash, Tree};
use onsale_log::v1::Seal;
use onsale_map::GroupId;

use crate::log::AuditLog;

#[derive(Default)]
pub struct MerkleTrees {
    /// Each log's tree and last leaf, by the log's name.
    cache: HashMap<String, (Tree, Option<Hash>)>,
}

impl MerkleTrees {
    /// Returns the root hash over all records of a log.
    pub fn root(&mut self, log: &AuditLog) -> Hash {
        let (tree, last) = self.cache.entry(log.name.clone()).or_default();
        let last_line = (tree.len() as usize).checked_sub(1).and_then(|index| log.line(index));
        if last_line.map(|line| line.leaf()) != *last {
            // This snapshot is older than the cached tree, so start again.
            (*tree, *last) = Default::default();
        }
        for line in (tree.len() as usize..).map_while(|index| log.line(index)) {
            tree.push(*last.insert(line.leaf()));
        }
        tree.root()
    }

    /// Returns a tree head (`Seal`) for each log that has grown, or has moved here from another group, since its last
    /// tree head in the cluster's log.
    pub fn new_tree_heads(
        &mut self,
        group_id: GroupId,
        logs: &[AuditLog],
        cluster: &onsale_map::RootAuditLog,
    ) -> Vec<Seal> {
        let mut signed_sizes: BTreeMap<&str, u64> = logs.iter().map(|log| (&*log.name, 0)).collect();
        self.cache.retain(|name, _| signed_sizes.contains_key(&**name));
        for head in cluster.iter().filter_map(|record| record.tree_head.as_ref()) {
            if let Some(size) = signed_sizes.get_mut(&*head.log_name) {
                // A head from another group means that the log has moved, and needs a new head that names this group.
                *size = if head.group_id == group_id { head.size.max(*size) } else { 0 };
            }
        }
        let has_grown = |log: &&AuditLog| log.size() as u64 > signed_sizes[&*log.name];
        let heads = logs.iter().filter(has_grown).map(|log| Seal {
            log_name: log.name.clone(),
            group_id,
            size: log.size() as u64,
            root: self.root(log).to_vec().into(),
        });
        heads.collect()
    }
}
