//! Decides which calls to trace: those whose `traceparent` is marked as sampled, plus a random fraction that can be
//! changed at run time. The total is rate-limited, so that a partner cannot flood the log or the collector.

pub(super) mod call;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use onsale_actors::trace::Context;
use onsale_cluster::components::WallClock;
use prometheus::Registry;
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, timeout};

use self::call::CallSpan;
use super::context::{self, Parent};
use super::lines::LogSink;
use super::metrics::TraceMetrics;
use super::span::{Anchor, Sink, TracePart};
use crate::throttle::Throttle;

#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// The fraction of calls to sample, from 0 to 1.
    pub ratio: f64,
    /// The maximum number of calls and messages traced per second.
    pub calls_per_s: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Settings::from(&super::TraceConfig::default())
    }
}

impl From<&super::TraceConfig> for Settings {
    fn from(config: &super::TraceConfig) -> Settings {
        Settings { ratio: config.ratio, calls_per_s: config.calls_per_s }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("must be a number from 0 to 1")]
pub struct InvalidRatio;

/// Cheap to clone.
#[derive(Clone)]
pub struct Tracer {
    inner: Arc<Inner>,
}

struct Inner {
    node_id: u64,
    wall: Arc<dyn WallClock>,
    /// The sampling ratio, as the bits of an `f64`.
    ratio: AtomicU64,
    /// The ratio scaled to the range of `u64`. A call is sampled if a random number does not exceed it.
    threshold: AtomicU64,
    calls_per_s: u32,
    throttle: Mutex<Throttle>,
    rng_state: AtomicU64,
    /// Spans are logged unless this is set.
    sink: OnceLock<Arc<dyn Sink>>,
    metrics: TraceMetrics,
}

impl Tracer {
    pub fn new(
        node_id: u64,
        wall: Arc<dyn WallClock>,
        seed: u64,
        settings: &Settings,
        registry: &Registry,
    ) -> prometheus::Result<Tracer> {
        // Partners see the IDs, and the seed also generates secrets, so it must not be recoverable from them.
        let seed = Sha256::digest([b"spans".as_slice(), &seed.to_le_bytes()].concat());
        let mut first = [0; 8];
        first.copy_from_slice(&seed[..8]);
        let tracer = Tracer {
            inner: Arc::new(Inner {
                node_id,
                wall,
                ratio: AtomicU64::new(0),
                threshold: AtomicU64::new(0),
                calls_per_s: settings.calls_per_s,
                throttle: Mutex::new(Throttle::new(Instant::now())),
                rng_state: AtomicU64::new(u64::from_le_bytes(first)),
                sink: OnceLock::new(),
                metrics: TraceMetrics::new(registry)?,
            }),
        };
        // Configuration validation has already rejected an invalid ratio.
        let _checked = tracer.set_ratio(settings.ratio);
        Ok(tracer)
    }

    /// Sets the sink. Call it once, before the first call is traced.
    pub fn send_to(&self, sink: Arc<dyn Sink>) {
        let _already_set = self.inner.sink.set(sink);
    }

    /// Exports pending spans at shutdown, and returns whether that finished within `limit`.
    pub async fn flush(&self, limit: Duration) -> bool {
        match self.inner.sink.get() {
            Some(sink) => timeout(limit, sink.flush()).await.is_ok(),
            None => true,
        }
    }

    pub fn metrics(&self) -> &TraceMetrics {
        &self.inner.metrics
    }

    pub fn ratio(&self) -> f64 {
        f64::from_bits(self.inner.ratio.load(Ordering::Relaxed))
    }

    pub fn set_ratio(&self, ratio: f64) -> Result<(), InvalidRatio> {
        if !(0.0..=1.0).contains(&ratio) {
            return Err(InvalidRatio);
        }
        let inner = &self.inner;
        inner.ratio.store(ratio.to_bits(), Ordering::Relaxed);
        // The cast saturates for a ratio of 1.
        let threshold = (ratio * 2_f64.powi(64)) as u64;
        inner.threshold.store(threshold, Ordering::Relaxed);
        Ok(())
    }

