//! Reads the office: policy, books, cases, news, and what a leader has to do about them.

use std::sync::Arc;

use crate::books::Books;
use crate::ids::OrderId;
use crate::office::{Case, Desk, Fate, LeaseStage, News, Position, Tally, Unusual};
use crate::policy::Policy;
use crate::sale::Sale;
use crate::till::{Payment, Payments};
use crate::vault::Kept;

/// A cancelled event takes no further orders back while so many wait for their provider.
const OWING_MAX: u32 = 4_000;

/// The figures of the office that nodes publish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OfficeCounts {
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
        self.office.policy()
    }

    pub fn desk(&self) -> &Desk {
        &self.office.desk
    }

    pub fn books(&self) -> &Books {
        &self.office.books
    }

    pub fn case(&self, order: OrderId) -> Option<&Case> {
        self.office.cases.get(order.0)
    }

    /// Returns the order with this number, counted from 0.
    pub fn nth_order(&self, number: u32) -> Option<OrderId> {
        self.till.nth(number)
    }

    /// Returns the number of orders, cancelled ones included.
    pub fn orders_placed(&self) -> u32 {
        self.till.len() as u32
    }

    pub fn trials(&self) -> u32 {
        self.till.feed().trials()
    }

    pub fn voucher(&self, key: u128) -> Option<i64> {
        self.office.vouchers.get(key).copied()
    }

    pub fn news(&self, number: u32) -> Option<News> {
        self.office.news.get(number as usize).copied()
    }

    pub fn news_len(&self) -> u32 {
        self.office.news.len() as u32
    }

    /// Returns `None` if the reminder was erased.
    pub fn reminder(&self, number: u32) -> Option<&Kept> {
        let (_, envelope) = self.office.reminders.nth(number)?;
        self.vault.get(*envelope)
    }

    pub fn unusual(&self, number: u32) -> Option<Unusual> {
        self.office.unusual.get(number as usize).copied()
    }

    pub(crate) fn all_payments(&self) -> impl Iterator<Item = &Payment> {
        self.till.payments().into_iter().flat_map(Payments::all)
    }

    /// Returns the destinations that have news to go through.
    pub fn post_due(&self) -> impl Iterator<Item = &Position> {
        self.desk()
            .positions
            .iter()
            .filter(|position| position.next < self.news_len())
    }

    /// Returns the number of orders that the event's fate has not reached yet.
    pub fn unswept(&self) -> u32 {
        let concerned = match self.desk().fate {
            Fate::AsPlanned => 0,
            Fate::Postponed { orders, .. } => orders,
            Fate::Cancelled => self.orders_placed(),
        };
        concerned.saturating_sub(self.desk().swept)
    }

    pub(crate) fn has_reminders_at(&self, now_ms: u64) -> bool {
        (self.desk().reminded as usize) < self.office.reminders.len()
            && (1..=now_ms).contains(&self.policy().remind_at_ms)
            && self.desk().fate != Fate::Cancelled
    }

    /// Returns whether `SweepOrders` should be proposed now.
    pub fn is_sweep_due(&self, now_ms: u64) -> bool {
        self.has_reminders_at(now_ms)
            || (self.unswept() > 0 || self.gathering_due(now_ms).is_some())
                && self.payment_counts().owing < OWING_MAX
    }

    /// Returns whether there is post to deliver or a sweep to make, now or later.
    #[inline]
    pub fn has_errands(&self) -> bool {
        self.is_served
            && (self.unswept() > 0
                || self.has_reminders_at(u64::MAX)
                || self.gathering_due(u64::MAX).is_some()
                || self.post_due().next().is_some())
    }

    pub fn office_counts(&self, now_ms: u64) -> OfficeCounts {
        let desk = self.desk();
        let leases = desk
            .leases
            .iter()
            .filter_map(|order| self.case(*order)?.lease.as_ref());
        let overdue =
            leases.filter(|lease| lease.stage == LeaseStage::Open && lease.until_ms < now_ms);
        let waiting = self
            .post_due()
            .filter_map(|position| self.news(position.next));
        OfficeCounts {
            tally: desk.tally,
            imbalance: self.books().imbalance(),
            unusual: (self.office.unusual.len() as u32).saturating_sub(desk.reviewed),
            overdue_leases: overdue.count() as u32,
            set_aside: desk
                .positions
                .iter()
                .map(|position| position.set_aside.len() as u32)
                .sum(),
            post_behind_ms: waiting
                .map(|news| now_ms.saturating_sub(news.at_ms))
                .max()
                .unwrap_or(0),
        }
    }
}
