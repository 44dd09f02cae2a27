//! `StartPayment`: makes a hold await payment through a provider. A free order is placed at once. While the provider
//! may still collect money, the hold can neither be confirmed by its partner nor lose seats.
//!
//! A *slow* payment is a bank transfer or direct debit, which takes days.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::outcome::Done;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::sale::Sale;

const FREE_REFERENCE: &[u8] = b"free";

impl Sale {
    pub(crate) fn start_payment(
        &mut self,
        request: &Request<'_>,
        id: HoldId,
        order: OrderId,
        provider: ShortString,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let held = self.seating.check_hold(id, request.partner)?;
        self.check_checkout(held.hold())?;
        self.orders.check_no_open_payment(id)?;
        let new = self.orders.check_new(order)?;
        let money = self.orders.owed_for(id).ok_or(Rejection::NoPrices)?;
        if money.amount == 0 || planted(Bug::OrderBeforeMoney) {
            let payment = PaymentReference::new(FREE_REFERENCE).unwrap_or_default();
            let done = self.sell(held, order, new, &payment, changes);
            self.apply_checkout(order);
            return Ok(done);
        }
        // A node without a provider accepts only orders that cost nothing.
        if provider.is_empty() && self.has(Feature::FreeCheckout) {
            return Err(Rejection::PriceAboveMaximum { total: money.amount.unsigned_abs() });
        }
        self.orders.check_payment_capacity()?;
        let slow = self.check_slow_payment(order, held.hold(), provider, None)?;

        self.checks_passed = true;
        self.release_cards_of_hold(id, None);
        let hold = held.hold();
        let (deadline_ms, seats) = (hold.deadline_ms, hold.seats.clone());
        self.orders.await_payment(new, hold, provider, money, None, self.now_ms);
        self.flag_excess_attempts(order, hold.partner, hold.buyer);
        self.enable_slow_payment(order, slow, changes);
        Ok(self.done(deadline_ms, seats))
    }
}
