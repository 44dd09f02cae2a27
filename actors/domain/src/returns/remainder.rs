//! Prices the tickets that remain after a partial return, and splits the order's funds between them and the removed
//! ones.
//!
//! An order's *funds* are the money that pays for its current tickets. If the remaining tickets lose a discount, they
//! may cost more than that, and the tickets that bear the difference are marked *underpaid*.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::order::Order;
use onsale_core::price::{Price, prorate};

use super::removal::Repricing;
use crate::event::PriceWithList;
use crate::money::ledger::Shares;
use crate::sale::Sale;
use crate::sale::after_sale::Fund;
use crate::sale::parts::{OrderBook, OrderTerms};

pub(crate) struct Remainder {
    pub(crate) price: Price,
    /// The part of the order's funds that pays for the remaining tickets.
    funds: i64,
}

impl Sale {
    /// Returns the value of the removed tickets and its ledger shares: the order's funds minus those that `rest` needs.
    pub(crate) fn removed_value(&self, order: OrderId, rest: Option<&Remainder>, sections: &[u16]) -> (i64, Shares) {
        let funds = Fund::total(&self.funds(order));
        let mut needed = rest.map_or(0, |rest| rest.funds).min(funds);
        let rest = rest.map(|rest| &rest.price);
        if !self.has(Feature::Reversals) {
            let shares = self.shares_beyond_at_level_2(order, rest, sections);
            return (funds.saturating_sub(needed), shares);
        }
        // Round only if the funds are a multiple of the price step, so that the refund is one too.
        if self.pricing().round_down_to_step(order, funds) == funds {
            needed = self.pricing().round_down_to_step(order, needed);
        }
        // Compute the shares without discounts, because the platform stops funding the discount of a removed ticket,
        // even if part of its price is retained.
        let shares = |price: Option<&Price>, funds, sections: &[u16]| {
            let price = price.map(|price| Price { discounts: Vec::new(), ..price.clone() });
            price.and_then(|price| self.net_shares(order, &price, funds, sections)).unwrap_or_default()
        };
        let price = self.listed_price_of_order(order).map(|priced| priced.price);
        let all = shares(price.as_deref(), funds, &self.order_book().sections_of(order));
        let removed = all.minus(&shares(rest, needed, sections));
        (funds.saturating_sub(needed), removed)
    }
}

impl OrderBook<'_> {
    /// Returns the goodwill refunds for the tickets that an order has now.
    pub(crate) fn goodwill(self, order: OrderId) -> i64 {
        self.recorded_money(order).map_or(0, |money| money.goodwill)
    }
}

impl OrderTerms<'_> {
    /// Prices the remaining tickets. `remaining_sections` has each ticket's section, or `None` if it is removed.
    pub(crate) fn remainder(
        self,
        order: &Order,
        priced: &PriceWithList,
        remaining_sections: &[Option<u16>],
        repricing: Repricing,
    ) -> Option<Remainder> {
        let (list, original) = (&priced.price_list.list, &*priced.price);
        let funds = Fund::total(&self.book.funds(order.id));
        let unchanged = list.price_subset(original, remaining_sections, order.channel);
        // The remaining tickets' proportional share of the funds, at unchanged prices. If an earlier return left
        // tickets underpaid, the price exceeds the funds, so it is first reduced to what was paid.
        let share = if original.count_underpaid() > 0 {
            let net = list.reduced_to(original, funds, order.channel);
            let remaining = list.price_subset(&net, remaining_sections, order.channel);
            prorate(remaining.total, funds, net.total)
        } else {
            prorate(unchanged.total, funds, original.total)
        };
        // The buyer of a resold ticket is never charged for a lost discount.
        if repricing == Repricing::Keep || self.book.is_second_hand(order.id) {
            return Some(Remainder { price: unchanged, funds: share });
        }
        let mut price = if original.discounts.is_empty() {
            unchanged.clone()
        } else {
            self.reprice(order, original, remaining_sections)?
        };
        // Older logs must replay with their original result, in which the remaining tickets take their full price.
        if !Feature::Reversals.is_active_at(self.book.level) {
            return Some(Remainder { funds: price.total, price });
        }
        for (paid, old) in price.tickets.iter_mut().zip(&unchanged.tickets) {
            paid.marks = old.marks;
        }
        if !original.discounts.is_empty() {
            list.recompute_totals(&mut price, order.channel);
        }
        // Goodwill refunds have lowered the funds, so the remaining tickets need proportionally less.
        let paid = funds.saturating_add(self.book.goodwill(order.id));
        let mut needed = prorate(price.total, funds, paid);
        // If no remaining price changed and no underpaid ticket was removed, the removed tickets had no part in the
        // discount that was lost earlier, and must not pay for it. Otherwise, mark the tickets that are underpaid now.
        let keeps_all_underpaid = (1..=price.count_underpaid()).contains(&original.count_underpaid());
        if price.tickets == unchanged.tickets && keeps_all_underpaid {
            needed = needed.min(share);
        } else {
            for (new, old) in price.tickets.iter_mut().zip(&unchanged.tickets) {
                new.marks.is_underpaid = price.total > paid && (old.marks.is_underpaid || new.price > old.price);
            }
        }
        Some(Remainder { price, funds: needed })
    }

    fn reprice(self, order: &Order, original: &Price, remaining_sections: &[Option<u16>]) -> Option<Price> {
        // Consider the whole purchase if other orders share its discounts (`origin`), or if part of a lost discount was
        // already paid or waived (`covered_discount`).
        if original.origin > 0
            || Feature::ExchangesKeepTerms.is_active_at(self.book.level)
                && self.book.has_money_history(order.id)
                && self.covered_discount(order.id) > 0
        {
            return self.price_shared_remainder(order.id, remaining_sections, order.channel);
        }
        let buyer = self.book.seating.buyer(order.partner, order.buyer);
        self.book.orders.prices()?.price_remaining(
            original,
            order.channel,
            buyer,
            remaining_sections,
            &self.catalogue().add_ons(),
        )
    }
}
