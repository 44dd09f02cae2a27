//! The type parameters for openraft. They are generic only over the runtime `R`, which is tokio in production and a
//! deterministic wrapper around it in simulation.

use std::fmt;
use std::marker::PhantomData;

use bytes::Bytes;
use onsale_map::{NodeId, Term};
use openraft::AsyncRuntime;

/// A member's details, as stored in a Raft membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Peer {
    /// `host:port` of the peer listener.
    pub address: String,
    /// The incarnation ID of the member's data directory, or 0 if an older version wrote the membership.
    pub incarnation: u64,
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{:x}", self.address, self.incarnation)
    }
}

/// An entry's opaque content. It is encoded once, and shared by the log, the network and the cache.
#[derive(Clone, PartialEq, Eq)]
pub struct Payload(pub Bytes);

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Payload({} bytes)", self.0.len())
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

pub struct Types<R>(PhantomData<fn() -> R>);

/// The standard leader id: one leader per term, so that a term alone fences a proposal.
pub type LeaderId = openraft::impls::leader_id_std::LeaderId<Term, NodeId>;
pub type CommittedLeaderId = <LeaderId as openraft::vote::RaftLeaderId>::Committed;
pub type LogId = openraft::LogId<CommittedLeaderId>;
pub type Vote = openraft::impls::Vote<LeaderId>;
pub type EntryPayload = openraft::EntryPayload<Payload, Membership>;
pub type Entry = openraft::Entry<CommittedLeaderId, EntryPayload>;
pub type Membership = openraft::Membership<NodeId, Peer>;
pub(crate) type SnapshotMeta = openraft::storage::SnapshotMeta<CommittedLeaderId, Membership>;
pub type StoredMembership = openraft::StoredMembership<CommittedLeaderId, Membership>;

impl<R: AsyncRuntime> openraft::RaftTypeConfig for Types<R> {
    type D = Payload;
    type R = ();
    type NodeId = NodeId;
    type Node = Peer;
    type Term = Term;
    type LeaderId = LeaderId;
    type Vote = Vote;
    type Membership = Membership;
    type MembershipEdit = openraft::ChangeMembers<NodeId, Peer>;
    type Payload = EntryPayload;
    type Entry = Entry;
    type AsyncRuntime = R;
    type Responder<T>
        = crate::responder::Callback<T>
    where
        T: Send + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: Send + 'static;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}

// Deriving these traits would require them of `R`, which never exists as a value.
impl<R> fmt::Debug for Types<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Types")
    }
}
impl<R> Clone for Types<R> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<R> Copy for Types<R> {}
impl<R> Default for Types<R> {
    fn default() -> Self {
        Types(PhantomData)
    }
}
impl<R> PartialEq for Types<R> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
impl<R> Eq for Types<R> {}
impl<R> PartialOrd for Types<R> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl<R> Ord for Types<R> {
    fn cmp(&self, _: &Self) -> std::cmp::Ordering {
        std::cmp::Ordering::Equal
    }
}
