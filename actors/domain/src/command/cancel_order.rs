//! `CancelOrder`: its seats are free at once and all its money goes back. The order stays, cancelled. In every phase.
//!
//! It is refused where the event's policy would keep something: `ReturnTickets` is for that.

use crate::after_sale::ReversalReason;
use crate::change::{Change, Fact, SeatState};
use crate::command::Request;
use crate::ids::{ChannelId, OrderId};
use crate::orders::Cancellable;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn cancel_order(
        &mut self,
        request: &Request<'_>,
        id: OrderId,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let order = self.orders.check_cancel(id, request.partner)?;
        let seats = if self.is_served {
            let mut leaving = self.check_return(id, &[], request.partner, self.now_ms)?;
            if self.quote_of(&leaving).kept > 0 {
                return Err(Rejection::RefundTooSmall {
                    refund: leaving.refund().unsigned_abs(),
                });
            }
            // Staff cancel in the partner's name but without a channel. The partner then still has to pay the buyer.
            if request.channel == ChannelId(0) {
                leaving = leaving.because(ReversalReason::Imposed);
            }
            self.refund(leaving, changes)
        } else {
            self.end_order(id, order, changes)
        };
        Ok(self.done(0, seats))
    }

    /// Frees all seats of an order. Its money is the caller's matter.
    pub(crate) fn end_order(
        &mut self,
        id: OrderId,
        order: Cancellable,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        self.changing = true;
        let sold = self.orders.cancel(order, &self.seating);
        self.note_change(id);
        let seats = self.seating.give_back(sold);
        self.tell_seats(seats.as_slice(), SeatState::Sold, SeatState::Free, changes);
        self.emit(changes, Fact::OrderCancelled { order: id });
        seats
    }
}
