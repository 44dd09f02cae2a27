//! Locks for each event or organiser, so that one tenant's slow request does not block other tenants.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::sync::{Mutex, OwnedMutexGuard};

use crate::LocalNode;
use crate::refusals::internal;

#[derive(Default)]
pub struct Locks<K>(std::sync::Mutex<BTreeMap<K, Arc<Mutex<()>>>>);

impl<K: Ord> Locks<K> {
    pub async fn lock(&self, key: K) -> OwnedMutexGuard<()> {
        let lock = {
            let mut locks = lock(&self.0);
            // Drop the locks that nobody holds or waits for.
            locks.retain(|_, lock| Arc::strong_count(lock) > 1);
            Arc::clone(locks.entry(key).or_default())
        };
        lock.lock_owned().await
    }
}

impl LocalNode {
    /// Runs `work`, such as parsing a file, on a blocking thread. It takes its turn with the other work of the event's
    /// organiser: see `parse_for`.
    pub async fn parse<T: Send + 'static>(
        &self,
        event_id: SaleId,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        self.parse_for(&self.event_entry(event_id)?.organiser, work).await
    }

    /// Parses a file on a blocking thread. Each organiser parses one file at a time, which bounds its memory use.
    pub async fn parse_for<T: Send + 'static>(
        &self,
        organiser: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let guard = self.parse_locks.lock(organiser.to_owned()).await;
        let parsed = crate::type_erased::spawn_blocking(move || {
            // The work continues if the request times out, so it has to own the lock.
            let _guard = guard;
            work()
        });
        let reason = "the file could not be parsed: check the node's log";
        parsed.await.map_err(|_| internal(reason))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn lock_excludes_only_its_own_key() {
        let locks = Locks::default();
        let first = locks.lock(1).await;
        assert!(locks.lock(2).now_or_never().is_some());
        assert!(locks.lock(1).now_or_never().is_none());
        drop(first);
        assert!(locks.lock(1).now_or_never().is_some());
        assert_eq!(locks.0.lock().unwrap().len(), 1);
    }
}
