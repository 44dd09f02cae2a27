//! Reads the node's clock, which an operator must confirm after a jump.

use onsale_api::responses::ClockState;

use crate::LocalNode;

impl LocalNode {
    /// Returns the confirmed time in Unix milliseconds. Use it for idempotency keys, and for anything that is stored or
    /// cannot be undone.
    pub fn confirmed_ms(&self) -> u64 {
        self.parts.components.wall.confirmed_ms()
    }

    /// Returns the later time by which events date their records, while the time is provisional.
    pub fn unconfirmed_ms(&self) -> Option<u64> {
        let is_dated = || onsale_core::features::Feature::ProvisionalDates.is_active_at(self.map().log_level());
        (!self.parts.components.wall.is_confirmed() && is_dated()).then(|| self.now_ms())
    }

    pub fn clock_state(&self) -> ClockState {
        let clock = self.router().clock();
        clock.map_or(ClockState::Confirmed, |clock| clock.status().state)
    }
}
