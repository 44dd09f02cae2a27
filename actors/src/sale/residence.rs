//! Publishes which sales are archived, so that scans of all sales need not wake their actors.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use onsale_core::ids::SaleId;
use onsale_units::lock;

use super::archive::ArchivedSale;
use super::handle::{SaleHandle, Shared};
use super::owner::{Owner, State};

/// The sales of a node that are not archived, each with its number of copies. A move makes a second copy.
#[derive(Clone, Default)]
pub(crate) struct InMemory(Arc<Mutex<BTreeMap<SaleId, usize>>>);

/// What a sale's handles know about where its state is.
#[derive(Default)]
pub(crate) struct Residence {
    archived: Option<Arc<ArchivedSale>>,
    is_in_memory: bool,
    /// Set before the actor learns of the fence.
    pub(super) is_fenced: bool,
}

impl InMemory {
    pub fn ids(&self) -> Vec<SaleId> {
        self.lock().keys().copied().collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SaleId, usize>> {
        lock(&self.0)
    }
}

impl Shared {
    pub(super) fn residence(&self) -> MutexGuard<'_, Residence> {
        lock(&self.residence)
    }
}

impl Owner {
    /// Publishes the actor's new state, or `None` when it stops.
    pub(super) fn publish_residence(&self, state: Option<&State>) {
        let mut residence = self.shared.residence();
        let was_archived = residence.archived.take().is_some();
        if let Some(State::Archived(archived)) = state {
            residence.archived = Some(Arc::clone(archived));
        }
        let delta = i64::from(residence.archived.is_some()) - i64::from(was_archived);
        self.context.metrics.observe_archived(delta);
        // Under the same lock, so that a reader who sees the new state also finds the change.
        self.context.archive_changes.lock().record(self.id.0);

        let mut in_memory = self.context.in_memory.lock();
        let others = in_memory.remove(&self.id).unwrap_or(0) - usize::from(residence.is_in_memory);
        residence.is_in_memory = state.is_some_and(|it| !it.is_archived());
        let copies = others + usize::from(residence.is_in_memory);
        if copies > 0 {
            in_memory.insert(self.id, copies);
        }
    }
}

impl SaleHandle {
    /// Returns whether the sale is archived. An unapplied log entry may be about to load it.
    pub fn is_archived(&self) -> bool {
        self.shared.residence().archived.is_some()
    }

    /// Reads the summary of an archived sale, unless it can still change with time.
    pub fn archived_summary<N: 'static, T>(&self, read: impl FnOnce(&N) -> T) -> Option<T> {
        // Only a summary that never expires is still valid at this time.
        self.settled_archive()?.read_cached(u64::MAX - 1, |summary: &N| Some(read(summary)))
    }

    /// Returns the archived sale, if it includes every delivered entry and may be read.
    pub(super) fn settled_archive(&self) -> Option<Arc<ArchivedSale>> {
        // The actor takes this lock to load the sale, before it counts an entry as applied.
        let residence = self.shared.residence();
        let is_readable = !residence.is_fenced && self.unapplied_entries() == 0;
        residence.archived.clone().filter(|_| is_readable)
    }
}
