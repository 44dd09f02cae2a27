//! One replica of one group: openraft, its state machine adapter and the tasks beside it (batcher,
//! read barriers, leadership watch). Openraft's runtime parameter ends here: the node and the
//! network see [`Replica`].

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
pub(crate) mod profile;
mod purges;
pub(crate) mod registry;
mod running;
mod slots;
pub(crate) mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use futures::stream::BoxStream;

use crate::group::Group;
use crate::machine::Machine;
use crate::snapshot::SnapshotFile;
use crate::types::{GroupId, LogId, NodeId, Peer, SnapshotMeta, Vote};
use crate::wire::{Append, Appended, Ballot, BallotAnswer};

use digests::Digests;
use freshness::Freshness;
pub(crate) use running::{Starting, start};
pub use status::{GroupStatus, ReplicaState};

/// Why a replica cannot be started.
#[derive(Debug, thiserror::Error)]
pub enum ReplicaStartFailure {
    #[error("group {group}: {why}")]
    Raft { group: GroupId, why: String },
    #[error("group {group}: {source}")]
    Snapshot {
        group: GroupId,
        source: std::io::Error,
    },
}

/// A leadership that is not handed over.
#[derive(Debug, thiserror::Error)]
pub enum HandOverRefused {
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

/// A change of members that did not happen, or not certainly.
#[derive(Debug, thiserror::Error)]
pub enum MembersFailure {
    #[error("this replica is not the leader")]
    NotLeader { leader: Option<NodeId> },
    #[error("{0}")]
    Refused(String),
}

/// A replica, free of openraft's type parameters. Answers of Raft itself are values; an `Err` of a
/// string says that the replica has stopped.
#[async_trait]
pub(crate) trait Replica: Send + Sync + 'static {
    fn handle(&self) -> Arc<dyn Group>;
    fn status(&self) -> GroupStatus;
    /// Whether it has caught up, once, with what its leader had committed.
    fn is_ready(&self) -> bool;
    /// Returns whether it would take a leadership that is handed to it: not at once after a restart.
    fn may_lead(&self) -> bool;
    /// The life by which the newest membership lists a node; `None` where it does not.
    fn listed(&self, node: NodeId) -> Option<u64>;
    /// The same of the newest membership that is committed.
    fn surely_listed(&self, node: NodeId) -> Option<u64>;
    /// The members by the newest membership.
    fn members(&self) -> BTreeMap<NodeId, Peer>;
    /// Where the newest committed membership stands in the log.
    fn members_at(&self) -> Option<LogId>;
    /// Entries that are known to be committed and not applied, those that wait for their owners among them.
    fn behind(&self) -> u64;
    fn freshness(&self) -> &Freshness;
    /// See `Machine::erased`.
    fn erased(&self) -> u64;
    /// Returns its machine, unless it has stopped.
    fn machine(&self) -> Option<Arc<dyn Machine>>;
    /// Bytes of entries applied since the newest snapshot.
    fn bytes_since_snapshot(&self) -> u64;

    /// What the machine stood at, by log index.
    fn digests(&self) -> Arc<Digests>;
    /// Has a digest taken of the state as it stands.
    async fn digest(&self);

    fn append_stream(
        &self,
        input: BoxStream<'static, Append>,
    ) -> BoxStream<'static, Result<Appended, String>>;
    async fn append(&self, append: Append) -> Result<Appended, String>;
    async fn vote(&self, ballot: Ballot) -> Result<BallotAnswer, String>;
    async fn pre_vote(&self, ballot: Ballot) -> Result<BallotAnswer, String>;
    /// The leader asks this replica to take over, or to let another.
    async fn accept_transfer(
        &self,
        from: Vote,
        to: NodeId,
        last_log_id: Option<LogId>,
    ) -> Result<Result<(), String>, String>;
    async fn install(
        &self,
        vote: Vote,
        meta: SnapshotMeta,
        file: SnapshotFile,
    ) -> Result<Vote, String>;

    /// Writes the first membership; without effect on a replica that has one.
    async fn initialize(&self, members: BTreeMap<NodeId, Peer>) -> Result<(), MembersFailure>;
    async fn add_learner(&self, node: NodeId, peer: Peer) -> Result<(), MembersFailure>;
    async fn set_voters(&self, voters: BTreeSet<NodeId>) -> Result<(), MembersFailure>;
    async fn remove_learners(&self, nodes: BTreeSet<NodeId>) -> Result<(), MembersFailure>;
    /// Begins to hand leadership to a voter that has kept up.
    async fn hand_over(&self, to: NodeId) -> Result<(), HandOverRefused>;
    /// Begins a snapshot. The log that it covers is purged later, by `maintenance`.
    async fn take_snapshot(&self) -> Result<(), String>;
    /// Lets go of entries that the newest snapshot covers, up to an index: called until they are gone.
    async fn purge(&self, upto: u64) -> Result<(), String>;
    /// Gives no vote before the log reaches an index that this node had acknowledged.
    async fn must_reach(&self, index: u64);
    async fn shutdown(&self);
}
