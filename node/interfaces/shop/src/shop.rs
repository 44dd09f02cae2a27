//! The state that all requests of one instance share: the engine client, the read cache, token keys and rate limits.

use std::any::{Any, TypeId, type_name};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures::future::{BoxFuture, Either, Ready, ready};
use onsale_client::{Client, Stream};
use onsale_proto::Rpc;
use onsale_proto::channel::v1 as api;
use onsale_units::lock;
use serde::Serialize;
use tokio::sync::watch;

use crate::cache::{self, Cache, Value};
use crate::client::{self, decode};
use crate::config::Config;
use crate::error::{Error, Refusal};
use crate::language::Language;
use crate::limit::{Limit, Limiter};
use crate::metrics::Metrics;
use crate::token::{Keys, random};
use crate::visits::{REPORT_INTERVAL, Visits};

const CACHE_BYTES: usize = 48 << 20;

/// A cache hit, or the wait for a load.
type Lookup<'a, T> = Either<Ready<T>, BoxFuture<'a, T>>;

/// How long a response is cached, in seconds.
pub struct TtlSecs(pub u64);

/// A handle to the instance, which is cheap to clone.
#[derive(Clone)]
pub struct Shop(Arc<Shared>);

struct Shared {
    config: Config,
    client: Client,
    metrics: Arc<Metrics>,
    cache: Cache,
    keys: Keys,
    limiter: Limiter,
    visits: Visits,
    states: Mutex<HashMap<TypeId, Value>>,
    is_stopped: watch::Sender<bool>,
    /// What the latest profile said, for the pages that have none.
    is_test_copy: AtomicBool,
}

impl Shop {
    pub fn new(config: Config, metrics: Arc<Metrics>) -> Result<Shop, String> {
        Ok(Shop(Arc::new(Shared {
            client: client::build(&config, metrics.clone())?,
            metrics,
            cache: Cache::new(CACHE_BYTES),
            keys: Keys::new(&config.secrets).ok_or("the shop needs at least one secret")?,
            limiter: Limiter::new(config.limit_factor),
            visits: Visits::default(),
            states: Mutex::default(),
            is_stopped: watch::Sender::new(false),
            is_test_copy: AtomicBool::new(false),
            config,
        })))
    }

    pub fn config(&self) -> &Config {
        &self.0.config
    }

    pub fn metrics(&self) -> &Metrics {
        &self.0.metrics
    }

    pub fn visits(&self) -> &Visits {
        &self.0.visits
    }

    pub async fn report_visits(&self) {
        self.0.visits.report(&self.0.client).await;
    }

    pub(crate) async fn run_visit_reports(self) {
        loop {
            tokio::time::sleep(REPORT_INTERVAL).await;
            self.report_visits().await;
        }
    }

    /// Returns the public URL without a trailing slash.
    pub fn origin(&self) -> &str {
        self.0.config.public_url.trim_end_matches('/')
    }

    /// Calls the engine, with retries.
    pub async fn call<R: Rpc>(&self, request: R) -> Result<R::Response, Refusal> {
        decode(self.call_encoded(R::METHOD, request.encode_to_vec()).await?)
    }

    async fn call_encoded(&self, method: usize, request: Vec<u8>) -> Result<Bytes, Refusal> {
        Ok(self.0.client.call_encoded(method, request.into()).await?)
    }

    pub(crate) async fn cached<R: Rpc>(&self, request: R, ttl: TtlSecs) -> Result<Arc<R::Response>, Refusal> {
        self.cached_prices(request, ttl, None).await
    }

    /// Works like `cached`, with a separate entry for each `Context::risen_total`.
    pub(crate) async fn cached_prices<R: Rpc>(
        &self,
        request: R,
        TtlSecs(ttl_s): TtlSecs,
        risen_total: Option<i64>,
    ) -> Result<Arc<R::Response>, Refusal> {
        let request = request.encode_to_vec();
        let key = (ttl_s, request.clone(), risen_total);
        let load = async {
            let response = self.call_encoded(R::METHOD, request).await?;
            // A decoded message takes several times the memory.
            let bytes = 4 * response.len();
            Ok((decode::<R::Response>(response)?, bytes))
        };
        self.get_or_load(key, Duration::from_secs(ttl_s), load).await.map_err(|error| match error {
            Error::Refused(refusal) => refusal,
            _ => Refusal::new("INTERNAL"),
        })
    }

