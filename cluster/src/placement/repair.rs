//! Whether the cluster may do without a node that has been silent for too long. The ordinary planning then moves its
//! replicas and its vote.

use std::collections::BTreeSet;

use super::{Observed, active};
use crate::map::Map;
use crate::types::NodeId;

/// Living nodes that must remain, so that the root group survives one more death.
const LIVING_MIN: usize = 3;

/// Returns whether a dead node's replicas can all be moved now. The error says what stands in the way.
pub(crate) fn may_give_up(map: &Map, observed: &Observed, dead: NodeId) -> Result<(), String> {
    if let Some(other) = map
        .absent()
        .find(|node| map.carries(*node).next().is_some())
    {
        return Err(format!(
            "the replicas of node {other} are still being moved"
        ));
    }
    let living: BTreeSet<NodeId> = active(map)
        .filter(|node| observed.alive.contains(node))
        .collect();
    if living.len() * 2 <= active(map).count() {
        return Err(
            "at least half of the nodes are unreachable, which suggests a network partition".into(),
        );
    }
    if living.len() < LIVING_MIN {
        return Err(format!("only {} nodes would be left", living.len()));
    }
    for (group, placement) in &map.groups {
        let Some(seen) = observed.groups.get(group) else {
            return Err(format!("group {group} has no leader"));
        };
        if seen.voters.intersection(&observed.alive).count() * 2 <= seen.voters.len() {
            return Err(format!("group {group} has no majority"));
        }
        let has_room = living
            .iter()
            .any(|node| !placement.replicas.contains(node) && !observed.full.contains(node));
        if placement.replicas.contains(&dead) && !has_room {
            return Err(format!(
                "no other node can take its replica of group {group}"
            ));
        }
    }
    Ok(())
}
