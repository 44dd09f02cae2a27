//! The sales that the node's tick visits. An idle sale is not among them, so it costs no CPU time.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use onsale_units::lock;

use super::handle::{SaleHandle, Shared};

/// Lists each sale at most once. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct ActiveSales(Arc<Mutex<Vec<SaleHandle>>>);

impl ActiveSales {
    /// Lists a sale. Call it after the change that made the sale active.
    pub(super) fn add(&self, shared: &Arc<Shared>) {
        if !shared.is_listed.swap(true, Ordering::AcqRel) {
            let shared = Arc::clone(shared);
            lock(&self.0).push(SaleHandle { shared });
        }
    }

    /// Visits the active sales, and removes those that have become idle.
    pub fn for_each(&self, mut visit: impl FnMut(&SaleHandle)) {
        lock(&self.0).retain(|sale| {
            let stays = sale.shared.refresh_listing();
            if stays {
                visit(sale);
            }
            stays
        });
    }
}

impl Shared {
    /// Returns whether the sale has a timer, a leader task, or entries that are or may soon be waiting.
    pub(super) fn is_active(&self) -> bool {
        self.wake_at_ms.load(Ordering::Acquire) < u64::MAX
            || self.applied.load(Ordering::Acquire) < self.delivered.load(Ordering::Acquire)
            || self.mailbox.is_deferring()
            || self.leader_tasks.any_needed()
    }

    /// Returns whether the sale stays in the list, and clears `is_listed` if it has become idle.
    fn refresh_listing(&self) -> bool {
        if self.mailbox.is_stopped() {
            return false;
        }
        if self.is_active() {
            return true;
        }
        // The swap synchronises with an `add` that found the flag set, so the second check sees its change.
        self.is_listed.swap(false, Ordering::AcqRel);
        self.is_active() && !self.is_listed.swap(true, Ordering::AcqRel)
    }
}
