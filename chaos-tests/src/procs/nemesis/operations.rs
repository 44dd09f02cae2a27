//! Performs maintenance during a sale: rolling restarts, leadership transfers, and draining or replacing nodes.
//!
//! A node's ID is its index plus one. Group 0 is the root group, which holds the cluster map and no sales.

use std::time::{Duration, Instant};

use onsale_tools::local::api::{Api, Group};

use super::{ActiveFault, Harness};
use crate::procs::cluster::READY_TIMEOUT;
use crate::procs::fault::Kind;
use crate::procs::summary::Replacement;
use crate::procs::{BoxError, box_error};

const STEP_TIMEOUT: Duration = Duration::from_secs(120);
/// The time allowed for a graceful shutdown.
pub(super) const EXIT_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Maintenance may cost a request one retry.
const ATTEMPTS_MAX: u32 = 2;
/// The first release's controller gives a group back to the node that has just left, so the group has no leader for up
/// to two seconds.
pub(super) const UPGRADE_ATTEMPTS_MAX: u32 = 5;
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// How long hold latency is measured before the fault.
const BASELINE_TIME: Duration = Duration::from_secs(5);
/// Lets the cluster recover from one node's restart before the next.
const RESTART_PAUSE: Duration = Duration::from_millis(500);

impl Harness {
    /// Restarts each node in turn with SIGTERM. No request may need more than one retry.
    pub(super) fn restart_rolling(&mut self) -> Result<(), BoxError> {
        self.reset_attempts()?;
        for index in self.cluster.running() {
            self.cluster.terminate(index, EXIT_TIMEOUT)?;
            self.cluster.launch(index)?;
            self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
            self.pause_after_restart()?;
        }
        self.check_attempts("in a rolling restart", ATTEMPTS_MAX);
        Ok(())
    }

    pub(super) fn transfer_leader(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let to = self.random_follower()?;
        let from = self.shop.recorder().ns_of(active.started);
        let api = self.cluster.api_of(&self.healthy());
        api.transfer(self.group, to as u64 + 1)?;
        self.wait("the transfer", |harness| Ok(harness.leader()? == to))?;
        self.run_for(Duration::from_millis(200))?;
        let recorder = self.shop.recorder();
        // End the period 50 ms ago, because a gap is known only once a later write has been acknowledged.
        if let Some(gap) = recorder.longest_gap_ns(from, recorder.now_ns() - 50_000_000) {
            self.outages.push((Kind::LeaderTransfer, Duration::from_nanos(gap)));
        }
        Ok(())
    }

    /// A new node joins, becomes a voter, and an old one leaves.
    pub(super) fn join_and_drain(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let old = active.nodes[0];
        self.add_voter()?;
        self.decommission(old)?;
        self.cluster.terminate(old, EXIT_TIMEOUT)
    }

    /// Adds voters until the cluster has `nodes` nodes.
    pub(crate) fn grow(&mut self, nodes: usize) -> Result<(), BoxError> {
        while self.cluster.nodes.len() < nodes {
            self.add_voter()?;
        }
        Ok(())
    }

