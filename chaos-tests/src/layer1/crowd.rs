//! Generates the workload: realistic buyers, the organiser's staff, and their follow-up calls.
//!
//! Each kind of buyer is a separate partner, so a call's partner determines how its caller reacts to the response. The
//! crowd keeps the true time; leaders timestamp calls with their own clocks.

mod holds;

use onsale_core::outcome::{Done, Outcome, SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::venue::{SectionPlan, Venue};
use rand::RngExt as _;

use crate::layer1::Rng;
use crate::layer1::call_queue::CallQueue;
use crate::layer1::entry::{Action, Call};
use crate::layer1::faults::{Counts, Fault};
use crate::layer1::plan::{FaultRates, Plan, Workload, rules};

// The partner ID of each kind of caller. `RUSH` is the ordinary buyers, who take the best seats and pay.
pub(crate) const RUSH: u32 = 1;
pub(crate) const FAMILIES: u32 = 2;
pub(crate) const HOARDERS: u32 = 3;
pub(crate) const RESELLERS: u32 = 4;
pub(crate) const BOTS: u32 = 5;
pub(crate) const STAFF: u32 = 6;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The true time at the start of every run, in Unix milliseconds.
pub const START_MS: u64 = 1_795_000_000_000;

/// The number of recent holds, orders and keys that are kept for reuse. Some of them are no longer valid.
const RECENT_MAX: usize = 64;

pub struct Crowd {
    rng: Rng,
    workload: Workload,
    rates: FaultRates,
    venue: Venue,
    /// The number of seats in each section, or `None` for general admission.
    sections: Vec<Option<u32>>,
    pub now_ms: u64,
    call_count: u64,
    queue: CallQueue,
    holds: Vec<u128>,
    /// Recent order IDs, each with its partner.
    orders: Vec<(u32, u128)>,
    /// Recent idempotency keys, each with its partner.
    keys: Vec<(u32, u128)>,
    pub fault_counts: Counts,
}

impl Crowd {
    pub fn new(plan: &Plan, rng: Rng) -> Crowd {
        let seats = |section: &SectionPlan| match section {
            SectionPlan::Seated { rows, .. } => Some(rows.iter().map(|row| row.seats.len() as u32).sum()),
            SectionPlan::General { .. } => None,
        };
        Crowd {
            rng,
            workload: plan.workload,
            rates: plan.faults,
            venue: plan.venue.clone(),
            sections: plan.venue.sections.iter().map(seats).collect(),
            now_ms: START_MS,
            call_count: 0,
            queue: CallQueue::default(),
            holds: Vec::new(),
            orders: Vec::new(),
            keys: Vec::new(),
            fault_counts: Counts::default(),
        }
    }

    fn chance(&mut self, in_10_000: u32) -> bool {
        in_10_000 > 0 && self.rng.random_range(0..10_000) < in_10_000
    }

    pub(crate) fn next_call(&mut self) -> Call {
        if self.call_count == 0 {
            return self.call(STAFF, Action::Open);
        }
        if self.chance(self.rates.idle_day) {
            self.fault_counts.count(Fault::IdleDay);
            self.now_ms += DAY_MS + self.rng.random_range(0..3_600_000);
        }
        self.now_ms += self.rng.random_range(0..=self.workload.gap_max_ms);
        if let Some(next_ms) = self.queue.next_ms()
            && next_ms > self.now_ms
            && next_ms < self.now_ms + 600_000
            && self.rng.random_range(0..4) == 0
        {
            // Skip ahead to the next scheduled call.
            self.now_ms = next_ms;
        }
        if let Some(scheduled) = self.queue.take_due(self.now_ms) {
            if let Some(fault) = scheduled.fault {
                self.fault_counts.count(fault);
            }
            return scheduled.call;
        }
        let call = self.arrival();
        let call = self.maybe_corrupt_key(call);
        self.maybe_repeat(&call);
        call
    }

    /// Sometimes schedules duplicates of a call, either soon or after its key has expired.
    fn maybe_repeat(&mut self, call: &Call) {
        if self.chance(self.rates.duplicate) {
            for _ in 0..self.rng.random_range(1..=3) {
                let due_ms = self.now_ms + self.rng.random_range(0..30_000);
                self.queue.add(due_ms, call.clone(), Some(Fault::DuplicateCallback));
            }
        }
        if self.chance(self.rates.old_key) {
            let due_ms = self.now_ms + DAY_MS + self.rng.random_range(0..600_000);
            self.queue.add(due_ms, call.clone(), Some(Fault::OldKey));
        }
    }

    fn maybe_corrupt_key(&mut self, mut call: Call) -> Call {
        if !self.chance(self.rates.bad_key) {
            return call;
        }
        match self.rng.random_range(0..3) {
            0 => {
                self.fault_counts.count(Fault::KeyMissing);
                call.key = 0;
            }
            1 => {
                self.fault_counts.count(Fault::KeyFromFuture);
                call.key = key(self.now_ms + 3 * 3_600_000, self.call_count);
            }
            _ if !self.keys.is_empty() => {
                self.fault_counts.count(Fault::KeyReused);
                (call.partner, call.key) = self.keys[self.rng.random_range(0..self.keys.len())];
            }
            _ => {}
        }
        call
    }

    /// Creates a call with a new idempotency key.
    fn call(&mut self, partner: u32, action: Action) -> Call {
        self.call_count += 1;
        let call = Call {
            partner,
            channel: channel_of(partner),
            key: key(self.now_ms, self.call_count),
            hash: self.call_count,
            action,
        };
        let recent = (partner, call.key);
        remember(&mut self.keys, recent, self.call_count);
        call
    }

    fn fresh_id(&mut self) -> u128 {
        // The high bits are random, so that IDs do not sort by time.
        u128::from(self.rng.random::<u64>()) << 64 | u128::from(self.call_count + 1)
    }

    /// Returns the first call of a new caller, whose kind is drawn from the workload's shares.
    fn arrival(&mut self) -> Call {
        let mut roll = self.rng.random_range(0..100_u32);
        for (share, partner) in [
            (self.workload.staff, STAFF),
            (self.workload.rush, RUSH),
            (self.workload.families, FAMILIES),
            (self.workload.hoarders, HOARDERS),
            (self.workload.resellers, RESELLERS),
            (self.workload.bots, BOTS),
        ] {
            if roll < share {
                return match partner {
                    STAFF => self.staff_call(),
                    BOTS if self.rng.random_range(0..3) == 0 => self.dubious_call(),
                    buyer => self.place_hold(buyer),
                };
            }
            roll -= share;
        }
        self.place_hold(RUSH)
    }

    fn place_hold(&mut self, partner: u32) -> Call {
        // One request in 40 reuses a recent hold ID, to test how the sale handles a collision.
        let hold = if self.holds.is_empty() || self.rng.random_range(0..40) > 0 {
            self.fresh_id()
        } else {
            self.recent_hold()
        };
        let place = self.hold_request(partner, hold);
        let call = self.call(partner, Action::Place(Box::new(place)));
        remember(&mut self.holds, hold, self.call_count);
        if self.chance(self.rates.reordered) {
            // The payment's callback overtakes the hold.
            let order = self.fresh_id();
            let due_ms = self.now_ms + self.rng.random_range(1..5_000);
            self.queue.add(due_ms, call, None);
            self.fault_counts.count(Fault::ReorderedCallback);
            return self.call(partner, Action::Confirm { hold, order });
        }
        call
    }

    fn recent_hold(&mut self) -> u128 {
        match self.holds.len() {
            0 => 1,
            len => self.holds[self.rng.random_range(0..len)],
        }
    }

    fn recent_order(&mut self) -> (u32, u128) {
        match self.orders.len() {
            0 => (BOTS, 1),
            len => self.orders[self.rng.random_range(0..len)],
        }
    }

    /// Returns a call on a recent hold or order, which may belong to another partner or may have ended.
    fn dubious_call(&mut self) -> Call {
        let (hold, (owner, order)) = (self.recent_hold(), self.recent_order());
        let partner = match self.rng.random_range(0..4) {
            0 => BOTS,
            _ => owner,
        };
        let action = match self.rng.random_range(0..8) {
            0 | 1 => Action::Confirm { hold, order: self.fresh_id() },
            2 => Action::Confirm { hold, order },
            6 => Action::Reissue { order, place: self.rng.random_range(0..3) },
            3 => Action::Release { hold },
            5 => Action::ReleaseSeats {
                hold,
                seats: SeatRuns::One(SeatRun {
                    section: self.rng.random_range(0..3),
                    count: self.rng.random_range(0..3),
                    first: self.rng.random_range(0..60),
                }),
            },
            4 => Action::Extend { hold, ttl_ms: self.rng.random_range(0..2_000_000) },
            _ => Action::Cancel { order },
        };
        self.call(partner, action)
    }

    fn staff_call(&mut self) -> Call {
        let action = match self.rng.random_range(0..16) {
            0..=2 => Action::Block(self.chosen_seats(4)),
            3 | 4 => Action::Unblock(self.chosen_seats(2)),
            5 => self.purpose_action(),
            6 => Action::Pause,
            7..=9 => Action::Resume,
            10 => Action::Open,
            11 if self.rng.random_range(0..40) == 0 => Action::Close,
            12 | 13 => Action::Reopen,
            14 => {
                let mut new_rules = rules(&mut self.rng, &self.venue);
                if self.rng.random_range(0..6) == 0 {
                    new_rules.hold_ttl_ms = 0;
                }
                Action::SetRules(Box::new(new_rules))
            }
            15 if self.rng.random_range(0..4) > 0 => {
                Action::SetPrices { number: self.rng.random_range(0..8), categories: self.venue.categories() as u16 }
            }
            15 => Action::TicketSecret(self.rng.random_range(0..8)),
            _ => Action::Expire,
        };
        self.call(STAFF, action)
    }

    /// Blocks or unblocks seats for a sponsor or a camera, or sets a note about them.
    fn purpose_action(&mut self) -> Action {
        let purpose = ["sponsor", "camera"][self.rng.random_range(0..2)].to_owned();
        match self.rng.random_range(0..4) {
            0 | 1 => Action::BlockFor { purpose, seats: self.chosen_seats(4) },
            2 => Action::UnblockPurpose(purpose),
            _ => Action::SetNote(format!("{purpose} at {}", self.now_ms)),
        }
    }

    /// Lets the caller react to a response.
    pub fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let done = match outcome {
            Outcome::Done(done) => done,
            Outcome::Rejected(Rejection::SoldOut { next_deadline_ms, .. }) => {
                return self.on_sold_out(*next_deadline_ms);
            }
            Outcome::Rejected(Rejection::ChannelQuota { .. }) => {
                return self.on_sold_out(self.now_ms);
            }
            Outcome::Rejected(_) => return,
        };
        match &call.action {
            Action::Place(place) => self.on_held(call.partner, place.hold, done),
            Action::Confirm { order, .. } => self.on_paid(call.partner, *order),
            Action::Extend { hold, .. } if self.rng.random_range(0..2) == 0 => {
                self.pay(call.partner, *hold, done.deadline_ms);
            }
            Action::Pause => {
                let resume = self.call(STAFF, Action::Resume);
                let within_ms = 20 * (self.workload.gap_max_ms + 1);
                let due_ms = self.now_ms + self.rng.random_range(0..within_ms);
                self.queue.add(due_ms, resume, None);
            }
            _ => {}
        }
    }

    /// Reacts to a sell-out: sometimes waits for holds to expire, cancels an order or reopens the sale.
    fn on_sold_out(&mut self, next_deadline_ms: u64) {
        match self.rng.random_range(0..32) {
            0 if next_deadline_ms < self.now_ms + DAY_MS => {
                self.now_ms = self.now_ms.max(next_deadline_ms);
            }
            1..=3 => {
                let (owner, order) = self.recent_order();
                let within_ms = 10 * (self.workload.gap_max_ms + 1);
                self.schedule(owner, Action::Cancel { order }, within_ms);
            }
            4 => self.schedule(STAFF, Action::Reopen, 20 * (self.workload.gap_max_ms + 1)),
            _ => {}
        }
    }

    /// Schedules a retry with the same key, after the caller got no response.
    pub(crate) fn retry(&mut self, call: &Call) {
        let due_ms = self.now_ms + self.rng.random_range(10..60_000);
        self.queue.add(due_ms, call.clone(), None);
    }

    fn on_held(&mut self, partner: u32, hold: u128, done: &Done) {
        // The percentages of holds that are paid, released and extended. The others are abandoned.
        let (pays, releases, extends) = match partner {
            RUSH => (85, 5, 0),
            FAMILIES => (65, 5, 20),
            HOARDERS => (15, 25, 50),
            RESELLERS => (90, 5, 2),
            _ => (50, 20, 10),
        };
        let roll = self.rng.random_range(0..100);
        if roll < pays {
            self.pay(partner, hold, done.deadline_ms);
        } else if roll < pays + releases {
            let action = match self.rng.random_range(0..2) {
                0 => Action::Release { hold },
                _ => Action::ReleaseSeats { hold, seats: self.subset(&done.seats) },
            };
            self.schedule(partner, action, 40_000);
        } else if roll < pays + releases + extends {
            let ttl_ms = match self.rng.random_range(0..3) {
                0 => 0,
                _ => self.rng.random_range(1..2_500_000),
            };
            self.schedule(partner, Action::Extend { hold, ttl_ms }, 25_000);
        }
    }

    /// Returns a random subset of a hold's seats, unsorted.
    fn subset(&mut self, held: &SeatRuns) -> SeatRuns {
        let mut runs = Vec::new();
        for run in held.as_slice().iter().rev() {
            let skipped = self.rng.random_range(0..=run.count);
            let first = run.first + u32::from(skipped);
            let count = self.rng.random_range(0..=run.count - skipped);
            if count > 0 {
                runs.push(SeatRun { first, count, ..*run });
            }
        }
        SeatRuns::from_slice(&runs)
    }

    fn schedule(&mut self, partner: u32, action: Action, within_ms: u64) {
        let due_ms = self.now_ms + self.rng.random_range(0..within_ms);
        let call = self.call(partner, action);
        self.maybe_repeat(&call);
        self.queue.add(due_ms, call, None);
    }

    fn pay(&mut self, partner: u32, hold: u128, deadline_ms: u64) {
        let order = self.fresh_id();
        let call = self.call(partner, Action::Confirm { hold, order });
        self.maybe_repeat(&call);
        if self.chance(self.rates.late) {
            let late_ms = deadline_ms.max(self.now_ms) + self.rng.random_range(0..60_000);
            self.queue.add(late_ms, call, Some(Fault::LateCallback));
            return;
        }
        let due_ms = self.now_ms + self.rng.random_range(500..20_000);
        if self.chance(self.rates.reordered) {
            // The cancellation arrives 400 ms before the confirmation that creates its order.
            let cancel = self.call(partner, Action::Cancel { order });
            let fault = Some(Fault::ReorderedCallback);
            self.queue.add(due_ms.saturating_sub(400), cancel, fault);
        }
        self.queue.add(due_ms, call, None);
    }

    fn on_paid(&mut self, partner: u32, order: u128) {
        remember(&mut self.orders, (partner, order), self.call_count);
        let cancel_percent = match partner {
            RESELLERS => 40,
            HOARDERS => 30,
            _ => 12,
        };
        if self.rng.random_range(0..100) < cancel_percent {
            self.schedule(partner, Action::Cancel { order }, 120_000);
        }
    }
}

/// Adds an item to a bounded list, overwriting an older one when the list is full.
fn remember<T>(recent: &mut Vec<T>, new: T, number: u64) {
    if recent.len() < RECENT_MAX {
        recent.push(new)
    } else {
        recent[number as usize % RECENT_MAX] = new;
    }
}

/// Returns an idempotency key in the form of a UUIDv7: the timestamp in the top 48 bits, then the version 7, and
/// `number` in the low bits to make it unique.
fn key(at_ms: u64, number: u64) -> u128 {
    u128::from(at_ms) << 80 | 7 << 76 | u128::from(number)
}

fn channel_of(partner: u32) -> u16 {
    match partner {
        BOTS => RUSH as u16,
        partner => partner as u16,
    }
}
