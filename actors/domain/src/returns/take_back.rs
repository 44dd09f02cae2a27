//! `TakeBack`: lets staff cancel tickets with a full refund, regardless of the policy and even if they were used.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::CommandResult;
use crate::returns::ReturnQuote;
use crate::returns::removal::{Removal, Repricing};
use crate::sale::Sale;

impl Sale {
    /// Returns what `TakeBack` would refund, also to other orders of the purchase.
    /// An empty `places` means all tickets.
    pub fn quote_take_back(&self, order: OrderId, places: &[u16]) -> Result<ReturnQuote, Rejection> {
        Ok(self.quote_of(&self.check_staff_refund(order, places)?))
    }

    /// Rejects a disputed order, because its refund might never be paid. Staff can void the tickets instead.
    pub(crate) fn check_staff_refund(&self, order: OrderId, places: &[u16]) -> Result<Removal, Rejection> {
        self.after_sale.header.check_credited(order)?;
        let plan = self.check_take_back(order, places)?;
        if self.has(Feature::DisputeSettlement) && self.is_refund_disputed(order) {
            return Err(Rejection::OrderDisputed);
        }
        Ok(plan)
    }

    pub(crate) fn check_take_back(&self, order: OrderId, places: &[u16]) -> Result<Removal, Rejection> {
        self.check_unleased(order)?;
        let plan = self.check_removal(order, places, Repricing::Keep)?;
        Ok(self.with_released(self.order_book().with_premium(plan)))
    }

    pub(crate) fn take_back_tickets(
        &mut self,
        order: OrderId,
        places: &[u16],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let plan = self.check_staff_refund(order, places)?;
        self.reserve_refunded_cards(&plan)?;
        Ok(self.refund(plan, changes))
    }
}
