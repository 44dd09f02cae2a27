//! A node's backup metrics. All are 0 if the backup is disabled.

use onsale_cluster::metrics::register;
use prometheus::{Gauge, IntCounter, IntGauge, Registry};

#[derive(Clone)]
pub struct BackupMetrics {
    pub lag: Gauge,
    pub drill_age: Gauge,
    pub written: IntCounter,
    pub failures: IntCounter,
    pub holes: IntCounter,
    pub retention_failing: IntGauge,
    pub awaits_key: IntGauge,
}

impl BackupMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<BackupMetrics> {
        let seconds = |name: &str, help: &str| register(registry, Gauge::new(name, help)?);
        let counter = |name: &str, help: &str| register(registry, IntCounter::new(name, help)?);
        let flag = |name: &str, help: &str| register(registry, IntGauge::new(name, help)?);
        Ok(BackupMetrics {
            lag: seconds(
                "onsale_backup_lag_seconds",
                "Time for which committed data has been missing from the backup, in the \
                 group that is furthest behind. Every node measures all groups.",
            )?,
            drill_age: seconds(
                "onsale_backup_drill_age_seconds",
                "Time since the last successful backup drill, or since the backup started if no drill has succeeded.",
            )?,
            written: counter(
                "onsale_backup_written_bytes_total",
                "Bytes of log entries and snapshots that this node has written to the backup.",
            )?,
            failures: counter(
                "onsale_backup_failures_total",
                "Failed attempts to write, read or prune the backup. Each is retried.",
            )?,
            holes: counter(
                "onsale_backup_holes_total",
                "Number of times that log entries were discarded before they were backed \
                 up, so that the backup continued from a snapshot.",
            )?,
            retention_failing: flag(
                "onsale_backup_retention_failing",
                "1 if this node leads the root group and its last attempt to delete expired objects failed.",
            )?,
            awaits_key: flag(
                "onsale_backup_unencrypted",
                "1 if the backup stays unencrypted because its recovery file has not been downloaded.",
            )?,
        })
    }
}
