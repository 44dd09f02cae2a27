//! `ReturnTickets`: some tickets of an order, or all if none is named, go back by the ladder that it was bought under.
//! Their seats are free and their codes dead at once.

use super::service::Served;
use crate::after_sale::ReversalReason;
use crate::change::Change;
use crate::ids::{OrderId, PartnerId};
use crate::ledger::Cause;
use crate::outcome::SeatRuns;
use crate::rejection::Rejection;
use crate::sale::{Leaving, Sale};

impl Sale {
    pub(super) fn return_tickets(
        &mut self,
        partner: PartnerId,
        (order, places): (OrderId, &[u16]),
        refund_least: i64,
        changes: &mut Vec<Change>,
    ) -> Served {
        let leaving = self.check_return(order, places, partner, self.now_ms)?;
        if leaving.refund() < refund_least {
            return Err(Rejection::RefundTooSmall {
                refund: leaving.refund().unsigned_abs(),
            });
        }
        Ok(self.refund(leaving, changes))
    }

    /// Takes tickets back for money, and posts that.
    pub(crate) fn refund(&mut self, leaving: Leaving, changes: &mut Vec<Change>) -> SeatRuns {
        let (order, reason) = (leaving.order.id, leaving.reason);
        let tickets = leaving.tickets.len() as u32;
        let (seats, _) = self.take_back(leaving, 0, changes);
        let tally = &mut self.after_sale.desk.tally;
        tally.returned = tally.returned.saturating_add(tickets);
        self.post(Cause::Return, order);
        if matches!(reason, ReversalReason::Requested | ReversalReason::Imposed) {
            self.release_withheld(order);
        }
        seats
    }
}
