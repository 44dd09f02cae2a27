//! The handle through which the rest of the node sends messages to a sale's actor.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use onsale_cluster::group::{BarrierFailure, Group};
use onsale_cluster::machine::MachineError;
use onsale_core::ids::{Revision, SaleId};
use onsale_log::v1 as log;
use onsale_map::{GroupId, Term};
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use super::active::ActiveSales;
use super::backlog::fits_reserve;
use super::message::{Delivery, DeliveryBody, DocumentCall, Message, Note, SalePart};
use super::owner::Owner;
use super::responder::{Caller, fail_calls};
use crate::admission::AdmissionRates;
use crate::calls::{AnswerReceiver, Calls};
use crate::codec::answer::FailureReason;
use crate::leader_task::LeaderTasks;
use crate::mailbox::{Mailbox, TrySendError};

/// A sale that has a replica on this node. Cheap to clone.
#[derive(Clone)]
pub struct SaleHandle {
    pub(crate) shared: Arc<Shared>,
}

/// Unreplicated state that the handles and the actor share.
pub(crate) struct Shared {
    pub id: SaleId,
    pub group: Arc<dyn Group>,
    pub mailbox: Mailbox<Message, Note>,
    /// Commands in the queue or waiting to be proposed.
    pub queued: AtomicUsize,
    pub queued_max: usize,
    /// The number of log entries delivered to the mailbox, and the number applied.
    pub delivered: AtomicU64,
    pub applied: AtomicU64,
    /// The last delivered entry's index in the group's log. It changes only while the group's registry is locked.
    pub delivered_index: AtomicU64,
    /// When the actor needs its next tick, by the node's clock.
    pub wake_at_ms: AtomicU64,
    /// Whether the sale is in `ActiveSales`.
    pub is_listed: AtomicBool,
    pub is_frozen: AtomicBool,
    pub latest_revision: watch::Receiver<Revision>,
    /// The number of open change feeds.
    pub watchers: AtomicUsize,
    pub leader_tasks: LeaderTasks,
    pub admission_rates: AdmissionRates,
    pub references: Mutex<super::references::Fingerprints>,
    pub residence: Mutex<super::residence::Residence>,
    /// The number of proposals in flight with traced calls. While there are any, deliveries record their commit time.
    pub traced: Arc<AtomicUsize>,
    pub readers: super::group_commit::Readers,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadFailure {
    #[error("the sale has left this node")]
    Stopped,
    #[error("the sale is frozen")]
    Frozen,
    #[error("cannot confirm that the read is up to date")]
    Unproved(#[from] BarrierFailure),
}

/// A state machine whose sale does not respond cannot go on.
impl From<ReadFailure> for MachineError {
    fn from(_: ReadFailure) -> MachineError {
        MachineError::Stopped
    }
}

impl SaleHandle {
    pub fn id(&self) -> SaleId {
        self.shared.id
    }

    pub fn group(&self) -> GroupId {
        self.shared.group.id()
    }

    /// Queues calls, or returns them if the queue is full. If this replica is not the leader or its actor has stopped,
    /// every call fails with `NO_LEADER` and has no effect. Payments and confirmations have a reserve beyond the queue.
    pub fn submit(&self, calls: Calls) -> Result<(), Calls> {
        let commands = calls.call_ids.len();
        let queued = self.shared.queued.fetch_add(commands, Ordering::AcqRel) + commands;
        if queued > self.shared.queued_max && !fits_reserve(&calls, queued, self.shared.queued_max) {
            self.shared.queued.fetch_sub(commands, Ordering::AcqRel);
            return Err(calls);
        }
        let message = Message::Calls(calls);
        let Err(error) = self.shared.mailbox.try_send_weighted(message, commands) else {
            return Ok(());
        };
        self.shared.queued.fetch_sub(commands, Ordering::AcqRel);
        match error {
            TrySendError::Full(Message::Calls(calls)) => Err(calls),
            TrySendError::Closed(Message::Calls(calls)) => {
                fail_calls(calls, FailureReason::NoLeader, 0);
                Ok(())
            }
            _ => unreachable!("the message that was sent comes back"),
        }
    }

    /// Proposes one command of any length. It is answered exactly once, with call ID 0.
    pub fn import(&self, document: log::Document, answers: Arc<dyn AnswerReceiver>, deadline: Instant) {
        let caller = Caller::new(answers, [0].into_iter().collect(), deadline);
        let message = Message::Document(Box::new(DocumentCall { document, caller }));
        let Err(error) = self.shared.mailbox.try_send(message) else {
            return;
        };
        let (reason, message) = match error {
            TrySendError::Full(message) => (FailureReason::Busy, message),
            TrySendError::Closed(message) => (FailureReason::NoLeader, message),
        };
        if let Message::Document(mut call) = message {
            call.caller.answer_failed(reason, 0);
        }
    }

    pub fn queued_commands(&self) -> usize {
        self.shared.queued.load(Ordering::Relaxed)
    }

    /// Returns the number of entries that were delivered but not yet applied. The group counts them as applied.
    pub fn unapplied_entries(&self) -> u64 {
        let applied = self.shared.applied.load(Ordering::Relaxed);
        let delivered = self.shared.delivered.load(Ordering::Relaxed);
        delivered.saturating_sub(applied)
    }

    /// Returns the number of log entries that this replica has applied since it started. It does not wake the sale.
    pub fn applied_entries(&self) -> u64 {
        self.shared.applied.load(Ordering::Relaxed)
    }

    /// Returns the number of messages in the mailbox, including log entries, but not those that the actor has taken.
    pub fn queued_messages(&self) -> usize {
        self.shared.mailbox.waiting()
    }

    pub fn admission_rates(&self) -> &AdmissionRates {
        &self.shared.admission_rates
    }

    /// Waits until leadership is confirmed and all previously committed entries have been delivered.
    pub async fn read_barrier(&self) -> Result<u64, ReadFailure> {
        if let Some(proof) = self.shared.readers.join()
            && let Ok(index) = proof.await
        {
            return Ok(index);
        }
        Ok(self.shared.group.read_barrier().await?)
    }

    /// Queues this sale's part of a committed log entry. Commands that neither a caller nor a watcher awaits are
    /// applied later, in a batch.
    pub(crate) async fn deliver(
        &self,
        mut delivery: Delivery,
        is_awaited: bool,
        active: &ActiveSales,
    ) -> Result<(), ReadFailure> {
        let shared = &self.shared;
        shared.delivered.fetch_add(1, Ordering::Relaxed);
        active.add(shared);
        if is_awaited && shared.traced.load(Ordering::Relaxed) > 0 {
            delivery.committed_at = Some(Instant::now());
        }
        let may_defer = !is_awaited && shared.watchers.load(Ordering::Relaxed) == 0;
        let queued = match delivery.body {
            DeliveryBody::Commands { count, .. } if may_defer => {
                let message = Message::Deliver(delivery);
                shared.mailbox.send_deferred(message, count as usize).await
            }
            _ => shared.mailbox.send(Message::Deliver(delivery)).await,
        };
        queued.map_err(|_| ReadFailure::Stopped)
    }

    /// Tells the actor the term in which this node leads, or `None` if it does not.
    pub(crate) async fn set_leader_term(&self, term: Option<Term>) -> Result<(), ReadFailure> {
        self.send(Message::Lead(term)).await
    }

    /// Stops or resumes the sale's activity, for a move to another group.
    pub(crate) async fn fence(&self, is_fenced: bool) -> Result<(), ReadFailure> {
        self.shared.residence().is_fenced = is_fenced;
        self.send(Message::Fence(is_fenced)).await
    }

    /// Requests the sale's part of a snapshot, taken after all earlier messages.
    pub(crate) async fn request_snapshot_part(&self) -> Result<oneshot::Receiver<SalePart>, ReadFailure> {
        self.queue(Owner::snapshot_part).await
    }

    /// Like `request_snapshot_part`, but loads an archived sale first and waits for the result.
    pub(crate) async fn loaded_part(&self) -> Result<SalePart, ReadFailure> {
        self.query(Owner::snapshot_part).await
    }

    /// Requests the sale's digest, taken after all earlier messages.
    pub(crate) async fn digest(&self) -> Result<oneshot::Receiver<u64>, ReadFailure> {
        self.queue(|owner| owner.digest()).await
    }

    pub(crate) async fn restore(&self, part: SalePart) -> Result<(), ReadFailure> {
        let (done, restored) = oneshot::channel();
        let part = Box::new(part);
        self.send(Message::Restore { part, done }).await?;
        restored.await.map_err(|_| ReadFailure::Stopped)
    }

    /// Wakes the actor if its timer has expired.
    pub(crate) fn tick(&self, now_ms: u64) {
        if self.shared.wake_at_ms.load(Ordering::Acquire) <= now_ms {
            self.shared.wake_at_ms.store(u64::MAX, Ordering::Release);
            self.shared.mailbox.note(Note::Tick);
        }
    }

    /// Wakes the actor if deferred messages are waiting.
    pub(crate) fn flush(&self) {
        self.shared.mailbox.flush();
    }

    pub(crate) fn stop(&self) {
        self.shared.mailbox.stop();
    }

    /// Queues a read, which runs after all earlier messages.
    async fn queue<T: Send + 'static>(&self, read: fn(&mut Owner) -> T) -> Result<oneshot::Receiver<T>, ReadFailure> {
        let (reply, answer) = oneshot::channel();
        // The reader may have given up.
        self.send(Message::Inspect(Box::new(move |owner| drop(reply.send(read(owner)))))).await?;
        Ok(answer)
    }

    pub(super) async fn send(&self, message: Message) -> Result<(), ReadFailure> {
        self.shared.mailbox.send(message).await.map_err(|_| ReadFailure::Stopped)
    }
}