    /// Drains a node, restarts it, and promotes it again until it votes in a sale group.
    pub(super) fn patch(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let index = active.nodes[0];
        let id = index as u64 + 1;
        let api = self.cluster.api_of(&self.healthy());
        api.drain(id)?;
        self.wait_drained(&api, id)?;
        self.cluster.terminate(index, EXIT_TIMEOUT)?;
        self.cluster.launch(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
        api.promote(id)?;
        self.wait("the node votes again", |_| {
            let groups = api.groups()?;
            let mut groups = groups.iter().filter(|group| group.group_id != 0);
            Ok(groups.any(|group| is_voter(group, id)))
        })
    }

    /// Wipes a node's disk, restarts the node, and has the cluster replace it. No request may need more than one retry
    /// during the replacement.
    pub(super) fn lose_disk(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let old = active.nodes[0];
        let id = old as u64 + 1;
        let baseline_start = self.shop.recorder().now_ns();
        self.run_for(BASELINE_TIME)?;
        let baseline = self.shop.recorder().hold_latencies(baseline_start);
        self.cluster.kill(old)?;
        if self.cluster.nodes[old].disk.is_some() {
            let mib = self.cluster.plan.disk_mib;
            self.cluster.disk(old)?.replace(mib)?;
        } else {
            std::fs::remove_dir_all(self.cluster.data_dir(old))?;
        }
        self.cluster.launch(old)?;
        self.shop.context().connections.exclude(old);
        self.reset_attempts()?;
        let healthy = self.healthy().into_iter();
        let others: Vec<usize> = healthy.filter(|index| *index != old).collect();
        let api = self.cluster.api_of(&others);
        let (started, from) = (Instant::now(), self.shop.recorder().now_ns());
        api.replace(id)?;
        self.cluster.wait_one_ready(old, READY_TIMEOUT)?;
        self.shop.context().connections.include_all();
        self.wait("the replaced node votes in all its groups", |_| {
            let groups = api.groups()?;
            let mut groups = groups.iter().filter(|group| group.replicas.contains(&id) || group.group_id == 0);
            Ok(groups.all(|group| is_voter(group, id)))
        })?;
        self.replacements.push(Replacement {
            duration: started.elapsed(),
            baseline,
            during: self.shop.recorder().hold_latencies(from),
        });
        self.check_attempts("while a node was replaced", ATTEMPTS_MAX);
        Ok(())
    }

    fn add_voter(&mut self) -> Result<(), BoxError> {
        let index = self.cluster.join()?;
        let id = index as u64 + 1;
        let api = self.cluster.api_of(&self.healthy());
        self.wait("the new node is known", |_| Ok(api.nodes()?.iter().any(|node| node.node_id == id)))?;
        api.promote(id)?;
        self.shop.add_node(&self.cluster.partner_addresses()[index])?;
        self.wait("the new node is known to all as active", |_| {
            let nodes = api.nodes()?;
            Ok(nodes.iter().any(|node| node.node_id == id && node.state == "active"))
        })
    }

    fn decommission(&mut self, index: usize) -> Result<(), BoxError> {
        let id = index as u64 + 1;
        let api = self.cluster.api_of(&self.healthy());
        self.retired.insert(index);
        api.drain(id)?;
        self.wait_drained(&api, id)?;
        api.remove(id)?;
        Ok(())
    }

    /// Waits until the node has left all sale groups. It stays in the root group until it is removed.
    fn wait_drained(&self, api: &Api, node: u64) -> Result<(), BoxError> {
        self.wait("the drained node has no replicas", |_| {
            let groups = api.groups()?;
            let mut groups = groups.iter().filter(|group| group.group_id != 0);
            Ok(groups.all(|it| !it.voters.contains(&node) && !it.learners.contains(&node)))
        })
    }

    pub(super) fn pause_after_restart(&self) -> Result<(), BoxError> {
        self.run_for(RESTART_PAUSE)
    }

    /// Resets the attempt counter, after giving requests that met an earlier fault time to finish.
    pub(super) fn reset_attempts(&self) -> Result<(), BoxError> {
        self.run_for(SETTLE_TIME)?;
        self.shop.take_max_attempts();
        Ok(())
    }

    /// Records a violation if any request needed more than `max` attempts since the last reset.
    pub(super) fn check_attempts(&mut self, context: &str, max: u32) {
        let attempts = self.shop.take_max_attempts();
        if attempts > max {
            self.violations.push(format!(
                "a request took {attempts} attempts {context}; last error: {}",
                self.shop.recorder().last_error()
            ));
        }
    }

    /// Polls `done` until it returns true, while the sale continues.
    pub fn wait(
        &self,
        description: &str,
        mut done: impl FnMut(&Harness) -> Result<bool, BoxError>,
    ) -> Result<(), BoxError> {
        let deadline = Instant::now() + STEP_TIMEOUT;
        while !done(self)? {
            if Instant::now() > deadline {
                let limit = STEP_TIMEOUT.as_secs();
                return Err(box_error(format!("not within {limit} s: {description}")));
            }
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }
}

/// Returns whether the node's replica reports that it is a voter of the group.
fn is_voter(group: &Group, node: u64) -> bool {
    let mut members = group.members.iter();
    members.any(|member| {
        let can_vote = ["leader", "follower", "candidate"].contains(&member.state.as_str());
        member.node_id == node && can_vote
    })
}
