//! `SetClockOffset`: records how far the system clock is ahead of log time, so that later records are dated by it.
//!
//! `last_ms` is the log time of the previous entry, which is the last one under the old offset.

use std::sync::Arc;

use onsale_core::bounds::TIME_MAX_MS;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_clock_offset(&mut self, last_ms: u64, offset_ms: u64) -> CommandResult {
        let (now_ms, offset_ms) = (self.now_ms, offset_ms.min(TIME_MAX_MS));

        self.checks_passed = true;
        let offsets = Arc::make_mut(&mut self.extensions.clock_offsets);
        offsets.close(last_ms.min(now_ms), now_ms, offset_ms);
        if offset_ms > 0 {
            offsets.open(now_ms, offset_ms);
        }
        success()
    }
}
