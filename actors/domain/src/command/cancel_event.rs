//! `CancelEvent`: the sale closes and no ticket enters. `SweepOrders` then refunds every order, also those of holds that
//! are paid afterwards. There is no way back.

use super::service::{Served, served};
use crate::change::Change;
use crate::office::Fate;
use crate::rejection::Phase;
use crate::sale::Sale;

impl Sale {
    pub(super) fn cancel_event(&mut self, changes: &mut Vec<Change>) -> Served {
        self.changing = true;
        let desk = &mut self.office.desk;
        if desk.fate != Fate::Cancelled {
            (desk.fate, desk.swept) = (Fate::Cancelled, 0);
        }
        if self.phase != Phase::Closed {
            self.set_phase(Phase::Closed, changes);
        }
        served()
    }
}
