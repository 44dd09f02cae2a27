//! Tests that only one history sells: the fence in the witness, and the lease from the witness or the standby site.
//!
//! Node 1 is the primary site, and the other nodes are standbys. Each reaches the witness over a link of its own.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use onsale_cluster::group::ProposalOutcome;
use onsale_cluster::witness::{Succession, Witness};
use onsale_cluster::{Config, SalesStop};
use onsale_map::AcceptedLoss;

use crate::nodes::harness::{Harness, address};

const LEASE: Duration = Duration::from_secs(2);

#[derive(Clone, Default)]
struct Link {
    fence: Arc<Mutex<Option<Succession>>>,
    is_cut: Arc<AtomicBool>,
}

impl Link {
    /// Returns another link to the same witness.
    fn another(&self) -> Link {
        Link { fence: self.fence.clone(), is_cut: Arc::default() }
    }

    fn set_cut(&self, is_cut: bool) {
        self.is_cut.store(is_cut, Ordering::SeqCst);
    }

    fn connect(&self, test: &Harness, node: u64) {
        test.node(node).cluster.set_witness(Some(Arc::new(self.clone())));
    }

    fn check(&self) -> Result<(), String> {
        if self.is_cut.load(Ordering::SeqCst) { Err("the link is cut".into()) } else { Ok(()) }
    }
}

#[async_trait]
impl Witness for Link {
    async fn fence(&self) -> Result<Option<Succession>, String> {
        self.check().map(|()| self.fence.lock().unwrap().clone())
    }

    async fn add_fence(&self, succession: Succession, _: BTreeSet<u64>) -> Result<bool, String> {
        self.check()?;
        *self.fence.lock().unwrap() = Some(succession);
        Ok(true)
    }
}

fn configure(config: &mut Config) {
    config.site = if config.node_id == 1 { "west" } else { "east" }.into();
    (config.awaits_witness, config.lease_ms) = (true, LEASE.as_millis() as u64);
}

/// Returns the cluster, the primary site's link and the standby site's.
fn start(standbys: &[u64]) -> (Harness, Link, Link) {
    let (mut test, west) = (Harness::new(0, configure), Link::default());
    let east = west.another();
    test.founders = 1;
    test.start(1);
    west.connect(&test, 1);
    test.wait_until("node 1 is ready", |test| test.node(1).cluster.ready());
    for id in standbys.iter().copied() {
        test.add_node(id, 1);
        east.connect(&test, id);
        test.wait_until("it is a standby", |test| test.run_on(1, test.node(1).cluster.make_standby(id)).is_ok());
        test.wait_until("it knows that", |test| test.node(id).cluster.map().is_standby(id));
    }
    for group in [1, 2] {
        test.commit(group, 1);
        test.until_all_have(group, &[1]);
    }
    (test, west, east)
}

fn sells(test: &Harness, node: u64) -> bool {
    test.leads(node, 1) && matches!(test.propose(node, 1, 9), ProposalOutcome::Committed { .. })
}

#[track_caller]
fn assert_sells_beyond_a_lease(test: &Harness) {
    test.wait_until("node 1 sells", |test| sells(test, 1));
    let started = Instant::now();
    while started.elapsed() < LEASE * 5 / 4 {
        assert_eq!(test.node(1).cluster.sales_stop(), None);
        std::thread::sleep(Duration::from_millis(20));
    }
    assert!(sells(test, 1));
}

#[track_caller]
fn until_stopped(test: &Harness, stop: SalesStop) {
    test.wait_until("node 1 has stopped", |test| test.node(1).cluster.sales_stop() == Some(stop));
    test.wait_until("it leads", |test| test.leads(1, 1));
    assert_eq!(test.propose(1, 1, 9), ProposalOutcome::NotLeader { leader: None });
    assert!(!test.node(1).cluster.ready());
}

