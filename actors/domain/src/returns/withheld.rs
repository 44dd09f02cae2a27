//! Withholds money from a refund for discounts that are no longer earned, and releases it later.
//!
//! The amounts are recorded in an order's `Lineage`. The orders that descend from one purchase through exchanges and
//! resales keep the purchase's refund terms and share its discounts.
//!
//! After a return, the remaining tickets may no longer qualify for a discount, such as a group rate. This *unearned*
//! discount is first removed from the returning order's remaining tickets. The rest is *withheld* from its refund, and
//! is repaid when the other orders' tickets are returned too. A discount that tickets kept for another reason, such as
//! a refund by staff, is never charged.

use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, OrderId};
use onsale_core::price::{Price, PriceWithSections, UnearnedDiscounts, sum};
use onsale_core::ticket::Ticket;

use crate::orders::Lineage;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, ReversalReason};
use crate::sale::parts::{OrderBook, OrderEditor, OrderTerms};

impl Sale {
    /// Adds the money that this refund releases. A goodwill refund or a dispute may have used up some of it.
    pub(crate) fn with_released(&self, mut removal: Removal) -> Removal {
        let own = removal.order.id;
        for (order, amount) in self.order_terms().releasable(own, Some(&removal)) {
            let mut kept_funds = self.money_of(order).kept;
            kept_funds.retain(|fund| !self.order_book().has_lost_dispute(fund.source));
            let refund = amount.min(Fund::total(&kept_funds));
            if order == own {
                (removal.released, removal.released_refund) = (amount, refund);
            } else if !self.order_book().is_second_hand(own) {
                removal.related_refund = removal.related_refund.saturating_add(refund);
            }
        }
        removal
    }

    /// Refunds the purchase's money that has become `releasable`, and posts it to the ledger.
    pub(crate) fn release_withheld(&mut self, order: OrderId) {
        for (order, amount) in self.order_terms().releasable(order, None) {
            self.edit_orders().release(order, amount);
            self.refund_retained(order, amount, ReversalReason::Imposed);
        }
    }
}

impl OrderEditor<'_> {
    pub(crate) fn change_lineage(&mut self, order: OrderId, change: impl FnOnce(&mut Lineage)) {
        self.change_after_sale_record(order, |record| change(record.lineage.get_or_insert_default()));
    }

    pub(crate) fn record_withheld(&mut self, removal: &Removal) {
        let order = removal.order.id;
        if removal.withheld > 0 {
            self.change_lineage(order, |it| it.withheld = it.withheld.saturating_add(removal.withheld));
        }
        if let Some((origin, uncovered)) = self.order_book().origin(order).zip(removal.uncovered) {
            self.change_lineage(origin, |it| it.uncovered = uncovered);
        }
        self.release(order, removal.released);
    }

    /// Records the part of the old tickets' price that an exchange or resale *retains*, that is, does not refund.
    pub(crate) fn record_retained(&mut self, old: &Removal) {
        let amount = old.retained().saturating_sub(old.withheld);
        if Feature::Reversals.is_active_at(self.level) && amount > 0 {
            self.change_lineage(old.order.id, |it| it.retained = it.retained.saturating_add(amount));
        }
    }

    /// Takes from the withheld money first, and then from the retained money.
    fn release(&mut self, order: OrderId, amount: i64) {
        if amount > 0 {
            self.change_lineage(order, |lineage| {
                let beyond = amount.saturating_sub(lineage.withheld).max(0);
                lineage.withheld = lineage.withheld.saturating_sub(amount).max(0);
                lineage.retained = lineage.retained.saturating_sub(beyond);
            });
        }
    }
}

impl<'a> OrderBook<'a> {
    /// If a ticket was moved to a later time slot, returns how long before its old slot that happened.
    pub(crate) fn notice_ms(self, ticket: &Ticket) -> Option<u64> {
        let notices = &self.lineage(ticket.order)?.notices_ms;
        let index = notices.binary_search_by_key(&ticket.number.place, |(place, _)| *place).ok()?;
        notices.get(index).map(|(_, notice_ms)| *notice_ms)
    }

