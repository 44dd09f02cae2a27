//! `CancelEvent`: the sale closes and no ticket enters. `SweepOrders` then refunds every order, also those whose open
//! payment arrives afterwards. There is no way back.

use super::service::{Served, served};
use crate::after_sale::EventStatus;
use crate::change::Change;
use crate::rejection::Phase;
use crate::sale::Sale;

impl Sale {
    pub(super) fn cancel_event(&mut self, changes: &mut Vec<Change>) -> Served {
        self.changing = true;
        let desk = &mut self.after_sale.desk;
        if desk.fate != EventStatus::Cancelled {
            (desk.fate, desk.swept) = (EventStatus::Cancelled, 0);
        }
        if self.phase != Phase::Closed {
            self.set_phase(Phase::Closed, changes);
        }
        served()
    }
}
