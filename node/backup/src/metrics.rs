//! What a node tells of its backup. All are 0 on a node without one.

use prometheus::{Gauge, IntCounter, IntGauge, Registry};

#[derive(Clone)]
pub struct BackupMetrics {
    pub lag: Gauge,
    pub drill_age: Gauge,
    pub written: IntCounter,
    pub failures: IntCounter,
    pub holes: IntCounter,
    pub retention_failing: IntGauge,
}

impl BackupMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<BackupMetrics> {
        let metrics = BackupMetrics {
            lag: Gauge::new(
                "onsale_backup_lag_seconds",
                "Time for which the backup has lacked something that was committed, in the worst group. Every node looks at all groups.",
            )?,
            drill_age: Gauge::new(
                "onsale_backup_drill_age_seconds",
                "Time since the last drill that restored the backup, or since the backup began if none has.",
            )?,
            written: IntCounter::new(
                "onsale_backup_written_bytes_total",
                "Bytes of entries and snapshots that this node has written to the backup.",
            )?,
            failures: IntCounter::new(
                "onsale_backup_failures_total",
                "Attempts to write, read or shorten the backup that failed. Each is repeated.",
            )?,
            holes: IntCounter::new(
                "onsale_backup_holes_total",
                "Times that entries left the log before the backup had them, so that it went on from a snapshot.",
            )?,
            retention_failing: IntGauge::new(
                "onsale_backup_retention_failing",
                "1 if this node leads the root group and its last attempt to delete expired objects failed.",
            )?,
        };
        registry.register(Box::new(metrics.retention_failing.clone()))?;
        registry.register(Box::new(metrics.lag.clone()))?;
        registry.register(Box::new(metrics.drill_age.clone()))?;
        registry.register(Box::new(metrics.written.clone()))?;
        registry.register(Box::new(metrics.failures.clone()))?;
        registry.register(Box::new(metrics.holes.clone()))?;
        Ok(metrics)
    }
}
