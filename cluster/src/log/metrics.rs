//! Metrics of the write-ahead log. The registry is passed in, because simulated nodes share a process.

use std::time::Duration;

use prometheus::{Gauge, Histogram, HistogramOpts, IntCounter, IntGauge, Registry};

/// Clones share the same metrics.
#[derive(Clone)]
pub struct LogMetrics {
    fsync_seconds: Histogram,
    write_elapsed: Gauge,
    fsyncs: IntCounter,
    mark_fsyncs: IntCounter,
    written_bytes: IntCounter,
    batch_frames: Histogram,
    cache_bytes: IntGauge,
    segments: IntGauge,
    full: IntGauge,
}

impl LogMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        let metrics = Self::unregistered()?;
        registry.register(Box::new(metrics.fsync_seconds.clone()))?;
        registry.register(Box::new(metrics.write_elapsed.clone()))?;
        registry.register(Box::new(metrics.fsyncs.clone()))?;
        registry.register(Box::new(metrics.mark_fsyncs.clone()))?;
        registry.register(Box::new(metrics.written_bytes.clone()))?;
        registry.register(Box::new(metrics.batch_frames.clone()))?;
        registry.register(Box::new(metrics.cache_bytes.clone()))?;
        registry.register(Box::new(metrics.segments.clone()))?;
        registry.register(Box::new(metrics.full.clone()))?;
        Ok(metrics)
    }

    pub fn unregistered() -> prometheus::Result<Self> {
        let from_50_us = prometheus::exponential_buckets(0.000_05, 2.0, 17)?;
        let from_1_frame = prometheus::exponential_buckets(1.0, 4.0, 8)?;
        Ok(LogMetrics {
            fsync_seconds: Histogram::with_opts(
                HistogramOpts::new("onsale_log_fsync_seconds", "Duration of a log fsync, in seconds.")
                    .buckets(from_50_us),
            )?,
            write_elapsed: Gauge::new(
                "onsale_log_write_under_way_seconds",
                "Elapsed time of the log write in progress, including its fsync, in \
                 seconds. 0 when idle.",
            )?,
            fsyncs: IntCounter::new("onsale_log_fsyncs_total", "Log fsyncs. Each one covers a whole batch of writes.")?,
            mark_fsyncs: IntCounter::new(
                "onsale_log_mark_fsyncs_total",
                "Fsyncs of the mark file, which records how much of the log was \
                 acknowledged.",
            )?,
            written_bytes: IntCounter::new(
                "onsale_log_written_bytes_total",
                "Bytes written to the log, framing and padding included.",
            )?,
            batch_frames: Histogram::with_opts(
                HistogramOpts::new("onsale_log_batch_frames", "Frames per log write.").buckets(from_1_frame),
            )?,
            cache_bytes: IntGauge::new("onsale_log_cache_bytes", "Bytes of recent entries kept in memory.")?,
            segments: IntGauge::new("onsale_log_segments", "Log segment files in use.")?,
            full: IntGauge::new(
                "onsale_log_disk_full",
                "1 while the disk has no space for the next log segment and the node \
                 refuses sales.",
            )?,
        })
    }

    pub fn fsyncs(&self) -> u64 {
        self.fsyncs.get()
    }

    pub(super) fn observe_batch(&self, frames: usize, bytes: usize, sync: Duration) {
        self.fsyncs.inc();
        self.fsync_seconds.observe(sync.as_secs_f64());
        self.written_bytes.inc_by(bytes as u64);
        self.batch_frames.observe(frames as f64);
    }

    /// Called by the watchdog, because a sync that never finishes does not appear in the histogram.
    pub(crate) fn set_write_elapsed(&self, elapsed: Duration) {
        self.write_elapsed.set(elapsed.as_secs_f64());
    }

    pub(super) fn count_mark(&self) {
        self.mark_fsyncs.inc();
    }

    pub(super) fn set_cache_bytes(&self, bytes: usize) {
        self.cache_bytes.set(bytes as i64);
    }

    pub(super) fn set_full(&self, full: bool) {
        self.full.set(full.into());
    }

    pub(super) fn set_segments(&self, segments: usize) {
        self.segments.set(segments as i64);
    }
}
