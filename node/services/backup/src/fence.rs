//! The fence in a backup store, by which a replacement stops the cluster that it replaces.
//!
//! Fences are the objects `fences/NUMBER` at the top of the location, above its generations. Each is created with a
//! conditional write, so of two replacements that have read the same fence, only one adds the next. None is ever
//! overwritten or pruned, and each repeats the earlier ones. `onsale_cluster` decides what a fence means for a node.

pub mod predecessor;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use async_trait::async_trait;
use onsale_cluster::witness::{Succession, Witness};
use onsale_map::{DataDirs, NodeId};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, oneshot};

use crate::layout::{FENCES, HEADS, group_of};
use crate::{Store, claim, format_time, generations, now_ms};

/// The most requests for one witness that may hang at a time. Each has a thread.
const REQUESTS_MAX: usize = 4;
/// How often a writer reads the newest fence again after losing a race.
const ATTEMPTS_MAX: usize = 3;

#[derive(Serialize, Deserialize)]
struct StoredFence {
    written_at: String,
    successors: DataDirs,
    replaced: DataDirs,
}

/// The end of a store's chain of fences.
#[derive(Default)]
struct Chain {
    /// The highest number, or 0.
    length: u64,
    /// The newest fence that can be read.
    newest: Option<Succession>,
    /// Whether a later one cannot.
    is_damaged: bool,
}

impl Chain {
    /// Fails if the location has no backup, because the mount point of a missing volume has no fence either.
    fn read(store: &Store) -> Result<Chain> {
        let dirs = store.dirs()?;
        if !dirs.iter().any(|dir| dir == FENCES) {
            let is_backup = |dir: &String| group_of(dir).is_some() || generations::number_of(dir).is_some();
            ensure!(dirs.iter().any(is_backup), "{store} has no backup");
            return Ok(Chain::default());
        }
        let numbers = BTreeSet::from_iter(store.list(FENCES)?.iter().filter_map(|(name, _)| name.parse::<u64>().ok()));
        let mut chain = Chain { length: numbers.last().copied().unwrap_or(0), ..Chain::default() };
        for number in numbers.into_iter().rev() {
            let bytes = store.get_plain(&name(number))?.unwrap_or_default();
            if let Ok(StoredFence { written_at: _, successors, replaced }) = serde_json::from_slice(&bytes) {
                chain.newest = Some(Succession { successors, replaced });
                break;
            }
            chain.is_damaged = true;
        }
        Ok(chain)
    }

    /// Adds a fence, unless the newest one says the same. Returns `false` if another writer was first.
    fn append(&self, store: &Store, succession: &Succession) -> Result<bool> {
        let next = succession.after(&self.newest.clone().unwrap_or_default());
        let next = next.with_context(|| format!("{store} has the fence of a cluster that has replaced this one"))?;
        if !self.is_damaged && self.newest.as_ref() == Some(&next) {
            return Ok(true);
        }
        let Succession { successors, replaced } = next;
        let bytes = serde_json::to_vec(&StoredFence { written_at: format_time(now_ms()), successors, replaced })?;
        store.create_plain(&name(self.length.saturating_add(1)), bytes.into())
    }
}

fn name(number: u64) -> String {
    format!("{FENCES}/{number:010}")
}

/// Returns the `Witness` through which a cluster reads and adds fences.
/// `store` is the configured location, not one of its generations.
pub fn witness(store: Store) -> Arc<dyn Witness> {
    Arc::new(StoreWitness { store, requests: Arc::new(Semaphore::new(REQUESTS_MAX)) })
}

struct StoreWitness {
    store: Store,
    requests: Arc<Semaphore>,
}

impl StoreWitness {
    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Store) -> Result<T> + Send + 'static,
    ) -> Result<T, String> {
        let store = self.store.clone();
        let slot = Arc::clone(&self.requests).try_acquire_owned().map_err(|_| format!("{store} does not respond"))?;
        let result = on_thread(move || {
            let _slot = slot;
            work(&store)
        });
        result.await.map_err(|error| format!("{error:#}"))
    }
}

/// Runs blocking work on a thread of its own, because a network drive that hangs would occupy a pooled one for good.
async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    let (reply, result) = oneshot::channel();
    std::thread::Builder::new().name("backup-fence".into()).spawn(move || reply.send(work()).is_ok())?;
    result.await.context("internal error: a thread panicked while accessing the fence")?
}

#[async_trait]
impl Witness for StoreWitness {
    async fn fence(&self) -> Result<Option<Succession>, String> {
        self.run(|store| {
            let chain = Chain::read(store)?;
            ensure!(!chain.is_damaged, "{store}/{} is damaged", name(chain.length));
            Ok(chain.newest)
        })
        .await
    }

    async fn add_fence(&self, succession: Succession, writers: BTreeSet<NodeId>) -> Result<bool, String> {
        self.run(move |store| {
            if !is_written_by(store, &succession.replaced, &writers)? {
                return Ok(false);
            }
            for _ in 0..ATTEMPTS_MAX {
                if Chain::read(store)?.append(store, &succession)? {
                    return Ok(true);
                }
            }
            bail!("another replacement is writing its fence to {store}")
        })
        .await
    }
}

/// Returns whether a cluster with one of these directories has claimed a generation, and one of the `writers` has
/// written a head to it. A standby site's own store has only the claim.
fn is_written_by(store: &Store, dirs: &DataDirs, writers: &BTreeSet<NodeId>) -> Result<bool> {
    for generation in generations::all(store)?.values().rev() {
        let is_writer = |node: NodeId| writers.is_empty() || writers.contains(&node);
        if generation.list(HEADS)?.iter().any(|(node, _)| node.parse().is_ok_and(is_writer))
            && !claim::incarnations(generation)?.is_disjoint(dirs)
        {
            return Ok(true);
        }
    }
    Ok(false)
}
