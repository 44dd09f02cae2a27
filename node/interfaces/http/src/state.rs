//! The state that all workers of the HTTP server share.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use onsale_admin::routes::RouteMap;
use onsale_auth::RateLimit;
use onsale_auth::shares::TenantSemaphore;
use onsale_core::ids::IdempotencyKey;
use onsale_engine::trace::Tracer;
use onsale_platform::Subjects;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::runtime::Handle;
use tokio::sync::watch;

use crate::console_texts::Texts;
use crate::metrics::HttpMetrics;

/// The maximum number of open change feeds on one node.
const FEEDS_MAX: usize = 256;

/// The recorded calls that one key of an organiser can make in an hour on one node.
const RECORDED_CALLS_PER_HOUR: u32 = 10_000;

pub struct AppState {
    pub(crate) admin: Arc<Subjects>,
    pub(crate) routes: RouteMap,
    pub(crate) runtime: Handle,
    pub(crate) plan_bytes_max: usize,
    pub(crate) registry: prometheus::Registry,
    pub(crate) metrics: HttpMetrics,
    pub(crate) tracer: Tracer,
    /// One permit per open feed.
    pub(crate) feeds: TenantSemaphore,
    /// Becomes true when the node shuts down, which ends the feeds.
    pub(crate) stopping: watch::Receiver<bool>,
    /// By key ID. Audit records are kept for ever, so a script in a loop must not add them at full speed.
    pub(crate) recorded_calls: RateLimit<String>,
    texts: OnceLock<Texts>,
    rng: Mutex<StdRng>,
}

impl AppState {
    pub fn new(
        admin: Arc<Subjects>,
        runtime: Handle,
        plan_bytes_max: usize,
        registry: prometheus::Registry,
        stopping: watch::Receiver<bool>,
        tracer: Tracer,
        seed: u64,
    ) -> Result<AppState, prometheus::Error> {
        Ok(AppState {
            routes: admin.routes(),
            admin,
            runtime,
            plan_bytes_max,
            metrics: HttpMetrics::new(&registry)?,
            registry,
            feeds: TenantSemaphore::new(FEEDS_MAX),
            stopping,
            tracer,
            recorded_calls: RateLimit::per_hour(RECORDED_CALLS_PER_HOUR),
            texts: OnceLock::new(),
            rng: Mutex::new(StdRng::seed_from_u64(seed)),
        })
    }

    pub(crate) fn texts(&self) -> &Texts {
        self.texts.get_or_init(|| Texts::new(self.admin.node.translations()))
    }

    /// Generates a UUIDv7 idempotency key.
    pub(crate) fn make_key(&self) -> IdempotencyKey {
        let random: [u8; 10] = self.rng.lock().unwrap_or_else(PoisonError::into_inner).random();
        let key = uuid::Builder::from_unix_timestamp_millis(self.admin.node.confirmed_ms(), &random);
        IdempotencyKey(key.into_uuid().as_u128())
    }
}
