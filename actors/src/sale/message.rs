//! The messages that a sale's actor handles.

use std::sync::Arc;

use bytes::Bytes;
use onsale_cluster::group::BarrierFailure;
use onsale_core::ids::SaleId;
use onsale_log::v1 as log;
use onsale_map::Term;
use onsale_map::level::Level;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::journal::StateImage;
use super::owner::Owner;
use super::responder::Caller;
use crate::calls::Calls;
use crate::codec::answer::FailureReason;

/// Rare contents are boxed, because every call and delivery is copied at the size of the largest.
pub(crate) enum Message {
    Calls(Calls),
    Document(Box<DocumentCall>),
    /// This sale's part of a committed log entry.
    Deliver(Delivery),
    /// The result of the leadership check for calls that are to be rejected without a log entry.
    Proved(Result<u64, BarrierFailure>),
    /// This node leads the group in the given term, or no longer does.
    Lead(Option<Term>),
    /// Stops or resumes all activity, for a move to another group.
    Fence(bool),
    /// Replaces the state with a snapshot.
    Restore {
        part: Box<SalePart>,
        done: oneshot::Sender<()>,
    },
    /// Runs a closure after all earlier messages, loading the sale if it is archived.
    Read(Read),
    /// Like `Read`, but neither loads an archived sale nor delays archiving.
    Inspect(Read),
}

pub(crate) type Read = Box<dyn FnOnce(&mut Owner) + Send>;

/// One sale's part of a committed log entry.
pub(crate) struct Delivery {
    pub index: u64,
    pub at_ms: u64,
    pub proposer: u64,
    pub proposal: u64,
    /// The group's log level at this entry.
    pub level: Level,
    pub body: DeliveryBody,
    /// Set only while calls are being traced.
    pub committed_at: Option<Instant>,
}

pub(crate) enum DeliveryBody {
    Commands {
        count: u32,
        records: Bytes,
    },
    /// One command of any length.
    Document(Box<log::Document>),
    Unfreeze,
}

/// An oversized command to be proposed, and its caller.
pub(crate) struct DocumentCall {
    pub document: log::Document,
    pub caller: Caller,
}

/// An event that bypasses the mailbox's capacity limit.
pub(crate) enum Note {
    /// A proposal is not known to be committed. If `failure` is set, it never will be.
    Lost {
        proposal: u64,
        failure: Option<FailureReason>,
    },
    Tick,
}

/// Immutable data from the sale's creation that only readers need.
pub(crate) struct Creation {
    pub layout: Bytes,
}

pub(crate) struct SalePart {
    pub sale: SaleId,
    pub applied_index: u64,
    pub feed_marks: super::FeedMarks,
    pub creation: Arc<Creation>,
    pub body: StateImage,
}
