//! Treats the orders that exchanges and resales make of one purchase as that purchase, from log level 3 on.
//!
//! They keep its refund terms and share its discounts. A return costs the discount that their remaining tickets no longer
//! earn together. That comes off the returning order's own tickets first. The rest is withheld from its refund, and is
//! repaid when the other orders' tickets go back too.

use crate::after_sale::{EventStatus, Lineage, ReversalReason};
use crate::ids::{ChannelId, OrderId};
use crate::price::{Located, Price, Unearned, sum};
use crate::sale::{Leaving, Sale};

impl Sale {
    pub(crate) fn lineage(&self, order: OrderId) -> Option<&Lineage> {
        self.case(order)?.lineage.as_deref()
    }

    pub(crate) fn change_lineage(&mut self, order: OrderId, change: impl FnOnce(&mut Lineage)) {
        self.change_case(order, |case| change(case.lineage.get_or_insert_default()));
    }

    /// Returns the purchase from which an order descends, or the order itself.
    pub(crate) fn first_order(&self, order: OrderId) -> OrderId {
        self.lineage(order)
            .and_then(|lineage| lineage.first)
            .unwrap_or(order)
    }

    /// Returns the number of the order whose policy sets the refund terms.
    pub(crate) fn terms_number(&self, order: OrderId) -> u32 {
        let bill = self
            .orders
            .bill(self.first_order(order))
            .or(self.orders.bill(order));
        bill.map_or(u32::MAX, |bill| bill.sold.count())
    }

    /// Returns the orders that share this one's discounts, itself included; none if it shares nothing.
    fn sharing(&self, order: OrderId) -> Vec<(OrderId, &Price)> {
        let price = |order| Some(&**self.orders.prices()?.of_order(order)?);
        let Some(own) = price(order).filter(|price| price.origin > 0) else {
            return Vec::new();
        };
        let first = self.first_order(order);
        let later = self
            .lineage(first)
            .into_iter()
            .flat_map(|lineage| &lineage.relatives);
        let all = [first].into_iter().chain(later.copied());
        all.filter_map(|order| {
            Some((
                order,
                price(order).filter(|price| price.origin == own.origin)?,
            ))
        })
        .collect()
    }

    /// Joins the valid tickets of those orders, with or without this one's.
    pub(crate) fn shared_tickets(&self, order: OrderId, with_own: bool) -> Located {
        let mut all = Located::default();
        for (other, price) in self.sharing(order) {
            if self.is_paid(other) && (with_own || other != order) {
                all.join(price, &self.sections_of(other));
                if let Some((paid, lineage)) = all.price.tickets.last_mut().zip(self.lineage(other))
                {
                    paid.price = paid.price.saturating_add(lineage.markdown);
                }
            }
        }
        all
    }

    /// Joins the tickets that remain after some have left.
    pub(crate) fn remaining_tickets(&self, leaving: &Leaving) -> Located {
        let mut all = self.shared_tickets(leaving.order.id, false);
        if let Some(rest) = &leaving.rest {
            let sections = leaving.staying.iter().map(|ticket| ticket.place.section);
            all.join(rest, &Vec::from_iter(sections));
        }
        all
    }

    pub(crate) fn unearned(&self, order: OrderId, tickets: Located) -> Unearned {
        let priced = self
            .listed_price_of_order(order)
            .filter(|_| !tickets.price.off.is_empty());
        priced
            .map(|priced| priced.by.list.unearned(tickets, &self.add_ons()))
            .unwrap_or_default()
    }

    pub(crate) fn withheld(&self, order: OrderId) -> i64 {
        self.lineage(order).map_or(0, |lineage| lineage.withheld)
    }

    fn all_withheld(&self, order: OrderId) -> i64 {
        sum(self
            .sharing(order)
            .into_iter()
            .map(|(order, _)| self.withheld(order)))
    }

    /// Prices what stays of an order that shares its discounts. `stays` is that of `List::price_rest`.
    pub(super) fn shared_rest(
        &self,
        order: OrderId,
        stays: &[Option<u16>],
        channel: ChannelId,
    ) -> Option<Price> {
        let priced = self.listed_price_of_order(order)?;
        let mut rest = priced.by.list.price_kept(&priced.price, stays, channel);
        let mut all = self.shared_tickets(order, false);
        all.join(&rest, &Vec::from_iter(stays.iter().flatten().copied()));
        let mut unearned = self.unearned(order, all).less(self.all_withheld(order));
        unearned.take_from(&mut rest, &priced.by.list, channel);
        Some(rest)
    }

    /// Withholds from a refund the discount that other orders no longer earn.
    pub(super) fn withhold_unearned(&self, leaving: &mut Leaving) {
        let order = leaving.order.id;
        if self.sharing(order).len() > 1 {
            let unearned = self.unearned(order, self.remaining_tickets(leaving));
            self.withhold(leaving, &unearned.less(self.all_withheld(order)));
        }
    }

    pub(crate) fn withhold(&self, leaving: &mut Leaving, unearned: &Unearned) {
        leaving.withheld =
            self.chargeable(leaving.order.id, unearned.gross().min(leaving.for_tickets));
        leaving.for_tickets = leaving.for_tickets.saturating_sub(leaving.withheld);
    }

    /// Repays what was withheld for tickets that have now gone back too.
    pub(crate) fn release_withheld(&mut self, order: OrderId) {
        let withheld = self.all_withheld(order);
        if withheld == 0 {
            return;
        }
        let needed = self
            .unearned(order, self.shared_tickets(order, true))
            .gross();
        let mut excess = self.chargeable(order, withheld.saturating_sub(needed));
        let mut orders = Vec::from_iter(self.sharing(order).into_iter().map(|(order, _)| order));
        // The order itself gets exactly the refund that it was quoted.
        orders.retain(|other| *other != order || self.desk().fate == EventStatus::Cancelled);
        for order in orders {
            let amount = excess.min(self.withheld(order));
            if amount > 0 {
                excess = excess.saturating_sub(amount);
                self.change_lineage(order, |lineage| {
                    lineage.withheld = lineage.withheld.saturating_sub(amount)
                });
                self.refund_kept(order, amount, ReversalReason::Imposed);
            }
        }
    }
}
