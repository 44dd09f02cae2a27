//! `CloseSale`: stops new holds and extensions. Existing holds can still be confirmed until their deadlines.

use onsale_core::change::Change;
use onsale_core::outcome::Done;
use onsale_core::rejection::{Phase, Rejection};

use crate::sale::Sale;

impl Sale {
    pub(crate) fn close_sale(&mut self, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if self.phase == Phase::Closed {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.checks_passed = true;
        self.set_phase(Phase::Closed, changes);
        Ok(self.done_without_seats())
    }
}