    /// Returns the order that first got the discounts that this one shares.
    fn origin(self, order: OrderId) -> Option<OrderId> {
        // `Price::origin` is that order's number plus 1, or 0 if the discounts are not shared.
        self.orders.nth(self.orders.price_of(order)?.origin.checked_sub(1)?)
    }

    /// Returns the orders that share this order's discounts, including itself, or nothing if they are not shared.
    fn related_orders(self, order: OrderId) -> Vec<(OrderId, &'a Price)> {
        let price = |order| Some(&**self.orders.price_of(order)?);
        let Some(own) = price(order).filter(|price| price.origin > 0) else {
            return Vec::new();
        };
        let first = self.first_order(order);
        let later = self.lineage(first).into_iter().flat_map(|it| &it.relatives);
        let all = [first].into_iter().chain(later.copied());
        all.filter_map(|order| Some((order, price(order)?))).filter(|(_, price)| price.origin == own.origin).collect()
    }

    fn shared_tickets(self, order: OrderId, except: Option<OrderId>) -> PriceWithSections {
        let mut all = PriceWithSections::default();
        for (other, price) in self.related_orders(order) {
            if self.is_paid(other) && Some(other) != except {
                all.join(price, &self.sections_of(other));
                // Count a ticket that was resold for less at its original price. A resale is an order of one
                // ticket, so the markdown belongs to the ticket that `join` has just appended.
                if let Some((paid, lineage)) = all.price.tickets.last_mut().zip(self.lineage(other)) {
                    paid.price = paid.price.saturating_add(lineage.markdown);
                }
            }
        }
        all
    }

    /// Includes the tickets of related orders.
    pub(crate) fn remaining_tickets(self, removal: &Removal) -> PriceWithSections {
        let mut all = self.shared_tickets(removal.order.id, Some(removal.order.id));
        if let Some(rest) = &removal.remaining_price {
            let sections = removal.remaining.iter().map(|it| self.bought_place(it).section);
            all.join(rest, &Vec::from_iter(sections));
        }
        all
    }

    pub(crate) fn withheld(self, order: OrderId) -> i64 {
        self.lineage(order).map_or(0, |lineage| lineage.withheld)
    }

    fn total_withheld(self, order: OrderId) -> i64 {
        sum(self.related_orders(order).into_iter().map(|(order, _)| self.withheld(order)))
    }

    /// Returns the unearned discount that earlier returns could not withhold.
    pub(crate) fn uncovered_discount(self, order: OrderId) -> i64 {
        let lineage = self.origin(order).and_then(|origin| self.lineage(origin));
        lineage.map_or(0, |lineage| lineage.uncovered)
    }

    /// Withholds as much of a `lost` discount as possible. The rest and `deferred` are left to later returns as
    /// *uncovered*. If 30 are lost and the refund is 20, all 20 are withheld and 10 are uncovered.
    ///
    /// `deferred` is the earlier `uncovered_discount`, if `lost` leaves it out. An exchange passes it, because it charges
    /// only the discount that it loses itself.
    pub(crate) fn withhold(self, removal: &mut Removal, lost: i64, deferred: i64) {
        let order = removal.order.id;
        if !self.is_second_hand(order) {
            removal.withheld = self.pricing().round_down_to_step(order, lost.min(removal.ticket_refund));
        }
        removal.ticket_refund = removal.ticket_refund.saturating_sub(removal.withheld);
        let shortfall = lost.saturating_sub(removal.withheld);
        removal.uncovered = Some(shortfall.saturating_add(deferred));
    }
}

