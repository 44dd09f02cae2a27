//! `ConfirmHold`: the hold becomes an order. In every phase: a hold is a promise, also
//! after the sale was paused or closed. The promise ends when the event is cancelled or entry has ended.

use crate::change::{Change, Fact, SeatState};
use crate::command::Request;
use crate::ids::{HoldId, OrderId};
use crate::order::OrderState;
use crate::orders::{NewOrder, OrderRecord};
use crate::outcome::{Done, SeatRuns};
use crate::payment_reference::PaymentReference;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::Earmark;

impl Sale {
    pub(crate) fn confirm_hold(
        &mut self,
        request: &Request<'_>,
        id: HoldId,
        order: OrderId,
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let held = self.seating.check_hold(id, request.partner)?;
        self.check_checkout(held.hold())?;
        self.orders.check_unawaited(id)?;
        let new = self.orders.check_new(order)?;
        Ok(self.sell(held, (order, new), payment, changes))
    }

    /// Makes an order of a hold.
    #[inline]
    pub(crate) fn sell(
        &mut self,
        held: Earmark,
        (order, new): (OrderId, NewOrder),
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> Done {
        let (partner, channel) = (held.hold().partner, held.hold().channel);
        let seats = self.place_order(held, (order, new), payment, changes);
        // A schedule alone gives nothing to post and nobody to notify.
        if self.is_served
            && (self.orders.prices().is_some() || self.desk().has_chosen_destinations())
        {
            self.post_sale(order, partner, channel);
        }
        self.done(0, seats)
    }

    /// Works like `sell`, but the caller posts its money.
    #[inline]
    pub(crate) fn place_order(
        &mut self,
        held: Earmark,
        (order, new): (OrderId, NewOrder),
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        self.changing = true;
        let (sold, hold) = self.seating.sell(held);
        let id = hold.id;
        let bill = OrderRecord {
            hold: id,
            partner: hold.partner,
            payment: payment.clone(),
            placed_at_ms: self.now_ms,
            state: OrderState::Paid,
            sold,
        };
        self.orders.place(new, bill);
        let (runs, buyer, partner) = (hold.seats, hold.buyer, hold.partner);
        self.tell_seats(runs.as_slice(), SeatState::Held, SeatState::Sold, changes);
        self.emit(
            changes,
            Fact::OrderPlaced {
                order,
                hold: id,
                buyer,
                partner,
                seats: runs.seats(),
            },
        );
        runs
    }
}
