//! Prices the tickets that stay in an order, and divides its money between them and those that leave.

use super::Rest;
use crate::after_sale::Fund;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::Shares;
use crate::order::Order;
use crate::price::{Price, part_of};
use crate::sale::{Priced, Sale};

pub(super) struct Remainder {
    pub(super) price: Price,
    /// The part of the order's funds that it needs.
    funds: i64,
}

impl Sale {
    /// Returns the goodwill refunds for the tickets that an order has now.
    pub(crate) fn goodwill(&self, order: OrderId) -> i64 {
        self.recorded_money(order).map_or(0, |money| money.goodwill)
    }

    /// `stays` is that of `List::price_rest`.
    pub(super) fn remainder(
        &self,
        order: &Order,
        priced: &Priced,
        stays: &[Option<u16>],
        rest: Rest,
    ) -> Option<Remainder> {
        let (list, whole) = (&priced.by.list, &*priced.price);
        let funds = Fund::total(&self.funds(order.id));
        let unchanged = list.price_kept(whole, stays, order.channel);
        // After a lost discount the tickets cost more than was paid: each then has its share of that.
        let share = if whole.count_underpaid() > 0 {
            let net = list.reduced_to(whole, funds, order.channel);
            part_of(
                list.price_kept(&net, stays, order.channel).total,
                funds,
                net.total,
            )
        } else {
            part_of(unchanged.total, funds, whole.total)
        };
        if rest == Rest::AsItIs || self.is_second_hand(order.id) {
            return Some(Remainder {
                price: unchanged,
                funds: share,
            });
        }
        let mut price = if whole.off.is_empty() {
            unchanged.clone()
        } else {
            self.reprice(order, whole, stays)?
        };
        if !self.has(Feature::Reversals) {
            return Some(Remainder {
                funds: price.total,
                price,
            });
        }
        for (paid, was) in price.tickets.iter_mut().zip(&unchanged.tickets) {
            paid.marks = was.marks;
        }
        if !whole.off.is_empty() {
            list.add_up(&mut price, order.channel);
        }
        let paid = funds.saturating_add(self.goodwill(order.id));
        let mut needed = part_of(price.total, funds, paid);
        // A ticket that had no part in a lost discount does not pay for it.
        if price.tickets == unchanged.tickets
            && (1..=price.count_underpaid()).contains(&whole.count_underpaid())
        {
            needed = needed.min(share);
        } else {
            for (now, was) in price.tickets.iter_mut().zip(&unchanged.tickets) {
                now.marks.is_underpaid =
                    price.total > paid && (was.marks.is_underpaid || now.price > was.price);
            }
        }
        Some(Remainder {
            price,
            funds: needed,
        })
    }

    fn reprice(&self, order: &Order, whole: &Price, stays: &[Option<u16>]) -> Option<Price> {
        if whole.origin > 0
            || self.has(Feature::ExchangesKeepTerms)
                && self.has_money_history(order.id)
                && self.covered(order.id) > 0
        {
            return self.shared_rest(order.id, stays, order.channel);
        }
        let buyer = self.seating.buyer(order.partner, order.buyer);
        self.orders
            .prices()?
            .rest(whole, (order.channel, buyer), stays, &self.add_ons())
    }

    /// Returns the funds that an order does not need for the `rest` of its tickets, and their shares.
    pub(super) fn worth_beyond(
        &self,
        order: OrderId,
        rest: Option<&Remainder>,
        sections: &[u16],
    ) -> (i64, Shares) {
        let funds = Fund::total(&self.funds(order));
        let mut stays = rest.map_or(0, |rest| rest.funds).min(funds);
        let rest = rest.map(|rest| &rest.price);
        if !self.has(Feature::Reversals) {
            let shares = self.shares_beyond_at_level_2(order, rest, sections);
            return (funds.saturating_sub(stays), shares);
        }
        if self.chargeable(order, funds) == funds {
            stays = self.chargeable(order, stays);
        }
        // The platform does not fund the discount of a ticket that has left, even if some of its price is kept.
        let shares = |price: Option<&Price>, funds, sections: &[u16]| {
            let price = price.map(|price| Price {
                off: Vec::new(),
                ..price.clone()
            });
            price
                .and_then(|price| self.net_shares(order, &price, funds, sections))
                .unwrap_or_default()
        };
        let price = self.listed_price_of_order(order).map(|priced| priced.price);
        let all = shares(price.as_deref(), funds, &self.sections_of(order));
        (
            funds.saturating_sub(stays),
            all.less(&shares(rest, stays, sections)),
        )
    }
}
