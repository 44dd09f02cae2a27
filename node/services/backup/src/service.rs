//! A node's backup, whose destination can change while it runs. `backup.to` in the configuration file always wins.
//!
//! After a restore or a forced takeover, the service finds the destination's next generation by itself.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use anyhow::Result;
use onsale_api::backup::{BackupDestination, BackupStatus};
use onsale_cluster::Cluster;
use onsale_map::{ROOT_GROUP, Term};
use onsale_units::lock;
use prometheus::Registry;

use crate::generations::Lineage;
use crate::metrics::BackupMetrics;
pub use crate::probe::Probe;
use crate::shipping::{Observed, Shipping};
pub use crate::store::AddressFilter;
pub use crate::target::SETTINGS_COPY;
use crate::{BackupConfig, ProbeFailure, Store, format_time, now_ms};

/// The threshold of the alert `BackupBehind`.
pub const LAG_S_MAX: f64 = 20.0;
/// How long the old destination has to take the last entries.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// A destination that was entered through the API, with its secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct Destination {
    pub settings: BackupDestination,
    pub key: [u8; 32],
}

impl Destination {
    pub fn open(&self, filter: Option<AddressFilter>) -> Result<Store> {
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

/// The destination that is switched on.
#[derive(Clone)]
struct Location {
    store: Arc<Store>,
    keep_days: u32,
    /// The takeover term whose generation is being shipped to, once that is known.
    term: Option<Term>,
}

pub struct BackupService {
    pub config: BackupConfig,
    pub data_dir: PathBuf,
    cluster: Cluster,
    metrics: BackupMetrics,
    location: Mutex<Option<Location>>,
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
    ) -> Result<Arc<BackupService>> {
        let service = BackupService {
            config: config.clone(),
            data_dir: data_dir.canonicalize()?,
            cluster: cluster.clone(),
            metrics: BackupMetrics::new(registry)?,
            location: Mutex::default(),
            state: Mutex::new(State::Off),
        };
        if let Some(store) = store {
            service.ship_to(store, None)?;
        }
        let service = Arc::new(service);
        tokio::spawn(follow_generations(Arc::downgrade(&service)));
        Ok(service)
    }

    /// Starts shipping. Any earlier destination must have been stopped.
    pub fn ship_to(&self, store: Store, keep_days: Option<u32>) -> Result<()> {
        let keep_days = keep_days.unwrap_or(self.config.keep_days);
        // A cluster that was never restored or taken over uses the first generation, so it can start at once.
        let term = (self.cluster.takeover_term() == 0).then_some(0);
        let mut location = lock(&self.location);
        if term.is_some() {
            self.launch(store.clone(), keep_days)?;
        }
        self.cluster.set_witness(Some(crate::fence::witness(store.clone())));
        *location = Some(Location { store: Arc::new(store), keep_days, term });
        Ok(())
    }

    fn launch(&self, store: Store, keep_days: u32) -> Result<()> {
        let config = BackupConfig { keep_days, ..self.config.clone() };
        let shipping = Shipping::launch(&config, store.clone(), &self.cluster, self.metrics.clone())?;
        *lock(&self.state) = State::Running(store, Arc::new(shipping));
        Ok(())
    }

    /// Ships to the generation of the cluster's current history, if that has changed.
    async fn find_generation(&self) -> Result<()> {
        let term = self.cluster.takeover_term();
        let is_known = self.cluster.is_caught_up() && self.cluster.map().fencing.term == term;
        let Some(wanted) = lock(&self.location).clone().filter(|it| is_known && it.term != Some(term)) else {
            return Ok(());
        };
        let (lineage, store) = (Lineage::of(&self.cluster).await, Arc::clone(&wanted.store));
        let generation = tokio::task::spawn_blocking(move || lineage.own_generation(&store)).await?;
        let is_wanted = |it: &Location| Arc::ptr_eq(&it.store, &wanted.store);
        if !lock(&self.location).as_ref().is_some_and(is_wanted) {
            return Ok(());
        }
        let running = self.store().map(|it| it.to_string());
        let is_running = generation.as_ref().is_ok_and(|it| running == Some(it.to_string()));
        if !is_running {
            self.finish(SWITCH_TIMEOUT).await;
        }
        // The destination may have been changed meanwhile.
        if let Some(location) = lock(&self.location).as_mut().filter(|it| is_wanted(it)) {
            if !is_running {
                let launched = generation.and_then(|it| self.launch(it, location.keep_days));
                launched.inspect_err(|error| self.report_broken(error))?;
            }
            location.term = Some(term);
        }
        Ok(())
    }

    /// Returns the destination, above its generations, and the days for which it keeps restore points.
    pub fn location(&self) -> Option<(Store, u32)> {
        lock(&self.location).as_ref().map(|it| (Store::clone(&it.store), it.keep_days))
    }

    /// Returns the generation of the cluster's current history, once it has a restore point.
    pub fn complete_generation(&self) -> Option<Store> {
        let is_current = lock(&self.location).as_ref()?.term == Some(self.cluster.takeover_term());
        self.store().filter(|_| is_current && self.progress().complete_until.is_some())
    }

    /// Ships the remaining entries, or gives up after `limit`.
    pub async fn finish(&self, limit: Duration) {
        if let State::Running(_, shipping) = self.state() {
            shipping.finish(limit).await;
        }
    }

    pub async fn stop(&self) {
        *lock(&self.location) = None;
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

async fn follow_generations(service: Weak<BackupService>) {
    let mut last_error = None;
    while let Some(service) = service.upgrade() {
        let error = service.find_generation().await.err().map(|it| format!("{it:#}"));
        drop(service);
        if error.is_some() && error != last_error {
            tracing::error!(why = error.as_deref(), "cannot continue the backup yet");
        }
        tokio::time::sleep(if error.is_some() { RETRY_INTERVAL } else { POLL_INTERVAL }).await;
        last_error = error;
    }
}
