//! Limits a group's in-flight entries. Full entries may fill the pipeline, but small ones wait for each other: an entry
//! costs nearly the same for ten commands as for a thousand, and waiting makes the next one fuller. A lone proposal is
//! never delayed. The wait is capped, so that distant followers do not cost a call two round trips.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Duration;

/// The limit on small entries in flight: one can replicate while the next is being written.
const SMALL_IN_FLIGHT_MAX: usize = 2;
/// An entry of this size, about 200 commands, counts as full and does not wait.
const SMALL_BYTES: usize = 16 << 10;
/// The longest that a small entry waits for other small ones.
pub(super) const SMALL_WAIT: Duration = Duration::from_millis(5);

pub(super) struct Slots {
    all: Arc<Semaphore>,
    small: Arc<Semaphore>,
}

/// The permits of one in-flight entry, which are released when it has an outcome.
pub(super) struct Slot {
    _permit: OwnedSemaphorePermit,
    small_permit: Option<OwnedSemaphorePermit>,
}

impl Slots {
    pub fn new(all: usize) -> Slots {
        Slots { all: Arc::new(Semaphore::new(all)), small: Arc::new(Semaphore::new(SMALL_IN_FLIGHT_MAX)) }
    }

    /// Waits for a slot, which is enough for a full entry. Returns `None` if the semaphore is closed.
    pub async fn acquire(&self) -> Option<Slot> {
        let permit = self.all.clone().acquire_owned().await.ok()?;
        Some(Slot { _permit: permit, small_permit: None })
    }

    pub fn is_full(&self, bytes: usize) -> bool {
        bytes >= SMALL_BYTES
    }

    /// Waits until `slot` may be used for a small entry.
    pub(crate) async fn admit_small(&self, slot: &mut Slot) {
        slot.small_permit = self.small.clone().acquire_owned().await.ok();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn small_entries_wait_for_each_other_and_full_ones_do_not() {
        let slots = Slots::new(4);
        let mut in_flight = Vec::new();
        for _ in 0..SMALL_IN_FLIGHT_MAX {
            let mut slot = slots.acquire().await.unwrap();
            slots.admit_small(&mut slot).now_or_never().unwrap();
            in_flight.push(slot);
        }
        let mut third = slots.acquire().now_or_never().flatten().unwrap();
        assert!(slots.admit_small(&mut third).now_or_never().is_none());
        let _fourth = slots.acquire().now_or_never().flatten().unwrap();
        assert!(slots.acquire().now_or_never().is_none());
        in_flight.pop();
        assert!(slots.admit_small(&mut third).now_or_never().is_some());
    }
}
