//! Read access to the after-sale state: the policy, the ledger, per-order records, the outbox of notifications, and the
//! background work that the leader has left to do.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::orders::{Payment, Payments};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::event::policy::Policy;
use crate::money::ledger::Ledger;
use crate::orders::outbox::{FlaggedOrder, OutboxCursor, OutboxEntry, OutboxTopic};
use crate::orders::ticket_records::TicketRecords;
use crate::orders::vault::VaultEntry;
use crate::sale::Sale;
use crate::sale::after_sale::{AfterSaleHeader, AfterSaleRecord, EventStatus, LeaseStage, TicketCounts};
use crate::sale::parts::{OrderBook, StoredValue};

/// Bulk refunds, such as for a cancelled event, pause while this many refunds are pending at payment providers.
const PENDING_REFUNDS_MAX: u32 = 4_000;

/// The after-sale metrics that nodes publish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AfterSaleCounts {
    pub tally: TicketCounts,
    pub imbalance: u64,
    /// Flagged orders that have not been reviewed.
    pub unusual: u32,
    /// Box-office leases that have ended without a final report.
    pub overdue_leases: u32,
    /// Notifications that failed permanently.
    pub set_aside: u32,
    /// The age of the oldest outbox entry that some destination has not processed.
    pub outbox_lag_ms: u64,
}

impl Sale {
    pub fn policy(&self) -> &Arc<Policy> {
        self.after_sale.policy()
    }

    pub fn after_sale_header(&self) -> &AfterSaleHeader {
        &self.after_sale.header
    }

    pub fn ledger(&self) -> &Ledger {
        &self.after_sale.ledger
    }

    pub fn after_sale_record(&self, order: OrderId) -> Option<&AfterSaleRecord> {
        self.order_book().after_sale_record(order)
    }

    pub fn is_imported(&self, order: OrderId) -> bool {
        self.order_book().is_imported(order)
    }

    /// Returns the order with this number, counted from 0.
    pub fn nth_order(&self, number: u32) -> Option<OrderId> {
        self.orders.nth(number)
    }

    /// Returns the number of orders, cancelled ones included.
    pub fn orders_placed(&self) -> u32 {
        self.orders.len() as u32
    }

    pub fn reset_count(&self) -> u32 {
        self.order_book().reset_count()
    }

    pub fn voucher(&self, key: u128) -> Option<i64> {
        self.stored_value().voucher(key)
    }

    /// Returns the policy under which an order was placed.
    pub fn policy_of_order(&self, order: OrderId) -> Option<&Arc<Policy>> {
        let sold = self.orders.get(order)?.sold.index();
        Some(self.after_sale.policy_at(sold))
    }

    pub fn outbox_entry(&self, number: u32) -> Option<OutboxEntry> {
        self.after_sale.outbox.get(number as usize).copied()
    }

    /// Returns the index and content of each outbox entry about the order with this number. The iterator searches a
    /// cheap copy of the outbox, so it does not block the sale.
    pub fn outbox_of(&self, order: u32) -> impl Iterator<Item = (u32, OutboxEntry)> + Send + use<> {
        let outbox = self.after_sale.outbox.clone();
        (0..self.outbox_len()).filter_map(move |index| {
            let entry = *outbox.get(index as usize)?;
            // In the excluded topics, `subject` numbers a posting, a reminder or a visitor rather than an order.
            let is_own = entry.subject == order
                && !matches!(entry.topic, OutboxTopic::Posting | OutboxTopic::Reminder)
                && !entry.topic.is_for_visitor();
            is_own.then_some((index, entry))
        })
    }

    pub fn outbox_len(&self) -> u32 {
        self.after_sale.outbox.len() as u32
    }

    /// Returns `None` if the reminder was erased.
    pub fn reminder(&self, number: u32) -> Option<&VaultEntry> {
        let (_, envelope) = self.after_sale.reminders.nth(number)?;
        self.vault.get(*envelope)
    }

    /// Returns an entry of the list of orders that were flagged for review.
    pub fn flagged_order(&self, number: u32) -> Option<FlaggedOrder> {
        self.after_sale.unusual.get(number as usize).copied()
    }

    pub fn pending_destinations(&self) -> impl Iterator<Item = &OutboxCursor> {
        let cursors = self.after_sale_header().positions.iter();
        cursors.filter(|cursor| cursor.oldest_waiting() < self.outbox_len())
    }

    /// Returns the number of orders that the batch command `SweepOrders` has yet to process after the event's status
    /// became postponed or cancelled.
    pub fn orders_to_sweep(&self) -> u32 {
        let affected = match self.after_sale_header().status {
            EventStatus::AsPlanned => 0,
            EventStatus::Postponed { orders, .. } => orders,
            EventStatus::Cancelled => self.orders_placed(),
        };
        affected.saturating_sub(self.after_sale_header().swept)
    }

