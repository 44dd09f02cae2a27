//! `ClosePayment`: a payment provider takes no money for the order any more, and has taken none. If its hold still
//! lives, it may be paid otherwise.

use crate::ids::OrderId;
use crate::outcome::{Done, SeatRuns};
use crate::price::Word;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn close_payment(
        &mut self,
        order: OrderId,
        provider: Word,
    ) -> Result<Done, Rejection> {
        self.changing = true;
        self.orders.payments_mut()?.close(order, provider);
        self.drop_if_abandoned(order);
        Ok(self.done(0, SeatRuns::default()))
    }
}
