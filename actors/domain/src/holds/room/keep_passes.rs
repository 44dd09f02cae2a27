//! `KeepPasses`: postpones the expiry of the waiting room's passes. A node sends it while it sheds the calls that
//! admitted visitors need, so that they do not lose their turn.

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn keep_passes(&mut self, for_ms: u64) -> CommandResult {
        self.update_room(|room, now_ms| {
            room.keep_passes(for_ms, now_ms);
            Ok(())
        })?;
        success()
    }
}
