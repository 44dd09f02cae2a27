//! Treats the orders that exchanges and resales make of one purchase as that purchase, from log level 3 on.
//!
//! They keep its refund terms and share its discounts. A return costs the discount that their remaining tickets no longer
//! earn together. That comes off the returning order's own tickets first. The rest is withheld from its refund, and is
//! repaid when the other orders' tickets go back too. A discount that tickets kept for another reason, such as a refund
//! by staff, is never charged.

use crate::after_sale::{EventStatus, Fund, Lineage, ReversalReason};
use crate::features::Feature;
use crate::ids::{ChannelId, OrderId};
use crate::price::{Located, Price, Unearned, sum};
use crate::sale::{Leaving, Sale};
use crate::ticket::Ticket;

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

    pub(crate) fn is_second_hand(&self, order: OrderId) -> bool {
        self.lineage(order)
            .is_some_and(|lineage| lineage.is_second_hand)
    }

    /// See `Lineage::notices_ms`.
    pub(crate) fn notice_ms(&self, ticket: &Ticket) -> Option<u64> {
        let all = &self.lineage(ticket.order)?.notices_ms;
        let at = all.binary_search_by_key(&ticket.number.place, |(place, _)| *place);
        Some(all.get(at.ok()?)?.1)
    }

    /// Returns the order that first got the discounts that this one shares.
    fn origin(&self, order: OrderId) -> Option<OrderId> {
        self.nth_order(self.orders.price_of(order)?.origin.checked_sub(1)?)
    }

    /// Returns the orders that share this one's discounts, itself included; none if it shares nothing.
    fn sharing(&self, order: OrderId) -> Vec<(OrderId, &Price)> {
        let price = |order| Some(&**self.orders.price_of(order)?);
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

    pub(crate) fn uncovered(&self, order: OrderId) -> i64 {
        let lineage = self.origin(order).and_then(|origin| self.lineage(origin));
        lineage.map_or(0, |lineage| lineage.uncovered)
    }

    /// Returns the discount that the valid tickets of an order's purchase have without earning it.
    pub(crate) fn unearned_now(&self, order: OrderId) -> i64 {
        let mut all = self.shared_tickets(order, true);
        if let Some(own) = self
            .listed_price_of_order(order)
            .filter(|own| own.price.origin == 0)
        {
            all.join(&own.price, &self.sections_of(order));
        }
        self.unearned(order, all).gross()
    }

    /// Returns the unearned discount that a return does not cost, because it was paid for or granted.
    pub(super) fn covered(&self, order: OrderId) -> i64 {
        let settled = self
            .unearned_now(order)
            .saturating_sub(self.uncovered(order));
        settled.max(self.all_withheld(order))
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
        let mut unearned = self.unearned(order, all).less(self.covered(order));
        unearned.take_from(&mut rest, &priced.by.list, channel);
        Some(rest)
    }

    /// Withholds from a refund the discount that other orders no longer earn.
    pub(super) fn withhold_unearned(&self, leaving: &mut Leaving) {
        let order = leaving.order.id;
        if self.origin(order).is_some() {
            let unearned = self.unearned(order, self.remaining_tickets(leaving));
            self.withhold(leaving, unearned.less(self.covered(order)).gross(), 0);
        }
    }

    /// Withholds as much of a `lost` discount as possible. The rest and `deferred` are left to later returns.
    pub(crate) fn withhold(&self, leaving: &mut Leaving, lost: i64, deferred: i64) {
        let order = leaving.order.id;
        if !self.is_second_hand(order) {
            leaving.withheld = self.chargeable(order, lost.min(leaving.for_tickets));
        }
        leaving.for_tickets = leaving.for_tickets.saturating_sub(leaving.withheld);
        leaving.uncovered = Some(
            lost.saturating_sub(leaving.withheld)
                .saturating_add(deferred),
        );
    }

    /// Records what leaving tickets change in the lineage.
    pub(super) fn note_withheld(&mut self, leaving: &Leaving) {
        let order = leaving.order.id;
        if leaving.withheld > 0 {
            self.change_lineage(order, |it| {
                it.withheld = it.withheld.saturating_add(leaving.withheld)
            });
        }
        if let Some((origin, uncovered)) = self.origin(order).zip(leaving.uncovered) {
            self.change_lineage(origin, |it| it.uncovered = uncovered);
        }
        self.release(order, leaving.released);
    }

    /// Records what an exchange or a resale keeps of the old tickets' money.
    pub(crate) fn note_retained(&mut self, old: &Leaving) {
        let amount = old.kept().saturating_sub(old.withheld);
        if self.has(Feature::Reversals) && amount > 0 {
            self.change_lineage(old.order.id, |it| {
                it.retained = it.retained.saturating_add(amount)
            });
        }
    }

    /// Returns by order the kept money that is due back once tickets have left. A cancellation visits every order itself.
    fn releasable(&self, order: OrderId, leaving: Option<&Leaving>) -> Vec<(OrderId, i64)> {
        if self.desk().fate == EventStatus::Cancelled {
            let all = self
                .lineage(order)
                .map(|it| it.withheld.saturating_add(it.retained));
            return Vec::from_iter(all.map(|amount| (order, amount)));
        }
        let withheld = self.all_withheld(order);
        if withheld == 0 {
            return Vec::new();
        }
        let needed = match leaving {
            Some(leaving) => self
                .unearned(order, self.remaining_tickets(leaving))
                .gross(),
            None => self.unearned_now(order),
        };
        let mut excess = self.chargeable(order, withheld.saturating_sub(needed).max(0));
        let mut all = self.sharing(order);
        all.sort_by_key(|(other, _)| *other != order);
        Vec::from_iter(all.into_iter().filter_map(|(order, _)| {
            let amount = excess.min(self.withheld(order));
            excess = excess.saturating_sub(amount);
            (amount > 0).then_some((order, amount))
        }))
    }

    /// Adds the kept money that a refund releases. Goodwill or a dispute may have taken some of it already.
    pub(crate) fn with_released(&self, mut leaving: Leaving) -> Leaving {
        let own = leaving.order.id;
        for (order, amount) in self.releasable(own, Some(&leaving)) {
            let mut kept = self.money_of(order).kept;
            kept.retain(|fund| !self.is_lost(fund.source));
            let refund = amount.min(Fund::total(&kept));
            if order == own {
                (leaving.released, leaving.of_kept) = (amount, refund);
            } else if !self.is_second_hand(own) {
                leaving.related_refund = leaving.related_refund.saturating_add(refund);
            }
        }
        leaving
    }

    fn release(&mut self, order: OrderId, amount: i64) {
        if amount > 0 {
            self.change_lineage(order, |lineage| {
                let beyond = amount.saturating_sub(lineage.withheld).max(0);
                lineage.withheld = lineage.withheld.saturating_sub(amount).max(0);
                lineage.retained = lineage.retained.saturating_sub(beyond);
            });
        }
    }

    /// Repays the kept money of an order's purchase that is due back, and posts that.
    pub(crate) fn release_withheld(&mut self, order: OrderId) {
        for (order, amount) in self.releasable(order, None) {
            self.release(order, amount);
            self.refund_kept(order, amount, ReversalReason::Imposed);
        }
    }
}
