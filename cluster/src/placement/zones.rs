//! Zones: nodes that may fail together. A node that names no zone is one of its own, so a cluster without zones is
//! spread however it is placed.

use std::collections::BTreeSet;

use super::members::{Wanted, draining, root_members, tolerated};
use super::{ROOT_VOTERS_MAX, active};
use crate::map::Map;
use crate::types::NodeId;

/// The fewest voters that survive the loss of one.
const VOTERS_MIN: usize = 3;

/// Counts the nodes among some that fail together with a node, itself included.
pub(super) fn neighbours(map: &Map, node: NodeId, among: &[NodeId]) -> usize {
    let place = |node| (map.site(node), map.zone(node));
    let is_near = |other: NodeId| {
        other == node || (!map.zone(node).is_empty() && place(other) == place(node))
    };
    among.iter().filter(|other| is_near(**other)).count()
}

/// Returns a node of each named zone without which the voters have no majority.
pub(crate) fn exposed_by(map: &Map, voters: &[NodeId]) -> Vec<NodeId> {
    let mut fatal = Vec::new();
    for node in voters.iter().filter(|node| !map.zone(**node).is_empty()) {
        let is_fatal = neighbours(map, *node, voters) * 2 >= voters.len();
        if is_fatal && neighbours(map, *node, &fatal) == 0 {
            fatal.push(*node);
        }
    }
    fatal
}

/// Returns the root group's members with the voters spread over the zones. There are fewer than five where only
/// that survives the loss of a zone. A silent node keeps its vote, and gets none.
pub(crate) fn spread_root_members(
    map: &Map,
    voters: &BTreeSet<NodeId>,
    alive: &BTreeSet<NodeId>,
) -> Option<Wanted> {
    let plain = root_members(map, voters, alive)?;
    if active(map).all(|node| map.zone(node).is_empty()) {
        return Some(plain);
    }
    let mut free: Vec<NodeId> = active(map).collect();
    free.retain(|node| voters.contains(node) || alive.contains(node));
    let mut chosen = Vec::new();
    for _ in 0..ROOT_VOTERS_MAX {
        let left = free.iter().copied().filter(|node| !chosen.contains(node));
        let next =
            left.min_by_key(|node| (neighbours(map, *node, &chosen), !voters.contains(node)));
        chosen.extend(next);
    }
    let mut counts = (VOTERS_MIN..=chosen.len()).rev();
    let count = counts.find(|count| exposed_by(map, &chosen[..*count]).is_empty());
    chosen.truncate(count.unwrap_or(ROOT_VOTERS_MAX));
    let living = chosen.iter().filter(|node| alive.contains(node)).count();
    let are_enough = chosen.len() >= VOTERS_MIN.min(plain.voters.len());
    let draining = draining(map, voters);
    let needs_draining = !draining.is_empty() && tolerated(chosen.len()) < tolerated(voters.len());
    let may_stay = |node: &NodeId| free.contains(node) || needs_draining && draining.contains(node);
    let voters: BTreeSet<NodeId> = if are_enough && !needs_draining && living * 2 > chosen.len() {
        chosen.into_iter().collect()
    } else if voters.iter().all(may_stay) {
        voters.clone()
    } else {
        return Some(plain);
    };
    let learners = map.nodes.keys().filter(|node| !voters.contains(node));
    Some(Wanted {
        learners: learners.copied().collect(),
        voters,
    })
}