    /// Caches any value. `load` returns it with its size in bytes. Each type has its own keys.
    ///
    /// This is not an `async fn`, because every handler's future would then have room for `load`, which rarely runs.
    pub(crate) fn get_or_load<'a, T: Any + Send + Sync>(
        &'a self,
        key: impl Serialize,
        ttl: Duration,
        load: impl Future<Output = Result<(T, usize), Error>> + Send + 'a,
    ) -> Lookup<'a, Result<Arc<T>, Error>> {
        let key = cache::key(&(type_name::<T>(), key));
        let typed = |value: Value| value.downcast::<T>().expect("the key names the type");
        if let Some(result) = self.0.cache.fresh(&key) {
            return Either::Left(ready(result.map(typed)));
        }
        let load: cache::Load<'a> = Box::pin(async move {
            let (value, bytes) = load.await?;
            Ok::<_, Error>((Arc::new(value) as Value, bytes))
        });
        let loaded = self.load(key, ttl, load);
        Either::Right(Box::pin(async move { loaded.await.map(typed) }))
    }

    /// Boxed, so that the cache's code is compiled once, and not for each type of value.
    fn load<'a>(&'a self, key: Vec<u8>, ttl: Duration, load: cache::Load<'a>) -> BoxFuture<'a, Result<Value, Error>> {
        Box::pin(async move { self.0.cache.get(&key, ttl, load).await })
    }

    /// Makes a value of `get_or_load` expire within `ttl`.
    pub(crate) fn shorten<T>(&self, key: impl Serialize, ttl: Duration) {
        let key = cache::key(&(type_name::<T>(), key));
        self.0.cache.shorten(&key, ttl);
    }

    /// Returns an event. It uses `GetOffer`, which an overloaded engine sheds much later than `GetEvent`.
    pub async fn event(&self, event_id: u64) -> Result<Arc<api::Event>, Error> {
        let load = async {
            let request = api::GetOfferRequest {
                event_id,
                skip_archive: true,
                slot_day: Some(String::new()),
                ..Default::default()
            };
            let event = self.call(request).await?.event.ok_or(Error::NotFound)?;
            let bytes = 2 * prost::Message::encoded_len(&event);
            Ok((event, bytes))
        };
        self.get_or_load(event_id, Duration::from_secs(2), load).await
    }

    pub async fn inventory(&self, event_id: u64, ttl: TtlSecs) -> Result<Arc<api::GetInventoryResponse>, Refusal> {
        let request = api::GetInventoryRequest { event_id, trip: None, slot_day: Some(String::new()) };
        self.cached(request, ttl).await
    }

    /// Returns the profile of an event's organiser, or the shop's own for event 0. It is empty if it cannot be read.
    pub async fn profile(&self, event_id: u64, language: Language) -> Arc<api::GetProfileResponse> {
        let request = api::GetProfileRequest { event_id, language: language.code().into() };
        let profile = tokio::time::timeout(Duration::from_millis(2500), self.cached(request, TtlSecs(5))).await;
        let profile = profile.ok().and_then(Result::ok);
        // Writing only a change keeps the flag in every core's cache.
        if let Some(profile) = profile.as_ref().filter(|it| it.is_test_copy != self.is_test_copy()) {
            self.0.is_test_copy.store(profile.is_test_copy, Ordering::Relaxed);
        }
        profile.unwrap_or_default()
    }

    pub(crate) fn is_test_copy(&self) -> bool {
        self.0.is_test_copy.load(Ordering::Relaxed)
    }

    /// Works like `profile`, for a response that must not wait for an engine that is unavailable.
    pub(crate) async fn profile_if_quick(&self, event_id: u64, language: Language) -> Arc<api::GetProfileResponse> {
        let profile = Box::pin(self.profile(event_id, language));
        let profile = tokio::time::timeout(Duration::from_millis(300), profile).await;
        profile.unwrap_or_default()
    }

    /// Opens a stream of responses, without retries. After a failure, the next call goes to another node.
    pub async fn watch<R: Rpc>(&self, request: R) -> Result<Stream<R::Response>, Refusal> {
        Ok(self.0.client.stream(tokio_stream::once(request)).await?)
    }

    pub fn keys(&self) -> &Keys {
        &self.0.keys
    }

    /// Hashes with the first secret, so the result changes when the secrets are rotated.
    pub(crate) fn keyed_hash(&self, purpose: &str, parts: &[&[u8]]) -> [u8; 32] {
        self.0.keys.hash(purpose, parts)
    }

    pub fn new_key(&self) -> Bytes {
        uuid_v7(&confirmed_ms().to_be_bytes()[2..], &random::<16>())
    }

    /// Returns an idempotency key that depends only on the arguments, and has the timestamp of `base`.
    pub(crate) fn derive_key(&self, base: &[u8], label: &str) -> Bytes {
        let hash = ring::digest::digest(&ring::digest::SHA256, &[base, label.as_bytes()].concat());
        uuid_v7(base, hash.as_ref())
    }

    /// Takes `cost` from the allowance of `key`.
    pub(crate) fn check_rate_limit(&self, limit: &Limit, key: &[u8], cost: u32) -> Result<(), Error> {
        self.0.limiter.charge(limit, key, cost.into()).map_err(Error::TooMany)
    }

    pub(crate) fn refund_limit(&self, limit: &Limit, key: &[u8], cost: u32) {
        // A refund never exceeds the limit.
        let _ = self.0.limiter.charge(limit, key, -i64::from(cost));
    }

    /// Returns this instance's singleton of a type, creating it on first use.
    pub fn state<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let mut states = lock(&self.0.states);
        let state = states.entry(TypeId::of::<T>()).or_insert_with(|| Arc::new(T::default()));
        state.clone().downcast().expect("the key is the type")
    }

    /// Runs a task until it ends or the shop stops.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(task));
    }

    fn spawn_boxed(&self, task: BoxFuture<'static, ()>) {
        let mut is_stopped = self.0.is_stopped.subscribe();
        tokio::spawn(async move {
            tokio::select! {
                () = task => {}
                _ = is_stopped.wait_for(|is_stopped| *is_stopped) => {}
            }
        });
    }

    pub fn stop(&self) {
        self.0.is_stopped.send_replace(true);
    }
}

