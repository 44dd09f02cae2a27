//! An actor's bounded message queue, with one wake-up for everything that is waiting.
//!
//! ractor's own mailbox is unbounded, and costs an allocation and a poll of all its ports per message. So it carries
//! only the message that starts the loop which drains this queue. Commands, log entries, reads and barriers share one
//! queue, so a read never overtakes a log entry. *Notes* use a second queue that never blocks, for events whose number
//! is bounded elsewhere, such as proposal results and ticks.
//!
//! A message that no caller waits for, such as a log entry on a follower, can be *deferred*. The first one after an
//! idle period wakes the actor. Later ones wait until their total weight reaches a threshold, another message wakes the
//! actor, or `flush` is called. Thousands of followers thus wake a few times a second instead of once per entry.
//!
//! The actor takes all messages under one lock by swapping buffers, so a mostly idle sale keeps touching the same few
//! cache lines.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::task::Poll;

use futures::task::AtomicWaker;
use onsale_units::lock;
use tokio::sync::Notify;

/// The actor has stopped. Contains the unsent message.
#[derive(Debug)]
pub struct SendError<M>(pub M);

#[derive(Debug)]
pub enum TrySendError<M> {
    Full(M),
    Closed(M),
}

pub struct Mailbox<M, N> {
    queues: Mutex<Queues<M, N>>,
    messages_max: usize,
    signal: Signal,
    /// Whether a deferred message woke the actor recently, so that further ones wait.
    is_deferring: AtomicBool,
    /// Wakes blocked senders when the queue is drained.
    has_space: Notify,
}

struct Queues<M, N> {
    messages: VecDeque<M>,
    notes: VecDeque<N>,
    /// The total weight of the messages deferred since the last wake-up.
    deferred_weight: usize,
    /// The weight that `try_send_weighted` queues before it wakes the actor. See `set_wake_threshold`.
    awaited_weight: usize,
    has_waiters: bool,
    is_closed: bool,
}

/// A wake-up flag, set by senders and cleared by the actor.
#[derive(Default)]
struct Signal {
    is_set: AtomicBool,
    stopped: AtomicBool,
    actor: AtomicWaker,
}

/// The messages that the actor has taken from its mailbox but not yet handled.
pub struct Inbox<M, N> {
    pub messages: VecDeque<M>,
    pub notes: VecDeque<N>,
}

impl<M, N> Default for Inbox<M, N> {
    fn default() -> Self {
        Inbox { messages: VecDeque::new(), notes: VecDeque::new() }
    }
}

/// The total weight at which deferred messages wake the actor.
const DEFERRED_MAX: usize = 128;

/// What a sender does if the queue is full.
enum IfFull {
    Fail,
    Wait,
}

/// When a message wakes the actor. The numbers are the message's weight.
#[derive(Clone, Copy)]
enum Wake {
    Now,
    /// After an idle period, or once the deferred messages weigh `DEFERRED_MAX`.
    Deferred(usize),
    /// Once the weight passed to `set_wake_threshold` has been queued.
    WhenEnough(usize),
}

impl<M, N> Mailbox<M, N> {
    pub fn new(messages_max: usize) -> Mailbox<M, N> {
        Mailbox {
            queues: Mutex::new(Queues {
                messages: VecDeque::new(),
                notes: VecDeque::new(),
                deferred_weight: 0,
                awaited_weight: 0,
                has_waiters: false,
                is_closed: false,
            }),
            messages_max,
            signal: Signal::default(),
            is_deferring: AtomicBool::new(false),
            has_space: Notify::new(),
        }
    }

    /// Queues a message unless the queue is full.
    pub fn try_send(&self, message: M) -> Result<(), TrySendError<M>> {
        self.push(message, IfFull::Fail, Wake::Now)
    }

    /// Like `try_send`, but does not wake the actor while it waits for more weight.
    pub(crate) fn try_send_weighted(&self, message: M, weight: usize) -> Result<(), TrySendError<M>> {
        self.push(message, IfFull::Fail, Wake::WhenEnough(weight))
    }

    /// Called by the actor: until its next `take`, `try_send_weighted` wakes it only once this weight has been added.
    pub(crate) fn set_wake_threshold(&self, weight: usize) {
        self.lock().awaited_weight = weight;
    }

    /// Queues a message, waiting for room. Fails only when the actor has ended.
    pub async fn send(&self, message: M) -> Result<(), SendError<M>> {
        self.send_with(message, Wake::Now).await
    }

    /// Like `send`, but may delay the wake-up until the next `flush`.
    pub(crate) async fn send_deferred(&self, message: M, weight: usize) -> Result<(), SendError<M>> {
        self.send_with(message, Wake::Deferred(weight)).await
    }

    /// Returns whether `flush` needs to be called.
    pub(crate) fn is_deferring(&self) -> bool {
        self.is_deferring.load(Ordering::Acquire)
    }

