//! Plans which nodes hold and lead each group. Pure functions derive the next steps from the map and the observed
//! state, and the node executes them. The epoch rejects a step that was planned for an old placement, so planning again
//! after any failure is safe.

mod leaders;
mod members;
mod repair;
mod replicas;
mod zones;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use members::{MemberStep, Members, lacks_founders, sale_members, step as member_step, tolerated_failures};
use onsale_map::{GroupId, Map, NodeId, NodeState};
pub(crate) use repair::check_repair;
pub(crate) use replicas::place_on;
pub(crate) use zones::{critical_zones, spread_root_members};

/// The maximum number of voters in the root group. More would only slow its commits.
pub(crate) const ROOT_VOTERS_MAX: usize = 5;

/// What the root group's leader knows of the running cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct ObservedCluster {
    /// The nodes that have responded recently, including this one.
    pub(crate) alive: BTreeSet<NodeId>,
    /// The nodes whose disks are full, and which therefore refuse proposals for sales.
    pub(crate) full: BTreeSet<NodeId>,
    /// Each sale group's state, as reported by its leader.
    pub(crate) groups: BTreeMap<GroupId, ObservedGroup>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObservedGroup {
    pub(crate) leader: NodeId,
    pub(crate) voters: BTreeSet<NodeId>,
    /// The voters that could lead immediately. The others are still applying entries or may not stand for election yet,
    /// so a transfer to them would stall the group.
    pub(crate) electable: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
}

/// An action for the controller. Every step is safe to repeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Sets a group's replicas, unless its epoch has changed.
    Place {
        group: GroupId,
        replicas: Vec<NodeId>,
        expected_epoch: u64,
    },
    MoveLeader {
        group: GroupId,
        from: NodeId,
        to: NodeId,
    },
}

/// Returns the next steps. New groups are placed all at once. Any other change is made one step at a time, and only
/// after the previous step has taken effect.
pub(crate) fn plan(map: &Map, observed: &ObservedCluster, sale_groups: u32, replicas: usize) -> Vec<Step> {
    let new = replicas::place_new(map, sale_groups, replicas);
    if !new.is_empty() {
        return new;
    }
    let step = replicas::move_one(map, observed, replicas);
    Vec::from_iter(step.or_else(|| leaders::move_one(map, observed)))
}

/// Returns the nodes that may hold replicas and vote.
pub(crate) fn active_nodes(map: &Map) -> impl Iterator<Item = NodeId> + '_ {
    map.nodes.values().filter(|node| node.state == NodeState::Active && !map.is_absent(node.id)).map(|node| node.id)
}

#[cfg(test)]
mod tests;
