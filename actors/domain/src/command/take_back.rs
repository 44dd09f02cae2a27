//! `TakeBack`: staff cancel tickets whatever the policy says, used ones too, and refund all that they cost.

use super::service::Served;
use crate::change::Change;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::{Leaving, Rest, ReturnQuote, Sale};

impl Sale {
    /// Works out what `TakeBack` would send back. No places: all tickets.
    pub fn quote_take_back(&self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        Ok(self.check_staff_refund(order, places)?.refund())
    }

    /// A refund during a dispute might never be paid. Staff can void the tickets instead.
    pub(super) fn check_staff_refund(
        &self,
        order: OrderId,
        places: &[u16],
    ) -> Result<Leaving, Rejection> {
        self.check_credited(order)?;
        let leaving = self.check_take_back(order, places)?;
        if self.has(Feature::DisputeSettlement) && self.is_disputed(order) {
            return Err(Rejection::OrderDisputed);
        }
        Ok(leaving)
    }

    /// Works like `quote_take_back`, and also returns what other orders of the purchase get back.
    pub fn quote_staff_refund(
        &self,
        order: OrderId,
        places: &[u16],
    ) -> Result<ReturnQuote, Rejection> {
        Ok(self.quote_of(&self.check_staff_refund(order, places)?))
    }

    pub(super) fn check_take_back(
        &self,
        order: OrderId,
        places: &[u16],
    ) -> Result<Leaving, Rejection> {
        self.check_unleased(order)?;
        let leaving = self.check_leaving(order, places, Rest::AsItIs)?;
        Ok(self.with_released(self.with_premium(leaving)))
    }

    pub(super) fn take_back_tickets(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> Served {
        let leaving = self.check_staff_refund(order, places)?;
        Ok(self.refund(leaving, changes))
    }
}
