//! Decides who pays the refunds that no payment provider pays: the order's partner, another box-office *counter* that
//! took the money at its till, or a bank account's holder. Partner 0 is the organiser's own counter.

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::price::sum;

use crate::money::Creditor;
use crate::orders::purchase::{Share, SourceKind};
use crate::orders::till::{TillEntry, counter_of};
use crate::sale::Sale;
use crate::sale::after_sale::{FundSource, Reversal};
use crate::sale::parts::OrderBook;

impl Sale {
    /// Returns the counter that pays an order's owed refunds in place of its partner, because it took money for it.
    /// Refunding a ticket does not make a counter the payer, because the partner may have been asked already.
    pub fn refunding_counter(&self, order: OrderId) -> Option<PartnerId> {
        let collector = |order| {
            let last = self.order_book().other_till_entries(order).rfind(|it| it.amount > 0)?;
            Some(counter_of(last.tender.seller))
        };
        let inherited = || {
            (self.order_book().collected_by_other_counters(order) > 0)
                .then(|| collector(self.order_book().first_order(order)).unwrap_or(PartnerId(0)))
        };
        // An order from an exchange inherits the counter of its purchase. A lease has none.
        let own_counter = counter_of(self.orders.get(order)?.partner);
        collector(order).or_else(inherited).filter(|it| *it != own_counter && self.lease(order).is_err())
    }

    /// Returns the refund that a seller's till is offered. It excludes one that another partner is asked to pay.
    pub fn payable_at_till(&self, order: OrderId, seller: PartnerId) -> i64 {
        let own_counter = self.orders.get(order).map(|it| counter_of(it.partner));
        let is_asked_of_another = self.has(Feature::PartnerFeed)
            && own_counter.is_some_and(|it| it != PartnerId(0) && it != counter_of(seller))
            && !self.is_imported(order)
            && self.refunding_counter(order).is_none();
        if is_asked_of_another { 0 } else { self.debt(Creditor::Buyer { order }) }
    }

    /// Returns the total of an order's refunds that its partner pays itself.
    pub fn refunded_by_partner(&self, order: OrderId) -> i64 {
        let flows = self.partner_cash_flows(order).into_iter();
        let refunds = paid_out(flows.map(|(_, amount)| amount));
        let paid_by_counters = paid_out(self.order_book().other_till_entries(order).map(|it| it.amount));
        let owed_by_counter = self.refunding_counter(order).map_or(0, |_| self.debt(Creditor::Buyer { order }));
        refunds.saturating_sub(paid_by_counters).saturating_sub(owed_by_counter).max(0)
    }

    /// Returns the part of a reversal's `by_partner` that another counter pays.
    pub fn refunded_by_counter(&self, order: OrderId, reversal: &Reversal) -> i64 {
        let has_counter = self.refunding_counter(order).is_some();
        // The most that the partner can have paid of a reversal: what no counter paid at once or was left to pay.
        let partner_max = |it: &Reversal| {
            // `Sale::reverse` leaves such a refund owed. It stays the counter's, whichever till pays it later.
            let was_owed =
                !it.reason.is_requested() || it.by_partner <= self.order_book().collected_by_other_counters(order);
            if has_counter && was_owed {
                return 0;
            }
            let entries = self.order_book().other_till_entries(order).filter(|entry| entry.at_ms == it.at_ms);
            it.by_partner.saturating_sub(paid_out(entries.map(|entry| entry.amount))).max(0)
        };
        // A counter takes over only what is still owed, so the partner's total covers the oldest refunds.
        let earlier = self.reversals(order).iter().take_while(|it| *it != reversal);
        let left = self.refunded_by_partner(order).saturating_sub(sum(earlier.map(partner_max)));
        reversal.by_partner.saturating_sub(partner_max(reversal).min(left).max(0))
    }

    pub fn borrowed_transfers(&self) -> impl Iterator<Item = &Share> {
        self.extensions.purchases.shares.values().filter(|it| it.kind == SourceKind::BankTransfer)
    }

    /// Returns whether an order, or the purchase that it descends from, was paid by bank transfer to any event.
    pub fn is_paid_by_transfer(&self, order: OrderId) -> bool {
        let first = self.order_book().first_order(order);
        let is_transfer = |source| self.source_kind(source) == SourceKind::BankTransfer;
        [order, first].into_iter().any(|order| is_transfer(FundSource::Payment { order }))
            || self.purchase(first).is_some_and(|it| it.has_borrowed_transfer)
    }
}

impl<'a> OrderBook<'a> {
    /// Returns an order's entries in the tills of others than its partner.
    fn other_till_entries(self, order: OrderId) -> impl DoubleEndedIterator<Item = &'a TillEntry> {
        let own_counter = self.orders.get(order).map(|it| counter_of(it.partner));
        self.till_entries(order).filter(move |it| Some(counter_of(it.tender.seller)) != own_counter)
    }
}

/// Adds up the negative amounts, as a positive number.
fn paid_out(amounts: impl Iterator<Item = i64>) -> i64 {
    sum(amounts.map(|amount| amount.min(0))).saturating_neg()
}
