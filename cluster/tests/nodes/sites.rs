//! Takeovers and repair where the network is cut, which real processes on loopback cannot show.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use cluster::Config;
use cluster::group::Proposed;
use cluster::node::{Loss, StartFailure};
use cluster::restore::LoneRoot;
use prost::Message as _;
use proto::log::v1::map_change::Change;
use proto::log::v1::{MapChange, MapEntry, PutNode, ReserveSale, SaleState, SetSaleState};

use crate::nodes::stage::{Stage, address};

/// Node 1 sells alone at one site, and the others are at the second.
fn two_sites(config: &mut Config) {
    config.site = if config.node_id == 1 { "west" } else { "east" }.into();
}

fn with_standbys(standbys: &[u64]) -> Stage {
    let mut stage = Stage::new(1, two_sites);
    let first = stage.node(1).cluster.clone();
    for id in standbys.iter().copied() {
        stage.start(id);
        let node = PutNode {
            node_id: id,
            peer_address: address(id),
            ..PutNode::default()
        };
        stage.on(1, first.add_node(node)).expect("is known");
        stage.until("it has named its site", |_| first.map().site(id) == "east");
        stage.on(1, first.stand_by(id)).expect("stands by");
    }
    stage.until("all know the standbys", |stage| {
        let mut maps = stage.nodes.values().map(|node| node.cluster.map());
        maps.all(|map| map.standbys().count() == standbys.len())
    });
    for group in [1, 2] {
        stage.commit(group, 1);
        stage.until_all_have(group, &[1]);
    }
    stage
}

#[test]
fn a_forced_takeover_goes_on_from_the_best_copy_is_repeated_and_stops_a_site_that_was_only_cut_off()
{
    let mut stage = with_standbys(&[2, 3, 4]);
    let (seizing, nobody) = (stage.node(2).cluster.clone(), BTreeSet::new());
    let refusal = |stage: &Stage, since_ms, without: &BTreeSet<u64>| {
        let loss = Loss {
            since_ms,
            ..Loss::default()
        };
        let refused = stage.on(2, seizing.seize("east", &loss, without));
        refused.err().expect("is refused").to_string()
    };
    stage.until("the first site is seen to answer", |stage| {
        refusal(stage, 0, &nobody).contains("node 1 still answers")
    });

    // Only node 3 gets the second number, and nobody the third.
    let behind = stage.kill(4);
    stage.wires.isolate(&address(2));
    stage.commit(1, 2);
    stage.until("node 3 has it", |stage| stage.numbers(3, 1) == [1, 2]);
    let (log, snapshots) = stage.kill(1);
    stage.wires.heal();
    stage.wires.isolate(&address(1));
    stage.start_on(1, log, snapshots);
    stage.commit(1, 3);
    assert!(refusal(&stage, 0, &nobody).contains("--without"));
    stage.until("too much would be lost", |stage| {
        refusal(stage, u64::MAX, &[4].into()).contains("may lack")
    });
    stage.start_on(4, behind.0, behind.1);

    // The node that directs it dies before the last step, and another begins again.
    stage.until("the groups are taken", |stage| {
        stage
            .on(2, seizing.seize("east", &Loss::default(), &nobody))
            .is_ok()
    });
    let (log, snapshots) = stage.kill(2);
    stage.start_on(2, log, snapshots);
    let again = stage.node(4).cluster.clone();
    assert!(stage.on(4, again.survey(Some("east"))).is_unfinished);
    stage.until("the takeover is finished", |stage| {
        match stage.on(4, again.seize("east", &Loss::default(), &nobody)) {
            Ok(Some(seized)) => stage.on(4, again.finish_seizure(&seized)).is_ok(),
            other => other.is_ok(),
        }
    });
    assert_eq!(Vec::from_iter(again.map().nodes.keys().copied()), [2, 3, 4]);

    stage.wires.heal();
    stage.until("the old site ends", |stage| {
        stage.node(1).halted.load(Ordering::SeqCst)
    });
    let (log, snapshots) = stage.kill(1);
    // Leaderships may still be moving, and a proposal without an outcome is repeated.
    stage.until("the new site commits", |stage| {
        matches!(
            stage.propose(stage.leader(1), 1, 4),
            Proposed::Committed { .. }
        )
    });
    stage.until("all have what the best copy had", |stage| {
        stage.nodes.keys().all(|id| {
            let mut numbers = stage.numbers(*id, 1);
            numbers.dedup();
            numbers == [1, 2, 4]
        })
    });
    stage.wires.isolate(&address(1));
    let started = stage.try_start_on(1, log, snapshots);
    assert!(
        matches!(started, Err(StartFailure::Expelled)),
        "it remembers"
    );
}

