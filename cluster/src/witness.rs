//! The *witness* is a store outside the cluster, in practice the backup store. A restored cluster or a standby site
//! writes a fence there, which stops the cluster that it replaces.

use std::collections::BTreeSet;

use async_trait::async_trait;
use onsale_map::{DataDirs, NodeId};

/// The content of a fence: which data directories continue the cluster's history, and which must never sell again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Succession {
    pub successors: DataDirs,
    pub replaced: DataDirs,
}

impl Succession {
    /// Returns the fence that follows `earlier`. It repeats what that one replaced, so only the newest fence counts.
    /// Returns `None` if a successor has itself been replaced.
    pub fn after(&self, earlier: &Succession) -> Option<Succession> {
        if !self.successors.is_disjoint(&earlier.replaced) {
            return None;
        }
        let all = self.replaced.iter().chain(&earlier.replaced).chain(&earlier.successors);
        let replaced = all.filter(|dir| !self.successors.contains(dir)).copied().collect();
        Some(Succession { successors: self.successors.clone(), replaced })
    }

    /// Returns whether a cluster with these members is replaced, including members that the successors never knew.
    pub(crate) fn replaces_cluster(&self, members: &DataDirs) -> bool {
        !members.is_disjoint(&self.replaced) && members.is_disjoint(&self.successors)
    }
}

/// Errors say why the store cannot be used, and calls may hang.
#[async_trait]
pub trait Witness: Send + Sync + 'static {
    /// Returns the newest fence. The result includes every fence that was added before the call began.
    async fn fence(&self) -> Result<Option<Succession>, String>;

    /// Adds a fence with a conditional write. Returns `false`, and writes nothing, if the store does not hold the backup
    /// of the replaced directories, or if none of `writers` has written to it. An empty `writers` accepts any node.
    async fn add_fence(&self, succession: Succession, writers: BTreeSet<NodeId>) -> Result<bool, String>;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dirs(nodes: &[NodeId]) -> DataDirs {
        nodes.iter().map(|node| (*node, 7)).collect()
    }

    fn fence(successors: &[NodeId], replaced: &[NodeId]) -> Succession {
        Succession { successors: dirs(successors), replaced: dirs(replaced) }
    }

    #[test]
    fn later_fence_also_replaces_the_earlier_successors() {
        let first = fence(&[4], &[1]);
        assert_eq!(fence(&[5], &[1]).after(&first), Some(fence(&[5], &[1, 4])));
        assert_eq!(first.after(&first), Some(first.clone()));
        assert_eq!(first.after(&fence(&[5], &[1, 4])), None);
    }

    #[test]
    fn cluster_is_replaced_unless_it_has_a_successor() {
        let takeover = fence(&[4], &[1, 2]);
        assert!(takeover.replaces_cluster(&dirs(&[2, 9])));
        assert!(!takeover.replaces_cluster(&dirs(&[1, 2, 4])));
        assert!(!takeover.replaces_cluster(&dirs(&[9])));
    }
}
