//! `ReturnTickets`: returns the named tickets of an order, or all of them, under the refund tiers that applied at
//! purchase. Their seats become available and their codes invalid at once.

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;

use crate::command::service::CommandResult;
use crate::money::ledger::Cause;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

impl Sale {
    pub(crate) fn return_tickets(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        places: &[u16],
        refund_min: i64,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let plan = self.check_return(order, places, partner, self.now_ms)?;
        if plan.refund() < refund_min {
            return Err(Rejection::RefundTooSmall { refund: plan.refund().unsigned_abs() });
        }
        Ok(self.refund(plan, changes))
    }

    /// Executes a validated return, and posts its refund.
    pub(crate) fn refund(&mut self, plan: Removal, changes: &mut Vec<Change>) -> SeatRuns {
        let (order, reason) = (plan.order.id, plan.reason);
        let tickets = plan.tickets.len() as u32;
        for ticket in &plan.tickets {
            self.remove_invitee(ticket.number);
        }
        let (seats, _) = self.apply_removal(plan, 0, changes);
        let tally = &mut self.after_sale.header.tally;
        tally.returned = tally.returned.saturating_add(tickets);
        self.post(Cause::Return, order);
        if reason.is_requested() || reason == ReversalReason::Imposed {
            self.release_withheld(order);
        }
        seats
    }
}
