//! Decides whether a node that has been silent for too long may be marked absent. The ordinary planner then moves its
//! replicas and its vote.

use std::collections::BTreeSet;

use onsale_map::{Map, NodeId};

use super::{ObservedCluster, active_nodes};

/// The number of live nodes that must remain, so that the root group survives another failure.
const LIVE_MIN: usize = 3;

/// Checks that all of a dead node's replicas can be moved now. The error explains the obstacle.
pub(crate) fn check_repair(map: &Map, observed: &ObservedCluster, dead: NodeId) -> Result<(), String> {
    if let Some(other) = map.absent().find(|it| map.groups_on(*it).next().is_some()) {
        return Err(format!("the replicas of node {other} are still being moved"));
    }
    let live: BTreeSet<NodeId> = active_nodes(map).filter(|node| observed.alive.contains(node)).collect();
    if live.len() * 2 <= active_nodes(map).count() {
        return Err("at least half of the nodes are unreachable, which suggests a network partition".into());
    }
    if live.len() < LIVE_MIN {
        return Err(format!("only {} nodes would be left", live.len()));
    }
    for (group, placement) in &map.groups {
        let Some(actual) = observed.groups.get(group) else {
            return Err(format!("group {group} has no leader"));
        };
        if actual.voters.intersection(&observed.alive).count() * 2 <= actual.voters.len() {
            return Err(format!("group {group} has no majority"));
        }
        let has_room = live.iter().any(|node| !placement.replicas.contains(node) && !observed.full.contains(node));
        if placement.replicas.contains(&dead) && !has_room {
            return Err(format!("no other node can take its replica of group {group}"));
        }
    }
    Ok(())
}
