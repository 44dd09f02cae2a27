//! The state that all workers of the HTTP server share.

use std::any::Any;
use std::sync::{Arc, Mutex, OnceLock};

use futures::future::BoxFuture;
use onsale_admin::routes::RouteMap;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::RateLimit;
use onsale_auth::shares::TenantSemaphore;
use onsale_core::ids::IdempotencyKey;
use onsale_engine::trace::Tracer;
use onsale_platform::Subjects;
use onsale_units::lock;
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

pub(crate) type AnyResult = Box<dyn Any + Send>;

/// Converts the panic of a spawned task into an error for the caller.
pub(crate) fn task_failed(_: tokio::task::JoinError) -> Problem {
    Problem::new(Reason::Internal, "the request failed unexpectedly: check the node's log")
}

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

    /// Runs the work of a request without a key on the main runtime. Fails if it panics.
    pub(crate) async fn run<T, F>(&self, work: impl FnOnce(Arc<Subjects>) -> F) -> Result<T, Problem>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let work = work(Arc::clone(&self.admin));
        // With its type erased, the task is compiled only once.
        let work: BoxFuture<'static, AnyResult> = Box::pin(async move { Box::new(work.await) as AnyResult });
        let result = self.runtime.spawn(work).await.map_err(task_failed)?;
        Ok(*result.downcast().expect("it was boxed as a T"))
    }

    pub(crate) fn texts(&self) -> &Texts {
        self.texts.get_or_init(|| Texts::new(self.admin.node.translations()))
    }

    /// Generates a UUIDv7 idempotency key.
    pub(crate) fn make_key(&self) -> IdempotencyKey {
        let random: [u8; 10] = lock(&self.rng).random();
        let key = uuid::Builder::from_unix_timestamp_millis(self.admin.node.confirmed_ms(), &random);
        IdempotencyKey(key.into_uuid().as_u128())
    }
}
