//! The history of the simulated clients: their requests, and the responses that they received.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use onsale_map::NodeId;
use onsale_tools::audit::OrderView;
use onsale_tools::load::Run;

use super::queue_history::QueueHistory;
use crate::sim::coverage;
use crate::sim::verdict::tickets::TicketHistory;

/// A write that a buyer wants to make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Intent {
    Place {
        lines: Vec<Line>,
        ttl_s: u32,
        /// The buyer's admission, if the sale has a waiting room.
        admitted: Option<Admitted>,
        /// Set if the sale has prices.
        basket: Option<Basket>,
    },
    Extend,
    Release,
    Confirm {
        order: u128,
    },
    Cancel {
        order: u128,
    },
}

impl Intent {
    pub fn name(&self) -> &'static str {
        match self {
            Intent::Place { .. } => "place",
            Intent::Extend => "extend",
            Intent::Release => "release",
            Intent::Confirm { .. } => "confirm",
            Intent::Cancel { .. } => "cancel",
        }
    }
}

/// The ticket types and promo code of a single-line hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Basket {
    pub adults: u32,
    pub children: u32,
    pub code: Option<&'static str>,
}

/// A visitor with a pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    pub visitor: u128,
    pub pass: String,
}

/// One item of a hold request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    /// This many best-available seats.
    Best(u32),
    /// The seat with this number.
    Seat(u32),
    /// This many standing places.
    Standing(u32),
    /// Tickets of any standing section: a day, a pass or a time slot.
    Places { section: u32, quantity: u32 },
    /// The best seats that are free in all these legs.
    Trip { legs: Range<u32>, quantity: u32 },
}

/// One write with one idempotency key, across all its attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallRecord {
    pub sale: u64,
    pub key: u128,
    pub hold: u128,
    pub intent: Intent,
    /// The simulated times of the first attempt and of the final outcome.
    pub sent_ms: u64,
    pub done_ms: u64,
    pub outcome: Outcome,
}

/// The outcome of a write after all its attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Done(Receipt),
    Rejected(String),
    /// No attempt had any effect.
    Failed(String),
    /// The write may have taken effect, or may still do so.
    Unknown,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Receipt {
    pub seats: Vec<Run>,
    pub deadline_ms: u64,
    pub revision: u64,
    pub log_index: u64,
    /// The price in cents. `None` if it was not requested, or the node could not provide it.
    pub total: Option<i64>,
}

impl Receipt {
    /// Returns whether both receipts describe the same execution.
    pub(crate) fn same_as(&self, other: &Receipt) -> bool {
        let Receipt { seats, deadline_ms, revision, log_index: _, total } = self;
        let mut totals = total.iter().zip(&other.total);
        (seats, deadline_ms, revision) == (&other.seats, &other.deadline_ms, &other.revision)
            && totals.all(|(one, other)| one == other)
    }
}

/// The two sections of an ordinary venue.
pub(crate) const SEATED: u16 = 0;
pub(crate) const STANDING: u16 = 1;

/// The result of a linearizable read of a sale's seats.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeatsView {
    pub revision: u64,
    pub held: u32,
    /// The section and the number of each sold seat.
    pub sold_seats: BTreeSet<(u32, u32)>,
    /// The sold places of every standing section.
    pub sold_standing: BTreeMap<u32, u32>,
}

/// The buyer's knowledge of a payment at the provider.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PaymentRecord {
    /// Whether a node reported it as paid.
    pub is_paid: bool,
    /// Whether a cancellation, refund or dispute was attempted.
    pub may_be_cancelled: bool,
    /// Whether a node reported it as over, which is final.
    pub is_over: bool,
    /// When a node first reported either, in simulated milliseconds.
    pub ended_ms: Option<u64>,
    /// Whether it began at a site that was then lost.
    pub is_from_lost_site: bool,
}

#[derive(Default)]
pub struct History {
    pub records: Vec<CallRecord>,
    /// Violations that clients detected during the run.
    pub violations: Vec<String>,
    /// The number of calls, including retries and reads.
    pub calls: u64,
    /// Calls sent again although they had been answered.
    pub duplicates: u64,
    /// The highest reported revision of each sale.
    pub revisions: BTreeMap<u64, u64>,
    /// The final read of each order, by sale and order ID. `None` means that the order does not exist.
    pub orders: BTreeMap<(u64, u128), Option<OrderView>>,
    pub seats: BTreeMap<u64, SeatsView>,
    pub queue: QueueHistory,
    pub tickets: TicketHistory,
    pub payments: BTreeMap<(u64, u128), PaymentRecord>,
    /// The number of discounted orders that each node sold in the coupon race.
    pub coupons: BTreeMap<NodeId, u32>,
    /// When the first site was lost, in simulated milliseconds.
    pub site_lost_ms: Option<u64>,
    pub coverage: coverage::Counts,
}

impl History {
    pub(crate) fn record_revision(&mut self, sale: u64, revision: u64) {
        let highest = self.revisions.entry(sale).or_default();
        *highest = revision.max(*highest);
    }

    /// Marks outcomes as unknown if they arrived in the period that a forced takeover may lose. Call it after the
    /// audit.
    pub(crate) fn accept_loss(&mut self, lost_ms: &RangeInclusive<u64>) {
        for call in &mut self.records {
            if !lost_ms.contains(&call.done_ms) || matches!(call.outcome, Outcome::Failed(_)) {
                continue;
            }
            if let (Intent::Confirm { order }, Outcome::Done(_)) = (&call.intent, &call.outcome)
                && self.orders.get(&(call.sale, *order)) == Some(&None)
            {
                self.coverage.add(coverage::Activity::LoseOrder, 1);
            }
            call.outcome = Outcome::Unknown;
        }
        // Until the provider has been compared, even the new site may count money that the old one has refunded.
        for payment in self.payments.values_mut() {
            if payment.is_from_lost_site && payment.ended_ms >= Some(*lost_ms.start()) {
                (payment.is_paid, payment.is_over) = (false, false);
            }
        }
    }

    /// Counts the writes and joins that were acknowledged since this simulated time.
    pub(crate) fn acknowledged_since(&self, ms: u64) -> usize {
        let records = self.records.iter();
        let done = records.filter(|call| call.done_ms >= ms && matches!(call.outcome, Outcome::Done(_)));
        done.count() + self.queue.joins_since(ms)
    }
}
