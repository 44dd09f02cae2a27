//! Tests of the planner: fixed cases, and a simulated cluster that follows its plans until they converge.
//!
//! The last two arguments of `plan` are the number of sale groups and the number of replicas in each.

mod redundancy;
mod sites;

use onsale_log::v1 as pb;
use onsale_log::v1::map_change::Change;
use onsale_map::{NodeEntry, Placement};
use proptest::prelude::*;

use super::members::root_members;
use super::*;

fn map(nodes: &[(NodeId, NodeState)], groups: &[(GroupId, &[NodeId])]) -> Map {
    let mut map = Map::default();
    for (id, state) in nodes {
        let entry = NodeEntry {
            id: *id,
            peer_address: format!("peer-{id}"),
            partner_address: String::new(),
            http_address: String::new(),
            state: *state,
        };
        map.nodes.insert(*id, entry);
    }
    for (group, replicas) in groups {
        let placement = Placement { replicas: replicas.to_vec(), epoch: 1 };
        map.groups.insert(*group, placement);
    }
    map
}

/// Returns an observation in which every group matches the map, and has the given leader.
fn observed(map: &Map, leaders: &[(GroupId, NodeId)]) -> ObservedCluster {
    let groups = leaders.iter().map(|&(group, leader)| {
        let voters = BTreeSet::from_iter(map.groups[&group].replicas.clone());
        let state = ObservedGroup { leader, electable: voters.clone(), voters, learners: BTreeSet::new() };
        (group, state)
    });
    ObservedCluster { alive: map.nodes.keys().copied().collect(), full: BTreeSet::new(), groups: groups.collect() }
}

// Abbreviations that keep the lists of nodes short.
const A: NodeState = NodeState::Active;
const D: NodeState = NodeState::Draining;
const L: NodeState = NodeState::Learner;

fn place_step(group: GroupId, replicas: &[NodeId], expected_epoch: u64) -> Step {
    Step::Place { group, replicas: replicas.to_vec(), expected_epoch }
}

fn transfer_step(group: GroupId, from: NodeId, to: NodeId) -> Step {
    Step::MoveLeader { group, from, to }
}

#[test]
fn new_groups_are_spread_and_so_are_their_first_leaders() {
    let map = map(&[(1, A), (2, A), (3, A), (4, A), (5, L)], &[]);
    let steps = plan(&map, &ObservedCluster::default(), 4, 3);
    let expected = [
        place_step(1, &[1, 2, 3], 0),
        place_step(2, &[2, 3, 4], 0),
        place_step(3, &[3, 4, 1], 0),
        place_step(4, &[4, 1, 2], 0),
    ];
    assert_eq!(steps, expected);
}

#[test]
fn groups_are_placed_even_with_fewer_nodes_than_replicas() {
    let map = map(&[(7, A)], &[]);
    assert_eq!(plan(&map, &ObservedCluster::default(), 1, 3), [place_step(1, &[7], 0)]);
}

#[test]
fn draining_nodes_replicas_move_to_the_least_loaded_node() {
    let groups: &[(GroupId, &[NodeId])] = &[(1, &[1, 2, 3]), (2, &[2, 3, 1])];
    let map = map(&[(1, D), (2, A), (3, A), (4, A)], groups);
    let observed = observed(&map, &[(1, 1), (2, 2)]);
    assert_eq!(plan(&map, &observed, 2, 3), [place_step(1, &[4, 2, 3], 1)]);
}

#[test]
fn no_replica_moves_while_another_move_is_in_progress() {
    let groups: &[(GroupId, &[NodeId])] = &[(1, &[1, 2, 3]), (2, &[4, 3, 1])];
    let map = map(&[(1, D), (2, A), (3, A), (4, A)], groups);
    let mut observed = observed(&map, &[(1, 2), (2, 3)]);
    let second = observed.groups.get_mut(&2).expect("observed");
    second.voters = [2, 3, 1].into();
    second.learners = [4].into();
    let places = |step: &Step| matches!(step, Step::Place { .. });
    assert!(!plan(&map, &observed, 2, 3).iter().any(places));
}

