//! Watches a replica's leadership. It notifies the state machine, updates the group's handle, and resolves the
//! proposals of a lost term. Nothing notifies an isolated leader, so each heartbeat also checks its last contact with a
//! quorum.
//!
//! `planted` guards deliberate bugs, which only mutation tests enable.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use onsale_map::{GroupId, NodeId, Term};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::Fatal;
use openraft::{AsyncRuntime, Instant as _, ServerState};
use tokio::sync::watch;
use tokio::time::{Duration, Instant, MissedTickBehavior, interval};

use super::adapter::{Adapter, Progress};
use super::candidacy::Candidacy;
use super::freshness::Freshness;
use super::outstanding::PendingProposals;
use crate::bugs::{Bug, planted};
use crate::components::Halt;
use crate::group::Leadership;
use crate::machine::Machine;
use crate::metrics::GroupMetrics;
use crate::types::Types;

struct Observation {
    leader: Option<NodeId>,
    term: Term,
    /// Whether this replica leads with a quorum, and has applied all entries of earlier terms.
    leads: bool,
}

pub(super) struct Watcher<R: AsyncRuntime> {
    pub(super) group: GroupId,
    pub(super) node: NodeId,
    pub(super) raft: openraft::Raft<Types<R>, Adapter>,
    pub(super) machine: Arc<dyn Machine>,
    pub(super) outstanding: Arc<PendingProposals>,
    pub(super) leadership: watch::Sender<Leadership>,
    pub(super) applied_term: watch::Receiver<Term>,
    pub(super) progress: Arc<Progress>,
    pub(super) halt: Arc<dyn Halt>,
    pub(super) heartbeat: Duration,
    /// A leader that has not heard from a quorum for this long no longer counts as leading.
    pub(super) quorum_timeout: Duration,
    pub(super) candidacy: Arc<Candidacy>,
    pub(super) ready: Arc<AtomicBool>,
    pub(super) freshness: Arc<Freshness>,
    pub(super) metrics: GroupMetrics,
}

impl<R: AsyncRuntime> Watcher<R> {
    /// Runs until the replica stops, and then gives up leadership and resolves all pending proposals.
    pub(super) async fn run(mut self) {
        let mut server = self.raft.server_metrics();
        let mut tick = interval(self.heartbeat);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut leading_term: Option<Term> = None;
        let mut recovery = Recovery::default();
        loop {
            tokio::select! {
                biased;
                changed = server.changed() => if changed.is_err() { break },
                changed = self.applied_term.changed() => if changed.is_err() { break },
                _ = tick.tick() => self.tick(&mut recovery),
            }
            if !self.is_running() {
                break;
            }
            self.update_candidacy().await;
            self.update_leadership(&mut leading_term).await;
        }
        // The loop also ends when a channel closes, which may happen before it has seen a fatal error.
        if !self.is_running() {
            self.handle_stop();
        }
        // The replica serves nothing until the process restarts, so it must not look ready.
        self.ready.store(false, Ordering::Release);
        self.publish(None, 0);
        self.outstanding.abandon(None);
        self.metrics.set_stopped();
        if leading_term.is_some() {
            self.machine.lead(None).await;
        }
    }

    async fn update_candidacy(&self) {
        let (last_log, member_incarnation) = {
            let metrics = self.raft.metrics();
            let metrics = metrics.borrow_watched();
            let members = metrics.membership_config.membership();
            let member_incarnation = members.get_node(&self.node).map(|peer| peer.incarnation);
            (metrics.last_log_index.unwrap_or(0), member_incarnation)
        };
        if let Some(may_campaign) = self.candidacy.update(last_log, member_incarnation).await {
            self.raft.runtime_config().elect(may_campaign);
        }
    }

    async fn update_leadership(&mut self, leading_term: &mut Option<Term>) {
        let Observation { leader, term, leads } = self.observe();
        // Update the handle before notifying the machine, so that the machine's first proposals are accepted. This node
        // names itself as the leader only once it can act as one.
        self.publish(leader.filter(|id| leads || *id != self.node), term);
        let new_term = leads.then_some(term);
        if *leading_term == new_term {
            return;
        }
        // Resolve the old term's proposals as unknown before anything acts on the new term.
        self.outstanding.abandon(new_term);
        if leading_term.is_some() && new_term.is_some() {
            // This node was re-elected. The machine must see the old term end first.
            self.machine.lead(None).await;
        }
        self.machine.lead(new_term).await;
        *leading_term = new_term;
        tracing::info!(group = self.group, node = self.node, ?leader, term, leads, "leadership");
        if leads {
            self.metrics.count_election_won();
        }
    }

