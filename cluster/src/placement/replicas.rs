//! Plans which nodes hold each group's replicas. New groups are spread round robin. After that, one replica at a time
//! is moved off a draining or absent node, added to a group that has too few, dropped from one that has too many, or
//! moved to spread zones and balance the load. A move whose target fails is redirected, because all other moves wait
//! for it.

use std::collections::BTreeMap;

use onsale_map::{CollectMap as _, GroupId, Map, NodeId, NodeState, Placement};

use super::zones::zone_count;
use super::{ObservedCluster, Step, active_nodes, tolerated_failures};

pub(super) fn place_new(map: &Map, sale_groups: u32, replicas: usize) -> Vec<Step> {
    let nodes: Vec<NodeId> = active_nodes(map).collect();
    if nodes.is_empty() {
        return Vec::new();
    }
    let missing = (1..=sale_groups).filter(|group| !map.groups.contains_key(group));
    missing
        .map(|group| Step::Place { group, replicas: place_on(map, &nodes, group, replicas), expected_epoch: 0 })
        .collect()
}

/// Chooses a group's replicas among some nodes: round robin, each in a zone that has the fewest so far.
pub(crate) fn place_on(map: &Map, nodes: &[NodeId], group: GroupId, replicas: usize) -> Vec<NodeId> {
    // The first replica leads first: rotating it spreads the leaders too.
    let first = group.saturating_sub(1) as usize;
    let rotated = (0..nodes.len()).map(|k| nodes[(first + k) % nodes.len()]);
    let mut chosen = Vec::new();
    for _ in 0..replicas.max(1) {
        let free = rotated.clone().filter(|node| !chosen.contains(node));
        let next = free.min_by_key(|node| zone_count(map, *node, &chosen));
        chosen.extend(next);
    }
    chosen
}

/// Returns the most urgent change. A new move starts only once every group's membership matches the map.
pub(super) fn move_one(map: &Map, observed: &ObservedCluster, replicas: usize) -> Option<Step> {
    let load = load(map);
    if !all_settled(map, observed) {
        return redirect_move(map, observed, &load);
    }
    evacuate(map, observed, &load, replicas)
        .or_else(|| add_missing(map, observed, &load, replicas))
        .or_else(|| drop_surplus(map, observed, &load))
        .or_else(|| spread(map, observed, &load))
        .or_else(|| rebalance(map, observed, &load))
}

/// Returns whether every group's voters match the map, and its only learners are standbys, which never vote.
fn all_settled(map: &Map, observed: &ObservedCluster) -> bool {
    map.groups.iter().all(|(group, placement)| {
        observed.groups.get(group).is_some_and(|actual| {
            actual.learners.iter().all(|node| map.is_standby(*node))
                && actual.voters.len() == placement.replicas.len()
                && placement.replicas.iter().all(|id| actual.voters.contains(id))
        })
    })
}

/// Redirects or reverts a move whose target has failed or started draining before it became a voter.
fn redirect_move(map: &Map, observed: &ObservedCluster, load: &BTreeMap<NodeId, usize>) -> Option<Step> {
    map.groups.iter().find_map(|(group, placement)| {
        let voters = &observed.groups.get(group)?.voters;
        let mut newcomers = placement.replicas.iter().filter(|node| !voters.contains(node));
        let failed_target =
            newcomers.find(|node| must_evacuate(map, **node) || !observed.alive.contains(node)).copied()?;
        // Prefer the replica that the target was to replace, because it already has the data.
        let leaving = voters.iter().copied().find(|node| !placement.replicas.contains(node));
        let is_usable = |node: &NodeId| load.contains_key(node) && observed.alive.contains(node);
        let substitute = leaving.filter(is_usable);
        let substitute = substitute.or_else(|| candidate(map, placement, Some(failed_target), observed, load));
        // A target that is merely unreachable may return, so without a substitute the move keeps waiting for it.
        if !must_evacuate(map, failed_target) {
            return Some(replace(*group, placement, failed_target, substitute?));
        }
        // A draining target must go in any case: fall back to the old replica, or else shrink the group.
        Some(match substitute.or(leaving) {
            Some(node) => replace(*group, placement, failed_target, node),
            None => place(*group, placement, staying(placement, Some(failed_target))),
        })
    })
}

/// Returns whether a node must give up its replicas: it is removed, draining, or marked absent after a long outage.
fn must_evacuate(map: &Map, node: NodeId) -> bool {
    let entry = map.nodes.get(&node);
    entry.is_none_or(|entry| entry.state == NodeState::Draining) || map.is_absent(node)
}

/// Counts the replicas on each active node.
fn load(map: &Map) -> BTreeMap<NodeId, usize> {
    let mut load = active_nodes(map).map(|node| (node, 0_usize)).collect_map();
    for node in map.groups.values().flat_map(|placed| &placed.replicas) {
        if let Some(count) = load.get_mut(node) {
            *count += 1;
        }
    }
    load
}

fn staying(placement: &Placement, leaving: Option<NodeId>) -> Vec<NodeId> {
    placement.replicas.iter().copied().filter(|node| Some(*node) != leaving).collect()
}

