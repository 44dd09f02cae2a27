//! `ReleaseSeats`: some seats of a hold are free at once, the others stay held until the same deadline. In every
//! phase. Letting the last ones go releases the hold. In a sale with a price list the tickets that stay are priced
//! anew, and may not cost more together than all did; of standing places the last tickets go.

use crate::change::{Change, Fact, SeatState};
use crate::command::Request;
use crate::hold::Hold;
use crate::ids::HoldId;
use crate::outcome::{Done, SeatRun};
use crate::rejection::Rejection;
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
        let parted = self.seating.check_parting(&held, seats)?;
        if parted.is_all() {
            return self.release_hold(request, id, changes);
        }
        self.orders.check_unawaited(id)?;
        let Hold {
            buyer,
            partner,
            channel,
            deadline_ms,
            ..
        } = *held.hold();

        let owner = self.seating.buyer(partner, buyer);
        let add_ons = self.add_ons();
        let mut rest = None;
        if let Some(prices) = self.orders.prices_mut() {
            let stays = self.seating.stay(&held.hold().seats, parted.freed());
            rest = prices.check_part(id, (channel, owner), &stays, &add_ons)?;
        }

        self.changing = true;
        let (freed, left) = self.seating.part(held, parted);
        if let Some((prices, rest)) = self.orders.prices_mut().zip(rest) {
            prices.part(rest, id, owner);
        }
        self.give_pass_back(buyer, partner, &freed);
        self.tell_seats(freed.as_slice(), SeatState::Held, SeatState::Free, changes);
        let changed = Fact::HoldChanged {
            hold: id,
            seats: left,
            deadline_ms,
        };
        self.emit(changes, changed);
        Ok(self.done(deadline_ms, freed))
    }
}
