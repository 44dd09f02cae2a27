//! `ExpireTexts`: erases the next batch of free texts that are stored outside the vault, because they may name people.
//!
//! An order's texts are its partner's references, its receipts, its group's name and the devices that have its wallet
//! passes. They expire with the period of contacts, or when the event ends if the contact was erased: until then, a
//! partner needs them to serve the tickets. An event's note has the same period. The notes of an organiser's cash
//! sessions are kept as long as its invoices.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Phase;

use super::retention::Retention;
use crate::command::service::{CommandResult, success};
use crate::money::invoicing::archive::KEEP_YEARS;
use crate::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Purpose};
use crate::orders::{GroupMembership, GroupStage};
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleRecord;

/// Covers the rest of the session's year, and the years that follow it.
const TILL_NOTES_KEEP_MS: u64 = (KEEP_YEARS as u64 + 1) * 366 * 86_400_000;

#[derive(Clone, Copy)]
enum TextOwner {
    Event,
    Order(OrderId),
    /// The holds and orders that were never placed.
    Unplaced,
}

/// A text expires `keep_ms` after the later of `at_ms` and the event's end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextTerm {
    pub at_ms: u64,
    pub keep_ms: u64,
}

impl TextTerm {
    /// An `ends_ms` of 0 means that the event has no date. It then keeps the texts that have no time of their own.
    pub fn is_due(self, ends_ms: u64, now_ms: u64) -> bool {
        let from_ms = ends_ms.max(self.at_ms);
        from_ms > 0 && from_ms.saturating_add(self.keep_ms) <= now_ms
    }
}

/// A waiting order needs the name to find its group.
fn has_obsolete_name(membership: &GroupMembership) -> bool {
    membership.stage != GroupStage::Waiting && !membership.group.is_empty()
}

fn has_texts(record: &AfterSaleRecord) -> bool {
    !record.receipts.is_empty() || record.group_membership.as_deref().is_some_and(has_obsolete_name)
}

impl Sale {
    pub(crate) fn expire_texts(&mut self, starts_at_ms: u64) -> CommandResult {
        let now_ms = self.now_ms;
        let overdue = Vec::from_iter(self.overdue_texts(starts_at_ms, now_ms).take(ENVELOPES_PER_COMMAND_MAX));

        self.checks_passed = true;
        for owner in overdue {
            match owner {
                TextOwner::Event => self.note.clear(),
                TextOwner::Order(order) => self.erase_order_texts(order),
                TextOwner::Unplaced => self.erase_unplaced_references(),
            }
        }
        if let Some(organiser) = &mut self.extensions.organiser {
            let tills = Arc::make_mut(&mut Arc::make_mut(organiser).tills);
            tills.erase_notes(now_ms.saturating_sub(TILL_NOTES_KEEP_MS));
        }
        // Erasing nothing still triggers the scrub.
        self.vault.erase(&[]);
        success()
    }

    /// `starts_at_ms` is the event's start in the cluster map.
    pub fn has_overdue_texts(&self, starts_at_ms: u64, now_ms: u64) -> bool {
        match self.organiser() {
            Some(organiser) => organiser.tills.with_notes(now_ms.saturating_sub(TILL_NOTES_KEEP_MS)).next().is_some(),
            None => self.overdue_texts(starts_at_ms, now_ms).next().is_some(),
        }
    }

    /// Returns the terms of all texts, whether or not they are due.
    pub fn text_terms(&self) -> impl Iterator<Item = TextTerm> {
        self.texts(self.retention(0), u64::MAX).map(|(_, term)| term)
    }

    fn overdue_texts(&self, starts_at_ms: u64, now_ms: u64) -> impl Iterator<Item = TextOwner> {
        let retention = self.retention(starts_at_ms);
        let ends_ms = retention.earliest_ms;
        // The leader asks every minute, so the orders are read only if the earliest possible term is due. After any
        // erasure, that term may have no period at all. Without a date, it counts from the first order.
        let first_ms = self.nth_order(0).and_then(|it| self.orders.get(it)).map_or(0, |it| it.placed_at_ms);
        let keep_ms = if self.vault.header().erased > 0 { 0 } else { self.texts_keep_ms() };
        let may_be_due = TextTerm { at_ms: if ends_ms == 0 { first_ms } else { 0 }, keep_ms }.is_due(ends_ms, now_ms);
        let texts = may_be_due.then(|| self.texts(retention, now_ms)).into_iter().flatten();
        texts.filter_map(move |(owner, term)| term.is_due(ends_ms, now_ms).then_some(owner))
    }

    /// Leaves out the orders that are too recent to be due at `now_ms`.
    fn texts<'a>(&'a self, retention: Retention<'a>, now_ms: u64) -> impl Iterator<Item = (TextOwner, TextTerm)> {
        let keep_ms = self.texts_keep_ms();
        let undated =
            [(TextOwner::Event, !self.note.is_empty()), (TextOwner::Unplaced, self.has_unplaced_references())];
        let undated = undated.into_iter().filter(|(_, exists)| *exists);
        let orders = (0..self.orders_placed()).filter_map(move |number| {
            let order = self.nth_order(number)?;
            let record = self.after_sale_record(order);
            let passes = self.extensions.saved_passes.as_ref();
            let has_devices = passes.is_some_and(|it| it.devices(order).next().is_some());
            if !record.is_some_and(has_texts) && self.order_reference(order).is_none() && !has_devices {
                return None;
            }
            let contact = record.and_then(|it| it.contact).filter(|_| self.vault.header().erased > 0);
            let is_erased = contact.is_some_and(|it| self.vault.get(it).is_none());
            let (placed_ms, keep_ms) = (self.orders.get(order)?.placed_at_ms, if is_erased { 0 } else { keep_ms });
            let term = || TextTerm { at_ms: placed_ms.max(retention.order_ends_ms(order)), keep_ms };
            (placed_ms.saturating_add(keep_ms) <= now_ms).then(|| (TextOwner::Order(order), term()))
        });
        // An event without a date is over once its sale is closed.
        let last = self.orders_placed().checked_sub(1).filter(|_| self.phase() == Phase::Closed);
        let last = last.and_then(|it| self.orders.get(self.nth_order(it)?)).map_or(0, |it| it.placed_at_ms);
        let at_ms = retention.latest_ms.max(last);
        undated.map(move |(owner, _)| (owner, TextTerm { at_ms, keep_ms })).chain(orders)
    }

    fn texts_keep_ms(&self) -> u64 {
        self.vault.terms().of(Purpose::Contact).keep_ms()
    }

    fn erase_order_texts(&mut self, order: OrderId) {
        self.erase_order_references(order);
        if let Some(passes) = &mut self.extensions.saved_passes {
            passes.remove_devices(order, None);
        }
        if self.after_sale_record(order).is_some_and(has_texts) {
            self.change_after_sale_record(order, |record| {
                record.receipts.clear();
                record.group_membership.iter_mut().filter(|it| has_obsolete_name(it)).for_each(|it| it.group.clear());
            });
        }
    }
}
