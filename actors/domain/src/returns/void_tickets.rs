//! `VoidTickets`: staff cancel tickets without a refund.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;

use crate::command::service::CommandResult;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

impl Sale {
    pub(crate) fn void_tickets(&mut self, order: OrderId, places: &[u16], changes: &mut Vec<Change>) -> CommandResult {
        self.after_sale.header.check_credited(order)?;
        let mut plan = self.check_take_back(order, places)?;
        // A used gift card must stay, to receive the refunds of its tickets.
        self.reserve_refunded_cards(&plan)?;
        // Use the plan of a full refund, with every refunded amount set to zero.
        (plan.ticket_refund, plan.fee_refund, plan.premium) = (0, 0, 0);
        (plan.released, plan.released_refund) = (0, 0);
        Ok(self.refund(plan.with_reason(ReversalReason::Voided), changes))
    }
}
