//! `ExtendHold`: moves a hold's deadline to `ttl_ms` from now, within the maximum lifetime. It never shortens a hold.

use onsale_core::change::{Change, Fact};
use onsale_core::ids::HoldId;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::seating::CheckedHold;

use crate::command::Request;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn extend_hold(
        &mut self,
        request: &Request<'_>,
        id: HoldId,
        ttl_ms: u32,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let phase = self.phase_at(self.now_ms);
        if !matches!(phase, Phase::Open | Phase::Paused) {
            return Err(Rejection::PhaseForbids { phase });
        }
        let held = self.seating.check_hold(id, request.partner)?;
        let deadline_ms = self.seating.check_extension(&held, ttl_ms, self.now_ms)?;

        let seats = self.move_deadline(held, deadline_ms, changes);
        Ok(self.done(deadline_ms, seats))
    }

    pub(crate) fn move_deadline(&mut self, held: CheckedHold, deadline_ms: u64, changes: &mut Vec<Change>) -> SeatRuns {
        self.checks_passed = true;
        let hold = held.hold().id;
        let seats = self.seating.extend(held, deadline_ms);
        self.emit(changes, Fact::HoldChanged { hold, seats: seats.seats(), deadline_ms });
        seats
    }
}