/// Otherwise, a target that lost its disk could not be removed, because the map places a replica on it, and all other
/// moves would wait forever.
#[test]
fn move_to_a_lost_node_is_redirected() {
    // Group 1 is moving from node 3 to node 4, which is unreachable. Each case has the states of nodes 3 and 4, any
    // further active nodes, and the group's new replicas if they change.
    for (third, fourth, others, expected) in [
        (A, A, &[][..], Some([1, 2, 3])),
        (A, D, &[], Some([1, 2, 3])),
        (D, A, &[5], Some([1, 2, 5])),
        (D, D, &[5], Some([1, 2, 5])),
        (D, A, &[], None),
        (D, D, &[], Some([1, 2, 3])),
    ] {
        let mut nodes = vec![(1, A), (2, A), (3, third), (4, fourth)];
        nodes.extend(others.iter().map(|id| (*id, A)));
        let map = map(&nodes, &[(1, &[1, 2, 4])]);
        let mut state = observed(&map, &[(1, 1)]);
        state.alive.remove(&4);
        let group = state.groups.get_mut(&1).unwrap();
        group.voters = BTreeSet::from([1, 2, 3]);
        group.learners = BTreeSet::from([4]);
        let expected: Vec<_> = expected.iter().map(|to| place_step(1, to, 1)).collect();
        assert_eq!(plan(&map, &state, 1, 3), expected, "{nodes:?}");
    }
    // Node 4 was to be an additional replica, so the group returns to two.
    let map = map(&[(1, A), (2, A), (4, D)], &[(1, &[1, 2, 4])]);
    let mut state = observed(&map, &[(1, 1)]);
    state.groups.get_mut(&1).unwrap().voters.remove(&4);
    assert_eq!(plan(&map, &state, 1, 3), [place_step(1, &[1, 2], 1)]);
}

#[test]
fn draining_node_keeps_its_replicas_without_a_substitute() {
    let map = map(&[(1, D), (2, A), (3, A)], &[(1, &[1, 2, 3])]);
    let observed = observed(&map, &[(1, 2)]);
    assert_eq!(plan(&map, &observed, 1, 3), []);
}

#[test]
fn dead_node_receives_no_replicas() {
    let map = map(&[(1, D), (2, A), (3, A), (4, A)], &[(1, &[1, 2, 3])]);
    let mut observed = observed(&map, &[(1, 2)]);
    observed.alive.remove(&4);
    assert_eq!(plan(&map, &observed, 1, 3), []);
}

#[test]
fn leadership_moves_off_a_node_with_a_full_disk() {
    let replicas: &[NodeId] = &[1, 2, 3];
    let map = map(&[(1, A), (2, A), (3, A)], &[(1, replicas), (2, replicas)]);
    let mut observed = observed(&map, &[(1, 1), (2, 2)]);
    observed.full = [1].into();
    assert_eq!(plan(&map, &observed, 2, 3), [transfer_step(1, 1, 3)]);
    observed.full = [1, 3].into();
    assert_eq!(plan(&map, &observed, 2, 3), [transfer_step(1, 1, 2)]);
    // If all disks are full, the leader stays.
    observed.full = [1, 2, 3].into();
    assert_eq!(plan(&map, &observed, 2, 3), []);
}

#[test]
fn leadership_moves_only_to_electable_replicas() {
    let replicas: &[NodeId] = &[1, 2, 3];
    let groups = [(1, replicas), (2, replicas), (3, replicas)];
    let map = map(&[(1, A), (2, A), (3, A)], &groups);
    let mut observed = observed(&map, &[(1, 2), (2, 2), (3, 3)]);
    assert_eq!(plan(&map, &observed, 3, 3), [transfer_step(1, 2, 1)]);
    // One stopped replica does not keep the node from leading other groups.
    observed.groups.get_mut(&1).unwrap().electable.remove(&1);
    assert_eq!(plan(&map, &observed, 3, 3), [transfer_step(2, 2, 1)]);
    observed.groups.get_mut(&2).unwrap().electable.remove(&1);
    assert_eq!(plan(&map, &observed, 3, 3), []);
}

