//! `CancelOrder`: releases an order's seats and refunds it in full, in any phase. The order is kept as cancelled.
//!
//! It is rejected if the event's policy would retain part of the money. `ReturnTickets` handles that case.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::ids::{ChannelId, OrderId};
use onsale_core::orders::CancellableOrder;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

impl Sale {
    pub(crate) fn cancel_order(
        &mut self,
        request: &Request<'_>,
        id: OrderId,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let order = self.orders.check_cancel(id, request.partner)?;
        let seats = if self.has_after_sale {
            let mut plan = self.check_return(id, &[], request.partner, self.now_ms)?;
            if self.quote_of(&plan).kept > 0 {
                return Err(Rejection::RefundTooSmall { refund: plan.refund().unsigned_abs() });
            }
            // Staff cancel in the partner's name but without a channel. The partner then still has to pay the buyer.
            if request.channel == ChannelId(0) {
                plan = plan.with_reason(ReversalReason::Imposed);
            }
            self.refund(plan, changes)
        } else {
            self.end_order(id, order, changes)
        };
        Ok(self.done(0, seats))
    }

    /// The caller handles the refund.
    pub(crate) fn end_order(&mut self, id: OrderId, order: CancellableOrder, changes: &mut Vec<Change>) -> SeatRuns {
        self.checks_passed = true;
        let sold = self.orders.cancel(order, &self.seating);
        self.mark_order_changed(id);
        let seats = self.seating.release_sold(sold);
        self.emit_seats(seats.as_slice(), SeatState::Sold, SeatState::Free, changes);
        self.emit(changes, Fact::OrderCancelled { order: id });
        seats
    }
}