    /// Loads the lock and the signal into the CPU cache.
    pub(crate) fn prefetch(&self) {
        std::hint::black_box((self.queues.is_poisoned(), self.messages_max));
        std::hint::black_box((self.is_deferring(), self.is_stopped()));
    }

    pub fn is_stopped(&self) -> bool {
        self.signal.stopped.load(Ordering::SeqCst)
    }

    /// Wakes the actor if deferred messages are waiting. Must be called periodically.
    pub fn flush(&self) {
        if !self.is_deferring() {
            return;
        }
        let mut queues = self.lock();
        if queues.messages.is_empty() {
            self.is_deferring.store(false, Ordering::Release);
            return;
        }
        queues.deferred_weight = 0;
        drop(queues);
        self.wake();
    }

    async fn send_with(&self, mut message: M, wake: Wake) -> Result<(), SendError<M>> {
        loop {
            // Register before checking the queue, so that a notification in between is not lost.
            let has_space = self.has_space.notified();
            match self.push(message, IfFull::Wait, wake) {
                Ok(()) => return Ok(()),
                Err(TrySendError::Closed(message)) => return Err(SendError(message)),
                Err(TrySendError::Full(unsent)) => message = unsent,
            }
            has_space.await;
        }
    }

    /// Queues a note, or drops it if the actor has stopped.
    pub fn note(&self, note: N) {
        let mut queues = self.lock();
        if !queues.is_closed {
            queues.notes.push_back(note);
            drop(queues);
            self.wake();
        }
    }

    /// Frees the queues' unused capacity.
    pub(crate) fn shrink(&self) {
        let mut queues = self.lock();
        queues.messages.shrink_to_fit();
        queues.notes.shrink_to_fit();
    }

    pub fn waiting(&self) -> usize {
        self.lock().messages.len()
    }

    /// Called by the actor: moves everything that is queued into an empty inbox.
    pub fn take(&self, inbox: &mut Inbox<M, N>) {
        // `clear` rewinds a ring buffer to its first slot.
        inbox.messages.clear();
        inbox.notes.clear();
        let mut queues = self.lock();
        std::mem::swap(&mut queues.messages, &mut inbox.messages);
        std::mem::swap(&mut queues.notes, &mut inbox.notes);
        queues.awaited_weight = 0;
        let has_waiters = std::mem::take(&mut queues.has_waiters);
        drop(queues);
        if has_waiters {
            self.has_space.notify_waiters();
        }
    }

    /// Called by the actor: waits for a wake-up. Returns `false` if the actor should stop.
    pub async fn wait(&self) -> bool {
        poll_fn(|context| {
            if self.signal.take() {
                return Poll::Ready(());
            }
            self.signal.actor.register(context.waker());
            // Check again, in case the signal was set before the waker was registered.
            if self.signal.take() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        !self.is_stopped()
    }

    /// Stops the actor after its current work.
    pub fn stop(&self) {
        self.signal.stopped.store(true, Ordering::SeqCst);
        self.wake();
    }

    /// Rejects all further messages, and returns those that are still queued.
    pub fn close(&self) -> Inbox<M, N> {
        let mut queues = self.lock();
        queues.is_closed = true;
        let remaining =
            Inbox { messages: std::mem::take(&mut queues.messages), notes: std::mem::take(&mut queues.notes) };
        drop(queues);
        self.has_space.notify_waiters();
        remaining
    }

    fn push(&self, message: M, if_full: IfFull, wake: Wake) -> Result<(), TrySendError<M>> {
        let mut queues = self.lock();
        if queues.is_closed {
            return Err(TrySendError::Closed(message));
        }
        if queues.messages.len() >= self.messages_max {
            queues.has_waiters |= matches!(if_full, IfFull::Wait);
            return Err(TrySendError::Full(message));
        }
        queues.messages.push_back(message);
        let wakes = match wake {
            Wake::Now => true,
            Wake::WhenEnough(weight) => {
                queues.awaited_weight = queues.awaited_weight.saturating_sub(weight);
                queues.awaited_weight == 0
            }
            Wake::Deferred(weight) => {
                queues.deferred_weight += weight;
                // This must happen under the lock, because `flush` clears the flag under it.
                !self.is_deferring.swap(true, Ordering::AcqRel) || queues.deferred_weight >= DEFERRED_MAX
            }
        };
        if wakes {
            queues.deferred_weight = 0;
        }
        drop(queues);
        if wakes {
            self.wake();
        }
        Ok(())
    }

    fn wake(&self) {
        if !self.signal.is_set.swap(true, Ordering::SeqCst) {
            self.signal.actor.wake();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Queues<M, N>> {
        lock(&self.queues)
    }
}

impl Signal {
    fn take(&self) -> bool {
        self.is_set.swap(false, Ordering::SeqCst)
    }
}

#[cfg(test)]
mod tests;
