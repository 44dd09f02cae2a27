//! Spreads voters over zones, which are sets of nodes that may fail together. A node without a zone counts as its own
//! zone, so a cluster without zones is always well spread.

use std::collections::BTreeSet;

use onsale_map::{Map, NodeId};

use super::members::{Target, draining, root_members, tolerated_failures};
use super::{ROOT_VOTERS_MAX, active_nodes};

/// The fewest voters that survive the loss of one.
const VOTERS_MIN: usize = 3;

/// Counts the nodes in `among` that share `node`'s zone, including `node` itself.
pub(super) fn zone_count(map: &Map, node: NodeId, among: &[NodeId]) -> usize {
    let zone = |node| (map.site(node), map.zone(node));
    let shares_zone = |other: NodeId| other == node || (!map.zone(node).is_empty() && zone(other) == zone(node));
    among.iter().filter(|other| shares_zone(**other)).count()
}

/// Returns one node from each named zone whose loss would leave the voters without a majority.
pub(crate) fn critical_zones(map: &Map, voters: &[NodeId]) -> Vec<NodeId> {
    let mut critical = Vec::new();
    for node in voters.iter().filter(|node| !map.zone(**node).is_empty()) {
        let is_critical = zone_count(map, *node, voters) * 2 >= voters.len();
        if is_critical && zone_count(map, *node, &critical) == 0 {
            critical.push(*node);
        }
    }
    critical
}

/// Returns the root group's target members, with the voters spread over the zones. It uses fewer than five voters if
/// only that survives the loss of a zone. A silent node keeps its vote, but never gains one.
pub(crate) fn spread_root_members(map: &Map, voters: &BTreeSet<NodeId>, alive: &BTreeSet<NodeId>) -> Option<Target> {
    let unzoned = root_members(map, voters, alive)?;
    if active_nodes(map).all(|node| map.zone(node).is_empty()) {
        return Some(unzoned);
    }
    let mut eligible: Vec<NodeId> = active_nodes(map).collect();
    eligible.retain(|node| voters.contains(node) || alive.contains(node));
    // Pick voters one by one from the least used zone, preferring current voters.
    let mut chosen = Vec::new();
    for _ in 0..ROOT_VOTERS_MAX {
        let left = eligible.iter().copied().filter(|node| !chosen.contains(node));
        let next = left.min_by_key(|node| (zone_count(map, *node, &chosen), !voters.contains(node)));
        chosen.extend(next);
    }
    // Keep the longest prefix that survives the loss of any zone, or all if none does.
    let mut counts = (VOTERS_MIN..=chosen.len()).rev();
    let count = counts.find(|count| critical_zones(map, &chosen[..*count]).is_empty());
    chosen.truncate(count.unwrap_or(ROOT_VOTERS_MAX));
    let live = chosen.iter().filter(|node| alive.contains(node)).count();
    let are_enough = chosen.len() >= VOTERS_MIN.min(unzoned.voters.len());
    let draining = draining(map, voters);
    let needs_draining = !draining.is_empty() && tolerated_failures(chosen.len()) < tolerated_failures(voters.len());
    let may_stay = |node: &NodeId| eligible.contains(node) || needs_draining && draining.contains(node);
    // Switch to the chosen voters only if they are enough, have a live majority, and do not lower fault tolerance by
    // dropping a draining voter. Otherwise keep the current voters if possible, and as a last resort ignore zones.
    let voters: BTreeSet<NodeId> = if are_enough && !needs_draining && live * 2 > chosen.len() {
        chosen.into_iter().collect()
    } else if voters.iter().all(may_stay) {
        voters.clone()
    } else {
        return Some(unzoned);
    };
    let learners = map.nodes.keys().filter(|node| !voters.contains(node));
    Some(Target { learners: learners.copied().collect(), voters })
}
