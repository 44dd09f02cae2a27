//! Reads the after-sale state: policy, ledger, cases, outbox, and the leader's pending work on them.

use std::sync::Arc;

use crate::after_sale::{
    AfterSaleHeader, Case, EventStatus, LeaseStage, OutboxEntry, OutboxTopic, Position, Tally,
    Unusual,
};
use crate::ids::OrderId;
use crate::ledger::Ledger;
use crate::orders::{Payment, Payments};
use crate::policy::Policy;
use crate::sale::Sale;
use crate::vault::Kept;

/// A cancelled event takes no further orders back while so many wait for their provider.
const OWING_MAX: u32 = 4_000;

/// The figures of the office that nodes publish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AfterSaleCounts {
    pub tally: Tally,
    pub imbalance: u64,
    /// Unusual orders that nobody has looked at.
    pub unusual: u32,
    /// Leases that have ended without their last report.
    pub overdue_leases: u32,
    pub set_aside: u32,
    /// The age of the oldest news that a destination has not been through.
    pub post_behind_ms: u64,
}

impl Sale {
    pub fn policy(&self) -> &Arc<Policy> {
        self.after_sale.policy()
    }

    pub fn desk(&self) -> &AfterSaleHeader {
        &self.after_sale.desk
    }

    pub fn books(&self) -> &Ledger {
        &self.after_sale.ledger
    }

    pub fn case(&self, order: OrderId) -> Option<&Case> {
        self.after_sale.cases.get(order.0)
    }

    /// Returns whether an order was imported, or exchanged for one that was.
    pub fn is_imported(&self, order: OrderId) -> bool {
        self.case(order).is_some_and(|case| case.imported.is_some())
    }

    /// Returns the order with this number, counted from 0.
    pub fn nth_order(&self, number: u32) -> Option<OrderId> {
        self.orders.nth(number)
    }

    /// Returns the number of orders, cancelled ones included.
    pub fn orders_placed(&self) -> u32 {
        self.orders.len() as u32
    }

    pub fn trials(&self) -> u32 {
        self.orders.feed().trials()
    }

    pub fn voucher(&self, key: u128) -> Option<i64> {
        self.after_sale.vouchers.get(key).copied()
    }

    /// Returns the policy under which an order was placed.
    pub fn policy_of_order(&self, order: OrderId) -> Option<&Arc<Policy>> {
        Some(
            self.after_sale
                .policy_at(self.orders.bill(order)?.sold.count()),
        )
    }

    pub fn news(&self, number: u32) -> Option<OutboxEntry> {
        Some(self.after_sale.outbox.get(number as usize)?.unmarked())
    }

    /// Returns whether an outbox entry was made with `Feature::StableMessageIds`.
    #[doc(hidden)]
    pub fn has_stable_message_id(&self, number: u32) -> bool {
        let entry = self.after_sale.outbox.get(number as usize);
        entry.is_some_and(OutboxEntry::has_stable_id)
    }

    /// Returns the outbox entries about the order with this number, each after its index. The iterator searches a
    /// cheap copy of the outbox, so the sale need not wait for it.
    pub fn outbox_of(&self, order: u32) -> impl Iterator<Item = (u32, OutboxEntry)> + Send + use<> {
        let outbox = self.after_sale.outbox.clone();
        (0..self.news_len()).filter_map(move |index| {
            let entry = outbox.get(index as usize)?.unmarked();
            let is_own = entry.subject == order
                && !matches!(entry.what, OutboxTopic::Posting | OutboxTopic::Reminder)
                && !entry.what.is_for_visitor();
            is_own.then_some((index, entry))
        })
    }

    pub fn news_len(&self) -> u32 {
        self.after_sale.outbox.len() as u32
    }

    /// Returns `None` if the reminder was erased.
    pub fn reminder(&self, number: u32) -> Option<&Kept> {
        let (_, envelope) = self.after_sale.reminders.nth(number)?;
        self.vault.get(*envelope)
    }

    pub fn unusual(&self, number: u32) -> Option<Unusual> {
        self.after_sale.unusual.get(number as usize).copied()
    }

    pub(crate) fn all_payments(&self) -> impl Iterator<Item = &Payment> {
        self.orders.payments().into_iter().flat_map(Payments::all)
    }

    /// Returns the destinations that have news to go through.
    pub fn post_due(&self) -> impl Iterator<Item = &Position> {
        self.desk()
            .positions
            .iter()
            .filter(|position| position.oldest_waiting() < self.news_len())
    }

    /// Returns the number of orders that the event's fate has not reached yet.
    pub fn unswept(&self) -> u32 {
        let concerned = match self.desk().fate {
            EventStatus::AsPlanned => 0,
            EventStatus::Postponed { orders, .. } => orders,
            EventStatus::Cancelled => self.orders_placed(),
        };
        concerned.saturating_sub(self.desk().swept)
    }

    pub(crate) fn has_reminders_at(&self, now_ms: u64) -> bool {
        (self.desk().reminded as usize) < self.after_sale.reminders.len()
            && self
                .reminder_times()
                .is_some_and(|(at_ms, _)| at_ms <= now_ms)
            && self.desk().fate != EventStatus::Cancelled
    }

    /// Returns whether `SweepOrders` should be proposed now.
    pub fn is_sweep_due(&self, now_ms: u64) -> bool {
        self.has_reminders_at(now_ms)
            || self.slow_payment_due(now_ms).is_some()
            || !self.waitlist_round(now_ms).is_empty()
            || (self.unswept() > 0 || self.gathering_due(now_ms).is_some())
                && self.refunds_under_way() < OWING_MAX
    }

    /// Returns whether there is post to deliver or a sweep to make, now or later.
    #[inline]
    pub fn has_errands(&self) -> bool {
        self.is_served
            && (self.unswept() > 0
                || self.has_reminders_at(u64::MAX)
                || self.slow_payment_due(u64::MAX).is_some()
                || self.has_waitlist()
                || self.gathering_due(u64::MAX).is_some()
                || self.post_due().next().is_some())
    }

    pub fn office_counts(&self, now_ms: u64) -> AfterSaleCounts {
        let desk = self.desk();
        let leases = desk
            .leases
            .iter()
            .filter_map(|order| self.case(*order)?.lease.as_ref());
        let overdue =
            leases.filter(|lease| lease.stage == LeaseStage::Open && lease.until_ms < now_ms);
        let waiting = self
            .post_due()
            .filter_map(|position| self.news(position.oldest_waiting()));
        AfterSaleCounts {
            tally: desk.tally,
            imbalance: self.books().imbalance(),
            unusual: (self.after_sale.unusual.len() as u32).saturating_sub(desk.reviewed),
            overdue_leases: overdue.count() as u32,
            set_aside: desk
                .positions
                .iter()
                .map(Position::failed_count)
                .fold(0, u32::saturating_add),
            post_behind_ms: waiting
                .map(|news| now_ms.saturating_sub(news.at_ms))
                .max()
                .unwrap_or(0),
        }
    }
}
