//! `RecordPassUpdates`: records which due passes were updated, and which are gone from their wallet.

use std::sync::Arc;

use super::BATCH_MAX;
use crate::command::service::{CommandResult, check_len, success};
use crate::orders::saved_passes::PassId;
use crate::sale::Sale;

impl Sale {
    /// Each pass comes with the `changed_ms` that it had when it was read. One that has changed since stays due.
    pub(crate) fn record_pass_updates(&mut self, updated: &[(PassId, u64)], gone: &[(PassId, u64)]) -> CommandResult {
        check_len(updated.len().saturating_add(gone.len()), BATCH_MAX)?;

        self.checks_passed = true;
        if let Some(passes) = &mut self.extensions.saved_passes {
            let passes = Arc::make_mut(passes);
            for (id, changed_ms) in updated {
                if passes.is_unchanged_since(*id, *changed_ms) {
                    passes.mark_updated(*id);
                }
            }
            for (id, changed_ms) in gone {
                if passes.is_unchanged_since(*id, *changed_ms) {
                    passes.remove(*id);
                }
            }
        }
        success()
    }
}
