//! `VoidTickets`: staff cancel tickets without a refund.

use super::service::Served;
use crate::after_sale::ReversalReason;
use crate::change::Change;
use crate::ids::OrderId;
use crate::sale::Sale;

impl Sale {
    pub(super) fn void_tickets(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> Served {
        self.check_credited(order)?;
        let mut leaving = self.check_take_back(order, places)?;
        (leaving.for_tickets, leaving.for_fees, leaving.premium) = (0, 0, 0);
        (leaving.released, leaving.of_kept) = (0, 0);
        Ok(self.refund(leaving.because(ReversalReason::Voided), changes))
    }
}
