//! `PauseSale`: temporarily stops new holds. Existing holds stay, and can be confirmed.

use crate::change::Change;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::{Phase, Rejection};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn pause_sale(&mut self, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if self.phase != Phase::Open {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.changing = true;
        self.set_phase(Phase::Paused, changes);
        Ok(self.done(0, SeatRuns::default()))
    }
}
