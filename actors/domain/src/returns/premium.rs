//! Tracks the *premium* of a resold ticket: the amount that its buyer paid above face value. The premium follows the
//! ticket through exchanges, and leaves an order with the order's last ticket.
//!
//! `markdown` is how much less a resold ticket cost than in its first order.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;

use super::removal::Removal;
use crate::sale::after_sale::{Fund, Premium};
use crate::sale::parts::{OrderBook, OrderEditor};

impl OrderBook<'_> {
    pub(crate) fn removed_premium(self, removal: &Removal) -> i64 {
        if Feature::ResalePremiums.is_active_at(self.level) && removal.remaining.is_empty() {
            self.premium(removal.order.id)
        } else {
            0
        }
    }

    pub(crate) fn with_premium(self, removal: Removal) -> Removal {
        Removal { premium: self.removed_premium(&removal), ..removal }
    }

    /// Returns the part of a premium that is within the ticket's original price, because the seller had paid less than that.
    pub(crate) fn premium_within_price(self, order: OrderId) -> i64 {
        let Some((lineage, priced)) = self.lineage(order).zip(self.pricing().listed_price_of_order(order)) else {
            return 0;
        };
        let paid = Fund::total(&self.funds(order)).saturating_add(self.goodwill(order));
        let original = priced.price.total.saturating_add(lineage.markdown);
        let shortfall = original.saturating_sub(paid);
        self.pricing().round_down_to_step(order, self.premium(order).min(shortfall).max(0))
    }
}

impl OrderEditor<'_> {
    /// Takes the premium out of an order whose last tickets have just been exchanged. It counts as credit.
    pub(crate) fn take_premium(&mut self, order: OrderId) -> Option<Premium> {
        if self.order_book().is_paid(order) || self.order_book().premium(order) == 0 {
            return None;
        }
        let mut money = self.order_book().recorded_money(order)?.clone();
        let (premium, exchange) = (money.premium.take()?, money.reversals.last_mut()?);
        exchange.credit = exchange.credit.saturating_add(premium.fund.amount);
        self.put_money(order, money);
        Some(premium)
    }
}
