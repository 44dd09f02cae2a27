//! `CancelEvent`: closes the sale and invalidates all tickets, irreversibly. `SweepOrders` then refunds every order,
//! including those whose pending payment arrives later.

use onsale_core::change::Change;
use onsale_core::rejection::Phase;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;
use crate::sale::after_sale::EventStatus;

impl Sale {
    pub(crate) fn cancel_event(&mut self, changes: &mut Vec<Change>) -> CommandResult {
        self.stored_value().check_not_gift_cards()?;
        self.checks_passed = true;
        let header = &mut self.after_sale.header;
        // Resetting `swept` makes `SweepOrders` start again at the first order.
        if header.status != EventStatus::Cancelled {
            (header.status, header.swept) = (EventStatus::Cancelled, 0);
            let mut reserved = Vec::from_iter(self.reservations().iter().map(|hold| hold.id));
            reserved.sort_unstable();
            for hold in reserved {
                self.notify_cancelled_reservation(hold);
            }
        }
        self.withdraw_from_baskets();
        if self.phase != Phase::Closed {
            self.set_phase(Phase::Closed, changes);
        }
        success()
    }
}
