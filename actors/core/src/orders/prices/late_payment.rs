//! Restores the price of an expired hold when its payment arrives late.
//!
//! A rule's *stock* is what remains of its budget, its uses and its early-bird tier. `planted(..)` enables a deliberate
//! bug for mutation tests, and is always false in production.

use super::usage::total_discount;
use super::{NewPrice, Prices};
use crate::bugs::{Bug, planted};
use crate::ids::HoldId;
use crate::price::{Kind, Price};
use crate::seating::Buyer;

impl Prices {
    /// Returns an expired hold's price, if its discounts and promo codes are still available.
    pub fn check_late(&self, price: &Price, buyer: Buyer) -> Option<NewPrice> {
        let mut stock = Vec::new();
        self.count_stock(price.version, Some(buyer), &[], &mut stock);
        let list = &self.list(price.version)?.list;
        let rules = list.terms.rules();
        let mut by_rule = price.discounts.chunk_by(|a, b| a.rule == b.rule);
        let is_available = by_rule.all(|discounts| {
            let index = discounts.first().map_or(usize::MAX, |it| usize::from(it.rule));
            let Some((stock, rule)) = stock.get(index).zip(rules.get(index)) else {
                return false;
            };
            let in_tier = match rule.kind {
                Kind::First { until_sold, .. } => stock.sold.saturating_add(discounts.len() as u32) <= until_sold,
                _ => true,
            };
            let has_budget = stock.budget.is_none_or(|budget| total_discount(discounts) <= budget);
            in_tier && has_budget && !stock.is_at_buyer_limit
        });
        let codes = self.codes.enter_again(list, &price.codes)?;
        is_available.then(|| NewPrice::new(Price { codes, ..price.clone() }))
    }

    /// Works like `reserve` for a hold that had expired.
    pub fn reserve_late(&mut self, price: NewPrice, hold: HoldId, buyer: Buyer) {
        if planted(Bug::LateOrderUncounted) {
            self.hold_prices.insert(hold.0, price.0)
        } else {
            self.reserve(price, hold, buyer)
        }
    }
}
