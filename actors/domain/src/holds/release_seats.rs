//! `ReleaseSeats`: releases some seats of a hold, in any phase. The others keep their deadline, and releasing all of
//! them ends the hold.
//!
//! With a price list, the remaining tickets are repriced, and must not cost more than the whole hold did. In general
//! admission, the last tickets are the ones released.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::hold::Hold;
use onsale_core::ids::HoldId;
use onsale_core::outcome::{Done, SeatRun};
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn release_seats(
        &mut self,
        request: &Request<'_>,
        id: HoldId,
        seats: &[SeatRun],
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let held = self.seating.check_hold(id, request.partner)?;
        let split = self.seating.check_partial_release(&held, seats)?;
        if split.is_all() {
            return self.release_hold(request, id, changes);
        }
        self.orders.check_no_open_payment(id)?;
        let Hold { buyer, partner, channel, deadline_ms, .. } = *held.hold();

        let owner = self.seating.buyer(partner, buyer);
        let add_ons = self.catalogue().add_ons();
        let mut new_price = None;
        if let Some(prices) = self.orders.prices_mut() {
            let remaining = self.seating.remaining_sections(&held.hold().seats, split.freed());
            new_price = prices.check_shrink_hold(id, channel, owner, &remaining, &add_ons)?;
        }

        self.checks_passed = true;
        let (freed, left) = self.seating.release_part(held, split);
        if let Some((prices, new_price)) = self.orders.prices_mut().zip(new_price) {
            prices.shrink_hold(new_price, id, owner);
        }
        self.credit_pass(buyer, partner, &freed);
        self.emit_seats(freed.as_slice(), SeatState::Held, SeatState::Free, changes);
        self.emit(changes, Fact::HoldChanged { hold: id, seats: left, deadline_ms });
        Ok(self.done(deadline_ms, freed))
    }
}
