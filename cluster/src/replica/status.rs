//! A replica's status, derived from openraft's metrics, for the cluster API and for placement.

use std::collections::{BTreeMap, BTreeSet};

use onsale_map::{GroupId, NodeId, Term};
use openraft::{RaftMetrics, ServerState};

use crate::types::Types;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaState {
    Leader,
    Follower,
    Candidate,
    Learner,
    Stopped,
}

/// The status of a local replica. A log index is 0 if there is no such entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    pub group: GroupId,
    pub state: ReplicaState,
    pub leader: Option<NodeId>,
    pub term: Term,
    pub last_log: u64,
    pub committed: u64,
    pub applied: u64,
    pub snapshot: u64,
    pub purged: u64,
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
    /// Each other member's lag in entries. Only the leader knows it.
    pub lag: BTreeMap<NodeId, u64>,
    /// The newest membership is committed and not joint.
    pub settled: bool,
    pub members_index: u64,
    /// The target voters of a committed joint membership whose second phase is still pending.
    pub pending_voters: Option<BTreeSet<NodeId>>,
}

pub(super) fn from_metrics<R: openraft::AsyncRuntime>(group: GroupId, metrics: &RaftMetrics<Types<R>>) -> GroupStatus {
    let index = |id: &Option<crate::types::LogId>| id.map_or(0, |id| id.index);
    let last_log = metrics.last_log_index.unwrap_or(0);
    let membership = metrics.membership_config.membership();
    let lag = metrics.replication.iter().flatten();
    let joint = membership.get_joint_config();
    let is_committed = metrics.membership_config == metrics.committed_membership_config;
    GroupStatus {
        group,
        state: match (&metrics.running_state, metrics.state) {
            (Err(_), _) | (_, ServerState::Shutdown) => ReplicaState::Stopped,
            (_, ServerState::Leader) => ReplicaState::Leader,
            (_, ServerState::Follower) => ReplicaState::Follower,
            (_, ServerState::Candidate) => ReplicaState::Candidate,
            (_, ServerState::Learner) => ReplicaState::Learner,
        },
        leader: metrics.current_leader,
        term: metrics.current_term,
        last_log,
        committed: index(&metrics.local_committed),
        applied: index(&metrics.last_applied),
        snapshot: index(&metrics.snapshot),
        purged: index(&metrics.purged),
        voters: membership.voter_ids().collect(),
        learners: membership.non_write_voter_ids().collect(),
        lag: lag
            .filter(|(node, _)| **node != metrics.id)
            .map(|(node, matched)| (*node, last_log.saturating_sub(index(matched))))
            .collect(),
        members_index: index(metrics.membership_config.log_id()),
        settled: joint.len() == 1 && is_committed,
        pending_voters: joint.last().filter(|_| joint.len() > 1 && is_committed).cloned(),
    }
}
