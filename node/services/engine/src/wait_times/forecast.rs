//! Estimates waits from the last minute's admission rate. It uses the local replica, so it also works on followers.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;
use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::time::Instant;

const SAMPLE_EVERY: Duration = Duration::from_secs(1);
/// The mean rate is measured over this period.
const WINDOW: Duration = Duration::from_secs(60);
/// The slowest interval of this length gives the pessimistic estimate.
const INTERVAL: Duration = Duration::from_secs(10);

/// An admission rate, in visitors per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct AdmissionRate {
    pub mean: f64,
    /// The rate in the slowest ten seconds.
    pub slow: f64,
}

impl AdmissionRate {
    /// Returns the expected and pessimistic times to admit `ahead` visitors, or `None` if the rate is zero.
    pub fn wait_ms(self, ahead: u32) -> Option<(u64, u64)> {
        let wait = |per_s: f64| (f64::from(ahead) / per_s * 1000.0) as u64;
        if self.mean <= 0.0 {
            return None;
        }
        let mean = wait(self.mean);
        // If admission stopped for a whole interval, assume twice the expected wait.
        let slow = if self.slow > 0.0 { wait(self.slow) } else { mean * 2 };
        Some((mean, slow.max(mean)))
    }
}

/// The admission history of each sale that was recently queried on this node.
#[derive(Default)]
pub(crate) struct Forecasts(Mutex<BTreeMap<SaleId, Samples>>);

/// Timestamps, each with the total number of admissions by then.
#[derive(Default)]
struct Samples(VecDeque<(Instant, u64)>);

impl Forecasts {
    /// Records the total number of admissions so far, and returns the admission rate.
    pub(crate) fn record(&self, sale: SaleId, now: Instant, admitted: u64) -> Option<AdmissionRate> {
        let mut sales = lock(&self.0);
        let samples = sales.entry(sale).or_default();
        samples.push(now, admitted);
        let rate = samples.rate();
        // Evict the sales that are no longer queried.
        if sales.len() > 1 {
            sales.retain(|_, samples| samples.is_fresh(now));
        }
        rate
    }
}

impl Samples {
    fn push(&mut self, now: Instant, admitted: u64) {
        if let Some((last, _)) = self.0.back()
            && now.duration_since(*last) < SAMPLE_EVERY
        {
            return;
        }
        self.0.push_back((now, admitted));
        // One sample from before the window is kept, so that the whole window is covered.
        while let Some((second, _)) = self.0.get(1)
            && now.duration_since(*second) >= WINDOW
        {
            self.0.pop_front();
        }
    }

    fn is_fresh(&self, now: Instant) -> bool {
        self.0.back().is_some_and(|(last, _)| now.duration_since(*last) < WINDOW)
    }

    fn rate(&self) -> Option<AdmissionRate> {
        let (first, last) = (self.0.front()?, self.0.back()?);
        let mean = per_s(first, last)?;
        // Split the history into consecutive intervals of at least `INTERVAL`, and take the lowest rate. A shorter
        // remainder at the end counts only towards the mean.
        let mut slow = mean;
        let mut begin = first;
        for sample in &self.0 {
            if sample.0.duration_since(begin.0) >= INTERVAL {
                slow = slow.min(per_s(begin, sample)?);
                begin = sample;
            }
        }
        Some(AdmissionRate { mean, slow })
    }
}

fn per_s(&(from, admitted_before): &(Instant, u64), &(to, admitted): &(Instant, u64)) -> Option<f64> {
    let elapsed = to.duration_since(from).as_secs_f64();
    (elapsed > 0.0).then(|| admitted.saturating_sub(admitted_before) as f64 / elapsed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_follows_the_rate_of_the_last_minute() {
        let forecasts = Forecasts::default();
        let (sale, start) = (SaleId(1), Instant::now());
        let at = |second| start + Duration::from_secs(second);
        assert_eq!(forecasts.record(sale, at(0), 0), None, "only one sample");
        let mut rate = None;
        let mut admitted = 0;
        for second in 1..=300 {
            // 20 a second, 5 in the last ten seconds.
            admitted += if second > 290 { 5 } else { 20 };
            rate = forecasts.record(sale, at(second), admitted);
        }
        let rate = rate.unwrap();
        // The mean over the last minute is (50 × 20 + 10 × 5) / 60 = 17.5.
        assert!((rate.mean - 17.5).abs() < 0.5, "{rate:?}");
        assert!((rate.slow - 5.0).abs() < 3.0, "{rate:?}");
        let (mean, p90) = rate.wait_ms(1750).unwrap();
        assert!((95_000..105_000).contains(&mean), "{mean}");
        assert!(p90 > 200_000, "{p90}");
    }

    #[test]
    fn wait_is_unknown_without_admissions() {
        let forecasts = Forecasts::default();
        let now = Instant::now();
        forecasts.record(SaleId(1), now, 7);
        let rate = forecasts.record(SaleId(1), now + Duration::from_secs(9), 7);
        assert_eq!(rate.unwrap().wait_ms(1), None);
    }
}
