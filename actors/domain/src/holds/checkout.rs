//! Checks that a hold can still be paid for.

use onsale_core::hold::Hold;
use onsale_core::rejection::Rejection;

use crate::event::on_sale::SaleAction;
use crate::sale::Sale;

impl Sale {
    #[inline]
    pub(crate) fn check_checkout(&self, hold: &Hold) -> Result<(), Rejection> {
        self.check_checkout_at(hold, self.now_ms)
    }

    #[inline]
    pub fn check_checkout_at(&self, hold: &Hold, now_ms: u64) -> Result<(), Rejection> {
        if self.extensions.add_ons.is_some() {
            self.ticket_book().check_linked_hold(hold)?;
        }
        // Fast path: no single ticket can fail the check, so only the sale itself is checked.
        if !self.calendar().may_lack_entry(now_ms) && !self.order_terms().has_unindexed_tickets(hold) {
            return self.check_on_sale(SaleAction::Checkout, [], now_ms);
        }
        let price = self.orders.hold_price(hold.id).map(|price| &**price);
        self.check_places_at(SaleAction::Checkout, &hold.seats, price, now_ms)
    }
}