impl OrderTerms<'_> {
    /// Returns the discounts that `tickets` have but no longer qualify for.
    pub(crate) fn unearned_discounts(self, order: OrderId, tickets: PriceWithSections) -> UnearnedDiscounts {
        let priced = self.book.pricing().listed_price_of_order(order).filter(|_| !tickets.price.discounts.is_empty());
        priced.map(|priced| priced.price_list.list.unearned(tickets, &self.catalogue().add_ons())).unwrap_or_default()
    }

    pub(crate) fn unearned_now(self, order: OrderId) -> i64 {
        let mut all = self.book.shared_tickets(order, None);
        // If the order shares no discounts (origin 0), `all` is still empty, and only its own tickets count.
        let own = self.book.pricing().listed_price_of_order(order);
        if let Some(own) = own.filter(|own| own.price.origin == 0) {
            all.join(&own.price, &self.book.sections_of(order));
        }
        self.unearned_discounts(order, all).gross()
    }

    /// Returns the part of the unearned discount that a return is not charged, because it was already paid or waived.
    ///
    /// This is not simply the complement of `uncovered_discount`: it is at least the money that is still withheld,
    /// which can exceed the discount that is unearned now.
    pub(crate) fn covered_discount(self, order: OrderId) -> i64 {
        // If 30 are unearned and earlier returns failed to collect 10 of them, 20 are settled.
        let settled = self.unearned_now(order).saturating_sub(self.book.uncovered_discount(order));
        // Withheld money counts as paid until it is released, so it must not be charged again.
        settled.max(self.book.total_withheld(order))
    }

    /// Prices the remaining tickets of an order with shared discounts. See `List::price_rest` for `remaining_sections`.
    pub(crate) fn price_shared_remainder(
        self,
        order: OrderId,
        remaining_sections: &[Option<u16>],
        channel: ChannelId,
    ) -> Option<Price> {
        let priced = self.book.pricing().listed_price_of_order(order)?;
        let list = &priced.price_list.list;
        let mut rest = list.price_subset(&priced.price, remaining_sections, channel);
        // Judge the discounts over all related tickets, and take what is newly unearned from this order's tickets.
        let mut all = self.book.shared_tickets(order, Some(order));
        let sections = Vec::from_iter(remaining_sections.iter().flatten().copied());
        all.join(&rest, &sections);
        let unearned = self.unearned_discounts(order, all);
        let mut chargeable = unearned.minus(self.covered_discount(order));
        chargeable.take_from(&mut rest, list, channel);
        Some(rest)
    }

    /// Withholds from a refund the discount that other orders no longer earn.
    pub(crate) fn withhold_unearned(self, removal: &mut Removal) {
        let order = removal.order.id;
        if self.book.origin(order).is_some() {
            let unearned = self.unearned_discounts(order, self.book.remaining_tickets(removal));
            let lost = unearned.minus(self.covered_discount(order)).gross();
            // `lost` already includes what earlier returns left uncovered, so nothing is deferred.
            self.book.withhold(removal, lost, 0);
        }
    }

    /// Returns, for each order, the withheld money that becomes refundable after `removal`. For a cancelled event it
    /// adds the retained money and covers only `order`, because the cancellation visits every order.
    fn releasable(self, order: OrderId, removal: Option<&Removal>) -> Vec<(OrderId, i64)> {
        if self.calendar.header.is_event_cancelled() {
            let refundable = self.book.lineage(order).map(|it| it.withheld.saturating_add(it.retained));
            return Vec::from_iter(refundable.map(|amount| (order, amount)));
        }
        let withheld = self.book.total_withheld(order);
        if withheld == 0 {
            return Vec::new();
        }
        let needed = match removal {
            Some(removal) => self.unearned_discounts(order, self.book.remaining_tickets(removal)).gross(),
            None => self.unearned_now(order),
        };
        // Release what was withheld beyond the discount that is still unearned, starting with this order.
        let mut excess = self.book.pricing().round_down_to_step(order, withheld.saturating_sub(needed).max(0));
        let mut all = self.book.related_orders(order);
        all.sort_by_key(|(other, _)| *other != order);
        Vec::from_iter(all.into_iter().filter_map(|(order, _)| {
            let amount = excess.min(self.book.withheld(order));
            excess = excess.saturating_sub(amount);
            (amount > 0).then_some((order, amount))
        }))
    }
}
