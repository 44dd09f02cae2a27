//! Holds past their deadline: expired before every command, in sequence of (deadline, hold).
//!
//! So a hold past its deadline *is* expired, swept or not; the command `ExpireHolds` itself does
//! nothing but move `now`.

use crate::bugs::{Bug, planted};
use crate::change::{Change, Fact, SeatState};
use crate::digest::mix;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn expire_due(&mut self, changes: &mut Vec<Change>) {
        let now_ms = match planted(Bug::DeadlineOffByOne) {
            true => self.now_ms.saturating_sub(1),
            false => self.now_ms,
        };
        for hold in self.seating.expire(now_ms) {
            self.orders.end_hold(&hold, &self.seating);
            let seats = hold.seats.as_slice();
            self.tell_seats(seats, SeatState::Held, SeatState::Free, changes);
            self.give_pass_back(hold.buyer, hold.partner, &hold.seats);
            let expired = Fact::HoldExpired {
                hold: hold.id,
                buyer: hold.buyer,
                partner: hold.partner,
            };
            self.emit(changes, expired);
            self.digest = mix(self.digest ^ hold.id.0 as u64, hold.deadline_ms);
        }
    }
}
