//! The premium of a resale follows its ticket through exchanges, and leaves an order with the last ticket.

use super::Leaving;
use crate::after_sale::{Fund, Premium};
use crate::features::Feature;
use crate::ids::OrderId;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn leaving_premium(&self, leaving: &Leaving) -> i64 {
        if self.has(Feature::ResalePremiums) && leaving.staying.is_empty() {
            self.premium(leaving.order.id)
        } else {
            0
        }
    }

    /// Adds the premium to a refund.
    pub(crate) fn with_premium(&self, leaving: Leaving) -> Leaving {
        Leaving {
            premium: self.leaving_premium(&leaving),
            ..leaving
        }
    }

    /// Returns the part of a premium that is within the ticket's original price, because the seller had paid less than that.
    pub(crate) fn premium_within_price(&self, order: OrderId) -> i64 {
        let Some((lineage, priced)) = self.lineage(order).zip(self.listed_price_of_order(order))
        else {
            return 0;
        };
        let paid = Fund::total(&self.funds(order)).saturating_add(self.goodwill(order));
        let below = priced
            .price
            .total
            .saturating_add(lineage.markdown)
            .saturating_sub(paid);
        self.chargeable(order, self.premium(order).min(below).max(0))
    }

    /// Takes the premium out of an order whose last tickets have just been exchanged. It counts as credit.
    pub(crate) fn take_premium(&mut self, order: OrderId) -> Option<Premium> {
        if self.is_paid(order) || self.premium(order) == 0 {
            return None;
        }
        let mut money = self.recorded_money(order)?.clone();
        let (premium, exchange) = (money.premium.take()?, money.reversals.last_mut()?);
        exchange.credit = exchange.credit.saturating_add(premium.fund.amount);
        self.put_money(order, money);
        Some(premium)
    }
}
