//! `TakeBack` and `VoidTickets`: staff cancel tickets whatever the policy says, used ones too. The first refunds all that
//! they cost, and the second nothing.

use super::service::Served;
use crate::after_sale::ReversalReason;
use crate::change::Change;
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::{Leaving, Rest, Sale};

impl Sale {
    /// Works out what `TakeBack` would send back. No places: all tickets.
    pub fn quote_take_back(&self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        Ok(self.check_take_back(order, places)?.refund())
    }

    pub(super) fn check_take_back(
        &self,
        order: OrderId,
        places: &[u16],
    ) -> Result<Leaving, Rejection> {
        self.check_unleased(order)?;
        Ok(self.with_premium(self.check_leaving(order, places, Rest::AsItIs)?))
    }

    pub(super) fn take_back_tickets(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> Served {
        let leaving = self.check_take_back(order, places)?;
        Ok(self.refund(leaving, changes))
    }

    pub(super) fn void_tickets(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> Served {
        let mut leaving = self.check_take_back(order, places)?;
        (leaving.for_tickets, leaving.for_fees, leaving.premium) = (0, 0, 0);
        Ok(self.refund(leaving.because(ReversalReason::Voided), changes))
    }
}
