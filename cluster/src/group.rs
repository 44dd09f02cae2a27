//! The interface through which an actor uses this node's replica of a Raft group.
//!
//! It is object safe and free of openraft's types, so that `actors` can be tested without a cluster.

use async_trait::async_trait;
use bytes::Bytes;
use onsale_map::{GroupId, NodeId, Term};

/// The outcome of a proposal. Its result is not reported here, but follows from applying the entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProposalOutcome {
    /// Committed at this index, and already delivered to the state machine.
    Committed { index: u64 },
    /// Never appended, so it certainly has no effect.
    NotLeader { leader: Option<NodeId> },
    /// Never appended, because this node's disk has no space for another log segment.
    DiskFull,
    /// Never appended, because it exceeds the maximum size of an entry.
    TooLarge { bytes_max: usize },
    /// The proposal may still commit. Leadership changed, a deadline passed, or the replica is stopping.
    Unknown,
}

/// Called once with a proposal's outcome. It must not block.
pub type ProposeReply = Box<dyn FnOnce(ProposalOutcome) + Send>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BarrierFailure {
    #[error("this replica is not the leader")]
    NotLeader { leader: Option<NodeId> },
    #[error("timed out while confirming leadership")]
    Unproved,
}

/// The group's leader and term, as far as this node knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    pub leader: Option<NodeId>,
    pub term: Term,
}

#[async_trait]
pub trait Group: Send + Sync + 'static {
    fn id(&self) -> GroupId;

    /// Queues a proposal, which is appended only if this node still leads in `term`. Queued proposals are concatenated
    /// into one entry, so each must be a protobuf message that merges by concatenation (`onsale.log.v1.Entry`). Returns
    /// `reply` as the error if the queue is full.
    fn propose(&self, term: Term, entry: Bytes, reply: ProposeReply) -> Result<(), ProposeReply>;

    /// Confirms this node's leadership with a quorum round that starts after this call, and waits until all earlier
    /// commits have been delivered to the state machine. Concurrent callers share a round.
    async fn read_barrier(&self) -> Result<u64, BarrierFailure>;

    fn leadership(&self) -> Leadership;
}
