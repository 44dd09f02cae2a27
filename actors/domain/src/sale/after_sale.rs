//! After-sale state: everything that follows a purchase.
//!
//! Rows are never removed individually from its tables, so their order is the same on every replica and after a
//! restore. An *envelope* is an encrypted record of personal data in the sale's vault.
//!
//! The `level_2_*` indexes serve orders from before log level 3, which recorded less about refunds and invoices.

mod money;
pub(crate) mod queries;
mod record;
mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use money::{OrderMoney, Premium, Reversal, ReversalReason};
use onsale_core::collections::{ChunkedVec, IdTable, RecentCache};
use onsale_core::digest::hash_key;
use onsale_core::ids::OrderId;
use onsale_core::stored;
pub use record::{AfterSaleRecord, Fund, FundSource, Lease, LeaseStage};
pub(crate) use state::AfterSaleImage;
pub use state::AfterSaleState;

use crate::event::policy::Policy;
use crate::event::schedule::{Schedule, Timetable};
use crate::exchanges::Rebooking;
use crate::money::VoucherLabel;
use crate::money::ledger::{CachedShares, Ledger};
use crate::orders::outbox::{Anomaly, FlaggedOrder, OutboxCursor, OutboxEntry, OutboxTopic};
use crate::orders::{Group, ticket_records};

/// The most rows in a table that is not bounded by the event's orders.
pub(crate) const ROWS_MAX: usize = 1 << 20;
/// The longest name, address or reference, in bytes.
pub const TEXT_MAX: usize = 400;

#[derive(Clone, Debug)]
pub(crate) struct AfterSale {
    pub(crate) header: AfterSaleHeader,
    pub(crate) ledger: Ledger,
    pub(crate) share_cache: RecentCache<CachedShares>,
    pub(crate) records: IdTable<AfterSaleRecord>,
    pub(crate) ticket_records: ticket_records::TicketRecords,
    /// The amount left on each voucher.
    pub(crate) vouchers: IdTable<i64>,
    pub(crate) voucher_labels: IdTable<VoucherLabel>,
    /// The orders with a refund that their partner has yet to pay. Derived from the records.
    pub(crate) unpaid: BTreeSet<OrderId>,
    /// The sum of `AfterSaleRecord::overpaid_profit`. Derived from the records.
    pub(crate) overpaid_profit: i64,
    /// The numbers of the postings that amended orders without an `OrderMoney`. Derived from the ledger.
    pub(crate) level_2_postings: BTreeSet<(OrderId, u32)>,
    /// The order number and the index of each entry with `OutboxTopic::is_level_2_invoicing`. Derived from the outbox.
    pub(crate) level_2_invoicing: BTreeSet<(u32, u32)>,
    /// The time of the last invoice or credit note before log level 4. Derived from the outbox.
    pub(crate) last_legacy_invoice_ms: Option<u64>,
    /// The orders that may need an invoice or a credit note after the current command, each with its contact and its
    /// number of reversals from before that command.
    pub(crate) to_invoice: BTreeMap<OrderId, (Option<u32>, usize)>,
    /// A hash of each manually booked money transfer, keyed by the transfer's reference.
    pub(crate) transfers: IdTable<u128>,
    /// The current envelope number of each reminder subscription, keyed by the number of its first envelope.
    pub(crate) reminders: IdTable<u32>,
    /// The number of unfinished payments of each buyer.
    pub(crate) payment_tries: IdTable<u32>,
    pub(crate) unusual: ChunkedVec<FlaggedOrder>,
    pub(crate) outbox: ChunkedVec<OutboxEntry>,
    /// The groups of buyers, by partner and name.
    pub(crate) groups: IdTable<Group>,
    /// The deadline and ID of every order that must join a buying group in time, sorted by deadline.
    pub(crate) group_deadlines: ChunkedVec<(u64, OrderId)>,
    /// Derived from the newest policy.
    pub(crate) timetable: Timetable,
    /// Applies until a policy is set.
    default_policy: Arc<Policy>,
}

