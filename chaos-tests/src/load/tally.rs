//! Counts visitors' outcomes by their 100 ms slot of arrival, and records the latency of those who were served. All
//! connections run on one thread, and share the tally without a lock.

use std::cell::RefCell;
use std::ops::Range;

use hdrhistogram::Histogram;
use serde::Serialize;

pub(crate) const SLOT_US: u64 = 100_000;
/// The latency limit of `Counts::at_once`.
const AT_ONCE_US: u64 = 1_000_000;
const LATENCY_MAX_US: u64 = 120_000_000;

/// The outcomes of the visitors who arrived in a period. Each one is still waiting, or ends as `served`, `late`,
/// `refused`, `sold_out`, `unknown`, `not_taken` or `gave_up`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Visitors who arrived.
    pub offered: u64,
    /// Calls that were sent, including retries.
    pub sent: u64,
    pub retried: u64,
    /// Holds that were granted within the timeout.
    pub served: u64,
    /// Holds that were granted within a second of the visitor's arrival.
    pub at_once: u64,
    /// Holds that were granted after the timeout.
    pub late: u64,
    /// Calls that failed with a retryable error.
    pub refused: u64,
    /// Calls that the sale rejected.
    pub sold_out: u64,
    /// Calls whose outcome is unknown.
    pub unknown: u64,
    /// Calls that never reached a node, because the connection was full or down.
    pub not_taken: u64,
    /// Visitors who stopped retrying.
    pub gave_up: u64,
}

impl Counts {
    fn add(&mut self, other: &Counts) {
        let Counts { offered, sent, retried, served, at_once, late, refused, sold_out, unknown, not_taken, gave_up } =
            other;
        self.offered += offered;
        self.sent += sent;
        self.retried += retried;
        self.served += served;
        self.at_once += at_once;
        self.late += late;
        self.refused += refused;
        self.sold_out += sold_out;
        self.unknown += unknown;
        self.not_taken += not_taken;
        self.gave_up += gave_up;
    }
}

pub struct Tally {
    slots: RefCell<Vec<Counts>>,
    /// The number of served visitors by the slot of their response, from which goodput is computed.
    answered: RefCell<Vec<u64>>,
    latency: RefCell<Histogram<u64>>,
    /// Latency is recorded only for visitors who arrive in this period.
    measured_us: Range<u64>,
}

impl Tally {
    pub fn new(measured_us: Range<u64>) -> anyhow::Result<Tally> {
        Ok(Tally {
            slots: RefCell::default(),
            answered: RefCell::default(),
            latency: RefCell::new(Histogram::new_with_bounds(1, LATENCY_MAX_US, 3)?),
            measured_us,
        })
    }

    /// Updates the counts of the slot in which a visitor arrived.
    pub fn count(&self, arrived_us: u64, update: impl FnOnce(&mut Counts)) {
        let mut slots = self.slots.borrow_mut();
        let at = (arrived_us / SLOT_US) as usize;
        if slots.len() <= at {
            slots.resize(at + 1, Counts::default());
        }
        update(&mut slots[at]);
    }

    /// Records that a visitor was served.
    pub(crate) fn record_served(&self, arrived_us: u64, now_us: u64) {
        let at_once = now_us.saturating_sub(arrived_us) <= AT_ONCE_US;
        self.count(arrived_us, |counts| {
            counts.served += 1;
            counts.at_once += u64::from(at_once);
        });
        if self.measured_us.contains(&arrived_us) {
            let waited_us = now_us.saturating_sub(arrived_us).max(1);
            self.latency.borrow_mut().saturating_record(waited_us);
        }
        let mut answered = self.answered.borrow_mut();
        let at = (now_us / SLOT_US) as usize;
        if answered.len() <= at {
            answered.resize(at + 1, 0);
        }
        answered[at] += 1;
    }

    /// Sums the counts of the visitors who arrived in a period.
    pub fn sum(&self, us: Range<u64>) -> Counts {
        let slots = self.slots.borrow();
        let mut sum = Counts::default();
        let (from, to) = ((us.start / SLOT_US) as usize, (us.end / SLOT_US) as usize);
        for slot in slots.iter().take(to).skip(from) {
            sum.add(slot);
        }
        sum
    }

    /// Returns the rate at which visitors were served in a period.
    pub fn goodput_per_s(&self, us: Range<u64>) -> f64 {
        let answered = self.answered.borrow();
        let (from, to) = ((us.start / SLOT_US) as usize, (us.end / SLOT_US) as usize);
        let served: u64 = answered.iter().take(to).skip(from).sum();
        served as f64 * 1e6 / ((to - from).max(1) as f64 * SLOT_US as f64)
    }

    pub(crate) fn latency_ms(&self, quantile: f64) -> f64 {
        self.latency.borrow().value_at_quantile(quantile) as f64 / 1e3
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn visitors_count_at_arrival_and_goodput_at_response() {
        let tally = Tally::new(0..SLOT_US * 2).unwrap();
        for arrived_us in [0, SLOT_US, SLOT_US * 2] {
            tally.count(arrived_us, |counts| counts.offered += 1);
            tally.record_served(arrived_us, arrived_us + SLOT_US);
        }
        assert_eq!(tally.sum(0..SLOT_US * 2).served, 2);
        assert_eq!(tally.sum(0..SLOT_US * 3).offered, 3);
        assert_eq!(tally.goodput_per_s(0..SLOT_US), 0.0);
        assert_eq!(tally.goodput_per_s(SLOT_US..SLOT_US * 4), 10.0);
        assert_eq!(tally.latency_ms(0.5).round(), 100.0);
    }

    #[test]
    fn at_once_excludes_waits_over_a_second() {
        let tally = Tally::new(0..1).unwrap();
        tally.record_served(7, 7 + AT_ONCE_US);
        tally.record_served(7, 8 + AT_ONCE_US);
        let counts = tally.sum(0..SLOT_US);
        assert_eq!((counts.served, counts.at_once), (2, 1));
    }
}
