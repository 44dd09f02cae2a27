//! Measures the load that admitted visitors put on a sale's leader: passes used, hold latency and busy time. The
//! admission actor samples it to set its pace. It is not replicated, so a new leader starts from zero.

use std::time::Duration;

use onsale_core::ids::{BuyerId, PartnerId, Revision, VisitorId};
use onsale_core::outcome::Outcome;
use onsale_core::waiting_room::QueueState;
use onsale_domain::Sale;

/// The maximum number of pass uses per sample. It is more than a sale serves in a second.
const USED_MAX: usize = 1 << 16;

/// Collects the next `LoadSample`, which documents the fields.
#[derive(Default)]
pub(super) struct LoadMeter {
    used: Vec<u64>,
    uses: u64,
    tickets: u64,
    holds: Latencies,
    busy: Duration,
}

/// A sample of the load that admitted visitors cause.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadSample {
    /// The admission time of each visitor who first used their pass since the last sample.
    pub used: Vec<u64>,
    /// The number of passes used, and of tickets held with them, since this node became the leader.
    pub uses: u64,
    pub tickets: u64,
    /// The 99th percentile of hold latency, or 0 without holds.
    pub hold_p99_ms: u32,
    pub busy: Duration,
}

impl LoadMeter {
    /// Records a hold's outcome. `before` is the previous revision: if it is unchanged, the hold was a retry.
    pub fn record_hold(
        &mut self,
        sale: &Sale,
        before: Revision,
        (buyer, partner): (BuyerId, PartnerId),
        outcome: &Outcome,
    ) {
        let (Some(room), Outcome::Done(done)) = (sale.room(), outcome) else {
            return;
        };
        if sale.revision() == before {
            return;
        }
        let Some(status) = room.status(VisitorId(buyer.0), partner) else {
            return;
        };
        let QueueState::Admitted { ends_ms, tickets_left } = status.turn else {
            return;
        };
        let (seats, plan) = (sale.counted_tickets(&done.seats), room.plan());
        self.tickets += u64::from(seats);
        // This is the pass's first use if it had all its tickets before this hold.
        let is_first = u32::from(tickets_left) + seats == u32::from(plan.pass_tickets);
        if is_first {
            self.uses += 1;
            if self.used.len() < USED_MAX {
                let admitted_ms = ends_ms.saturating_sub(u64::from(plan.pass_ttl_ms));
                self.used.push(admitted_ms);
            }
        }
    }

    /// Records the time from arrival to answer for a number of commands.
    pub(crate) fn record_latency(&mut self, commands: u32, elapsed: Duration) {
        self.holds.add(elapsed, u64::from(commands));
    }

    pub(crate) fn record_busy(&mut self, elapsed: Duration) {
        self.busy += elapsed;
    }

    pub fn take(&mut self) -> LoadSample {
        LoadSample {
            used: std::mem::take(&mut self.used),
            uses: self.uses,
            tickets: self.tickets,
            hold_p99_ms: std::mem::take(&mut self.holds).p99_ms(),
            busy: std::mem::take(&mut self.busy),
        }
    }
}

/// The histogram has four buckets per power of two, so a bucket's width is at most a fifth of its upper bound.
const BUCKETS: usize = 64;

/// Empty until the first latency is added, because only a sale with a waiting room measures any.
#[derive(Default)]
struct Latencies(Vec<u64>);

impl Latencies {
    fn add(&mut self, elapsed: Duration, count: u64) {
        let ms = u32::try_from(elapsed.as_millis()).unwrap_or(u32::MAX);
        let bucket = (0..BUCKETS - 1).find(|bucket| ms <= upper_bound(*bucket));
        self.0.resize(BUCKETS, 0);
        self.0[bucket.unwrap_or(BUCKETS - 1)] += count;
    }

    fn p99_ms(&self) -> u32 {
        let total: u64 = self.0.iter().sum();
        let mut remaining = total - total / 100;
        for (bucket, count) in self.0.iter().enumerate() {
            if remaining > 0 && remaining <= *count {
                return upper_bound(bucket);
            }
            remaining = remaining.saturating_sub(*count);
        }
        0
    }
}

fn upper_bound(bucket: usize) -> u32 {
    let (power, quarter) = (bucket / 4, bucket % 4);
    ((4 + quarter as u32) << power) / 4
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sample_reports_p99_and_resets_the_meter() {
        let mut meter = LoadMeter::default();
        assert_eq!(meter.take(), LoadSample::default());
        meter.record_latency(98, Duration::from_millis(9));
        meter.record_latency(1, Duration::from_millis(100));
        meter.record_latency(1, Duration::from_secs(3));
        meter.record_busy(Duration::from_millis(7));
        let sample = meter.take();
        assert!((100..=125).contains(&sample.hold_p99_ms), "{sample:?}");
        assert_eq!(sample.busy, Duration::from_millis(7));
        assert_eq!(meter.take(), LoadSample::default());
    }

    #[test]
    fn buckets_are_narrow_and_cover_long_latencies() {
        assert!((0..BUCKETS - 1).all(|bucket| upper_bound(bucket) <= upper_bound(bucket + 1)));
        assert!((8..BUCKETS - 1).all(|bucket| upper_bound(bucket + 1) * 4 <= upper_bound(bucket) * 5));
        assert!(upper_bound(BUCKETS - 2) > 40_000);
    }
}
