//! The Prometheus metrics of the search index.

use prometheus::{IntCounter, IntCounterVec, IntGauge, Opts, Registry};

/// The reason why rows were discarded and rebuilt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The store could not be opened, failed, panicked or was corrupt.
    Store,
    /// Another version of the index wrote the store.
    Format,
    /// The sale was not in the index yet.
    New,
    /// The feed dropped some of the sale's changes.
    Gap,
    /// The changes were inconsistent with the stored rows.
    Mismatch,
    /// The index was at a later revision than the sale.
    Ahead,
    /// The sale advanced without sending its changes, because a snapshot was installed.
    Behind,
}

impl Cause {
    const ALL: [Cause; 7] =
        [Cause::Store, Cause::Format, Cause::New, Cause::Gap, Cause::Mismatch, Cause::Ahead, Cause::Behind];

    fn label(self) -> &'static str {
        match self {
            Cause::Store => "store",
            Cause::Format => "format",
            Cause::New => "new",
            Cause::Gap => "gap",
            Cause::Mismatch => "misfit",
            Cause::Ahead => "ahead",
            Cause::Behind => "behind",
        }
    }
}

#[derive(Clone)]
pub struct IndexMetrics {
    rebuilds: IntCounterVec,
    rows: IntCounter,
    changes: IntCounter,
    lag: IntGauge,
    missing: IntGauge,
    up: IntGauge,
}

impl IndexMetrics {
    pub fn new(registry: &Registry) -> Result<IndexMetrics, prometheus::Error> {
        let rebuilds = IntCounterVec::new(
            Opts::new("onsale_index_rebuilds_total", "Times the index dropped rows and read them again, by cause."),
            &["cause"],
        )?;
        for cause in Cause::ALL {
            rebuilds.with_label_values(&[cause.label()]).reset();
        }
        let metrics = IndexMetrics {
            rebuilds,
            rows: IntCounter::new("onsale_index_rows_total", "Orders and holds written to the index.")?,
            changes: IntCounter::new("onsale_index_changes_total", "Changes read by the index.")?,
            lag: IntGauge::new(
                "onsale_index_lag_changes",
                "Changes of this node's sales that the index has not read yet.",
            )?,
            missing: IntGauge::new(
                "onsale_index_sales_missing",
                "Sales on this node that are missing from the index.",
            )?,
            up: IntGauge::new("onsale_index_up", "1 while the index can be searched.")?,
        };
        registry.register(Box::new(metrics.rebuilds.clone()))?;
        registry.register(Box::new(metrics.rows.clone()))?;
        registry.register(Box::new(metrics.changes.clone()))?;
        registry.register(Box::new(metrics.lag.clone()))?;
        registry.register(Box::new(metrics.missing.clone()))?;
        registry.register(Box::new(metrics.up.clone()))?;
        Ok(metrics)
    }

    pub(super) fn count_rebuild(&self, cause: Cause) {
        self.rebuilds.with_label_values(&[cause.label()]).inc();
    }

    pub(super) fn count_write(&self, changes: usize, rows: usize) {
        self.changes.inc_by(changes as u64);
        self.rows.inc_by(rows as u64);
    }

    pub(super) fn observe_lag(&self, changes: u64) {
        self.lag.set(i64::try_from(changes).unwrap_or(i64::MAX));
    }

    pub(super) fn observe_missing(&self, sales: usize) {
        self.missing.set(sales as i64);
    }

    pub(super) fn observe_store(&self, usable: bool) {
        self.up.set(i64::from(usable));
    }

    #[cfg(test)]
    pub(crate) fn rebuilds(&self, cause: Cause) -> u64 {
        self.rebuilds.with_label_values(&[cause.label()]).get()
    }
}
