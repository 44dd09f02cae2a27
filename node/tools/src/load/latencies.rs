//! A histogram of latencies, with three significant digits.

use std::time::Duration;

use hdrhistogram::Histogram;

/// A latency above `MAX_S` seconds is recorded as the highest value that fits.
pub struct Latencies<const MAX_S: u64 = 60>(Histogram<u64>);

impl<const MAX_S: u64> Default for Latencies<MAX_S> {
    fn default() -> Self {
        Latencies(Histogram::new_with_bounds(1, MAX_S * 1_000_000, 3).expect("the bounds are valid"))
    }
}

impl<const MAX_S: u64> Latencies<MAX_S> {
    pub fn record(&mut self, latency: Duration) {
        self.0.saturating_record((latency.as_micros() as u64).max(1));
    }

    pub fn quantile_ms(&self, quantile: f64) -> f64 {
        self.0.value_at_quantile(quantile) as f64 / 1000.0
    }

    pub fn max_ms(&self) -> f64 {
        self.0.max() as f64 / 1000.0
    }
}