    /// Starts a span for a call with these `traceparent` and `tracestate` headers. Returns `None` if it is not traced.
    pub fn start_call<'a>(
        &self,
        name: &'static str,
        parent: Option<&str>,
        state: impl FnOnce() -> Option<&'a str>,
    ) -> Option<Arc<CallSpan>> {
        self.start_authenticated_call(name, parent, state, || true)
    }

    /// Like [`Tracer::start_call`], but only for authenticated callers. `is_authenticated` runs only if the call would
    /// be traced, and before it counts against the rate limit.
    pub fn start_authenticated_call<'a>(
        &self,
        name: &'static str,
        parent: Option<&str>,
        state: impl FnOnce() -> Option<&'a str>,
        is_authenticated: impl FnOnce() -> bool,
    ) -> Option<Arc<CallSpan>> {
        let parent = parent.and_then(context::read);
        let is_requested = parent.is_some_and(|parent| parent.is_sampled);
        if !(is_requested || self.should_sample()) || !is_authenticated() {
            return None;
        }
        let context = || match parent {
            Some(parent) => parent.context(state()),
            None => self.new_trace(),
        };
        self.start(name, is_requested, context)
    }

    /// Returns the context for a stream's messages, if its opening headers request tracing.
    pub fn asked<'a>(&self, parent: Option<&str>, state: impl FnOnce() -> Option<&'a str>) -> Option<Context> {
        let parent = parent.and_then(context::read)?;
        parent.is_sampled.then(|| parent.context(state()))
    }

    /// Starts a span for one message of a stream.
    pub fn message(&self, name: &'static str, parent: Option<&Context>) -> Option<Arc<CallSpan>> {
        if parent.is_none() && !self.should_sample() {
            return None;
        }
        let context = || parent.cloned().unwrap_or_else(|| self.new_trace());
        self.start(name, parent.is_some(), context)
    }

    fn start(
        &self,
        name: &'static str,
        is_requested: bool,
        context: impl FnOnce() -> Context,
    ) -> Option<Arc<CallSpan>> {
        let inner = &self.inner;
        let permit = self.throttle().try_acquire(inner.calls_per_s, Instant::now());
        if permit.is_none() {
            inner.metrics.observe_over_limit();
            return None;
        }
        inner.metrics.observe_started(is_requested);
        Some(CallSpan::begin(self.clone(), name, context()))
    }

    fn throttle(&self) -> std::sync::MutexGuard<'_, Throttle> {
        let throttle = &self.inner.throttle;
        throttle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Refunds the rate limit for a span that was discarded.
    pub(super) fn refund(&self) {
        self.throttle().give_back();
    }

    fn should_sample(&self) -> bool {
        match self.inner.threshold.load(Ordering::Relaxed) {
            0 => false,
            threshold => self.random() <= threshold,
        }
    }

    fn new_trace(&self) -> Context {
        let (high, low) = (self.new_id(), self.new_id());
        let parent = Parent { trace_id: u128::from(high) << 64 | u128::from(low), span_id: 0, is_sampled: true };
        parent.context(None)
    }

    /// Returns a random ID other than 0, which W3C Trace Context defines as invalid.
    pub(super) fn new_id(&self) -> u64 {
        loop {
            let number = self.random();
            if number != 0 {
                return number;
            }
        }
    }

    /// SplitMix64 (Steele, Lea and Flood), which threads can share through one atomic counter.
    fn random(&self) -> u64 {
        const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
        let mut mixed = self.inner.rng_state.fetch_add(STEP, Ordering::Relaxed);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Reads the monotonic and wall clocks together, so that a span's `Instant`s can be converted to timestamps.
    pub(super) fn anchor(&self) -> Anchor {
        Anchor { at: Instant::now(), ns: self.inner.wall.now_ns() }
    }

    pub fn node_id(&self) -> u64 {
        self.inner.node_id
    }

    /// Counts a traced batch that another node forwarded here.
    pub(super) fn observe_visit(&self) {
        self.inner.metrics.observe_forwarded();
    }

    pub(super) fn count_dropped(&self, spans: u64) {
        self.inner.metrics.observe_dropped(spans as usize);
    }

    pub(super) fn export(&self, part: TracePart) {
        match self.inner.sink.get() {
            Some(sink) => sink.export(part, &self.inner.metrics),
            None => LogSink.export(part, &self.inner.metrics),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::testing::{NOW_MS, tracer};

    const SAMPLED: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    const UNSAMPLED: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00";

    #[tokio::test(start_paused = true)]
    async fn zero_ratio_traces_only_calls_that_request_it() {
        let (tracer, sink) = tracer(0.0, 1000);
        let call = |parent| tracer.start_call("place_hold", parent, || Some("vendor=1"));
        assert!(call(None).is_none());
        assert!(call(Some(UNSAMPLED)).is_none());
        assert!(call(Some("nonsense")).is_none());
        let traced = call(Some(SAMPLED)).expect("is traced");
        let own = context::read(&traced.traceparent()).unwrap();
        assert_eq!(own.trace_id, 0x4bf92f3577b34da6a3ce929d0e0e4736);
        traced.end(false);
        drop(traced);
        let parts = sink.parts();
        assert_eq!(parts.len(), 1);
        assert_eq!(&*parts[0].state, "vendor=1");
        let span = &parts[0].spans[0];
        assert_eq!((span.id, span.parent_id), (own.span_id, 0x00f067aa0ba902b7));
        assert_eq!(span.from_ns, NOW_MS * 1_000_000);
    }

    #[tokio::test(start_paused = true)]
    async fn sampling_follows_the_current_ratio() {
        let (tracer, _) = tracer(0.25, u32::MAX);
        let sampled = |parent| {
            let traced = (0..4000).filter(|_| tracer.start_call("x", parent, || None).is_some());
            traced.count()
        };
        assert!((800..1200).contains(&sampled(None)));
        assert!((800..1200).contains(&sampled(Some(UNSAMPLED))));
        tracer.set_ratio(1.0).unwrap();
        assert_eq!(sampled(None), 4000);
        tracer.set_ratio(0.0).unwrap();
        assert_eq!(sampled(None), 0);
        for wrong in [-0.1, 1.1, f64::NAN, f64::INFINITY] {
            assert_eq!(tracer.set_ratio(wrong), Err(InvalidRatio));
        }
        assert_eq!(tracer.ratio(), 0.0);
    }

    #[tokio::test(start_paused = true)]
    async fn requested_traces_are_rate_limited() {
        let (tracer, sink) = tracer(0.0, 5);
        let call = || tracer.start_call("x", Some(SAMPLED), || None);
        assert_eq!((0..50).filter(|_| call().is_some()).count(), 5);
        tokio::time::advance(std::time::Duration::from_secs(1)).await;
        // A discarded span does not count against the limit.
        call().expect("a new second").forget();
        assert_eq!((0..50).filter(|_| call().is_some()).count(), 5);
        assert_eq!(sink.parts().len(), 10);
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_traced_per_message_are_bounded() {
        let (tracer, sink) = tracer(1.0, 100);
        let call = tracer.message("session_message", None).unwrap();
        let legs = (0..1000).filter_map(|event| call.start_attempt(event, 1, 0));
        assert_eq!(legs.count(), 16, "this also bounds other nodes' spans");
        drop(call);
        assert!(sink.parts()[0].spans.len() <= 65);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_asks_has_its_messages_traced() {
        let (tracer, _) = tracer(0.0, 100);
        assert!(tracer.asked(Some(UNSAMPLED), || None).is_none());
        let parent = tracer.asked(Some(SAMPLED), || None);
        assert!(tracer.message("session_message", parent.as_ref()).is_some());
        assert!(tracer.message("session_message", None).is_none());
    }
}
