//! `ResumeSale`: opens a paused sale again.

use onsale_core::change::Change;
use onsale_core::outcome::Done;
use onsale_core::rejection::{Phase, Rejection};

use crate::sale::Sale;

impl Sale {
    pub(crate) fn resume_sale(&mut self, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if self.phase != Phase::Paused {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.checks_passed = true;
        self.set_phase(Phase::Open, changes);
        Ok(self.done_without_seats())
    }
}
