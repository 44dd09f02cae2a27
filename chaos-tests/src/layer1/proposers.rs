//! Simulates successive leaders and the clocks with which they timestamp commands.
//!
//! A leader stamps a batch with the later of its previous timestamp and its clock. A new leader does not know its
//! predecessor's timestamps, and its clock may be behind, so the sale itself must keep time from going backwards.

use rand::RngExt as _;

use crate::layer1::Rng;
use crate::layer1::faults::{Counts, Fault};
use crate::layer1::plan::{FaultRates, Plan};

pub struct Proposers {
    rng: Rng,
    rates: FaultRates,
    /// The offset of each node's clock from true time.
    offsets_ms: Vec<i64>,
    pub leader: usize,
    pub term: u64,
    stamp_ms: u64,
    /// The number of commands left in the current batch, which share a timestamp.
    left_in_batch: u32,
}

/// The outcome of proposing a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    Answered,
    AnswerLost,
    Discarded,
}

impl Proposers {
    pub fn new(plan: &Plan, mut rng: Rng) -> Proposers {
        let offsets_ms = (0..plan.replicas).map(|_| rng.random_range(-2_000..2_000)).collect();
        Proposers { rng, rates: plan.faults, offsets_ms, leader: 0, term: 1, stamp_ms: 0, left_in_batch: 0 }
    }

    fn chance(&mut self, in_10_000: u32) -> bool {
        in_10_000 > 0 && self.rng.random_range(0..10_000) < in_10_000
    }

    /// Returns the timestamp of the next command. The leader changes only between batches.
    pub(crate) fn next_timestamp_ms(&mut self, true_ms: u64, faults: &mut Counts) -> u64 {
        if self.left_in_batch > 0 {
            self.left_in_batch -= 1;
            return self.stamp_ms;
        }
        self.left_in_batch = match self.rng.random_range(0..8) {
            0 => self.rng.random_range(0..64),
            _ => self.rng.random_range(0..4),
        };
        if self.chance(self.rates.leader_change) {
            faults.count(Fault::LeaderChange);
            self.leader = self.rng.random_range(0..self.offsets_ms.len());
            self.term += 1;
            self.stamp_ms = 0;
        }
        if self.chance(self.rates.clock_jump) {
            self.jump(faults);
        }
        let clock_ms = true_ms.saturating_add_signed(self.offsets_ms[self.leader]);
        if self.chance(self.rates.clock_strobe) {
            // An erratic clock may even produce a timestamp before the previous one.
            faults.count(Fault::ClockStrobe);
            return clock_ms.saturating_add_signed(self.rng.random_range(-120_000..2_000));
        }
        self.stamp_ms = self.stamp_ms.max(clock_ms);
        self.stamp_ms
    }

    /// Moves the leader's clock forward or, if it is already ahead, back to about the true time.
    fn jump(&mut self, faults: &mut Counts) {
        let by_ms = match self.rng.random_range(0..4) {
            0 => 2 * 3_600_000,
            _ => self.rng.random_range(1_000..600_000),
        };
        let offset_ms = &mut self.offsets_ms[self.leader];
        if *offset_ms > 0 {
            faults.count(Fault::ClockJumpBack);
            *offset_ms = self.rng.random_range(-60_000..2_000);
            self.stamp_ms = 0;
        } else {
            faults.count(Fault::ClockJumpForward);
            *offset_ms += by_ms;
        }
    }

    pub(crate) fn delivery(&mut self, faults: &mut Counts) -> Delivery {
        if self.chance(self.rates.discarded) {
            faults.count(Fault::ProposalDiscarded);
            return Delivery::Discarded;
        }
        if self.chance(self.rates.answer_lost) {
            faults.count(Fault::AnswerLost);
            return Delivery::AnswerLost;
        }
        Delivery::Answered
    }
}
