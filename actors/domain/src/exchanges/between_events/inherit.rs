//! Carries the facts of a purchase from the old order of an exchange to the new one.

use std::sync::Arc;

use onsale_core::ids::{BuyerId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::{Basis, Exchange, ExchangeWork, SUBJECT};
use crate::event::policy::{Policy, Referral, ReturnPolicy};
use crate::orders::purchase::SourceKind;
use crate::orders::till::Method;
use crate::protocol::Finding;
use crate::protocol::orphans::Link;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::parts::OrderBook;

/// Ancestors matter only if a loss of data spans all the exchanges since.
const ANCESTORS_MAX: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inheritance {
    /// The order of the checkout.
    pub purchase: Link,
    /// The orders from which the old one descends, nearest first.
    pub ancestors: Vec<Link>,
    pub seller: PartnerId,
    pub buyer: BuyerId,
    pub basis: Basis,
    /// The credit, by source.
    pub credits: Vec<(SourceKind, i64)>,
    pub method: Option<Method>,
    pub returns: Option<ReturnPolicy>,
    /// The earliest start of the old tickets.
    pub starts_ms: u64,
    /// The shortest notice that they have from earlier exchanges. See `Lineage::notices_ms`.
    pub notice_ms: Option<u64>,
    pub referral: String,
    pub email_changes: u32,
    pub is_imported: bool,
    /// See `AfterSaleRecord::taken_elsewhere`.
    pub taken_elsewhere: i64,
    /// The commission of the purchase's referral link.
    pub link_terms: Option<Referral>,
}

stored!(Inheritance: purchase ancestors seller buyer basis credits method returns starts_ms notice_ms referral
    email_changes is_imported taken_elsewhere link_terms);

impl Sale {
    /// Collects, in the old event, what the new order inherits from the `old` tickets.
    pub(crate) fn inheritance(&self, exchange: &Exchange, old: &Removal, at_ms: u64) -> Result<Inheritance, Rejection> {
        let (order, tickets) = (old.order.id, || old.tickets.iter());
        let mut returns = self.return_policy(order).returns.clone();
        // Without tiers, refunds end with the event. Moving tickets after that must not revive them.
        if tickets().filter_map(|it| self.ticket_ends_ms(it)).any(|end_ms| end_ms <= at_ms) {
            returns = Some(ReturnPolicy::default());
        }
        let first @ (_, first_order) = (exchange.old_event, self.order_book().first_order(order));
        let starts_ms = tickets().map(|it| self.ticket_starts_ms(it)).min();
        let referral = self.after_sale_record(order).map(|it| it.referral.clone());
        let earlier =
            self.purchase(first_order).into_iter().flat_map(|it| it.parent.iter().chain(&it.earlier).copied());
        let ancestors = (first_order != order).then_some(first).into_iter().chain(earlier);
        Ok(Inheritance {
            purchase: self.purchase_id(order).unwrap_or(first),
            ancestors: ancestors.take(ANCESTORS_MAX).collect(),
            seller: old.order.partner,
            buyer: old.order.buyer,
            basis: self.exchange_basis(order, &exchange.trade_in.places)?,
            credits: self.order_book().credits(old, exchange.trade_in.credit),
            method: self.counter_method(order),
            returns,
            starts_ms: starts_ms.unwrap_or(0),
            notice_ms: tickets().filter_map(|it| self.order_book().notice_ms(it)).min(),
            referral: referral.unwrap_or_default(),
            email_changes: self.after_sale_record(order).map_or(0, |it| it.email_changes),
            is_imported: self.is_imported(order),
            taken_elsewhere: self.order_book().collected_by_other_counters(order),
            link_terms: self.link_terms(order),
        })
    }

    /// Returns the new orders that were redone without their contacts, each with its partner and its old order.
    pub fn exchanges_without_contact(&self) -> Vec<(OrderId, PartnerId, Link)> {
        let found = self.protocol().discrepancies.iter();
        let redone = found.filter(|it| it.finding == Finding::Redone && it.subject == SUBJECT);
        Vec::from_iter(redone.filter_map(|found| {
            let &(_, order) = found.orders.last()?;
            let (old, _) = self.exchanged_from(order)?;
            // An erased contact leaves its number behind, so it does not come back.
            let is_missing = self.is_paid(order) && self.after_sale_record(order)?.contact.is_none();
            is_missing.then_some((order, self.orders.get(order)?.partner, old))
        }))
    }

    /// Records the inherited terms of a new order, before it is posted.
    pub(super) fn inherit(&mut self, order: OrderId, work: &ExchangeWork) {
        let old = &work.inheritance;
        let purchase = self.purchase_mut(order);
        (purchase.id, purchase.method) = (Some(old.purchase), old.method);
        purchase.earlier.clone_from(&old.ancestors);
        purchase.terms = Some(Arc::new(Policy { returns: old.returns.clone(), ..Policy::default() }));
        // A refund tier that had ended for the old date stays closed on a later one.
        let left_ms = old.starts_ms.saturating_sub(work.at_ms);
        let tickets = self.tickets(order).unwrap_or_default();
        let notices_ms = Vec::from_iter(tickets.iter().filter_map(|ticket| {
            let delayed = (old.starts_ms < self.ticket_starts_ms(ticket)).then_some(left_ms);
            Some((ticket.number.place, delayed.into_iter().chain(old.notice_ms).min()?))
        }));
        self.edit_orders().change_lineage(order, |it| it.notices_ms = notices_ms);
        if let Some(terms) = &old.link_terms {
            self.keep_link_terms(order, terms);
        }
        self.change_after_sale_record(order, |record| {
            record.referral.clone_from(&old.referral);
            record.email_changes = old.email_changes;
            record.imported = old.is_imported.then(Box::default);
            record.taken_elsewhere = old.taken_elsewhere;
        });
    }
}

impl OrderBook<'_> {
    pub(super) fn credits(self, old: &Removal, credit: i64) -> Vec<(SourceKind, i64)> {
        Vec::from_iter(self.credited_funds(old, credit).into_iter().map(|it| (self.source_kind(it.source), it.amount)))
    }
}
