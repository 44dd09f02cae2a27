//! Limits the messages that a new leader would repeat: those that may have arrived, but are not in the log yet.
//!
//! Each holds a slot of its destination's window from just before it is transferred until its record is committed. A
//! connection can meanwhile prepare its next message, and one log entry frees many slots. A sale that cannot commit
//! stops sending and gives its slots back, because other events and sign-in emails share the connections.

use std::cell::{Cell, OnceCell};
use std::sync::atomic::{AtomicBool, Ordering, fence};
use std::sync::{Arc, Weak};

use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// A webhook usually has one connection, and must not wait for the log after each message. Its receiver recognises a
/// repeat by the ID.
const WEBHOOK_SLOTS_MIN: usize = 16;

pub type Slot = OwnedSemaphorePermit;

pub struct Window {
    size: usize,
    slots: Arc<Semaphore>,
}

pub struct Claim {
    slots: Arc<Semaphore>,
    /// Exists as long as something will record the outcome.
    recorder: Weak<()>,
    slot: OnceCell<Option<Slot>>,
    was_refused: Cell<bool>,
    transfer: Transfer,
}

/// Shows whether an attempt may have handed its message over. Until then, it can be abandoned without a repeat.
#[derive(Clone, Default)]
pub(crate) struct Transfer(Arc<AtomicBool>);

impl Transfer {
    /// Marks the transfer before the claim's last check. With the fences, either that check sees a cancellation, or
    /// the session that has cancelled sees the mark.
    fn begin(&self) {
        self.0.store(true, Ordering::SeqCst);
        fence(Ordering::SeqCst);
    }

    pub(crate) fn has_begun(&self) -> bool {
        fence(Ordering::SeqCst);
        self.0.load(Ordering::SeqCst)
    }
}

/// One sale's share of the window: its claims, and the deliveries that await their record.
#[derive(Default)]
pub(crate) struct Unrecorded {
    /// Cancels the messages that have not been transferred. As the first field, it is dropped before any slot is freed.
    recorder: Arc<()>,
    /// The time, sequence number and slot of each delivery, oldest first.
    deliveries: Vec<(Instant, u32, Option<Slot>)>,
    is_stalled: bool,
}

impl Unrecorded {
    pub fn count(&self) -> usize {
        self.deliveries.len()
    }

    pub fn oldest(&self) -> Option<Instant> {
        self.deliveries.first().map(|(at, ..)| *at)
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.is_stalled
    }

    pub fn claim(&self, window: &Window) -> Claim {
        window.claim(&self.recorder)
    }

    pub(crate) fn cancel_claims(&mut self) {
        self.recorder = Arc::default();
    }

    pub fn add(&mut self, sequence: u32, slot: Slot) {
        let slot = (!self.is_stalled).then_some(slot);
        self.deliveries.push((Instant::now(), sequence, slot));
    }

    /// Leaves the window to other sales, until everything is recorded.
    pub fn stall(&mut self) {
        self.is_stalled = true;
        self.cancel_claims();
        for (.., slot) in &mut self.deliveries {
            *slot = None;
        }
    }

    /// Forgets the deliveries of a committed record.
    pub fn retain(&mut self, is_unrecorded: impl Fn(u32) -> bool) {
        self.deliveries.retain(|(_, sequence, _)| is_unrecorded(*sequence));
        self.is_stalled &= !self.deliveries.is_empty();
    }
}

impl Window {
    pub fn new(connections: usize, is_webhook: bool) -> Window {
        let size = connections.max(if is_webhook { WEBHOOK_SLOTS_MIN } else { 1 });
        Window { size, slots: Arc::new(Semaphore::new(size)) }
    }

    /// Returns whether a sale should record now: it occupies half of the window, or an eighth of a full one.
    pub(crate) fn is_short_of(&self, occupied: usize) -> bool {
        2 * occupied >= self.size || (8 * occupied >= self.size && self.slots.available_permits() == 0)
    }

    fn claim(&self, recorder: &Arc<()>) -> Claim {
        Claim {
            slots: Arc::clone(&self.slots),
            recorder: Arc::downgrade(recorder),
            slot: OnceCell::new(),
            was_refused: Cell::new(false),
            transfer: Transfer::default(),
        }
    }
}

impl Claim {
    /// Blocks until it has a slot, and returns whether the message may still be sent.
    pub fn wait(&self) -> bool {
        let acquire = || Handle::current().block_on(Arc::clone(&self.slots).acquire_owned()).ok();
        let is_wanted = || self.recorder.strong_count() > 0;
        let has_slot = is_wanted() && self.slot.get_or_init(acquire).is_some();
        if has_slot {
            self.transfer.begin();
        }
        let may_send = has_slot && is_wanted();
        self.was_refused.set(!may_send);
        may_send
    }

    pub(crate) fn transfer(&self) -> Transfer {
        self.transfer.clone()
    }

    pub(crate) fn was_refused(&self) -> bool {
        self.was_refused.get()
    }

    pub(crate) fn into_slot(self) -> Option<Slot> {
        self.slot.into_inner().flatten()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn stalled_sale_sends_nothing_and_holds_no_slot() {
        let (window, mut sale) = (Window::new(2, false), Unrecorded::default());
        let take = || Arc::clone(&window.slots).try_acquire_owned().unwrap();
        sale.add(1, take());
        let (in_transfer, claim) = (take(), sale.claim(&window));
        let waiting = tokio::task::spawn_blocking(move || !claim.wait() && claim.was_refused());
        sale.stall();
        sale.add(2, in_transfer);
        assert!(waiting.await.unwrap());
        assert_eq!(window.slots.available_permits(), 2);
        sale.retain(|sequence| sequence == 2);
        assert!(sale.is_stalled());
        sale.retain(|_| false);
        assert!(!sale.is_stalled());
    }

    #[tokio::test]
    async fn message_waits_for_a_record_and_is_cancelled_without_a_recorder() {
        let (window, recorder) = (Window::new(1, false), Arc::new(()));
        let attempt = || {
            let claim = window.claim(&recorder);
            // A retry on another connection keeps its slot.
            tokio::task::spawn_blocking(move || (claim.wait() && claim.wait(), claim.into_slot()))
        };
        let (is_sent, slot) = attempt().await.unwrap();
        let second = attempt();
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert!(is_sent && !second.is_finished());
        drop(slot);
        let (is_sent, slot) = second.await.unwrap();
        let third = attempt();
        drop((recorder, slot));
        assert!(is_sent && !third.await.unwrap().0);
    }
}