#[test]
fn leaderships_leave_a_draining_node_first() {
    let map = map(&[(1, D), (2, A), (3, A)], &[(1, &[1, 2, 3]), (2, &[1, 2, 3])]);
    let observed = observed(&map, &[(1, 1), (2, 2)]);
    assert_eq!(plan(&map, &observed, 2, 3), [transfer_step(1, 1, 3)]);
}

#[test]
fn balanced_cluster_needs_no_steps() {
    let groups: &[(GroupId, &[NodeId])] = &[(1, &[1, 2, 3]), (2, &[1, 2, 3])];
    let map = map(&[(1, A), (2, A), (3, A)], groups);
    assert_eq!(plan(&map, &observed(&map, &[(1, 1), (2, 3)]), 2, 3), []);
}

#[test]
fn new_members_join_before_old_ones_leave_and_the_leader_leaves_last() {
    let mut members = Members {
        leader: 1,
        voters: [1, 2, 3].into(),
        learners: [].into(),
        lag: [(2, 0), (3, 0)].into(),
        settled: true,
        entries_since_membership: 5_000,
        pending_voters: None,
    };
    let wanted = sale_members(&map(&[], &[(1, &[2, 3, 4])]), 1).expect("placed");
    let next = |members: &Members| member_step(members, &wanted);
    assert_eq!(next(&members), Some(MemberStep::AddLearner(4)));

    members.learners = [4].into();
    members.lag.insert(4, 5_000);
    assert_eq!(next(&members), None, "node 4 must catch up first");

    members.lag.insert(4, 3);
    members.entries_since_membership = 2;
    assert_eq!(next(&members), None, "node 4 lacks the new membership");
    members.entries_since_membership = 3;
    let all = MemberStep::SetVoters([1, 2, 3, 4].into());
    assert_eq!(next(&members), Some(all));

    members.settled = false;
    assert_eq!(next(&members), None, "one change at a time");

    // A new leader finishes its predecessor's joint change.
    members.pending_voters = Some([1, 2, 3].into());
    let finish = MemberStep::SetVoters([1, 2, 3].into());
    assert_eq!(next(&members), Some(finish));
    members.pending_voters = None;

    members.settled = true;
    members.voters = [1, 2, 3, 4].into();
    members.learners = [].into();
    assert_eq!(next(&members), Some(MemberStep::HandOver(2)));

    members.leader = 2;
    members.lag = [(1, 0), (3, 0), (4, 0)].into();
    let rest = MemberStep::SetVoters([2, 3, 4].into());
    assert_eq!(next(&members), Some(rest));

    members.voters = [2, 3, 4].into();
    members.learners = [1].into();
    assert_eq!(next(&members), Some(MemberStep::RemoveLearners([1].into())));

    members.learners = [].into();
    assert_eq!(next(&members), None);
}

/// A node can be elected halfway through a change that removes its vote, and then finish that change itself.
#[test]
fn a_leader_that_lost_its_vote_gets_it_back_or_hands_over() {
    let members = Members {
        leader: 1,
        voters: [2, 3].into(),
        learners: [1].into(),
        lag: [(2, 0), (3, 0)].into(),
        settled: true,
        entries_since_membership: 1,
        pending_voters: None,
    };
    let step = |node| {
        let nodes = [(1, node), (2, A), (3, A)];
        let wanted = root_members(&map(&nodes, &[]), &members.voters, &[1, 2, 3].into());
        member_step(&members, &wanted.expect("a map"))
    };
    assert_eq!(step(A), Some(MemberStep::SetVoters([1, 2, 3].into())));
    assert_eq!(step(D), Some(MemberStep::HandOver(2)));
}

