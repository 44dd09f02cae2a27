//! The protocol between actors, in two layers.
//!
//! A `message` is queued in a `channel` by the command that causes it. The leader's relay delivers it, and it takes
//! effect in order and exactly once. A `transaction` uses messages to change several actors together: each prepares its
//! part of the `work`, the coordinator decides, and each settles.
//!
//! Both layers assume that a log never loses a committed entry. After a restore or a takeover one may have, and the
//! `resolver` then completes, compensates or reports the partial work.

mod acknowledge_messages;
mod channel;
mod deliver_messages;
mod expire_transactions;
pub mod orphans;
mod pending;
mod resolver;
pub(crate) mod transaction;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

pub use channel::{Batch, Channel, Packet};
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use orphans::{OrphanWatch, WatchId};
pub use pending::{Pending, PendingKind};
pub use resolver::{Discrepancy, Finding};
pub use transaction::{DECIDE_WITHIN_MS, EVENTS_MAX, Plan, Refusal, Status, Transaction, TransactionId, Update};

use crate::sale::Sale;

/// The address of the root group's directory of events. It receives messages, but sends none.
pub const DIRECTORY: SaleId = SaleId(0);

/// An actor takes no new work while it has this many undelivered packets, or open transactions.
const BACKLOG_MAX: usize = 100_000;

const COUNTER_BITS: u32 = 16;

/// Identifies a packet or a transaction among those of one actor. A restore cannot reuse it: the number follows log
/// time, and the resolver starts a new epoch in case that time has gone back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Serial {
    pub epoch: u64,
    /// Log time, followed by a counter of `COUNTER_BITS`.
    pub number: u64,
}

/// One actor's side of the protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Protocol {
    pub serial: Serial,
    /// The unacknowledged packets for each peer, oldest first. No queue is empty.
    pub outgoing: BTreeMap<SaleId, VecDeque<Packet>>,
    pub incoming: BTreeMap<SaleId, Channel>,
    /// The transactions in which this actor waits for a peer.
    pub open: BTreeMap<TransactionId, Transaction>,
    /// The recently finished transactions, which the resolver needs until every group's backup has them.
    pub closed: BTreeMap<TransactionId, Transaction>,
    /// What the resolver has found and no operator has dismissed, oldest first.
    pub discrepancies: Vec<Discrepancy>,
    /// The orders that this actor watches, because a loss of data has left a later exchange without its old order.
    pub orphans: BTreeMap<WatchId, OrphanWatch>,
    /// The Raft term of the last forced takeover that the resolver has dealt with.
    pub takeover_term: u64,
    /// Set from a reinstatement until the resolver has started.
    pub reinstated_at_ms: Option<u64>,
}

stored!(Serial: epoch number);
stored!(Protocol: serial outgoing incoming open closed discrepancies orphans takeover_term reinstated_at_ms);

impl Serial {
    pub fn issued_at_ms(self) -> u64 {
        self.number >> COUNTER_BITS
    }
}

impl Protocol {
    #[inline]
    pub fn is_idle(&self) -> bool {
        self.outgoing.is_empty() && self.open.is_empty()
    }

    pub fn transaction(&self, id: TransactionId) -> Option<&Transaction> {
        self.open.get(&id).or_else(|| self.closed.get(&id))
    }

    /// Refuses new work while too much is under way. Replies are never refused, because the peers' work bounds them.
    pub(crate) fn check_capacity(&self) -> Result<(), Rejection> {
        let protocol = self;
        let packets: usize = protocol.outgoing.values().map(VecDeque::len).sum();
        if packets.max(protocol.open.len()) >= BACKLOG_MAX {
            return Err(Rejection::TooMuchToKeep { max: BACKLOG_MAX as u32 });
        }
        Ok(())
    }
}

impl Sale {
    #[inline]
    pub fn protocol(&self) -> &Protocol {
        &self.extensions.protocol
    }

    pub(crate) fn protocol_mut(&mut self) -> &mut Protocol {
        self.checks_passed = true;
        Arc::make_mut(&mut self.extensions.protocol)
    }

    pub(crate) fn next_serial(&mut self) -> Serial {
        let earliest = self.now_ms << COUNTER_BITS;
        let serial = &mut self.protocol_mut().serial;
        serial.number = serial.number.saturating_add(1).max(earliest);
        *serial
    }
}
