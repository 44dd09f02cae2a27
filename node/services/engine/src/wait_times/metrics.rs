//! Metrics that compare the waits quoted to a sample of visitors with their actual waits.

use std::time::Duration;

use prometheus::{
    Histogram, IntCounter, Registry, register_histogram_with_registry, register_int_counter_vec_with_registry,
    register_int_counter_with_registry,
};

const ERROR_BUCKETS_S: [f64; 7] = [1.0, 5.0, 15.0, 60.0, 300.0, 900.0, 3600.0];
/// The buckets of actual over quoted wait. A ratio from 0.8 to 1.25 counts as accurate.
const RATIOS: [f64; 6] = [0.5, 0.8, 1.0, 1.25, 2.0, 4.0];

pub struct WaitMetrics {
    error_seconds: Histogram,
    ratio: Histogram,
    beyond_p90: IntCounter,
    admitted: IntCounter,
    left: IntCounter,
    never_admitted: IntCounter,
}

impl WaitMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<WaitMetrics> {
        let histogram = |name: &str, help: &str, buckets: &[f64]| {
            register_histogram_with_registry!(name, help, buckets.to_vec(), registry)
        };
        let beyond_p90 = register_int_counter_with_registry!(
            "onsale_queue_waits_beyond_p90_total",
            "Visitors admitted later than the 90th-percentile wait that was quoted to them.",
            registry
        )?;
        let ended = register_int_counter_vec_with_registry!(
            "onsale_queue_waits_followed_total",
            "Visitors whose quoted wait was compared with their actual wait, by outcome.",
            &["fate"],
            registry
        )?;
        Ok(WaitMetrics {
            error_seconds: histogram(
                "onsale_queue_wait_error_seconds",
                "Absolute difference between a visitor's quoted and actual wait, in seconds.",
                &ERROR_BUCKETS_S,
            )?,
            ratio: histogram(
                "onsale_queue_wait_ratio",
                "Actual wait divided by the quoted wait. Above 1, the visitor waited longer than quoted.",
                &RATIOS,
            )?,
            beyond_p90,
            admitted: ended.with_label_values(&["let_in"]),
            left: ended.with_label_values(&["left"]),
            never_admitted: ended.with_label_values(&["in_vain"]),
        })
    }

    /// `quoted` must not be zero.
    pub(crate) fn observe_admitted(&self, quoted: Duration, quoted_p90: Duration, waited: Duration) {
        self.error_seconds.observe(waited.abs_diff(quoted).as_secs_f64());
        self.ratio.observe(waited.div_duration_f64(quoted));
        if waited > quoted_p90 {
            self.beyond_p90.inc();
        }
        self.admitted.inc();
    }

    /// Counts a visitor who left or was removed.
    pub(crate) fn count_left(&self) {
        self.left.inc();
    }

    /// Counts a visitor who was still waiting when the sale closed, or after a day.
    pub(crate) fn count_never_admitted(&self) {
        self.never_admitted.inc();
    }
}
