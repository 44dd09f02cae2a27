//! The outside of a sale actor: what the rest of the node can do with a sale.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use cluster::group::{BarrierFailure, Group};
use cluster::types::{GroupId, Term};
use domain::ids::{Revision, SaleId};
use proto::log::v1 as log;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use super::active::ActiveSales;
use super::answering::{Piece, fail_calls};
use super::message::{Delivery, DeliveryBody, Import, Message, Note, Read, SalePart};
use super::owner::Owner;
use crate::admission::Flow;
use crate::calls::{Answers, Calls};
use crate::codec::answer::FailureReason;
use crate::leader_task::LeaderTasks;
use crate::mailbox::{Mailbox, Unsent};

/// A sale that has a replica on this node. Cheap to clone.
#[derive(Clone)]
pub struct SaleHandle {
    pub(crate) shared: Arc<Shared>,
}

/// What handle and actor share; no part of the sale's state.
pub(crate) struct Shared {
    pub id: SaleId,
    pub group: Arc<dyn Group>,
    pub mailbox: Mailbox<Message, Note>,
    /// Commands in the queue or waiting to be proposed.
    pub queued: AtomicUsize,
    pub queued_max: usize,
    /// Entries of the log that were handed over, and those of them that were applied.
    pub handed_over: AtomicU64,
    pub applied: AtomicU64,
    /// When the actor wants a tick, node clock.
    pub alarm_ms: AtomicU64,
    /// Whether the sale is in `ActiveSales`.
    pub is_listed: AtomicBool,
    pub moved: watch::Receiver<Revision>,
    /// Feeds that wait for changes here.
    pub watchers: AtomicUsize,
    pub leader_tasks: LeaderTasks,
    pub flow: Flow,
    /// Proposals with traced calls under way: deliveries are stamped for them.
    pub traced: Arc<AtomicUsize>,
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

impl SaleHandle {
    pub fn id(&self) -> SaleId {
        self.shared.id
    }

    pub fn group(&self) -> GroupId {
        self.shared.group.id()
    }

    /// Queues calls. They come back when the queue is full: busy. On a replica that does not lead, or
    /// whose actor has ended, every call is answered as failed with NO_LEADER, certainly without effect.
    pub fn submit(&self, calls: Calls) -> Result<(), Calls> {
        let commands = calls.call_ids.len();
        let before = self.shared.queued.fetch_add(commands, Ordering::AcqRel);
        if before + commands > self.shared.queued_max {
            self.shared.queued.fetch_sub(commands, Ordering::AcqRel);
            return Err(calls);
        }
        let Err(refused) = self.shared.mailbox.try_add(Message::Calls(calls), commands) else {
            return Ok(());
        };
        self.shared.queued.fetch_sub(commands, Ordering::AcqRel);
        match refused {
            Unsent::Full(Message::Calls(calls)) => Err(calls),
            Unsent::Closed(Message::Calls(calls)) => {
                fail_calls(calls, FailureReason::NoLeader, 0);
                Ok(())
            }
            _ => unreachable!("the message that was sent comes back"),
        }
    }

    /// Proposes one command of any length; answered once, under call id 0, as calls are.
    pub fn import(&self, document: log::Document, answers: Arc<dyn Answers>, deadline: Instant) {
        let caller = Piece::new(answers, [0].into_iter().collect(), deadline);
        let import = Message::Document(Box::new(Import { document, caller }));
        let Err(refused) = self.shared.mailbox.try_send(import) else {
            return;
        };
        let (reason, message) = match refused {
            Unsent::Full(message) => (FailureReason::Busy, message),
            Unsent::Closed(message) => (FailureReason::NoLeader, message),
        };
        if let Message::Document(mut import) = message {
            import.caller.answer_failed(reason, 0);
        }
    }

    /// Commands in the queue or waiting to be proposed.
    pub fn queued_commands(&self) -> usize {
        self.shared.queued.load(Ordering::Relaxed)
    }

    /// Entries that were handed over and wait to be applied. To the group they count as applied.
    pub fn unapplied_entries(&self) -> u64 {
        let applied = self.shared.applied.load(Ordering::Relaxed);
        let handed_over = self.shared.handed_over.load(Ordering::Relaxed);
        handed_over.saturating_sub(applied)
    }