fn take_over(test: &Harness, is_primary_off: bool, without: &[u64]) -> Result<(), String> {
    let (east, loss) = (&test.node(2).cluster, AcceptedLoss { is_primary_off, ..AcceptedLoss::default() });
    let without = without.iter().copied().collect();
    match test.run_on(2, east.force_takeover("east", &loss, &without)).map_err(|it| it.to_string())? {
        Some(takeover) => test.run_on(2, east.finish_takeover(&takeover)).map_err(|it| it.to_string()),
        None => Ok(()),
    }
}

#[test]
fn sales_need_either_the_witness_or_the_standby() {
    let (mut test, west, _) = start(&[2]);
    west.set_cut(true);
    assert_sells_beyond_a_lease(&test);
    west.set_cut(false);
    test.net.isolate(&address(1));
    assert_sells_beyond_a_lease(&test);
    west.set_cut(true);
    until_stopped(&test, SalesStop::LeaseExpired);
    test.wait_until("the expiry is reported", |test| test.metric(1, "onsale_cluster_lease_expired", None) == 1.0);
    test.restart(1);
    west.connect(&test, 1);
    until_stopped(&test, SalesStop::LeaseExpired);
    test.net.heal();
    test.wait_until("node 1 sells again", |test| sells(test, 1));
}

#[test]
fn forced_takeover_waits_until_a_disconnected_site_has_stopped() {
    let (mut test, west, _) = start(&[2]);
    test.net.isolate(&address(1));
    // The primary site renews its lease until just before the fence is written, and never sees the fence.
    std::thread::scope(|scope| {
        scope.spawn(|| {
            test.wait_until("the fence is written", |_| west.fence.lock().unwrap().is_some());
            west.set_cut(true);
        });
        test.wait_until("the takeover is finished", |test| take_over(test, false, &[]).is_ok());
    });
    assert!(!sells(&test, 1));
    test.wait_until("node 2 sells", |test| sells(test, 2));

    // It finds the fence before its first sale after a restart, and then no longer needs the witness for that.
    for is_cut in [false, true] {
        test.restart(1);
        west.set_cut(is_cut);
        assert!(!sells(&test, 1));
        west.connect(&test, 1);
        until_stopped(&test, SalesStop::Replaced);
    }
    test.wait_until("the fence is reported", |test| test.metric(1, "onsale_cluster_fenced", None) == 1.0);
}

#[test]
fn takeover_that_cannot_end_both_renewals_needs_confirmation() {
    let (mut test, west, east) = start(&[2, 3, 4]);
    test.net.isolate(&address(1));
    let until_refused = |test: &Harness, without: &[u64], reason: &str| {
        test.wait_until(reason, |test| {
            let error = take_over(test, false, without).unwrap_err();
            error.contains(reason) && error.contains("--primary-is-off")
        });
    };
    east.set_cut(true);
    until_refused(&test, &[], "the link is cut");
    east.set_cut(false);
    test.kill(3);
    test.kill(4);
    until_refused(&test, &[3, 4], "the excluded standbys");

    // If the confirmation is wrong, both sites sell until the new one reaches the witness.
    east.set_cut(true);
    test.wait_until("the takeover is finished", |test| take_over(test, true, &[3, 4]).is_ok());
    test.wait_until("both sell", |test| sells(test, 1) && sells(test, 2));
    assert!(west.fence.lock().unwrap().is_none());
    east.set_cut(false);
    until_stopped(&test, SalesStop::Replaced);
}

/// This is the partition that remains: a restore cannot stop a cluster that does not reach the witness, unless that
/// cluster has a standby site and does not reach that either.
#[test]
fn restored_cluster_does_not_stop_an_old_one_that_is_cut_off_from_the_witness() {
    for standbys in [&[][..], &[2]] {
        let (test, west, east) = start(standbys);
        west.set_cut(true);
        east.set_cut(true);
        let replaced = test.nodes.values().map(|node| node.cluster.data_dir()).collect();
        *west.fence.lock().unwrap() = Some(Succession { successors: [(1, 1)].into(), replaced });
        assert_sells_beyond_a_lease(&test);
        if !standbys.is_empty() {
            east.set_cut(false);
            until_stopped(&test, SalesStop::LeaseExpired);
        }
        west.set_cut(false);
        until_stopped(&test, SalesStop::Replaced);
    }
}
