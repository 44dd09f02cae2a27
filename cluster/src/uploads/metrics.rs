//! Metrics of the quotas for uploads, and of this node's files.

use onsale_map::Map;
use prometheus::{Gauge, IntCounter, IntGauge, Registry};

use crate::metrics::register;

pub(crate) struct UploadMetrics {
    used: IntGauge,
    quota: IntGauge,
    fullest: Gauge,
    pub(crate) missing: IntGauge,
    pub(crate) damaged: IntCounter,
}

impl UploadMetrics {
    pub(crate) fn new(registry: &Registry) -> prometheus::Result<Self> {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help)?);
        let fullest = Gauge::new(
            "onsale_uploads_fullest_organiser_ratio",
            "The largest share of its quota for uploads that any organiser uses.",
        )?;
        let damaged = IntCounter::new(
            "onsale_uploads_damaged_files_total",
            "Files of uploads on this node that were unreadable or did not match their hash.",
        )?;
        Ok(UploadMetrics {
            used: gauge("onsale_uploads_stored_bytes", "How much of the cluster's quota for uploads is used.")?,
            quota: gauge("onsale_uploads_quota_bytes", "The cluster's quota for uploads.")?,
            fullest: register(registry, fullest)?,
            missing: gauge("onsale_uploads_missing_files", "Uploads of which this node has no intact file.")?,
            damaged: register(registry, damaged)?,
        })
    }

    pub(crate) fn observe_quotas(&self, map: &Map) {
        self.used.set(map.uploads.used_bytes(None) as i64);
        self.quota.set(map.upload_quota_bytes(None) as i64);
        // All organisers have the same quota, so any name will do.
        let quota = map.upload_quota_bytes(Some("")).max(1);
        self.fullest.set(map.uploads.largest_usage() as f64 / quota as f64);
    }
}
