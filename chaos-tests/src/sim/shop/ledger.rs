//! What buyers asked for and what they were told.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use cluster::types::NodeId;

use super::guests::GuestBook;
use crate::sim::deed;
use crate::sim::verdict::tickets::TicketBook;

/// What a buyer asks of a sale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wish {
    Place {
        lines: Vec<Line>,
        ttl_s: u32,
        /// Who was let in to a sale with a waiting room.
        guest: Option<Admitted>,
        /// Where tickets have prices.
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

impl Wish {
    pub fn name(&self) -> &'static str {
        match self {
            Wish::Place { .. } => "place",
            Wish::Extend => "extend",
            Wish::Release => "release",
            Wish::Confirm { .. } => "confirm",
            Wish::Cancel { .. } => "cancel",
        }
    }
}

/// What somebody asks for who minds the price. The places are on one line.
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    Best(u32),
    Seat(u32),
    Standing(u32),
    /// Tickets of any standing section: a day, a pass or a time slot.
    Places {
        section: u32,
        quantity: u32,
    },
    /// The best seats that are free in all these legs.
    Trip {
        legs: Range<u32>,
        quantity: u32,
    },
}

/// One wish under one key, over all its attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Act {
    pub sale: u64,
    pub key: u128,
    pub hold: u128,
    pub wish: Wish,
    /// Simulated milliseconds of the first attempt and of the last word.
    pub asked_ms: u64,
    pub told_ms: u64,
    pub told: Told,
}

/// The last word on a wish.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Told {
    Done(Granted),
    Rejected(String),
    /// Certainly without effect, whatever was tried.
    Failed(String),
    /// May have happened, may still happen.
    Unknown,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Granted {
    pub seats: Vec<Run>,
    pub deadline_ms: u64,
    pub revision: u64,
    pub log_index: u64,
    /// In cents; `None` where nobody asked, and where a node could not say it at that moment.
    pub total: Option<i64>,
}

impl Granted {
    /// Whether both tell of the same deed.
    pub fn same_as(&self, other: &Granted) -> bool {
        let Granted {
            seats,
            deadline_ms,
            revision,
            log_index: _,
            total,
        } = self;
        let mut totals = total.iter().zip(&other.total);
        (seats, deadline_ms, revision) == (&other.seats, &other.deadline_ms, &other.revision)
            && totals.all(|(one, other)| one == other)
    }
}

/// Seats side by side; in the standing section only the count means something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    pub section: u32,
    pub first: u32,
    pub count: u32,
}

/// The section of rows, and the one of places to stand.
pub const SEATED: u32 = 0;
pub const STANDING: u32 = 1;

/// An order as it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderSeen {
    pub is_paid: bool,
    pub seats: Vec<Run>,
}

/// The seats of a sale as they were read, proved current.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeatsSeen {
    pub revision: u64,
    pub held: u32,
    /// The section and the number of each sold seat.
    pub sold_seats: BTreeSet<(u32, u32)>,
    /// The sold places of every standing section.
    pub sold_standing: BTreeMap<u32, u32>,
}

/// An order that somebody wanted to pay at a provider.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Begun {
    /// The buyer was told that it is paid.
    pub is_paid: bool,
    /// Somebody has tried to cancel it.
    pub may_be_cancelled: bool,
    /// The buyer was told that it is over, which is final.
    pub is_over: bool,
}

#[derive(Default)]
pub struct Ledger {
    pub acts: Vec<Act>,
    /// Found wrong on the way.
    pub violations: Vec<String>,
    /// Calls sent, retries and reads too.
    pub calls: u64,
    /// Calls sent again although they had been answered.
    pub duplicates: u64,
    /// The highest revision of each sale that anybody was told of.
    pub revisions: BTreeMap<u64, u64>,
    /// Read at the end: `None` is an order that is not there.
    pub orders: BTreeMap<(u64, u128), Option<OrderSeen>>,
    pub seats: BTreeMap<u64, SeatsSeen>,
    pub guests: GuestBook,
    pub tickets: TicketBook,
    pub payments: BTreeMap<(u64, u128), Begun>,
    /// Orders that had the coupon, by the node that sold them, in a rush for it.
    pub coupons: BTreeMap<NodeId, u32>,
    /// When the first site was lost, in simulated milliseconds.
    pub site_lost_ms: Option<u64>,
    /// What visitors met.
    pub deeds: deed::Counts,
}

impl Ledger {
    pub fn see_revision(&mut self, sale: u64, revision: u64) {
        let known = self.revisions.entry(sale).or_default();
        *known = revision.max(*known);
    }

    /// Makes the outcomes unknown that were reported in a time that a forced takeover may lose. Call it after the audit.
    pub fn accept_loss(&mut self, lost_ms: &RangeInclusive<u64>) {
        for act in &mut self.acts {
            if !lost_ms.contains(&act.told_ms) || matches!(act.told, Told::Failed(_)) {
                continue;
            }
            if let (Wish::Confirm { order }, Told::Done(_)) = (&act.wish, &act.told)
                && self.orders.get(&(act.sale, *order)) == Some(&None)
            {
                self.deeds.add(deed::Deed::LoseOrder, 1);
            }
            act.told = Told::Unknown;
        }
    }

    /// Wishes carried out and visitors taken in since this simulated time.
    pub fn done_since(&self, ms: u64) -> usize {
        let acts = self.acts.iter();
        let done = acts.filter(|act| act.told_ms >= ms && matches!(act.told, Told::Done(_)));
        done.count() + self.guests.came_since(ms)
    }
}