/// Returns a live node that does not hold the group yet. It prefers free disk space, then the zone with the fewest of
/// the group's replicas, then the lowest load.
fn candidate(
    map: &Map,
    placement: &Placement,
    leaving: Option<NodeId>,
    observed: &ObservedCluster,
    load: &BTreeMap<NodeId, usize>,
) -> Option<NodeId> {
    let staying = staying(placement, leaving);
    load.iter()
        .filter(|(node, _)| observed.alive.contains(node) && !placement.replicas.contains(node))
        .min_by_key(|(node, count)| {
            let same_zone = zone_count(map, **node, &staying);
            (observed.full.contains(node), same_zone, **count, **node)
        })
        .map(|(node, _)| *node)
}

/// Moves one replica off a node that must give it up.
fn evacuate(map: &Map, observed: &ObservedCluster, load: &BTreeMap<NodeId, usize>, replicas: usize) -> Option<Step> {
    for (group, placement) in &map.groups {
        let mut leaving = placement.replicas.iter();
        let Some(leaving) = leaving.find(|node| must_evacuate(map, **node)) else {
            continue;
        };
        if let Some(to) = candidate(map, placement, Some(*leaving), observed, load) {
            return Some(replace(*group, placement, *leaving, to));
        }
        // No node can take the replica. Drop it only if the group is above its target size, or tolerates as many
        // failures without it.
        let count = placement.replicas.len();
        if count > replicas || (count > 1 && tolerated_failures(count - 1) == tolerated_failures(count)) {
            return Some(place(*group, placement, staying(placement, Some(*leaving))));
        }
    }
    None
}

fn add_missing(map: &Map, observed: &ObservedCluster, load: &BTreeMap<NodeId, usize>, replicas: usize) -> Option<Step> {
    map.groups.iter().find_map(|(group, placement)| {
        if placement.replicas.len() >= replicas {
            return None;
        }
        let to = candidate(map, placement, None, observed, load)?;
        let mut more = placement.replicas.clone();
        more.push(to);
        Some(place(*group, placement, more))
    })
}

/// Drops a replica of a group that has more than an operator has chosen. A node's setting never drops one, because the
/// nodes' settings may differ.
fn drop_surplus(map: &Map, observed: &ObservedCluster, load: &BTreeMap<NodeId, usize>) -> Option<Step> {
    let chosen = map.replicas? as usize;
    let mut oversized = map.groups.iter().filter(|(_, placement)| placement.replicas.len() > chosen);
    oversized.find_map(|(group, placement)| {
        let leaving = placement.replicas.iter().copied().max_by_key(|node| {
            let crowding = zone_count(map, *node, &placement.replicas);
            (!observed.alive.contains(node), crowding, load.get(node), *node)
        })?;
        let staying = staying(placement, Some(leaving));
        let live = staying.iter().filter(|node| observed.alive.contains(node)).count();
        (live * 2 > staying.len()).then(|| place(*group, placement, staying))
    })
}

/// Moves a replica to a zone that has at least two fewer of its group.
fn spread(map: &Map, observed: &ObservedCluster, load: &BTreeMap<NodeId, usize>) -> Option<Step> {
    map.groups.iter().find_map(|(group, placement)| {
        let crowding = |node: &NodeId| zone_count(map, *node, &placement.replicas);
        let from = placement.replicas.iter().copied().max_by_key(|node| (crowding(node), load.get(node), *node))?;
        let to = candidate(map, placement, Some(from), observed, load)?;
        // A difference of one would only swap the zones' counts (2 and 1 become 1 and 2), and the replica would move
        // back and forth.
        let is_better = crowding(&to) + 2 <= crowding(&from) && !observed.full.contains(&to);
        is_better.then(|| replace(*group, placement, from, to))
    })
}

/// Moves a replica to a node that has at least two fewer, unless that worsens the spread over zones.
fn rebalance(map: &Map, observed: &ObservedCluster, load: &BTreeMap<NodeId, usize>) -> Option<Step> {
    let mut by_load: Vec<(usize, NodeId)> = load.iter().map(|(node, count)| (*count, *node)).collect();
    by_load.sort_unstable();
    // Try sources from the fullest node down, and targets from the emptiest up. Take the first pair between which some
    // group may move.
    by_load.iter().rev().find_map(|(most, from)| {
        let emptier = by_load.iter().take_while(|(least, _)| least + 2 <= *most);
        let mut live = emptier.filter(|(_, to)| observed.alive.contains(to));
        live.find_map(|(_, to)| {
            let (group, placement) = map.groups.iter().find(|(_, placed)| may_move(map, placed, *from, *to))?;
            Some(replace(*group, placement, *from, *to))
        })
    })
}

fn may_move(map: &Map, placement: &Placement, from: NodeId, to: NodeId) -> bool {
    let staying = staying(placement, Some(from));
    placement.replicas.contains(&from)
        && !placement.replicas.contains(&to)
        && zone_count(map, to, &staying) <= zone_count(map, from, &staying)
}

fn replace(group: GroupId, placement: &Placement, from: NodeId, to: NodeId) -> Step {
    let replicas = placement.replicas.iter().map(|node| if *node == from { to } else { *node });
    place(group, placement, replicas.collect())
}

fn place(group: GroupId, placement: &Placement, replicas: Vec<NodeId>) -> Step {
    Step::Place { group, replicas, expected_epoch: placement.epoch }
}
