//! Reads and updates the map's record of the recovery that follows a restore or a forced takeover. Sales and check-in
//! stay closed until its last step.

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Recovery, RecoveryStep};
use onsale_map::level;

use crate::node::{Cluster, MapFailure};

impl Cluster {
    /// Returns the current step, if a recovery is running. An unfinished takeover counts as the first step.
    pub fn recovery_step(&self) -> Option<RecoveryStep> {
        let map = self.map();
        if map.log_level() >= level::SERVED && self.inner.fence.pending_fencing(&map).is_some() {
            return Some(RecoveryStep::Reinstating);
        }
        map.recovery.as_ref().map(|it| it.step()).filter(|step| *step != RecoveryStep::Done)
    }

    pub fn is_recovering(&self) -> bool {
        self.recovery_step().is_some()
    }

    /// Returns whether lost orders may still come back from the backup. Nothing may take their seats or numbers.
    pub fn is_reinstating(&self) -> bool {
        self.recovery_step() == Some(RecoveryStep::Reinstating)
    }

    /// Stores the next revision of the record. It is rejected if the record has changed since it was read.
    pub async fn put_recovery(&self, mut next: Recovery) -> Result<(), MapFailure> {
        next.revision += 1;
        self.change_map(Change::PutRecovery(next)).await.map(drop)
    }
}
