//! Tests site takeovers and automatic repair during network partitions, which tests with real processes cannot create.
//!
//! In a *takeover*, the standby nodes of a second site become the active ones. A forced takeover does so without the
//! first site, so the operator must say which data may be lost. `commit(group, number)` appends a number to a group's
//! test state machine, and `run_on(node, call)` runs a call on that node.

use std::collections::BTreeSet;

use onsale_cluster::Config;
use onsale_cluster::group::ProposalOutcome;
use onsale_cluster::node::StartFailure;
use onsale_cluster::restore::StandaloneRoot;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{MapChange, MapEntry, ReserveSale, SaleState, SetSaleState};
use onsale_map::AcceptedLoss;
use prost::Message as _;

use crate::nodes::harness::{Harness, address};

/// Puts node 1 at the active site, and all others at the standby site.
fn two_sites(config: &mut Config) {
    config.site = if config.node_id == 1 { "west" } else { "east" }.into();
}

fn any_loss() -> AcceptedLoss {
    AcceptedLoss { is_primary_off: true, ..AcceptedLoss::default() }
}

fn with_standbys(standbys: &[u64]) -> Harness {
    let mut test = Harness::new(1, two_sites);
    let first = test.node(1).cluster.clone();
    for id in standbys.iter().copied() {
        test.add_node(id, 1);
        test.wait_until("its site is in the map", |_| first.map().site(id) == "east");
        test.run_on(1, first.make_standby(id)).unwrap();
    }
    test.wait_until("all know the standbys", |test| {
        let mut maps = test.nodes.values().map(|node| node.cluster.map());
        maps.all(|map| map.standbys().count() == standbys.len())
    });
    for group in [1, 2] {
        test.commit(group, 1);
        test.until_all_have(group, &[1]);
    }
    test
}

#[test]
fn forced_takeover_uses_the_best_copy_can_be_resumed_and_halts_the_old_site() {
    let mut test = with_standbys(&[2, 3, 4]);
    let (node_2, no_dead_nodes) = (test.node(2).cluster.clone(), BTreeSet::new());
    let refusal = |test: &Harness, since_ms, without: &BTreeSet<u64>| {
        let loss = AcceptedLoss { since_ms, ..any_loss() };
        let result = test.run_on(2, node_2.force_takeover("east", &loss, without));
        result.err().unwrap().to_string()
    };
    test.wait_until("the first site is seen to answer", |test| {
        refusal(test, 0, &no_dead_nodes).contains("node 1 still answers")
    });

    // Only node 3 receives the second number, and no standby receives the third.
    let disks = test.kill(4);
    test.net.isolate(&address(2));
    test.commit(1, 2);
    test.wait_until("node 3 has it", |test| test.applied_numbers(3, 1) == [1, 2]);
    let (log, snapshots) = test.kill(1);
    test.net.heal();
    test.net.isolate(&address(1));
    test.start_on(1, log, snapshots);
    test.commit(1, 3);
    // The takeover is refused while node 4 is down but not declared dead, and if no loss at all is accepted.
    assert!(refusal(&test, 0, &no_dead_nodes).contains("--without"));
    test.wait_until("too much would be lost", |test| refusal(test, u64::MAX, &[4].into()).contains("may lack"));
    test.start_on(4, disks.0, disks.1);

    // The coordinator dies before the last step, and another node repeats the takeover.
    let any_loss = any_loss();
    test.wait_until("the groups are taken over", |test| {
        let attempt = node_2.force_takeover("east", &any_loss, &no_dead_nodes);
        test.run_on(2, attempt).is_ok()
    });
    test.restart(2);
    let node_4 = test.node(4).cluster.clone();
    let progress = test.run_on(4, node_4.site_progress(Some("east")));
    assert!(progress.is_unfinished);
    test.wait_until("the takeover is finished", |test| {
        match test.run_on(4, node_4.force_takeover("east", &any_loss, &no_dead_nodes)) {
            Ok(Some(takeover)) => test.run_on(4, node_4.finish_takeover(&takeover)).is_ok(),
            other => other.is_ok(),
        }
    });
    let members = Vec::from_iter(node_4.map().nodes.keys().copied());
    assert_eq!(members, [2, 3, 4]);

    // Once it is reachable again, the old site learns that it was expelled. It halts and cannot restart.
    test.net.heal();
    test.wait_until("the old site halts", |test| test.has_halted(1));
    let (log, snapshots) = test.kill(1);
    // Leaderships may still be moving, and a proposal without an outcome is repeated.
    test.wait_until("the new site commits", |test| {
        let outcome = test.propose(test.leader(1), 1, 4);
        matches!(outcome, ProposalOutcome::Committed { .. })
    });
    test.wait_until("all have what the best copy had", |test| {
        test.nodes.keys().all(|id| {
            let mut numbers = test.applied_numbers(*id, 1);
            numbers.dedup();
            numbers == [1, 2, 4]
        })
    });
    test.net.isolate(&address(1));
    let started = test.try_start_on(1, log, snapshots);
    assert!(matches!(started, Err(StartFailure::Expelled)));
}