/// Takes the first six bytes from `timestamp`, and the rest from the 16 or more of `random`.
fn uuid_v7(timestamp: &[u8], random: &[u8]) -> Bytes {
    let mut key = random[..16].to_vec();
    for (byte, time) in key.iter_mut().zip(timestamp).take(6) {
        *byte = *time;
    }
    // Set the UUID's version and variant bits.
    key[6] = 0x70 | (key[6] & 0x0f);
    key[8] = 0x80 | (key[8] & 0x3f);
    key.into()
}

/// The clock of the node that hosts the shop. Both readings are Unix milliseconds.
pub struct HostClock {
    pub now_ms: Box<dyn Fn() -> u64 + Send + Sync>,
    pub confirmed_ms: Box<dyn Fn() -> u64 + Send + Sync>,
}

static HOST_CLOCK: OnceLock<HostClock> = OnceLock::new();

impl HostClock {
    /// Replaces the system clock for all shops of this process.
    pub fn install(self) {
        let _already_set = HOST_CLOCK.set(self);
    }
}

/// Returns the time that governs sales. It lags behind `now_ms` until a jump in the host's clock is confirmed.
pub fn confirmed_ms() -> u64 {
    let clock = HOST_CLOCK.get();
    clock.map_or_else(now_ms, |clock| (clock.confirmed_ms)())
}

pub fn now_ms() -> u64 {
    if let Some(clock) = HOST_CLOCK.get() {
        return (clock.now_ms)();
    }
    let since_epoch = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    since_epoch.as_millis() as u64
}
