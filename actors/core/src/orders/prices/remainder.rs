//! Reprices an order after some of its tickets are returned or exchanged, and updates the usage of its discounts.
//!
//! A rule *reopens* if the discounts of returned tickets become available to other buyers.

use std::sync::Arc;

use super::usage::amount;
use super::{NewPrice, Prices};
use crate::ids::{ChannelId, HoldId};
use crate::price::{AppliedDiscount, Price, PriceLocation};
use crate::seating::{Buyer, SoldNumber};

/// Discount usage of returned tickets that stays counted, because the rule does not reopen after a return.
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
    pub fn shrink(&mut self, sold: SoldNumber, mut rest: Price, buyer: Buyer) {
        self.settle_codes(&mut rest, self.order_price(sold).map(Arc::as_ref));
        let Some(slot) = self.order_prices.get_mut(sold) else {
            return;
        };
        // Keep `origin`, which links the orders that share one purchase's discounts.
        let rest = Arc::new(Price { origin: slot.origin, ..rest });
        let before = core::mem::replace(slot, Arc::clone(&rest));
        // Subtract the old price's discounts from the usage totals, and add those of the new one.
        self.count(&before, Some(buyer), false);
        self.count(&rest, Some(buyer), true);
        let Some(stored) = self.list(rest.version).cloned() else {
            return;
        };
        // The recount has released the returned tickets' discounts. Count them again for the rules that do not reopen.
        for (rule, limits) in (0_u8..).zip(&stored.list.limits) {
            let discounts = |price: &Price| -> Vec<AppliedDiscount> {
                Vec::from_iter(price.discounts.iter().filter(|off| off.rule == rule).copied())
            };
            let (old, new) = (discounts(&before), discounts(&rest));
            if !limits.reopens && !old.is_empty() {
                // The order's use is forfeited only if neither it nor a related order still has the discount.
                let mut usage = self.usage.iter().filter(|usage| usage.is_for(&limits.id));
                let is_counted = !new.is_empty() || usage.any(|usage| usage.is_shared_by(rest.origin));
                self.forfeit(Forfeit {
                    rule: limits.id.clone(),
                    tickets: old.len().saturating_sub(new.len()) as u32,
                    amount: amount(&old).saturating_sub(amount(&new)).max(0),
                    orders: (!is_counted).into(),
                });
            }
        }
    }

    /// Links an order to the new order that takes over some of its tickets, by copying the origin of `new_price`.
    /// `leaving` has the section of each ticket that moves, and `None` for the others. Discounts that move along and do
    /// not reopen are removed from the old order now, or they would be counted twice.
    pub fn share(&mut self, sold: SoldNumber, leaving: &[Option<u16>], new_price: &Price, buyer: Buyer) {
        let Some((before, stored)) = self.order_price(sold).cloned().zip(self.list(new_price.version)) else {
            return;
        };
        let mut after = Price { origin: new_price.origin, ..Price::clone(&before) };
        after.discounts.retain(|off| {
            let section = leaving.get(usize::from(off.ticket));
            let limits = stored.list.limits.get(usize::from(off.rule));
            let inherited = new_price.discounts.binary_search_by_key(&off.rule, |off| off.rule);
            let ticket_stays = section.is_none_or(Option::is_none);
            ticket_stays || limits.is_none_or(|limits| limits.reopens) || inherited.is_err()
        });
        self.count(&before, Some(buyer), false);
        self.count(&after, Some(buyer), true);
        if let Some(price) = self.order_prices.get_mut(sold) {
            *price = Arc::new(after);
        }
    }

    pub fn forfeit(&mut self, more: Forfeit) {
        self.usage.iter_mut().for_each(|usage| usage.add_forfeit(&more));
        match self.forfeits.iter_mut().find(|it| it.rule == more.rule) {
            None => self.forfeits.push(more),
            Some(stored) => {
                stored.tickets = stored.tickets.saturating_add(more.tickets);
                stored.amount = stored.amount.saturating_add(more.amount);
                stored.orders = stored.orders.saturating_add(more.orders);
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
