//! Describes what people tried to do in the real sale, independently of the times and seats that they happened to get.
//! `real` extracts this from the log, and `what_if` simulates it with other settings.
//!
//! Times are relative to one of three origins. Operators act and visitors arrive at fixed times. A visitor requests
//! seats at a fixed delay after admission. Every later step has a fixed delay after its hold.

use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId};

#[derive(Default)]
pub struct Intentions {
    /// Everything that happens at a fixed time, in log order.
    pub actions: Vec<(LogTime, Action)>,
    pub people: Vec<Person>,
    pub purchases: Vec<Purchase>,
    /// The periods in which the leader could reject holds without a log entry, in time order.
    pub shortages: Vec<Shortage>,
    /// The median time from starting a payment to its charge.
    pub median_payment_ms: u64,
    /// The highest rate of admission.
    pub peak_per_minute: Option<u32>,
    /// The number of holds for which the shop chose the TTL.
    pub custom_ttl_holds: u64,
    pub extensions: u64,
    /// The event sold out at some point and had no waiting room, so the log omits some people who wanted seats.
    pub lacks_demand: bool,
    /// Holds that were open when the log ended.
    pub open_holds: usize,
    pub ended_ms: u64,
    /// The time at which 99% of the seats were sold.
    pub sold_out_at_ms: Option<u64>,
    /// The reason why no scenario can be simulated, if there is one.
    pub unsupported: Option<&'static str>,
}

/// A line of the log and the sale's time at that line. Values sort in log order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogTime {
    pub at_ms: u64,
    pub line: usize,
}

#[derive(Clone, Copy, Debug)]
pub enum Action {
    /// A command that is repeated unchanged. `moved_seats` is true if it took, released or blocked seats.
    Command {
        moved_seats: bool,
    },
    Join {
        person: usize,
    },
    /// A visitor gave up waiting.
    Leave {
        person: usize,
    },
    /// The leader admitted visitors.
    Admit,
    /// The operator closed or paused a nearly sold-out sale, after `sold` tickets.
    StopSoldOut {
        sold: u32,
    },
    /// A buyer who did not come through this event's waiting room began to request seats.
    Purchase {
        purchase: usize,
    },
}

/// A visitor of the waiting room, or a buyer who never joined it.
pub struct Person {
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub buyer: BuyerId,
    /// The party size that the visitor declared when joining.
    pub party: u8,
    pub admitted_ms: Option<u64>,
    /// Whether at least a tenth of the seats were available at admission.
    pub had_choice: bool,
    /// The purchases after admission, as indexes into `Intentions::purchases`.
    pub purchases: Vec<usize>,
    /// When the visitor gave up the pass.
    pub left_at: Option<LogTime>,
}

/// An attempted purchase: a person's requests for seats, up to the first one that was granted.
pub struct Purchase {
    pub person: usize,
    pub tries: Vec<LogTime>,
    /// The hold that the last try got, or `None` if the person gave up.
    pub grant: Option<Grant>,
    /// The person's previous purchase, if its hold had expired and this one retries it.
    pub retry_of: Option<usize>,
}

/// A hold that was granted in the real sale.
pub struct Grant {
    pub hold: HoldId,
    pub at_ms: u64,
    pub tickets: u32,
    /// When the buyer tried to pay and found that the hold had expired.
    pub late_ms: Option<u64>,
    /// All later commands for the hold and its order.
    pub steps: Vec<(LogTime, Step)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Confirm,
    /// `was_awaited` is true if the payment was started at the provider, so that the log records its outcome.
    StartPayment {
        was_awaited: bool,
    },
    /// The provider charged the full price. `was_in_time` is true if the hold had not expired.
    Charge {
        was_in_time: bool,
    },
    Other,
}

/// A period `from_ms..until_ms` in which only `free` seats were available.
#[derive(Clone, Copy, Debug)]
pub struct Shortage {
    pub from_ms: u64,
    pub until_ms: u64,
    pub free: u32,
}

impl Intentions {
    /// Returns whether a request for `tickets` at `at_ms` would have been rejected without a log entry.
    pub(crate) fn was_unlogged_refusal(&self, at_ms: u64, tickets: u32) -> bool {
        let count = self.shortages.partition_point(|it| it.from_ms <= at_ms);
        let last = self.shortages[..count].last();
        last.is_some_and(|last| at_ms < last.until_ms && last.free < tickets)
    }
}
