//! Recognises the holds that the waiting list has reserved for a buyer's turn.

use onsale_core::hold::Hold;

use crate::sale::Sale;

impl Sale {
    /// Returns whether a hold is a waiting-list reservation that has not been extended.
    pub(crate) fn is_waitlist_hold(&self, hold: &Hold) -> bool {
        let lifetime_ms = hold.deadline_ms.saturating_sub(hold.placed_at_ms);
        self.extensions.waitlist.reserved.iter().any(|party| party.hold == hold.id && lifetime_ms <= party.reserve_ms)
    }

    /// Returns when a hold's waiting-list reservation ends, if it has one.
    pub(crate) fn end_of_turn_ms(&self, hold: &Hold) -> Option<u64> {
        let party = self.extensions.waitlist.reserved.iter().find(|party| party.hold == hold.id)?;
        Some(hold.placed_at_ms.saturating_add(party.reserve_ms))
    }
}
