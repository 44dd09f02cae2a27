//! The buyers' own record of the sale: confirmed orders, which the audit compares with the replicas, and latencies,
//! pauses and errors. It is unrelated to an event's financial ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use onsale_units::lock;
use tokio::time::Instant;

use crate::audit::ConfirmedOrder;
use crate::buyer::Failure;
use crate::load::latencies::Latencies;

/// The record that all buyers share. Its lock is held only briefly.
#[derive(Default)]
pub struct BuyerRecord(Mutex<Stats>);

#[derive(Default)]
pub struct Stats {
    pub orders: Vec<ConfirmedOrder>,
    pub seats_sold: u64,
    /// The sections whose places `seats_sold` leaves out.
    pub uncounted: BTreeSet<u16>,
    pub parties: u64,
    pub holds: u64,
    pub released: u64,
    /// Holds that were abandoned, or that expired during payment.
    pub expired: u64,
    /// Parties whose seats are not adjacent.
    pub split_groups: u64,
    pub found_no_seats: u64,
    /// Admitted visitors who never used their pass.
    pub no_shows: u64,
    pub leftover_orders: u64,
    /// Calls that were sent twice with the same idempotency key.
    pub duplicates: u64,
    /// Duplicate calls whose two responses differed.
    pub inconsistent_responses: u64,
    /// Calls that never got a response.
    pub given_up: u64,
    pub last_error: Option<String>,
    /// Refusals by reason.
    pub refusals: BTreeMap<u16, u64>,
    pub hold_latencies: Latencies<120>,
    last_acknowledged: Option<Instant>,
    gap: Option<Gap>,
}

/// The longest pause between acknowledged writes since a kill.
struct Gap {
    last: Instant,
    longest: Duration,
}

impl BuyerRecord {
    /// Locks the statistics. Poisoning is ignored, because they are plain counters.
    pub fn stats(&self) -> MutexGuard<'_, Stats> {
        lock(&self.0)
    }
}

impl Stats {
    /// Records a hold. `latency` is measured from the buyer's first attempt.
    pub(crate) fn record_hold(&mut self, latency: Duration, now: Instant) {
        self.holds += 1;
        self.hold_latencies.record(latency);
        self.acknowledged(now);
    }

    pub fn record_order(&mut self, order: ConfirmedOrder, now: Instant) {
        let counted = order.seats.iter().filter(|run| !self.uncounted.contains(&run.section));
        self.seats_sold += counted.map(|run| u64::from(run.count)).sum::<u64>();
        self.orders.push(order);
        self.acknowledged(now);
    }

    pub(crate) fn record_failure(&mut self, failure: &Failure) {
        match failure {
            Failure::Rejected(reason) => *self.refusals.entry(*reason as u16).or_insert(0) += 1,
            Failure::Inconsistent(_) => self.inconsistent_responses += 1,
            Failure::NotApplied(message) | Failure::Unknown(message) => {
                self.given_up += 1;
                self.last_error = Some(message.clone());
            }
        }
    }

    pub fn acknowledged(&mut self, now: Instant) {
        if let Some(gap) = &mut self.gap {
            let pause = now.saturating_duration_since(gap.last);
            gap.longest = gap.longest.max(pause);
            gap.last = now;
        }
        self.last_acknowledged = Some(now);
    }

    pub(crate) fn last_acknowledged(&self) -> Option<Instant> {
        self.last_acknowledged
    }

    /// Starts measuring pauses, from the last acknowledged write. Call it when a node is killed.
    pub(crate) fn start_measuring_pauses(&mut self, now: Instant) {
        self.gap = Some(Gap { last: self.last_acknowledged.unwrap_or(now), longest: Duration::ZERO });
    }

    /// Returns the longest pause between acknowledged writes since `start_measuring_pauses`.
    pub fn longest_pause(&self) -> Option<Duration> {
        self.gap.as_ref().map(|gap| gap.longest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longest_pause_around_a_kill_is_measured() {
        let ledger = BuyerRecord::default();
        let mut stats = ledger.stats();
        let start = Instant::now();
        let ms = |ms: u64| start + Duration::from_millis(ms);
        stats.acknowledged(ms(0));
        stats.start_measuring_pauses(ms(10));
        // This response was already in flight when the node died.
        stats.acknowledged(ms(12));
        stats.acknowledged(ms(1512));
        stats.acknowledged(ms(1520));
        assert_eq!(stats.longest_pause(), Some(Duration::from_millis(1500)));
        stats.start_measuring_pauses(ms(3000));
        stats.acknowledged(ms(3001));
        assert_eq!(stats.longest_pause(), Some(Duration::from_millis(1481)));
    }
}
