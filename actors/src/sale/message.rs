//! What can wait in a sale's queue.

use std::sync::Arc;

use bytes::Bytes;
use cluster::group::BarrierFailure;
use cluster::level::Level;
use cluster::types::Term;
use domain::ids::SaleId;
use proto::log::v1 as log;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::answering::Piece;
use super::journal::Body;
use super::owner::Owner;
use crate::calls::Calls;
use crate::codec::answer::FailureReason;

/// Rare contents are boxed, because every call and delivery is copied at the size of the largest.
pub(crate) enum Message {
    Calls(Calls),
    Document(Box<Import>),
    /// A committed part for this sale.
    Deliver(Delivery),
    /// Leadership was proved (or not) after the refusals that wait had arrived.
    Proved(Result<u64, BarrierFailure>),
    Lead(Option<Term>),
    /// Puts up the fence of a move, or lifts it.
    Fence(bool),
    /// Becomes what a snapshot says.
    Restore {
        part: Box<SalePart>,
        done: oneshot::Sender<()>,
    },
    /// Reads the sale after everything delivered before it, and answers whoever asked.
    Look(Read),
    /// A `Look` that leaves a resting sale where it is, and keeps none from resting.
    Glance(Read),
}

pub(crate) type Read = Box<dyn FnOnce(&mut Owner) + Send>;

/// One part of a committed entry.
pub(crate) struct Delivery {
    pub index: u64,
    pub at_ms: u64,
    pub proposer: u64,
    pub proposal: u64,
    /// That of the group's log at this entry.
    pub level: Level,
    pub body: DeliveryBody,
    /// When it was committed, where that is asked for.
    pub committed_at: Option<Instant>,
}

pub(crate) enum DeliveryBody {
    Commands {
        count: u32,
        records: Bytes,
    },
    /// One command of any length.
    Document(Box<log::Document>),
    /// Take up a frozen sale again.
    Release,
}

/// A document on its way into the log, and who waits for its answer.
pub(crate) struct Import {
    pub document: log::Document,
    pub caller: Piece,
}

/// What may not wait in the ring.
pub(crate) enum Note {
    /// A proposal was not committed as far as is known; with a `failure` it never will be.
    Lost {
        proposal: u64,
        failure: Option<FailureReason>,
    },
    Tick,
}

/// What a sale was created with and keeps for reading.
pub(crate) struct Creation {
    pub layout: Bytes,
}

/// A sale's part of its group's snapshot.
pub(crate) struct SalePart {
    pub sale: SaleId,
    pub applied_index: u64,
    pub creation: Arc<Creation>,
    pub body: Body,
}