#[test]
fn the_root_group_has_up_to_five_voters_and_keeps_those_it_has() {
    let nodes: Vec<_> = (1..).zip([D, A, A, A, A, A, A, L]).collect();
    let alive = (1..=8).collect();
    let wanted = root_members(&map(&nodes, &[]), &[1, 5, 6, 7].into(), &alive).expect("a map");
    assert_eq!(wanted.voters, [2, 3, 5, 6, 7].into());
    assert_eq!(wanted.learners, [1, 4, 8].into());
    assert_eq!(root_members(&Map::default(), &[1].into(), &alive), None);
}

#[test]
fn a_founder_that_is_not_in_the_map_yet_has_not_been_removed() {
    let voters = [1, 2].into();
    assert!(lacks_founders(&map(&[(1, A)], &[]), &voters));
    assert!(!lacks_founders(&map(&[(1, A), (2, A)], &[]), &voters));
    assert!(!lacks_founders(&map(&[(1, A)], &[(1, &[1])]), &voters));
}

/// Executes plans instantly until they converge.
fn settle(map: &mut Map, leaders: &mut BTreeMap<GroupId, NodeId>, groups: u32) {
    for _ in 0..500 {
        let state = observed(map, &Vec::from_iter(leaders.clone()));
        let steps = plan(map, &state, groups, 3);
        if steps.is_empty() {
            return;
        }
        for step in steps {
            match step {
                Step::Place { group, replicas, expected_epoch } => {
                    let leader = leaders.get(&group).copied();
                    if leader.is_none_or(|leader| !replicas.contains(&leader)) {
                        leaders.insert(group, replicas[0]);
                    }
                    let put = pb::PutGroup { group_id: group, replicas, expected_epoch };
                    map.apply(&Change::PutGroup(put)).expect("plans are valid");
                }
                Step::MoveLeader { group, from, to } => {
                    assert_eq!(leaders.insert(group, to), Some(from));
                    assert!(map.groups[&group].replicas.contains(&to));
                }
            }
        }
    }
    panic!("the plans do not converge: {map:#?} {leaders:#?}");
}

proptest! {
    #[test]
    fn plans_converge_to_a_balanced_cluster(
        groups in 1u32..12,
        before in 1u64..7,
        joins in 0u64..4,
        drains in proptest::collection::btree_set(1u64..10, 0..3),
    ) {
        let founders: Vec<_> = (1..=before).map(|id| (id, A)).collect();
        let mut map = map(&founders, &[]);
        let mut leaders = BTreeMap::new();
        settle(&mut map, &mut leaders, groups);

        let joiners: Vec<_> = (before + 1..=before + joins).map(|id| (id, A)).collect();
        map.nodes.extend(self::map(&joiners, &[]).nodes);
        for id in &drains {
            if let Some(node) = map.nodes.get_mut(id) {
                node.state = D;
            }
        }
        settle(&mut map, &mut leaders, groups);

        let active: Vec<_> = super::active_nodes(&map).collect();
        let load = |id: &NodeId| map.groups_on(*id).count();
        for placement in map.groups.values() {
            let distinct: BTreeSet<_> = placement.replicas.iter().collect();
            prop_assert_eq!(distinct.len(), placement.replicas.len());
            prop_assert!(placement.replicas.len() <= 3);
        }
        if active.len() >= 3 {
            for placement in map.groups.values() {
                prop_assert_eq!(placement.replicas.len(), 3);
                prop_assert!(placement.replicas.iter().all(|id| active.contains(id)));
            }
            let most = active.iter().map(load).max().unwrap_or(0);
            let least = active.iter().map(load).min().unwrap_or(0);
            prop_assert!(most - least <= 1, "{:?}", map.groups);
        }
        if active.len() == 3 {
            let leads = |id: &NodeId| leaders.values().filter(|leader| *leader == id).count();
            let most = active.iter().map(leads).max().unwrap_or(0);
            let least = active.iter().map(leads).min().unwrap_or(0);
            prop_assert!(most - least <= 1, "{:?}", leaders);
        }
    }
}
