//! `ReleaseHold`: ends a hold and makes its seats available at once, in any phase.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::ids::HoldId;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;

use crate::command::Request;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn release_hold(
        &mut self,
        request: &Request<'_>,
        id: HoldId,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let held = self.seating.check_hold(id, request.partner)?;
        Ok(self.release_held(held, changes))
    }

    #[inline]
    pub(crate) fn release_held(&mut self, held: CheckedHold, changes: &mut Vec<Change>) -> Done {
        let id = held.hold().id;
        self.checks_passed = true;
        let hold = self.seating.release(held);
        self.orders.release_hold(&hold, &self.seating);
        let (seats, buyer, partner) = (hold.seats, hold.buyer, hold.partner);
        self.credit_pass(buyer, partner, &seats);
        self.emit_seats(seats.as_slice(), SeatState::Held, SeatState::Free, changes);
        self.emit(changes, Fact::HoldReleased { hold: id, buyer, partner });
        self.done(0, seats)
    }
}
