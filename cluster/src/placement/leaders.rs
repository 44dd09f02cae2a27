//! Plans leadership transfers. Leaders move off nodes that are draining or out of disk space, and are balanced across
//! the others.

use std::collections::BTreeMap;

use onsale_map::{CollectMap as _, GroupId, Map, NodeId};

use super::{ObservedCluster, ObservedGroup, Step, active_nodes};

/// Returns the next transfer. Returns `None` if the leaders are balanced, or if any is unknown because of an election
/// or a transfer in progress.
pub(super) fn move_one(map: &Map, observed: &ObservedCluster) -> Option<Step> {
    let all_known = map.groups.keys().all(|id| observed.groups.contains_key(id));
    // After a takeover, each leader picks its own successor, and a second candidate would split the vote.
    let is_switching = observed.groups.values().any(|group| map.is_standby(group.leader));
    if !all_known || is_switching {
        return None;
    }
    let mut lead_counts = active_nodes(map)
        .filter(|node| observed.alive.contains(node) && !observed.full.contains(node))
        .map(|node| (node, 0_usize))
        .collect_map();
    for group in observed.groups.values() {
        if let Some(count) = lead_counts.get_mut(&group.leader) {
            *count += 1;
        }
    }
    evacuate(observed, &lead_counts).or_else(|| rebalance(observed, &lead_counts))
}

/// Moves a leadership off a node that should have none. `lead_counts` has only the eligible nodes.
fn evacuate(observed: &ObservedCluster, lead_counts: &BTreeMap<NodeId, usize>) -> Option<Step> {
    observed.groups.iter().find_map(|(id, group)| {
        if lead_counts.contains_key(&group.leader) {
            return None;
        }
        let to = least_loaded(group, lead_counts)?;
        Some(step(*id, group, to))
    })
}

fn rebalance(observed: &ObservedCluster, lead_counts: &BTreeMap<NodeId, usize>) -> Option<Step> {
    // A voter that leads at least two groups fewer may take one over. The widest gap goes first.
    let gaps = observed.groups.iter().filter_map(|(id, group)| {
        let count = *lead_counts.get(&group.leader)?;
        let to = least_loaded(group, lead_counts)?;
        let gap = count.saturating_sub(*lead_counts.get(&to)?);
        (gap >= 2).then_some((gap, *id, group, to))
    });
    let (_, id, group, to) = gaps.max_by_key(|(gap, id, ..)| (*gap, std::cmp::Reverse(*id)))?;
    Some(step(id, group, to))
}

/// Returns the electable follower that leads the fewest groups.
fn least_loaded(group: &ObservedGroup, lead_counts: &BTreeMap<NodeId, usize>) -> Option<NodeId> {
    let others = group.electable.iter().filter(|node| **node != group.leader);
    others.filter_map(|node| lead_counts.get(node).map(|count| (*count, *node))).min().map(|(_, node)| node)
}

fn step(id: GroupId, group: &ObservedGroup, to: NodeId) -> Step {
    Step::MoveLeader { group: id, from: group.leader, to }
}
