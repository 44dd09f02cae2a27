//! Finds the groups that have lost their majority or their redundancy, including those without a replica on this node.

use std::collections::{BTreeMap, BTreeSet};

use onsale_map::{GroupId, ROOT_GROUP};

use crate::PlatformAdmin;

struct Voters {
    total: usize,
    reachable: usize,
}

impl Voters {
    fn survive(&self, further_failures: usize) -> bool {
        self.reachable > self.total / 2 + further_failures
    }
}

impl PlatformAdmin {
    /// Returns the sale groups of which this node cannot reach a majority.
    pub(crate) fn stopped_groups(&self) -> BTreeSet<GroupId> {
        // The map of a node that is joining may list nodes that left long ago.
        if !self.node.parts.cluster.is_member() {
            return BTreeSet::new();
        }
        self.voters().into_iter().filter(|(_, voters)| !voters.survive(0)).map(|(group, _)| group).collect()
    }

    /// Like `stopped_groups`, and includes the root group.
    pub(crate) fn groups_without_majority(&self) -> Vec<GroupId> {
        let (cluster, mut groups) = (&self.node.parts.cluster, self.stopped_groups());
        if let Some(root) = cluster.status().into_iter().find(|it| it.group == ROOT_GROUP && cluster.is_member()) {
            let reachable = root.voters.iter().filter(|node| !cluster.is_silent(**node)).count();
            let voters = Voters { total: root.voters.len(), reachable };
            groups.extend((!voters.survive(0)).then_some(ROOT_GROUP));
        }
        groups.into_iter().collect()
    }

    /// Returns the groups that tolerate fewer failures than the number of replicas promises, stopped ones included.
    pub(crate) fn underreplicated_groups(&self) -> Vec<GroupId> {
        let cluster = &self.node.parts.cluster;
        let promised = cluster.replica_count().saturating_sub(1) / 2;
        let mut groups = BTreeSet::from_iter(cluster.underreplicated_groups());
        // A single node is not expected to have redundancy.
        let map = cluster.map();
        if map.nodes.len() - map.standbys().count() > 1 {
            groups.extend(self.voters().into_iter().filter(|(_, it)| !it.survive(promised)).map(|(group, _)| group));
        }
        groups.into_iter().collect()
    }

    /// Counts each sale group's voters. Without a local replica, they are the nodes that the map places it on.
    fn voters(&self) -> BTreeMap<GroupId, Voters> {
        let cluster = &self.node.parts.cluster;
        let (map, status) = (cluster.map(), cluster.status());
        let groups = map.groups.iter().map(|(group, placement)| {
            let local = status.iter().find(|it| it.group == *group && !it.voters.is_empty());
            let nodes = local.map_or_else(|| placement.replicas.clone(), |it| it.voters.iter().copied().collect());
            let reachable = nodes.iter().filter(|node| !cluster.is_silent(**node)).count();
            (*group, Voters { total: nodes.len(), reachable })
        });
        groups.collect()
    }
}
