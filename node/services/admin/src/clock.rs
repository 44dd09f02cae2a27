//! Reads the node's clock, which an operator must confirm after a jump.

use onsale_api::responses::ClockState;
use onsale_core::features::Feature;

use crate::LocalNode;

impl LocalNode {
    /// Returns the confirmed time in Unix milliseconds. Use it for idempotency keys, and for anything that is stored or
    /// cannot be undone.
    pub fn confirmed_ms(&self) -> u64 {
        self.parts.components.wall.confirmed_ms()
    }

    /// After a clock jump that is not confirmed yet, returns the system time, with which events date their records.
    pub fn unconfirmed_ms(&self) -> Option<u64> {
        let is_provisional = !self.parts.components.wall.is_confirmed();
        (is_provisional && Feature::ProvisionalDates.is_active_at(self.map().log_level())).then(|| self.now_ms())
    }

    pub fn clock_state(&self) -> ClockState {
        let clock = self.router().clock();
        clock.map_or(ClockState::Confirmed, |clock| clock.status().state)
    }
}
