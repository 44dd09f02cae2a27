//! What all workers of the HTTP server share.

use std::sync::{Arc, Mutex, PoisonError};

use domain::ids::IdempotencyKey;
use onsale_admin::Admin;
use onsale_admin::box_office::door_list::DoorLists;
use onsale_auth::shares::Shares;
use onsale_engine::forward::Forward;
use onsale_engine::trace::Tracer;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::runtime::Handle;
use tokio::sync::watch;
use units::message::Collector;

use crate::metrics::HttpMetrics;

/// Change feeds open on one node.
const FEEDS: usize = 256;

/// Exports and reports that one node works on at once.
const REPORTS: usize = 12;

/// What all workers share.
pub struct AppState {
    pub(crate) admin: Arc<Admin>,
    pub(crate) runtime: Handle,
    pub(crate) forward: Forward,
    pub(crate) plan_bytes_max: usize,
    pub(crate) registry: prometheus::Registry,
    pub(crate) metrics: HttpMetrics,
    pub(crate) tracer: Tracer,
    /// One permit per open feed.
    pub(crate) feeds: Shares,
    /// One permit per report or export under way.
    pub(crate) reports: Shares,
    /// True when the node stops: feeds end.
    pub(crate) stopping: watch::Receiver<bool>,
    pub(crate) door_lists: Arc<DoorLists>,
    keys: Mutex<StdRng>,
}

impl AppState {
    #[allow(clippy::too_many_arguments)] // one each of what all workers share
    pub fn new(
        admin: Arc<Admin>,
        runtime: Handle,
        forward: Forward,
        plan_bytes_max: usize,
        registry: prometheus::Registry,
        stopping: watch::Receiver<bool>,
        tracer: Tracer,
        seed: u64,
    ) -> Result<AppState, prometheus::Error> {
        Ok(AppState {
            admin,
            runtime,
            forward,
            plan_bytes_max,
            metrics: HttpMetrics::new(&registry)?,
            registry,
            feeds: Shares::new(FEEDS),
            reports: Shares::new(REPORTS),
            stopping,
            tracer,
            door_lists: Arc::default(),
            keys: Mutex::new(StdRng::seed_from_u64(seed)),
        })
    }

    /// A key for a caller who brought none: UUIDv7.
    pub(crate) fn make_key(&self) -> IdempotencyKey {
        let random: [u8; 10] = self
            .keys
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .random();
        let key = uuid::Builder::from_unix_timestamp_millis(self.admin.confirmed_ms(), &random);
        IdempotencyKey(key.into_uuid().as_u128())
    }

    /// Continues the current request on the main runtime.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> tokio::task::JoinHandle<T> {
        self.runtime.spawn(Collector::current().scope(work))
    }
}