#[test]
fn missing_sale_blocks_a_forced_takeover_until_its_loss_is_accepted() {
    let mut test = with_standbys(&[2]);
    let (west, east) = (test.node(1).cluster.clone(), test.node(2).cluster.clone());
    let reserve = |sale_id| Change::ReserveSale(ReserveSale { sale_id, group_id: 1, ..ReserveSale::default() });
    let set = |sale_id, state: SaleState| Change::SetSaleState(SetSaleState { sale_id, state: state.into() });
    // The toy state machines hold no sales. Sale 9 is only reserved, so it does not count.
    for change in [reserve(7), set(7, SaleState::Opened), reserve(8), set(8, SaleState::Closed), reserve(9)] {
        test.wait_until("the map changes", |test| test.run_on(1, west.change_map(change.clone())).is_ok());
    }
    test.wait_until("the standby has the map", |_| east.map().sales.len() == 3);
    test.kill(1);
    test.wait_until("the survey names them", |test| {
        test.run_on(2, east.site_progress(Some("east"))).endangered_sales(0) == Ok(vec![7, 8])
    });
    let force = |sales: &[u64]| {
        let loss = AcceptedLoss { sales: sales.iter().copied().collect(), ..any_loss() };
        test.run_on(2, east.force_takeover("east", &loss, &BTreeSet::new()))
    };
    // The refusal lists the missing sales whose loss was not accepted.
    for (accepted, expected) in [(&[][..], "time: 7, 8."), (&[7, 9], "time: 8.")] {
        test.wait_until("it is refused", |_| {
            let reason = force(accepted).err().unwrap().to_string();
            reason.contains(expected) && reason.ends_with("Nothing was changed")
        });
        assert_eq!(east.takeover_term(), 0);
    }

    // A sale counts even if the entry that opens it is only in the log, and not yet applied to the map.
    let root = StandaloneRoot::default().machine();
    let change = Some(set(9, SaleState::Opened));
    let entry = MapEntry { changes: vec![MapChange { change, ..MapChange::default() }] };
    test.run_on(2, root.restore(east.map().encode())).unwrap();
    let inventory = test.run_on(2, root.inventory(vec![entry.encode_to_vec().into()]));
    assert_eq!(inventory.listed.len(), 3);

    test.wait_until("the groups are taken over", |_| force(&[7, 8]).is_ok());
    // The node knows the takeover's term before the map records it.
    assert!(east.takeover_term() > east.map().fencing.term);
}

#[test]
fn forced_takeover_works_if_some_nodes_lack_a_group() {
    let mut test = with_standbys(&[2, 3, 4, 5]);
    let east = test.node(2).cluster.clone();
    test.wait_until("the site takes over", |test| test.run_on(2, east.switch_site("east")).is_ok());
    test.wait_until("node 2 has dropped a group", |_| east.status().len() == 2);
    // Two of the first group's three voters die with the other site.
    for id in [1, 3, 4] {
        test.kill(id);
    }
    let (any_loss, dead_nodes) = (any_loss(), BTreeSet::from([3, 4]));
    test.wait_until("the takeover is finished", |test| {
        match test.run_on(2, east.force_takeover("east", &any_loss, &dead_nodes)) {
            Ok(Some(takeover)) => test.run_on(2, east.finish_takeover(&takeover)).is_ok(),
            _ => !east.map().nodes.contains_key(&1),
        }
    });
    for group in [1, 2] {
        test.until_all_have(group, &[1]);
        // This waits for a leader, and panics if none is elected.
        test.leader(group);
    }
}

#[test]
fn isolated_root_leader_is_the_only_node_marked_absent_after_an_on_sale() {
    let test = Harness::new(4, |config| config.repair_after_ms = 1_500);
    test.commit(1, 1);
    let isolated = test.leader(0);
    let other = test.node(isolated % 4 + 1).cluster.clone();
    // A node that leads an on-sale holds the repair up, whichever node leads the root group.
    other.report_on_sale(true);
    test.net.isolate(&address(isolated));
    std::thread::sleep(std::time::Duration::from_secs(4));
    assert_eq!(other.map().absent().count(), 0);
    other.report_on_sale(false);
    test.wait_until("its replicas and vote have moved", |_| {
        let mut root = other.status().into_iter().take(1);
        other.map().groups_on(isolated).next().is_none() && root.all(|root| !root.voters.contains(&isolated))
    });
    assert_eq!(Vec::from_iter(other.map().absent()), [isolated]);
    assert_eq!(test.node(isolated).cluster.map().absent().count(), 0);
    test.net.heal();
    test.wait_until("it holds replicas again", |_| other.map().groups_on(isolated).next().is_some());
    let records = Vec::from_iter(other.audit_log().iter().map(|it| it.subject.clone()));
    let expected = ["absent", "present"].map(|state| format!("node {isolated} is {state}"));
    assert_eq!(records, expected);
}