#[test]
fn a_sale_that_no_group_has_stops_a_forced_takeover_until_its_loss_is_accepted() {
    let mut stage = with_standbys(&[2]);
    let (west, east) = (stage.node(1).cluster.clone(), stage.node(2).cluster.clone());
    let reserve = |sale_id| {
        Change::ReserveSale(ReserveSale {
            sale_id,
            group_id: 1,
            ..ReserveSale::default()
        })
    };
    let set = |sale_id, state: SaleState| {
        Change::SetSaleState(SetSaleState {
            sale_id,
            state: state.into(),
        })
    };
    // The groups of this stage have no sales. The creation of sale 9 is not finished.
    for change in [
        reserve(7),
        set(7, SaleState::Opened),
        reserve(8),
        set(8, SaleState::Closed),
        reserve(9),
    ] {
        stage.until("the map changes", |stage| {
            stage.on(1, west.change_map(change.clone())).is_ok()
        });
    }
    stage.until("the standby has the map", |_| east.map().sales.len() == 3);
    stage.kill(1);
    stage.until("the survey names them", |stage| {
        stage.on(2, east.survey(Some("east"))).endangered_sales(0) == Ok(vec![7, 8])
    });
    let seize = |sales: &[u64]| {
        let loss = Loss {
            since_ms: 0,
            sales: sales.iter().copied().collect(),
        };
        stage.on(2, east.seize("east", &loss, &BTreeSet::new()))
    };
    for (accepted, named) in [(&[][..], "time: 7, 8."), (&[7, 9], "time: 8.")] {
        stage.until("it is refused", |_| {
            let why = seize(accepted).err().expect("is refused").to_string();
            why.contains(named) && why.ends_with("Nothing was changed")
        });
        assert_eq!(east.seizure_term(), 0);
    }

    // An entry that is only in the log counts too.
    let root = LoneRoot::default().machine();
    let change = Some(set(9, SaleState::Opened));
    let entry = MapEntry {
        changes: vec![MapChange {
            change,
            ..MapChange::default()
        }],
    };
    stage
        .on(2, root.restore(east.map().encode()))
        .expect("is read");
    let foreseen = stage.on(2, root.inventory(vec![entry.encode_to_vec().into()]));
    assert_eq!(foreseen.listed.len(), 3);

    stage.until("the groups are taken", |_| seize(&[7, 8]).is_ok());
    assert!(
        east.seizure_term() > east.map().seizure.term,
        "it is known before the map has it"
    );
}

#[test]
fn a_site_whose_nodes_lack_groups_is_taken_by_force() {
    let mut stage = with_standbys(&[2, 3, 4, 5]);
    let east = stage.node(2).cluster.clone();
    stage.until("the site takes over", |stage| {
        stage.on(2, east.switch_site("east")).is_ok()
    });
    stage.until("node 2 has dropped a group", |_| east.status().len() == 2);
    // Two of the first group's three voters die with the other site.
    for id in [1, 3, 4] {
        stage.kill(id);
    }
    let without = [3, 4].into();
    stage.until("the takeover is finished", |stage| {
        match stage.on(2, east.seize("east", &Loss::default(), &without)) {
            Ok(Some(seized)) => stage.on(2, east.finish_seizure(&seized)).is_ok(),
            _ => !east.map().nodes.contains_key(&1),
        }
    });
    for group in [1, 2] {
        stage.until_all_have(group, &[1]);
        stage.leader(group);
    }
}

#[test]
fn a_root_leader_that_is_cut_off_gives_nobody_up_and_is_given_up_itself() {
    let stage = Stage::new(4, |config| config.repair_after_ms = 2_000);
    stage.commit(1, 1);
    let cut = stage.leader(0);
    let other = stage.node(cut % 4 + 1).cluster.clone();
    stage.wires.isolate(&address(cut));
    stage.until("the others do without it", |_| {
        let mut root = other.status().into_iter().take(1);
        other.map().carries(cut).next().is_none() && root.all(|root| !root.voters.contains(&cut))
    });
    assert_eq!(Vec::from_iter(other.map().absent()), [cut]);
    assert_eq!(stage.node(cut).cluster.map().absent().count(), 0);
    stage.wires.heal();
    stage.until("it carries again", |_| {
        other.map().carries(cut).next().is_some()
    });
    let records: Vec<String> = other
        .trail()
        .iter()
        .map(|record| record.subject.clone())
        .collect();
    assert_eq!(
        records,
        ["absent", "present"].map(|is| format!("node {cut} is {is}"))
    );
}