    /// Messages that wait for the sale's actor, deliveries of the log among them; what it has taken in
    /// one go and not come to yet is not seen.
    pub fn queued_messages(&self) -> usize {
        self.shared.mailbox.waiting()
    }

    /// How fast visitors are let in, told by the admission actor where there is one.
    pub fn flow(&self) -> &Flow {
        &self.shared.flow
    }

    /// Waits until leadership is proved and everything committed before is handed over.
    pub async fn prove(&self) -> Result<u64, ReadFailure> {
        Ok(self.shared.group.read_barrier().await?)
    }

    /// Queues a committed part. Commands that neither a caller nor a watcher awaits are applied later, in a batch.
    pub(crate) async fn deliver(
        &self,
        mut delivery: Delivery,
        is_awaited: bool,
        active: &ActiveSales,
    ) -> Result<(), ReadFailure> {
        let shared = &self.shared;
        shared.handed_over.fetch_add(1, Ordering::Relaxed);
        active.add(shared);
        if is_awaited && shared.traced.load(Ordering::Relaxed) > 0 {
            delivery.committed_at = Some(Instant::now());
        }
        let may_wait = !is_awaited && shared.watchers.load(Ordering::Relaxed) == 0;
        let queued = match delivery.body {
            DeliveryBody::Commands { count, .. } if may_wait => {
                shared
                    .mailbox
                    .leave(Message::Deliver(delivery), count as usize)
                    .await
            }
            _ => shared.mailbox.send(Message::Deliver(delivery)).await,
        };
        queued.map_err(|_| ReadFailure::Stopped)
    }

    pub(crate) async fn lead(&self, term: Option<Term>) -> Result<(), ReadFailure> {
        self.send(Message::Lead(term)).await
    }

    pub(crate) async fn fence(&self, is_fenced: bool) -> Result<(), ReadFailure> {
        self.send(Message::Fence(is_fenced)).await
    }

    /// Queues a barrier; the part comes once everything before it was handled.
    pub(crate) async fn barrier(&self) -> Result<oneshot::Receiver<SalePart>, ReadFailure> {
        self.queue(Message::Glance, Owner::part).await
    }

    /// Works like `barrier`, but first brings back a sale that rests.
    pub(crate) async fn awake_part(&self) -> Result<SalePart, ReadFailure> {
        self.look(Owner::part).await
    }

    /// Queues a digest; it comes once everything before it was handled.
    pub(crate) async fn digest(&self) -> Result<oneshot::Receiver<u64>, ReadFailure> {
        self.queue(Message::Glance, |owner| owner.digest()).await
    }

    pub(crate) async fn restore(&self, part: SalePart) -> Result<(), ReadFailure> {
        let (done, restored) = oneshot::channel();
        let part = Box::new(part);
        self.send(Message::Restore { part, done }).await?;
        restored.await.map_err(|_| ReadFailure::Stopped)
    }

    /// Wakes the actor when its alarm is due.
    pub(crate) fn tick(&self, now_ms: u64) {
        if self.shared.alarm_ms.load(Ordering::Acquire) <= now_ms {
            self.shared.alarm_ms.store(u64::MAX, Ordering::Release);
            self.shared.mailbox.note(Note::Tick);
        }
    }

    /// Wakes the actor for what was left to it.
    pub(crate) fn remind(&self) {
        self.shared.mailbox.remind();
    }

    pub(crate) fn stop(&self) {
        self.shared.mailbox.stop();
    }

    /// Queues a read, which is done once everything before it was handled.
    pub(super) async fn queue<T: Send + 'static>(
        &self,
        message: fn(Read) -> Message,
        look: impl FnOnce(&mut Owner) -> T + Send + 'static,
    ) -> Result<oneshot::Receiver<T>, ReadFailure> {
        let (reply, answer) = oneshot::channel();
        let look = message(Box::new(move |owner| {
            // The reader may have given up; nothing depends on it here.
            let _ = reply.send(look(owner));
        }));
        self.send(look).await?;
        Ok(answer)
    }

    async fn send(&self, message: Message) -> Result<(), ReadFailure> {
        self.shared
            .mailbox
            .send(message)
            .await
            .map_err(|_| ReadFailure::Stopped)
    }
}
