//! A node's permission to append to the logs of sale groups. `node::lease` grants it, and `replica::batcher` checks it.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;
use tokio::time::Instant;

/// The reason why a node neither sells nor admits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SalesStop {
    #[error("the node is starting, and checks the backup store for a fence before it sells")]
    Unchecked,
    #[error(
        "sales and check-in have stopped, because neither the backup store nor the standby site responds, and the \
         standby site may have taken over. They continue when either responds again"
    )]
    LeaseExpired,
    #[error(
        "sales and check-in have stopped for good, because a restore, a recovery or a forced takeover has replaced \
         this cluster. Use the new cluster"
    )]
    Replaced,
}

const STOPPED: u64 = 0;
const UNLIMITED: u64 = u64::MAX;

pub(crate) struct Permit {
    origin: Instant,
    /// The end of the permission in milliseconds after `origin`, or `STOPPED`, or `UNLIMITED`.
    until_ms: AtomicU64,
    stop: watch::Sender<Option<SalesStop>>,
}

impl Permit {
    /// Returns a permit without an end, unless there is a `stop`.
    pub(crate) fn new(stop: Option<SalesStop>) -> Permit {
        let until_ms = AtomicU64::new(if stop.is_some() { STOPPED } else { UNLIMITED });
        Permit { origin: Instant::now(), until_ms, stop: watch::Sender::new(stop) }
    }

    /// Returns whether an entry may be proposed now. It compares a lease with the clock itself, because a process that
    /// was paused may get here before any timer has fired.
    pub(crate) fn is_valid(&self) -> bool {
        match self.until_ms.load(Ordering::Acquire) {
            UNLIMITED => true,
            until_ms => self.offset_ms(Instant::now()) < until_ms,
        }
    }

    /// Returns why sales have stopped. While the node sells, this costs only one atomic load.
    pub(crate) fn stop(&self) -> Option<SalesStop> {
        if self.until_ms.load(Ordering::Acquire) == STOPPED { *self.stop.borrow() } else { None }
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Option<SalesStop>> {
        self.stop.subscribe()
    }

    /// Permits sales until a time or without an end, or stops them. Returns whether `stop` has changed.
    pub(crate) fn set(&self, decision: Result<Option<Instant>, SalesStop>) -> bool {
        self.stop.send_if_modified(|stop| {
            let until_ms = decision.map_or(STOPPED, |until| until.map_or(UNLIMITED, |at| self.offset_ms(at)));
            self.until_ms.store(until_ms, Ordering::Release);
            std::mem::replace(stop, decision.err()) != decision.err()
        })
    }

    fn offset_ms(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.origin).as_millis() as u64
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn lease_ends_without_a_timer() {
        let permit = Permit::new(Some(SalesStop::Unchecked));
        assert!(!permit.is_valid());
        assert!(permit.set(Ok(Some(Instant::now() + Duration::from_secs(600)))));
        assert!(permit.is_valid() && permit.stop().is_none());
        assert!(!permit.set(Ok(Some(Instant::now()))));
        assert!(!permit.is_valid());
    }
}