    pub(crate) fn has_reminders_at(&self, now_ms: u64) -> bool {
        // `reminded` counts the reminders that have been processed.
        (self.after_sale_header().reminded as usize) < self.after_sale.reminders.len()
            && self.reminder_times().is_some_and(|(at_ms, _)| at_ms <= now_ms)
            && !self.is_event_cancelled()
    }

    pub fn is_sweep_due(&self, now_ms: u64) -> bool {
        // Only the last three jobs make bulk refunds, so only they wait for the providers' backlog to shrink.
        self.has_reminders_at(now_ms)
            || self.has_card_reminders_at(now_ms)
            || self.vault.has_due_card(now_ms)
            || self.order_terms().slow_payment_due(now_ms).is_some()
            || !self.waitlist_round(now_ms).is_empty()
            || (self.orders_to_sweep() > 0
                || self.due_section_refunds().next().is_some()
                || self.due_group_order(now_ms).is_some())
                && self.order_book().pending_refunds() < PENDING_REFUNDS_MAX
    }

    /// Returns whether a notification, the update of a wallet pass or a `SweepOrders` is pending, now or later.
    #[inline]
    pub fn has_background_work(&self) -> bool {
        // Asking what is due at `u64::MAX` finds work that is scheduled for any time.
        self.has_after_sale
            && (self.orders_to_sweep() > 0
                || !self.extensions.plan.to_refund.is_empty()
                || self.has_reminders_at(u64::MAX)
                || self.has_card_reminders_at(u64::MAX)
                || self.vault.has_due_card(u64::MAX)
                || self.order_terms().slow_payment_due(u64::MAX).is_some()
                || self.has_waitlist()
                || self.due_group_order(u64::MAX).is_some()
                || self.pending_destinations().next().is_some())
            || self.has_due_passes()
    }

    pub fn after_sale_counts(&self, now_ms: u64) -> AfterSaleCounts {
        let header = self.after_sale_header();
        let leases = header.leases.iter().filter_map(|order| self.after_sale_record(*order)?.lease.as_ref());
        let overdue = leases.filter(|lease| lease.stage == LeaseStage::Open && lease.until_ms < now_ms);
        let waiting = self.pending_destinations().filter_map(|position| self.outbox_entry(position.oldest_waiting()));
        let ages_ms = waiting.map(|entry| now_ms.saturating_sub(entry.at_ms));
        let failed_counts = header.positions.iter().map(OutboxCursor::failed_count);
        AfterSaleCounts {
            tally: header.tally,
            imbalance: self.ledger().imbalance(),
            unusual: (self.after_sale.unusual.len() as u32).saturating_sub(header.reviewed),
            overdue_leases: overdue.count() as u32,
            set_aside: failed_counts.fold(0, u32::saturating_add),
            outbox_lag_ms: ages_ms.max().unwrap_or(0),
        }
    }

    pub(crate) fn is_event_cancelled(&self) -> bool {
        self.after_sale.header.is_event_cancelled()
    }

    pub(crate) fn is_given_away(&self, ticket: TicketNumber) -> bool {
        self.after_sale.ticket_records.is_given_away(ticket)
    }
}

impl<'a> OrderBook<'a> {
    /// Returns an order's after-sale record, which holds its returns, invoices and contact.
    pub(crate) fn after_sale_record(self, order: OrderId) -> Option<&'a AfterSaleRecord> {
        self.records.get(order.0)
    }

    /// Returns whether an order was imported, or exchanged for one that was.
    pub(crate) fn is_imported(self, order: OrderId) -> bool {
        self.after_sale_record(order).is_some_and(|record| record.imported.is_some())
    }

    /// Returns how many times the sale was reset in test mode.
    pub(crate) fn reset_count(self) -> u32 {
        self.orders.feed().epoch
    }

    pub(crate) fn all_payments(self) -> impl Iterator<Item = &'a Payment> {
        self.orders.payments().into_iter().flat_map(Payments::all)
    }
}

impl StoredValue<'_> {
    pub(crate) fn voucher(self, key: u128) -> Option<i64> {
        self.vouchers.get(key).copied()
    }
}

impl AfterSaleHeader {
    pub(crate) fn is_event_cancelled(&self) -> bool {
        self.status == EventStatus::Cancelled
    }

    pub(crate) fn check_not_cancelled(&self) -> Result<(), Rejection> {
        if self.is_event_cancelled() { Err(Rejection::EventCancelled) } else { Ok(()) }
    }
}

impl TicketRecords {
    /// Returns whether a ticket belongs to the recipient of a gift.
    pub(crate) fn is_given_away(&self, ticket: TicketNumber) -> bool {
        self.get(ticket).is_some_and(|record| record.is_given)
    }
}
