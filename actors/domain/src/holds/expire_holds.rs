//! Expires overdue holds, ordered by deadline and ID.
//!
//! This runs before every command, so no command sees an overdue hold. `ExpireHolds` itself only advances log time.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::digest::mix;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn expire_due(&mut self, changes: &mut Vec<Change>) {
        let now_ms = if planted(Bug::DeadlineOffByOne) { self.now_ms.saturating_sub(1) } else { self.now_ms };
        for hold in self.seating.expire(now_ms) {
            self.orders.expire_hold(&hold, &self.seating);
            self.emit_seats(hold.seats.as_slice(), SeatState::Held, SeatState::Free, changes);
            // The tickets no longer count against the buyer's waiting-room pass.
            self.credit_pass(hold.buyer, hold.partner, &hold.seats);
            self.emit(changes, Fact::HoldExpired { hold: hold.id, buyer: hold.buyer, partner: hold.partner });
            self.digest = mix(self.digest ^ hold.id.0 as u64, hold.deadline_ms);
        }
    }
}
