//! Tests how the planner handles zones, absent nodes and standbys.
//!
//! A *zone* is a set of nodes that may fail together. An *absent* node has been down for so long that its replicas are
//! moved away (a *repair*). A *standby* replicates every group without voting. `A` is an active node, `D` a draining
//! one, and `settle` executes plans until they converge.

use onsale_map::NodeDescription;

use super::*;

/// Returns a map at log level 2 with an active node in each of these zones.
fn zoned(zones: &[u8]) -> Map {
    let mut map = map(&[], &[]);
    let raise = onsale_map::level::to_proto(NodeDescription::LEVEL).unwrap();
    map.apply(&Change::RaiseLevel(raise)).unwrap();
    zones.iter().for_each(|zone| join(&mut map, *zone));
    map
}

fn join(to: &mut Map, zone: u8) {
    let id = to.nodes.len() as NodeId + 1;
    to.nodes.extend(map(&[(id, A)], &[]).nodes);
    to.descriptions.entry(id).or_default().zone = zone.to_string();
}

fn distinct(zones: &[u8]) -> usize {
    zones.iter().collect::<BTreeSet<_>>().len()
}

proptest! {
    #[test]
    fn with_three_zones_every_group_survives_the_loss_of_one(
        zones in proptest::collection::vec(0u8..4, 1..9),
        founders in 1usize..9,
        groups in 1u32..10,
    ) {
        let (first, later) = zones.split_at(founders.min(zones.len()));
        let (mut map, mut leaders) = (zoned(first), BTreeMap::new());
        settle(&mut map, &mut leaders, groups);
        later.iter().for_each(|zone| join(&mut map, *zone));
        settle(&mut map, &mut leaders, groups);
        for placed in map.groups.values() {
            let used: BTreeSet<&str> = placed.replicas.iter().map(|node| map.zone(*node)).collect();
            prop_assert_eq!(used.len(), distinct(&zones).min(3));
            prop_assert_eq!(critical_zones(&map, &placed.replicas).is_empty(), distinct(&zones) >= 3);
        }
        prop_assert_eq!(Map::decode(map.encode()).unwrap(), map);
    }

    #[test]
    fn root_voters_survive_the_loss_of_a_zone_and_are_stable(
        zones in proptest::collection::vec(0u8..5, 1..10),
        mut voters in proptest::collection::btree_set(1u64..10, 1..6),
    ) {
        let map = zoned(&zones);
        let alive = map.nodes.keys().copied().collect();
        voters.retain(|node| map.nodes.contains_key(node));
        let spread = |voters| spread_root_members(&map, &voters, &alive).expect("a map").voters;
        let wanted = spread(voters);
        prop_assert_eq!(critical_zones(&map, &Vec::from_iter(wanted.clone())).is_empty(), distinct(&zones) >= 3);
        prop_assert_eq!(&spread(wanted.clone()), &wanted);
    }

    #[test]
    fn a_zone_for_each_node_plans_like_no_zones(nodes in 1u8..8, later in 0u8..4, groups in 1u32..10) {
        let mut plans = [false, true].map(|has_zones| {
            let (mut map, mut leaders) = (zoned(&[]), BTreeMap::new());
            for joining in [0..nodes, nodes..nodes + later] {
                joining.for_each(|zone| join(&mut map, zone));
                map.descriptions.retain(|_, _| has_zones);
                settle(&mut map, &mut leaders, groups);
            }
            (map.groups, leaders)
        }).into_iter();
        prop_assert_eq!(plans.next(), plans.next());
    }
}

#[test]
fn silent_node_gets_no_vote_even_to_spread_zones() {
    let (map, voters) = (zoned(&[1, 1, 2, 3]), BTreeSet::from([1, 2, 3]));
    let spread = |alive| spread_root_members(&map, &voters, &alive).unwrap().voters;
    assert_eq!(spread([1, 2, 3].into()), voters);
    assert_eq!(spread([1, 2, 3, 4].into()), [1, 3, 4].into());
}

#[test]
fn dead_node_is_repaired_only_if_that_is_safe_and_useful() {
    // Returns why node 1 cannot be repaired in a cluster of `nodes` nodes, or "" if it can.
    let obstacle = |nodes: usize, dead: &[NodeId], change: fn(&mut Map, &mut ObservedCluster)| {
        let mut map = zoned(&vec![0; nodes]);
        let last = nodes.min(5) as NodeId;
        map.groups = super::map(&[], &[(1, &[1, 2, 3]), (2, &[3, 2, last])]).groups;
        let mut observed = observed(&map, &[(1, 2), (2, 2)]);
        observed.alive.retain(|node| !dead.contains(node));
        change(&mut map, &mut observed);
        check_repair(&map, &observed, 1).err().unwrap_or_default()
    };
    assert_eq!(obstacle(4, &[1], |_, _| {}), "");
    assert_eq!(obstacle(5, &[1, 5], |_, _| {}), "");
    for (error, expected) in [
        (obstacle(3, &[1], |_, _| {}), "only 2 nodes"),
        (obstacle(6, &[1, 5, 6], |_, _| {}), "partition"),
        (obstacle(5, &[1, 3], |_, _| {}), "group 1 has no majority"),
        (obstacle(4, &[1], |_, it| drop(it.groups.remove(&2))), "group 2 has no leader"),
        (obstacle(4, &[1], |_, it| it.full = [4].into()), "no other node"),
        (obstacle(5, &[1, 5], |map, _| map.descriptions.entry(5).or_default().is_absent = true), "node 5 are still"),
    ] {
        assert!(error.contains(expected), "{error:?} does not say {expected:?}");
    }
}

#[test]
fn an_absent_nodes_replicas_stay_in_its_zone_and_come_back() {
    let (mut map, mut leaders) = (zoned(&[1, 2, 3, 3, 1]), BTreeMap::new());
    settle(&mut map, &mut leaders, 6);
    // Nodes 3 and 4 share a zone. `counts` are their numbers of replicas.
    for (is_absent, counts) in [(true, [0, 6]), (false, [3, 3])] {
        map.descriptions.entry(3).or_default().is_absent = is_absent;
        settle(&mut map, &mut leaders, 6);
        assert_eq!([3, 4].map(|node| map.groups_on(node).count()), counts);
    }
}

#[test]
fn standby_is_a_learner_of_every_group_and_blocks_no_move() {
    let map = map(&[(1, D), (2, A), (3, A), (4, A), (5, NodeState::Standby)], &[(1, &[1, 2, 3])]);
    assert_eq!(sale_members(&map, 1).expect("placed").learners, [5].into());
    let mut observed = observed(&map, &[(1, 2)]);
    observed.groups.get_mut(&1).expect("observed").learners = [5].into();
    assert_eq!(plan(&map, &observed, 1, 3), [place_step(1, &[4, 2, 3], 1)]);
}

#[test]
fn planner_does_not_move_a_leader_that_became_a_standby() {
    let map = map(&[(1, NodeState::Standby), (4, A), (5, A), (6, A)], &[(1, &[4, 5, 6])]);
    let mut observed = observed(&map, &[(1, 1)]);
    observed.groups.get_mut(&1).unwrap().voters.insert(1);
    assert_eq!(plan(&map, &observed, 1, 3), []);
}

#[test]
fn root_group_does_not_shrink_to_the_only_reachable_node() {
    // The only voter, node 9, has left the map. Of its three successors, only node 1 is reachable.
    let wanted = spread_root_members(&zoned(&[1, 2, 3]), &[9].into(), &[1, 9].into());
    assert_eq!(wanted.expect("a map").voters, [1, 2, 3].into());
}
