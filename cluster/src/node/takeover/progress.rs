//! Reads and advances the recovery that follows a restore or a forced takeover.

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Recovery, RecoveryStep};
use onsale_map::level;

use crate::node::{Cluster, MapFailure};

impl Cluster {
    /// Returns the step that keeps sales and doors closed, if any. An unfinished takeover comes before the first.
    pub fn recovery_step(&self) -> Option<RecoveryStep> {
        let map = self.map();
        if map.log_level() >= level::SERVED && self.inner.fence.pending_fencing(&map).is_some() {
            return Some(RecoveryStep::Reinstating);
        }
        map.recovery.as_ref().map(|it| it.step()).filter(|step| *step != RecoveryStep::Done)
    }

    /// Returns whether sales and doors must wait, because the cluster may lack a part of its history.
    pub fn is_recovering(&self) -> bool {
        self.recovery_step().is_some()
    }

    /// Returns whether lost orders may still come back from the backup. Nothing may take their seats or numbers.
    pub fn is_reinstating(&self) -> bool {
        self.recovery_step() == Some(RecoveryStep::Reinstating)
    }

    /// Replaces the record from which `next` was derived. It is rejected if that has changed meanwhile.
    pub async fn put_recovery(&self, mut next: Recovery) -> Result<(), MapFailure> {
        next.revision += 1;
        self.change_map(Change::PutRecovery(next)).await.map(drop)
    }
}