/// The part of the after-sale state that stays small.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AfterSaleHeader {
    /// Each policy, with the number of the first order to which it applies.
    pub policies: Vec<(u32, Arc<Policy>)>,
    /// Whether the event takes place as planned, or was postponed or cancelled.
    pub status: EventStatus,
    /// The number of orders that have been notified of, or refunded for, a postponement or cancellation.
    pub swept: u32,
    /// The number of reminders that have been queued.
    pub reminded: u32,
    /// The number of unusual orders that staff have reviewed.
    pub reviewed: u32,
    /// Each notification destination's progress through the outbox.
    pub positions: Vec<OutboxCursor>,
    /// The orders that assign seats to offline box offices.
    pub leases: Vec<OrderId>,
    /// The ends of the settlement periods that are closed, Unix milliseconds.
    pub closed_ms: Vec<u64>,
    pub tally: TicketCounts,
    pub processed_group_deadlines: u32,
    /// `None` until the first `SetSchedule`.
    pub schedule: Option<Schedule>,
    /// The destination while the policy lists none. Empty for events from before log level 3.
    pub default_email: String,
    pub room_options: onsale_core::waiting_room::options::RoomOptions,
    /// The earliest time for the next notifications of the waiting list, Unix milliseconds.
    pub waitlist_next_ms: u64,
    pub imports: crate::administration::import::Imports,
    /// The unfinished exchanges from other events.
    pub rebookings: Vec<Rebooking>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EventStatus {
    #[default]
    AsPlanned,
    /// The first `orders` orders, and those chosen before `at_ms`, are fully refundable until `answer_until_ms`.
    Postponed {
        starts_at_ms: u64,
        answer_until_ms: u64,
        orders: u32,
        at_ms: u64,
    },
    Cancelled,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TicketCounts {
    pub entered: u32,
    pub returned: u32,
    pub exchanged: u32,
    pub resold: u32,
}

stored!(AfterSaleHeader: policies status swept reminded reviewed positions leases closed_ms tally
    processed_group_deadlines;
    added 3: schedule default_email room_options waitlist_next_ms imports rebookings);
stored!(EventStatus: 1 AsPlanned, 2 Postponed { starts_at_ms answer_until_ms orders at_ms }, 3 Cancelled);
stored!(TicketCounts: entered returned exchanged resold);

/// Returns the key of a voucher, however its code is typed. The code itself never enters the log.
pub fn voucher_key(code: &str) -> u128 {
    hash_key(onsale_core::check_in::normalize_name(code))
}

impl AfterSaleHeader {
    /// Returns whether the event's only destination is `default_email`.
    #[inline]
    pub fn uses_default_email(&self) -> bool {
        let newest = self.policies.last();
        !self.default_email.is_empty()
            && newest.is_none_or(|(_, policy)| policy.destinations.is_empty() && !policy.is_silent)
    }

    /// Returns whether the policy lists destinations, which may want every order and posting.
    #[inline]
    pub(crate) fn has_chosen_destinations(&self) -> bool {
        !self.positions.is_empty() && !self.uses_default_email()
    }
}

impl AfterSale {
    /// Returns the newest policy.
    pub(crate) fn policy(&self) -> &Arc<Policy> {
        self.policy_at(u32::MAX)
    }

    /// Returns the policy under which an order was placed.
    pub(crate) fn policy_at(&self, order: u32) -> &Arc<Policy> {
        self.header.policies.iter().rfind(|(first, _)| *first <= order).map_or(&self.default_policy, |(_, it)| it)
    }

    /// Appends an entry to the outbox, if the event has a destination that may want it.
    pub(crate) fn notify(&mut self, level: u32, at_ms: u64, subject: u32, topic: OutboxTopic) {
        // These topics are for integrations such as webhooks, so the default email to buyers never needs them.
        let is_for_systems = matches!(topic, OutboxTopic::Placed | OutboxTopic::PaymentChanged | OutboxTopic::Posting);
        if self.header.has_chosen_destinations() || !is_for_systems && self.header.uses_default_email() {
            if topic.is_level_2_invoicing() {
                self.level_2_invoicing.insert((subject, self.outbox.len() as u32));
            }
            self.outbox.push(OutboxEntry::new(level, at_ms, subject, topic));
        }
    }

    /// Increments a buyer's unfinished payments and returns the count, or 0 if the table is full.
    pub(crate) fn count_payment_try(&mut self, key: u128) -> u32 {
        if self.payment_tries.len() < ROWS_MAX || self.payment_tries.contains(key) {
            self.payment_tries.update(key, |count| *count = count.saturating_add(1));
        }
        self.payment_tries.get(key).copied().unwrap_or(0)
    }

    pub(crate) fn flag_unusual(&mut self, order: OrderId, at_ms: u64, why: Anomaly) {
        let last = self.unusual.last();
        let is_listed = last.is_some_and(|last| (last.order, last.why) == (order, why));
        if self.unusual.len() < ROWS_MAX && !is_listed {
            self.unusual.push(FlaggedOrder { order, at_ms, why });
        }
    }
}
