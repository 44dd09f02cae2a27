//! Tests that no plan lowers the number of failures that a group tolerates. `A` is an active node, and `D` a draining
//! one.

use super::*;

/// Returns the root group's next voters, given each node's state, the current voters and the unreachable (`silent`)
/// nodes. Nodes are numbered from 1.
fn next_voters(states: &[NodeState], voters: &[NodeId], silent: &[NodeId]) -> Vec<NodeId> {
    let nodes: Vec<_> = (1..).zip(states.iter().copied()).collect();
    let alive = (1..=states.len() as NodeId).filter(|id| !silent.contains(id));
    let voters = voters.iter().copied().collect();
    let wanted = spread_root_members(&map(&nodes, &[]), &voters, &alive.collect());
    wanted.unwrap().voters.into_iter().collect()
}

#[test]
fn draining_voter_stays_while_it_adds_a_tolerated_failure() {
    assert_eq!(next_voters(&[A, A, D], &[1, 2, 3], &[]), [1, 2, 3]);
    assert_eq!(next_voters(&[A, D, D], &[1, 2, 3], &[]), [1, 2, 3]);
    assert_eq!(next_voters(&[A, A, D], &[1, 2, 3], &[3]), [1, 2, 3]);
    assert_eq!(next_voters(&[A, A, A, A, D], &[1, 2, 3, 4, 5], &[]).len(), 5);
}

#[test]
fn draining_voter_is_removed_if_fault_tolerance_stays_the_same() {
    assert_eq!(next_voters(&[A, D], &[1, 2], &[]), [1]);
    assert_eq!(next_voters(&[A, A, A, D], &[1, 2, 3, 4], &[]), [1, 2, 3]);
    assert_eq!(next_voters(&[A, A, D, A], &[1, 2, 3], &[]), [1, 2, 4]);
    assert_eq!(next_voters(&[A, A, A, D, D], &[1, 2, 3, 4, 5], &[4, 5]), [1, 2, 3]);
}

#[test]
fn draining_voter_stays_while_another_node_is_replaced() {
    assert_eq!(next_voters(&[A, A, D], &[2, 3], &[1]), [2, 3]);
    assert_eq!(next_voters(&[A, A, D], &[2, 3], &[]), [1, 2, 3]);
}

#[test]
fn silent_node_gets_no_vote() {
    assert_eq!(next_voters(&[A, A], &[1], &[2]), [1]);
    assert_eq!(next_voters(&[A, A, A], &[1], &[2]), [1, 3]);
    assert_eq!(next_voters(&[A, A, D, A], &[1, 2, 3], &[4]), [1, 2, 3]);
}

#[test]
fn draining_node_gives_up_one_of_two_replicas_but_not_one_of_three() {
    // Plans for one sale group, group 1, which node 1 leads and which should have three replicas.
    let next = |nodes: &[(NodeId, NodeState)], replicas: &[NodeId]| {
        let map = map(nodes, &[(1, replicas)]);
        plan(&map, &observed(&map, &[(1, 1)]), 1, 3)
    };
    assert_eq!(next(&[(1, A), (2, D)], &[1, 2]), [place_step(1, &[1], 1)]);
    assert_eq!(next(&[(1, A), (2, A), (3, D)], &[1, 2, 3]), []);
}

#[test]
fn surplus_replicas_are_dropped_only_for_a_chosen_number_and_dead_ones_first() {
    let nodes = [1, 2, 3, 4, 5].map(|id| (id, A));
    let mut map = map(&nodes, &[(1, &[1, 2, 3, 4, 5])]);
    let next = |map: &Map, dead: &[NodeId]| {
        let mut observed = observed(map, &[(1, 1)]);
        observed.alive.retain(|node| !dead.contains(node));
        plan(map, &observed, 1, 3)
    };
    assert_eq!(next(&map, &[]), []);
    map.replicas = Some(3);
    assert_eq!(next(&map, &[]), [place_step(1, &[1, 2, 3, 4], 1)]);
    assert_eq!(next(&map, &[2]), [place_step(1, &[1, 3, 4, 5], 1)]);
    // Four replicas would have no live majority.
    assert_eq!(next(&map, &[2, 3, 4]), []);
}

proptest! {
    #[test]
    fn root_voters_never_tolerate_fewer_failures(
        drained in proptest::collection::vec(any::<bool>(), 1..8),
        voters in 1u64..=5,
        zones in proptest::collection::vec(0usize..4, 8),
    ) {
        let state = |is_drained: &bool| if *is_drained { D } else { A };
        let nodes: Vec<_> = (1..).zip(drained.iter().map(state)).collect();
        let (mut map, alive) = (map(&nodes, &[]), nodes.iter().map(|(id, _)| *id).collect());
        for ((node, _), zone) in nodes.iter().zip(zones) {
            map.descriptions.entry(*node).or_default().zone = ["", "a", "b", "c"][zone].into();
        }
        let voters: BTreeSet<NodeId> = (1..=voters.min(nodes.len() as u64)).collect();
        // Without a drain, the planner may replace five voters with three, if the five would not survive a zone outage.
        prop_assume!(voters.iter().any(|node| map.nodes[node].state == D));
        if let Some(wanted) = spread_root_members(&map, &voters, &alive) {
            prop_assert!(tolerated_failures(wanted.voters.len()) >= tolerated_failures(voters.len()), "{wanted:?}");
        }
    }
}
