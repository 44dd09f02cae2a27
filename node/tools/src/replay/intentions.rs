//! What people meant to do on the real night, free of the times and seats that they happened to get.
//!
//! Three clocks run. Operators act and visitors come by the wall clock. A visitor asks for seats so long after being let
//! in. Everything that follows a hold comes so long after that hold. `real` fills this in, and `what_if` plays it.

use domain::ids::{BuyerId, ChannelId, HoldId, PartnerId};

#[derive(Default)]
pub struct Intentions {
    /// Everything that happens by the wall clock, in log order.
    pub appointments: Vec<(Cue, Appointment)>,
    pub people: Vec<Person>,
    pub wants: Vec<Want>,
    /// When the leader could refuse a hold without a log entry, in time order.
    pub shortages: Vec<Shortage>,
    /// The median time from starting a payment to its money.
    pub paying_ms: u64,
    /// The most visitors that were let in, by the minute.
    pub peak_per_minute: Option<u32>,
    /// Holds whose shop named a hold time.
    pub own_hold_times: u64,
    /// Extensions of holds.
    pub extensions: u64,
    /// The house was full at some time and had no waiting room, so the log lacks people who wanted seats.
    pub lacks_demand: bool,
    /// Holds that were open when the log ended.
    pub open_holds: usize,
    pub ended_ms: u64,
    /// When 99 of 100 seats were sold.
    pub sold_out_at_ms: Option<u64>,
    /// Why no other night can be played from these intentions.
    pub obstacle: Option<&'static str>,
}

/// A line of the log and the sale's time at it. Cues sort in log order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cue {
    pub at_ms: u64,
    pub line: usize,
}

#[derive(Clone, Copy, Debug)]
pub enum Appointment {
    /// A command that is repeated as it stands. `moved_seats`: it took, freed or blocked some.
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
    /// The leader let visitors in.
    Release,
    /// The operator closed or paused a sale that had next to nothing left, with so many tickets sold.
    StopSoldOut {
        sold: u32,
    },
    /// A buyer who waited in no room here began to ask for seats.
    Want {
        want: usize,
    },
}

/// A visitor from joining on, or a buyer who never joined.
pub struct Person {
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub buyer: BuyerId,
    /// Tickets wanted together, as told when joining.
    pub party: u8,
    pub admitted_ms: Option<u64>,
    /// Was let in while a tenth of the seats or more were free.
    pub had_choice: bool,
    /// The wants that followed the admission.
    pub wants: Vec<usize>,
    /// When the visitor gave the pass up.
    pub left: Option<Cue>,
}

/// A person's requests for seats up to the first that was granted. All before it were refused.
pub struct Want {
    pub person: usize,
    pub tries: Vec<Cue>,
    /// The hold that the last try got; `None`: the person gave up.
    pub got: Option<Got>,
    /// The person's want before, if its hold had lapsed: this one is a second go at it.
    pub repeats: Option<usize>,
}

pub struct Got {
    pub hold: HoldId,
    pub at_ms: u64,
    pub tickets: u32,
    /// When the buyer came to pay and found the hold lapsed.
    pub late_ms: Option<u64>,
    /// Everything that was done about the hold and its order.
    pub steps: Vec<(Cue, Step)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Confirm,
    /// `was_awaited`: the provider was asked for money, so the log knows whether it came.
    StartPayment {
        was_awaited: bool,
    },
    /// The provider took the price. `was_in_time`: the hold had not lapsed.
    Charge {
        was_in_time: bool,
    },
    Other,
}

/// From `from_ms` and before `until_ms` only `free` seats were left.
#[derive(Clone, Copy, Debug)]
pub struct Shortage {
    pub from_ms: u64,
    pub until_ms: u64,
    pub free: u32,
}

impl Intentions {
    /// Returns whether a request for so many tickets would have been refused without a trace at that time.
    pub fn was_hopeless(&self, at_ms: u64, tickets: u32) -> bool {
        let begun = self.shortages.partition_point(|one| one.from_ms <= at_ms);
        let last = self.shortages[..begun].last();
        last.is_some_and(|last| at_ms < last.until_ms && last.free < tickets)
    }
}
