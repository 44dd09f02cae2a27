//! Reprices an order after some of its tickets are returned or exchanged, and updates the usage of its discounts.
//!
//! A returned ticket's discount goes back to its rule's budget and limits only if the rule has `Limits::reopens`.
//! Otherwise it stays counted, as a `Forfeit`.

use std::sync::Arc;

use super::usage::total_discount;
use super::{NewPrice, Prices};
use crate::ids::{ChannelId, HoldId};
use crate::price::{AppliedDiscount, Price, PriceLocation};
use crate::seating::{Buyer, SoldNumber};

/// The usage of a discount rule that stays counted although its tickets were returned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forfeit {
    pub rule: String,
    pub tickets: u32,
    pub amount: i64,
    pub orders: u32,
}

stored!(Forfeit: rule tickets amount orders);

impl Prices {
    /// Prices the remaining tickets under the order's own rules. See `List::price_remaining`.
    pub fn price_remaining(
        &self,
        price: &Price,
        channel: ChannelId,
        buyer: Buyer,
        remaining: &[Option<u16>],
        add_ons: &[PriceLocation],
    ) -> Option<Price> {
        let mut stock = Vec::new();
        self.count_stock(price.version, Some(buyer), &price.discounts, &mut stock);
        self.restrict_to_granted(price, &mut stock);
        let list = &self.list(price.version)?.list;
        Some(list.price_remaining(price, remaining, channel, &stock, add_ons))
    }

    /// Replaces an order's price with that of its remaining tickets.
    pub fn shrink(&mut self, sold: SoldNumber, mut remaining: Price, buyer: Buyer) {
        self.settle_codes(&mut remaining, self.order_price(sold).map(Arc::as_ref));
        let Some(stored) = self.order_prices.get_mut(sold) else {
            return;
        };
        // Keep `origin`, which links the orders that share one purchase's discounts.
        let new = Arc::new(Price { origin: stored.origin, ..remaining });
        let old = core::mem::replace(stored, Arc::clone(&new));
        self.remove_usage(&old, Some(buyer));
        self.add_usage(&new, Some(buyer));
        self.forfeit_lost_discounts(&old, &new);
    }

    /// Counts the discounts that only the `old` price has as forfeits, unless their rules reopen.
    fn forfeit_lost_discounts(&mut self, old: &Price, new: &Price) {
        let Some(stored) = self.list(new.version).cloned() else {
            return;
        };
        for (rule, limits) in (0_u8..).zip(&stored.list.limits) {
            let discounts_of_rule = |price: &Price| -> Vec<AppliedDiscount> {
                price.discounts.iter().filter(|discount| discount.rule == rule).copied().collect()
            };
            let (before, after) = (discounts_of_rule(old), discounts_of_rule(new));
            if limits.reopens || before.is_empty() {
                continue;
            }
            // The order still counts as a use while it, or another order of the same purchase, has the discount.
            let is_still_used = !after.is_empty()
                || self.usage.iter().any(|usage| usage.is_for(&limits.id) && usage.counts_origin(new.origin));
            self.forfeit(Forfeit {
                rule: limits.id.clone(),
                tickets: before.len().saturating_sub(after.len()) as u32,
                amount: total_discount(&before).saturating_sub(total_discount(&after)).max(0),
                orders: if is_still_used { 0 } else { 1 },
            });
        }
    }

    /// Links an order to the new order that takes over some of its tickets, by copying the origin of `new_price`.
    /// `leaving` has the section of each ticket that moves, and `None` for the others. Discounts that move along and do
    /// not reopen are removed from the old order now, or they would be counted twice.
    pub fn link_to_successor(&mut self, sold: SoldNumber, leaving: &[Option<u16>], new_price: &Price, buyer: Buyer) {
        let Some((before, stored)) = self.order_price(sold).cloned().zip(self.list(new_price.version)) else {
            return;
        };
        let mut after = Price { origin: new_price.origin, ..Price::clone(&before) };
        after.discounts.retain(|discount| {
            let ticket_stays = leaving.get(usize::from(discount.ticket)).is_none_or(Option::is_none);
            let reopens = stored.list.limits.get(usize::from(discount.rule)).is_none_or(|limits| limits.reopens);
            let is_inherited = new_price.discounts.binary_search_by_key(&discount.rule, |it| it.rule).is_ok();
            ticket_stays || reopens || !is_inherited
        });
        self.remove_usage(&before, Some(buyer));
        self.add_usage(&after, Some(buyer));
        if let Some(price) = self.order_prices.get_mut(sold) {
            *price = Arc::new(after);
        }
    }

    pub fn forfeit(&mut self, forfeit: Forfeit) {
        self.usage.iter_mut().for_each(|usage| usage.add_forfeit(&forfeit));
        match self.forfeits.iter_mut().find(|it| it.rule == forfeit.rule) {
            None => self.forfeits.push(forfeit),
            Some(stored) => {
                stored.tickets = stored.tickets.saturating_add(forfeit.tickets);
                stored.amount = stored.amount.saturating_add(forfeit.amount);
                stored.orders = stored.orders.saturating_add(forfeit.orders);
            }
        }
    }

    pub fn forfeits(&self) -> Vec<Forfeit> {
        self.forfeits.clone()
    }

    /// Locks a price that needs no check, because it has no discounts or only inherited ones.
    pub fn reserve_unchecked(&mut self, price: Price, hold: HoldId, buyer: Buyer) {
        self.reserve(NewPrice::new(price), hold, buyer);
    }
}
