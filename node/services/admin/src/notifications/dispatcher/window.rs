//! Limits the messages that a new leader would repeat: those that may have arrived, but are not in the log yet.
//!
//! Each holds a slot of its destination's window from just before it is transferred until its record is committed. A
//! connection can meanwhile prepare its next message, and one log entry frees many slots.

use std::cell::OnceCell;
use std::sync::{Arc, Weak};

use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A webhook usually has one connection, and must not wait for the log after each message. Its receiver recognises a
/// repeat by the ID.
const WEBHOOK_SLOTS_MIN: usize = 16;

pub type Slot = OwnedSemaphorePermit;

pub struct Window {
    size: usize,
    slots: Arc<Semaphore>,
}

/// One attempt's claim to a slot.
pub struct Claim {
    slots: Arc<Semaphore>,
    /// Exists as long as something will record the outcome.
    recorder: Weak<()>,
    slot: OnceCell<Option<Slot>>,
}

impl Window {
    pub fn new(connections: usize, is_webhook: bool) -> Window {
        let size = connections.max(if is_webhook { WEBHOOK_SLOTS_MIN } else { 1 });
        Window {
            size,
            slots: Arc::new(Semaphore::new(size)),
        }
    }

    /// Returns whether sending would stall if these slots stayed occupied any longer.
    pub fn is_short_of(&self, occupied: usize) -> bool {
        2 * occupied >= self.size
            || (8 * occupied >= self.size && self.slots.available_permits() == 0)
    }

    pub fn claim(&self, recorder: &Arc<()>) -> Claim {
        Claim {
            slots: Arc::clone(&self.slots),
            recorder: Arc::downgrade(recorder),
            slot: OnceCell::new(),
        }
    }
}

impl Claim {
    /// Blocks until it has a slot, and returns whether the message may still be sent.
    pub fn wait(&self) -> bool {
        let acquire = || {
            Handle::current()
                .block_on(Arc::clone(&self.slots).acquire_owned())
                .ok()
        };
        self.slot.get_or_init(acquire).is_some() && self.recorder.strong_count() > 0
    }

    pub fn into_slot(self) -> Option<Slot> {
        self.slot.into_inner().flatten()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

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
