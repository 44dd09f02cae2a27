//! A node's backup, whose destination can change while it runs. `backup.to` in the configuration file always wins.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use onsale_api::backup::{BackupDestination, BackupStatus};
use onsale_cluster::Cluster;
use onsale_cluster::types::ROOT_GROUP;
use prometheus::Registry;

use crate::metrics::BackupMetrics;
pub use crate::probe::Probe;
use crate::shipping::{Observed, lock};
pub use crate::store::AddressFilter;
pub use crate::target::SETTINGS_COPY;
use crate::{BackupConfig, ProbeFailure, Shipping, Store, format_time, now_ms};

/// The threshold of the alert `BackupBehind`.
pub const LAG_S_MAX: f64 = 20.0;
/// How long the old destination has to take the last entries.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(5);

/// A destination that was entered through the API, with its secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct Destination {
    pub settings: BackupDestination,
    pub key: [u8; 32],
}

impl Destination {
    pub fn open(&self, filter: Option<AddressFilter>) -> anyhow::Result<Store> {
        Store::entered(&self.settings.clone().into(), &self.key, filter)
    }
}

#[derive(Clone)]
enum State {
    Off,
    Running(Store, Arc<Shipping>),
    /// Why the destination cannot be opened, and since when.
    Broken(String, Instant),
}

pub struct BackupService {
    pub config: BackupConfig,
    pub data_dir: PathBuf,
    cluster: Cluster,
    metrics: BackupMetrics,
    state: Mutex<State>,
}

impl BackupService {
    /// `store` is that of the configuration file. Must be called on the node's runtime.
    pub fn start(
        config: &BackupConfig,
        store: Option<Store>,
        data_dir: &Path,
        cluster: &Cluster,
        registry: &Registry,
    ) -> anyhow::Result<Arc<BackupService>> {
        let service = BackupService {
            config: config.clone(),
            data_dir: data_dir.canonicalize()?,
            cluster: cluster.clone(),
            metrics: BackupMetrics::new(registry)?,
            state: Mutex::new(State::Off),
        };
        if let Some(store) = store {
            service.ship_to(store, None)?;
        }
        Ok(Arc::new(service))
    }

    /// Starts shipping. Any earlier destination must have been stopped.
    pub fn ship_to(&self, store: Store, keep_days: Option<u32>) -> anyhow::Result<()> {
        let config = BackupConfig { keep_days: keep_days.unwrap_or(self.config.keep_days), ..self.config.clone() };
        let shipping = Shipping::launch(&config, store.clone(), &self.cluster, self.metrics.clone())?;
        self.cluster.set_witness(Some(crate::fence::witness(store.clone())));
        *lock(&self.state) = State::Running(store, Arc::new(shipping));
        Ok(())
    }

    /// Ships the remaining entries, or gives up after `limit`.
    pub async fn finish(&self, limit: Duration) {
        if let State::Running(_, shipping) = self.state() {
            shipping.finish(limit).await;
        }
    }

    pub async fn stop(&self) {
        self.finish(SWITCH_TIMEOUT).await;
        *lock(&self.state) = State::Off;
        self.cluster.set_witness(None);
        self.metrics.lag.set(0.0);
        self.metrics.drill_age.set(0.0);
        self.metrics.retention_failing.set(0);
    }

    /// Records that shipping cannot start. That counts as lag, so that the alert fires.
    pub fn report_broken(&self, error: &anyhow::Error) {
        let since = match self.state() {
            State::Broken(_, since) => since,
            _ => Instant::now(),
        };
        self.metrics.failures.inc();
        self.metrics.lag.set(since.elapsed().as_secs_f64());
        *lock(&self.state) = State::Broken(format!("{error:#}"), since);
    }

    /// Returns the store that is being shipped to.
    pub fn store(&self) -> Option<Store> {
        match self.state() {
            State::Running(store, _) => Some(store),
            _ => None,
        }
    }

    pub async fn probe(&self, store: Store, is_in_use: bool) -> Probe {
        Probe {
            store,
            incarnations: self.cluster.incarnations().await,
            takeover_term: self.cluster.takeover_term(),
            is_in_use,
        }
    }

    /// Returns the progress of a backup that is switched on. It does not touch the store.
    pub fn progress(&self) -> BackupStatus {
        let observed = match self.state() {
            State::Off => Observed::default(),
            State::Running(_, shipping) => shipping.observed(),
            State::Broken(error, _) => Observed { failure: Some((error, now_ms())), ..Observed::default() },
        };
        let map = self.cluster.map();
        let ends_ms = map.groups.keys().chain([&ROOT_GROUP]).map(|group| {
            let marks = observed.marks.iter().filter(|it| it.group_id == *group);
            marks.map(|it| it.as_of_ms).max().unwrap_or(0)
        });
        let complete_ms = ends_ms.min().filter(|it| *it > 0);
        let (error, failed_ms) = observed.failure.unzip();
        let state = if failed_ms > complete_ms || self.metrics.lag.get() > LAG_S_MAX {
            "failing"
        } else if complete_ms.is_some() {
            "working"
        } else {
            "starting"
        };
        BackupStatus {
            state: state.into(),
            complete_until: complete_ms.map(format_time),
            last_drill_at: observed.drill_ms.map(format_time),
            last_failure: error.map(|it| ProbeFailure::explain(&it).detail),
            last_failure_at: failed_ms.map(format_time),
            ..BackupStatus::default()
        }
    }

    /// Returns whether a directory, which need not exist, is inside the data directory. It may block.
    pub fn is_in_data_dir(&self, directory: &str) -> bool {
        let existing = Path::new(directory).ancestors().find_map(|it| it.canonicalize().ok());
        existing.is_some_and(|it| it.starts_with(&self.data_dir))
    }

    /// The location need not exist yet. It may block.
    pub fn is_on_data_disk(&self, location: &str) -> bool {
        let device = |path: &Path| {
            std::path::absolute(path).ok()?.ancestors().find_map(|it| it.metadata().ok()).map(|it| it.dev())
        };
        !location.contains("://") && device(location.as_ref()) == device(&self.data_dir)
    }

    fn state(&self) -> State {
        lock(&self.state).clone()
    }
}
