//! `RecordCharge`: records money that a payment provider has collected. It is idempotent.
//!
//! The charge pays for the order whose hold awaits it. If the hold has ended but the payment is still open, the order
//! gets the same places if they are still available. Any other money is refunded, or left unmatched for staff to
//! review.
//!
//! `is_open` says whether the provider may still collect more for this payment.

use onsale_core::change::Change;
use onsale_core::hold::Hold;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, ExpiredHold, Money, Payment};
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;

use crate::event::on_sale::SaleAction;
use crate::holds::room::spend_pass;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_charge(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
        is_open: bool,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let payment = self.payment(order);
        // A bank transfer may arrive in several parts, which are added up first.
        if let Some(transfer) = payment.filter(|it| it.is_transfer_at(name.provider)).cloned() {
            return self.record_booking(&transfer, name, money, None, changes);
        }
        let was_processing = payment.is_some_and(Payment::is_processing);
        let done = self.apply_charge(order, name, money, is_open, changes)?;
        self.update_slow_payment_wait(order, was_processing, changes);
        Ok(self.done(0, done.seats))
    }

    /// Recreates an ended hold, if the sale is open, its places are available, and limits, discounts and the buyer's
    /// waiting-room pass still allow it.
    pub(crate) fn restore_hold(
        &mut self,
        payment: &Payment,
        expired: &ExpiredHold,
        changes: &mut Vec<Change>,
    ) -> Option<CheckedHold> {
        let hold = self.transient_hold(payment.hold, payment.buyer, payment.partner, payment.channel);
        self.restore_as(&hold, expired, changes)
    }

    /// Works like `restore_hold`. `hold` has the ID and the owner.
    pub(crate) fn restore_as(
        &mut self,
        hold: &Hold,
        expired: &ExpiredHold,
        changes: &mut Vec<Change>,
    ) -> Option<CheckedHold> {
        let on_sale = self.check_places_on_sale(SaleAction::Purchase, &expired.seats, Some(&expired.price));
        if on_sale.is_err() || self.seating.hold(hold.id).is_some() {
            return None;
        }
        let (buyer, partner, channel) = (hold.buyer, hold.partner, hold.channel);
        let owner = self.seating.buyer(partner, buyer);
        let price = self.orders.prices()?.check_late(&expired.price, owner)?;
        self.check_member_price(hold.id, price.get()).ok()?;
        self.reserve_shared(hold.id, price.get()).ok()?;
        self.check_sellable(&expired.seats, &[], channel).ok()?;
        // The inventory may have changed while nothing was held.
        if self.seating.tickets_in(&expired.seats) as usize != expired.price.tickets.len() {
            return None;
        }
        let usage = self.seating.limit_usage(&expired.seats);
        let count = usage.tickets;
        self.seating.check_limits(partner, buyer, channel, usage).ok()?;
        let exact = self.seats().exact_seats(&expired.seats);
        self.check_pass(&exact.to_request(hold), partner, channel, count).ok()?;
        let held = self.hold_exact_seats(hold.clone(), &expired.seats, None, changes).ok()?;

        if let Some(prices) = self.orders.prices_mut() {
            prices.reserve_late(price, hold.id, owner);
        }
        spend_pass(self.room.as_deref_mut(), buyer, partner, None, count);
        Some(held)
    }
}
