//! `ConfirmHold`: turns a hold into an order. A hold is honoured even after the sale was paused or closed, unless the
//! event is cancelled or admission has ended.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::order::OrderState;
use onsale_core::orders::{NewOrder, OrderRecord};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;

use crate::command::Request;
use crate::sale::Sale;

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
        self.orders.check_no_open_payment(id)?;
        let new = self.orders.check_new(order)?;
        Ok(self.sell(held, order, new, payment, changes))
    }

    /// Turns a hold into an order, and posts the sale to the ledger.
    #[inline]
    pub(crate) fn sell(
        &mut self,
        held: CheckedHold,
        order: OrderId,
        new: NewOrder,
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> Done {
        let (partner, channel) = (held.hold().partner, held.hold().channel);
        let seats = self.place_order(held, order, new, payment, changes);
        // A sale whose only after-sale state is a schedule has nothing to post and nobody to notify.
        if self.has_after_sale && (self.orders.prices().is_some() || self.after_sale_header().has_chosen_destinations())
        {
            self.post_sale(order, partner, channel);
        }
        self.done(0, seats)
    }

    /// Works like `sell`, but leaves the ledger posting to the caller.
    #[inline]
    pub(crate) fn place_order(
        &mut self,
        held: CheckedHold,
        order: OrderId,
        new: NewOrder,
        payment: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        self.checks_passed = true;
        let (sold, hold) = self.seating.sell(held);
        let id = hold.id;
        let record = OrderRecord {
            hold: id,
            partner: hold.partner,
            payment: payment.clone(),
            placed_at_ms: self.now_ms,
            state: OrderState::Paid,
            sold,
        };
        self.orders.place(new, record);
        if self.extensions.memberships.is_some() {
            self.note_membership_order(id, order);
        }
        let (runs, buyer, partner) = (hold.seats, hold.buyer, hold.partner);
        self.emit_seats(runs.as_slice(), SeatState::Held, SeatState::Sold, changes);
        self.emit(changes, Fact::OrderPlaced { order, hold: id, buyer, partner, seats: runs.seats() });
        runs
    }
}