    fn observe(&self) -> Observation {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let term = metrics.current_term;
        let has_applied_term = *self.applied_term.borrow() == term || planted(Bug::ReadOvertakes);
        let is_alone = metrics.membership_config.voter_ids().count() == 1;
        let has_quorum = metrics.last_quorum_acked.is_some_and(|acked| acked.elapsed() <= self.quorum_timeout);
        let has_quorum = has_quorum || planted(Bug::ReadUnproved);
        let leads = metrics.state == ServerState::Leader && has_applied_term && (is_alone || has_quorum);
        Observation { leader: metrics.current_leader, term, leads }
    }

    fn is_running(&self) -> bool {
        self.raft.metrics().borrow_watched().running_state.is_ok()
    }

    /// Halts the process after a storage error, because only a restart can recover the replica. After a state machine
    /// error, a restart would stop at the same entry, so the node continues with its other groups.
    fn handle_stop(&self) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let Err(fatal) = &metrics.running_state else {
            return;
        };
        if matches!(fatal, Fatal::Stopped) {
            // This is a normal shutdown.
            return;
        }
        tracing::error!(group = self.group, %fatal, "a replica has stopped");
        if matches!(fatal, Fatal::StorageError(_)) && !self.progress.machine_failed() {
            let reason = format!("the replica of group {} has stopped: {fatal}", self.group);
            self.halt.halt(&reason);
        }
    }

    fn publish(&self, leader: Option<NodeId>, term: Term) {
        let new = Leadership { leader, term };
        self.leadership.send_if_modified(|old| std::mem::replace(old, new) != new);
    }

    /// Times out overdue proposals, and updates the replica's freshness, metrics and readiness.
    fn tick(&self, recovery: &mut Recovery) {
        self.outstanding.abandon_overdue(Instant::now());
        // Openraft still reports a leader that has lost its quorum, so its state is not enough.
        let leads = self.observe().leads;
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let index = |id: &Option<crate::types::LogId>| id.map_or(0, |id| id.index);
        let applied = index(&metrics.last_applied);
        if leads {
            // A leader is known to be up to date as of its last acknowledgement by a quorum. A sole voter always is.
            let is_alone = metrics.membership_config.voter_ids().count() == 1;
            let acked = metrics.last_quorum_acked.filter(|_| !is_alone);
            let age = acked.map_or(Duration::ZERO, |acked| acked.elapsed());
            let committed = index(&metrics.local_committed);
            self.freshness.record_commit(self.node, committed, Instant::now() - age);
        }
        self.freshness.record_applied(applied);
        self.metrics.set_progress(
            leads,
            metrics.current_term,
            index(&metrics.local_committed),
            applied,
            self.outstanding.len(),
        );
        self.metrics.set_snapshot(index(&metrics.snapshot));
        let leader_commit = metrics.current_leader.and(metrics.cluster_committed);
        if let Some(committed) = leader_commit
            && recovery.is_over(committed.index, metrics.last_log_index, applied)
        {
            self.ready.store(true, Ordering::Release);
        }
    }
}

/// Detects when a restarted replica has again applied everything that it may have served before. This happens once;
/// later lag does not count as recovery.
#[derive(Default)]
struct Recovery {
    /// The last log index when a leader first made contact. All of it may have been applied before the restart. Later
    /// entries are not awaited, because under load they never stop coming.
    initial_last_index: Option<u64>,
}

impl Recovery {
    /// `committed` is the leader's commit index. Until a new leader has committed an entry of its own, that may be
    /// lower than what this replica once applied.
    fn is_over(&mut self, committed: u64, last_log: Option<u64>, applied: u64) -> bool {
        let last_log = last_log.unwrap_or(0);
        let initial_last_index = *self.initial_last_index.get_or_insert(last_log);
        // The leader may have truncated uncommitted entries. If the log ended at 10 and now ends at 8, a commit index
        // of 8 is enough.
        committed >= initial_last_index.min(last_log) && applied >= committed
    }
}

#[cfg(test)]
mod tests {
    use super::Recovery;

    #[test]
    fn recovery_waits_for_the_whole_initial_log() {
        let mut recovery = Recovery::default();
        // The arguments are the commit index, the last log index and the applied index.
        assert!(!recovery.is_over(7, Some(10), 7));
        assert!(!recovery.is_over(10, Some(10), 9));
        assert!(recovery.is_over(10, Some(10), 10));
    }

    #[test]
    fn new_entries_do_not_delay_recovery() {
        let mut recovery = Recovery::default();
        assert!(!recovery.is_over(9, Some(10), 9));
        assert!(recovery.is_over(12, Some(15), 12));
    }

    #[test]
    fn recovery_does_not_wait_for_truncated_entries() {
        let mut recovery = Recovery::default();
        assert!(!recovery.is_over(7, Some(10), 7));
        assert!(recovery.is_over(8, Some(8), 8));
    }
}
