//! One replica of one group: openraft, its state machine adapter, and the tasks that batch proposals, serve read
//! barriers and watch leadership. The [`Replica`] trait hides openraft's runtime parameter from the rest of the crate.

pub(crate) mod adapter;
mod barriers;
mod batcher;
mod candidacy;
pub(crate) mod digests;
mod failover;
mod freshness;
mod handle;
mod leadership;
mod outstanding;
mod purges;
pub(crate) mod raft_config;
mod raft_replica;
pub(crate) mod registry;
mod slots;
pub(crate) mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use digests::Digests;
use freshness::Freshness;
use futures::stream::BoxStream;
use onsale_map::{GroupId, NodeId};
pub(crate) use raft_replica::{ReplicaContext, start};
pub use status::{GroupStatus, ReplicaState};

use crate::group::Group;
use crate::machine::Machine;
use crate::snapshot::SnapshotFile;
use crate::types::{LogId, Membership, Peer, SnapshotMeta, Vote};
use crate::wire::{Append, AppendResult, Ballot, BallotResult};

#[derive(Debug, thiserror::Error)]
pub enum ReplicaStartFailure {
    #[error("group {group}: {why}")]
    Raft { group: GroupId, why: String },
    #[error("group {group}: {source}")]
    Snapshot { group: GroupId, source: std::io::Error },
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum TransferRefused {
    #[error("this replica is not the leader")]
    NotLeader { leader: Option<NodeId> },
    #[error("node {0} is not a voter of the group")]
    NotAVoter(NodeId),
    #[error("node {0} lags too far behind")]
    Lags(NodeId),
    #[error("node {0} does not answer")]
    Silent(NodeId),
    #[error(
        "node {0} cannot lead the group now: its replica has just started, is behind, or \
         has stopped, or the node is shutting down or has recently lost connections to its peers"
    )]
    NotAble(NodeId),
    #[error("the replica has stopped")]
    Stopped,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum MembersFailure {
    #[error("this replica is not the leader")]
    NotLeader { leader: Option<NodeId> },
    #[error("{0}")]
    Refused(String),
}

/// How long a planned transfer of leadership waits for `Machine::prepare_transfer`.
pub(crate) const PREPARE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(1);

/// A replica without openraft's type parameters. Raft's own responses, including refusals, are `Ok` values. An outer
/// `Err(String)` means that the replica has stopped.
#[async_trait]
pub(crate) trait Replica: Send + Sync + 'static {
    fn handle(&self) -> Arc<dyn Group>;
    fn status(&self) -> GroupStatus;
    /// Returns whether the replica has caught up with its leader's commit index at least once.
    fn is_ready(&self) -> bool;
    /// Returns whether it would accept a leadership transfer, which it does not right after a restart.
    fn may_lead(&self) -> bool;
    /// Returns a node's incarnation ID in the newest membership, or `None` if it is not a member.
    fn member_incarnation(&self, node: NodeId) -> Option<u64>;
    fn committed_incarnation(&self, node: NodeId) -> Option<u64>;
    fn members(&self) -> BTreeMap<NodeId, Peer>;
    /// Returns whether this is the newest membership.
    fn has_membership(&self, members: &Membership) -> bool;
    fn membership_log_id(&self) -> Option<LogId>;
    /// Returns the number of committed entries that are unapplied or still in the state machine's queues.
    fn backlog(&self) -> u64;
    fn freshness(&self) -> &Freshness;
    /// Returns the log index of the latest erasure of personal data. See `Machine::erased`.
    fn last_erasure_index(&self) -> u64;
    /// Returns its machine, unless it has stopped.
    fn machine(&self) -> Option<Arc<dyn Machine>>;
    fn bytes_since_snapshot(&self) -> u64;

    fn digests(&self) -> Arc<Digests>;
    async fn request_digest(&self);

    fn append_stream(&self, input: BoxStream<'static, Append>) -> BoxStream<'static, Result<AppendResult, String>>;
    async fn append(&self, append: Append) -> Result<AppendResult, String>;
    async fn vote(&self, ballot: Ballot) -> Result<BallotResult, String>;
    async fn pre_vote(&self, ballot: Ballot) -> Result<BallotResult, String>;
    /// Handles the leader's request to transfer leadership to `to`, which may be another node.
    async fn accept_transfer(
        &self,
        from: Vote,
        to: NodeId,
        last_log_id: Option<LogId>,
    ) -> Result<Result<(), String>, String>;
    async fn install(&self, vote: Vote, meta: SnapshotMeta, file: SnapshotFile) -> Result<Vote, String>;

    /// Writes the first membership. Does nothing if the replica already has one.
    async fn initialize(&self, members: BTreeMap<NodeId, Peer>) -> Result<(), MembersFailure>;
    async fn add_learner(&self, node: NodeId, peer: Peer) -> Result<(), MembersFailure>;
    async fn set_voters(&self, voters: BTreeSet<NodeId>) -> Result<(), MembersFailure>;
    async fn remove_learners(&self, nodes: BTreeSet<NodeId>) -> Result<(), MembersFailure>;
    /// Starts transferring leadership to a voter that has caught up, after `Machine::prepare_transfer`.
    async fn transfer_to(&self, to: NodeId) -> Result<(), TransferRefused>;
    /// Skips the preparation, for a leader that may be unable to commit.
    async fn transfer_at_once(&self, to: NodeId) -> Result<(), TransferRefused>;
    /// Begins a snapshot. The log that it covers is purged later, by `maintenance`.
    async fn take_snapshot(&self) -> Result<(), String>;
    /// Asks to purge entries up to `upto`, which a snapshot must cover. Call it repeatedly until they are gone.
    async fn purge(&self, upto: u64) -> Result<(), String>;
    /// Withholds votes until the log reaches `index`, which this node had acknowledged earlier.
    async fn abstain_until(&self, index: u64);
    async fn shutdown(&self);
}
