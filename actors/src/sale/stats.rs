//! Statistics that a caller can keep and reuse, so that monitoring does not wake idle sales.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use onsale_map::Term;

use super::handle::{ReadFailure, SaleHandle, Shared};
use super::owner::Owner;
use super::view::SaleStats;

/// The longest time for which a reading is reused.
const LIFETIME_MS: u64 = 300_000;

/// A sale's statistics, with the conditions under which they stay the same.
pub struct StatsReading {
    pub stats: SaleStats,
    replica: Weak<Shared>,
    term: Term,
    /// The number of log entries that the sale had applied.
    applied: u64,
    /// The reading's expiry, by the node's clock.
    until_ms: u64,
}

impl StatsReading {
    /// Returns whether the sale would give the same statistics now. It does not wake the sale.
    pub fn is_current(&self, sale: &SaleHandle, now_ms: u64) -> bool {
        let shared = &sale.shared;
        now_ms < self.until_ms
            && std::ptr::eq(self.replica.as_ptr(), Arc::as_ptr(shared))
            && shared.delivered.load(Ordering::Relaxed) == self.applied
            && shared.group.leadership().term == self.term
    }
}

impl SaleHandle {
    /// Works like `leader_stats`, but the result can be reused.
    pub async fn read_stats(&self) -> Result<Option<StatsReading>, ReadFailure> {
        self.inspect(|owner| owner.read_stats()).await
    }
}

impl Owner {
    fn read_stats(&self) -> Option<StatsReading> {
        let until_ms = self.context.clock.now_ms().saturating_add(LIFETIME_MS);
        let (stats, later_ms) = (self.stats()?, self.now_ms().saturating_add(LIFETIME_MS));
        // Some statistics change without a log entry: a waiting room's, the phase, and the after-sale counts. If they
        // may do so within the lifetime, the reading expires at once.
        let changes_with_time = stats.room.is_some()
            || self.live().is_ok_and(|sale| {
                sale.phase_at(later_ms) != stats.phase || sale.after_sale_counts(later_ms) != stats.after_sale
            });
        let until_ms = if self.state.is_archived() {
            u64::MAX
        } else if changes_with_time {
            0
        } else {
            until_ms
        };
        Some(StatsReading {
            stats,
            replica: Arc::downgrade(&self.shared),
            term: self.term?,
            applied: self.shared.applied.load(Ordering::Relaxed),
            until_ms,
        })
    }
}
