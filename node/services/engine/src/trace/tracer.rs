//! Decides which calls to trace: those whose `traceparent` is marked as sampled, plus a random fraction that can be
//! changed at run time. The total is rate-limited, so that a partner cannot flood the log or the collector.

pub(super) mod call;
pub(super) mod forwarded;
mod timeline;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_actors::trace::Context;
use onsale_cluster::components::WallClock;
use onsale_units::lock;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry::{InstrumentationScope, SpanId};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{Sampler, SdkTracer, SdkTracerProvider, SpanLimits};
use prometheus::Registry;
use tokio::time::{Instant, timeout};

use self::call::CallSpan;
use super::parts::Parts;
use super::random::Random;
use super::{Sink, TraceMetrics, context};
use crate::throttle::Throttle;

/// The sampling settings of [`super::TraceConfig`].
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    pub ratio: f64,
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
    sdk: SdkTracer,
    parts: Parts,
    random: Random,
    wall: Arc<dyn WallClock>,
    /// The sampling ratio, as the bits of an `f64`.
    ratio: AtomicU64,
    /// The ratio scaled to the range of `u64`. A call is sampled if a random number does not exceed it.
    threshold: AtomicU64,
    calls_per_s: u32,
    calls: Mutex<Throttle>,
    /// Background work has a limit of its own, so that it cannot crowd out calls.
    tasks: Mutex<Throttle>,
}

impl Tracer {
    pub fn new(
        node_id: u64,
        wall: Arc<dyn WallClock>,
        seed: u64,
        settings: &Settings,
        registry: &Registry,
    ) -> prometheus::Result<Tracer> {
        let (parts, random) = (Parts::new(node_id, TraceMetrics::new(registry)?), Random::new(seed));
        // Spans are only created once they are sampled. Whatever is left unset here would come from the environment.
        let provider = SdkTracerProvider::builder()
            .with_sampler(Sampler::AlwaysOn)
            .with_span_limits(SpanLimits::default())
            .with_resource(Resource::builder_empty().build())
            .with_id_generator(random.clone())
            .with_span_processor(parts.clone());
        let scope = InstrumentationScope::builder("onsale").with_version(env!("CARGO_PKG_VERSION")).build();
        let tracer = Tracer {
            inner: Arc::new(Inner {
                sdk: provider.build().tracer_with_scope(scope),
                parts,
                random,
                wall,
                ratio: AtomicU64::new(0),
                threshold: AtomicU64::new(0),
                calls_per_s: settings.calls_per_s,
                calls: Mutex::new(Throttle::new(Instant::now())),
                tasks: Mutex::new(Throttle::new(Instant::now())),
            }),
        };
        // Configuration validation has already rejected an invalid ratio.
        let _checked = tracer.set_ratio(settings.ratio);
        Ok(tracer)
    }

    /// Sets the sink. Call it once, before the first call is traced.
    pub fn send_to(&self, sink: Arc<dyn Sink>) {
        let _already_set = self.inner.parts.output.sink.set(sink);
    }

    /// Exports pending spans at shutdown, and returns whether that finished within `limit`.
    pub async fn flush(&self, limit: Duration) -> bool {
        match self.inner.parts.output.sink.get() {
            Some(sink) => timeout(limit, sink.flush()).await.is_ok(),
            None => true,
        }
    }

    pub fn metrics(&self) -> &TraceMetrics {
        &self.inner.parts.output.metrics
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
        self.start(name, is_requested, parent.map(|parent| parent.context(state())).as_ref())
    }

    /// Returns the context for a stream's messages, if its opening headers request tracing.
    pub fn stream_context<'a>(&self, parent: Option<&str>, state: impl FnOnce() -> Option<&'a str>) -> Option<Context> {
        let parent = parent.and_then(context::read)?;
        parent.is_sampled.then(|| parent.context(state()))
    }

    pub fn message(&self, name: &'static str, parent: Option<&Context>) -> Option<Arc<CallSpan>> {
        if parent.is_none() && !self.should_sample() {
            return None;
        }
        self.start(name, parent.is_some(), parent)
    }

    fn start(&self, name: &'static str, is_requested: bool, parent: Option<&Context>) -> Option<Arc<CallSpan>> {
        if lock(&self.inner.calls).try_acquire(self.inner.calls_per_s, Instant::now()).is_none() {
            self.metrics().over_limit.inc();
            return None;
        }
        let started = if is_requested { &self.metrics().requested } else { &self.metrics().sampled };
        started.inc();
        Some(CallSpan::begin(self, name, &parent.map(context::remote).unwrap_or_default()))
    }

    /// Decides whether to trace one round of background work.
    pub(super) fn samples_task(&self) -> bool {
        self.should_sample() && lock(&self.inner.tasks).try_acquire(self.inner.calls_per_s, Instant::now()).is_some()
    }

    /// Discards the spans of a call, and refunds the rate limit.
    fn discard(&self, call: SpanId) {
        self.inner.parts.discard(call);
        lock(&self.inner.calls).give_back();
    }

    fn should_sample(&self) -> bool {
        match self.inner.threshold.load(Ordering::Relaxed) {
            0 => false,
            threshold => self.inner.random.draw() <= threshold,
        }
    }

    pub(super) fn sdk(&self) -> &SdkTracer {
        &self.inner.sdk
    }

    fn now_ns(&self) -> u64 {
        self.inner.wall.now_ns()
    }

    pub fn node_id(&self) -> u64 {
        self.inner.parts.output.node_id
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::SaleId;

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
        let span = &parts[0].spans[0];
        assert_eq!(span.span_context.trace_state().header(), "vendor=1");
        assert_eq!(span.span_context.span_id(), own.span_id.into());
        assert_eq!(span.parent_span_id, 0x00f067aa0ba902b7.into());
        assert_eq!(span.start_time, std::time::UNIX_EPOCH + Duration::from_millis(NOW_MS));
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
        let legs = (0..1000).filter_map(|event| call.start_attempt(SaleId(event), 1, 0));
        assert_eq!(legs.count(), 16, "this also bounds other nodes' spans");
        drop(call);
        assert!(sink.parts()[0].spans.len() <= 65);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_asks_has_its_messages_traced() {
        let (tracer, _) = tracer(0.0, 100);
        assert!(tracer.stream_context(Some(UNSAMPLED), || None).is_none());
        let parent = tracer.stream_context(Some(SAMPLED), || None);
        assert!(tracer.message("session_message", parent.as_ref()).is_some());
        assert!(tracer.message("session_message", None).is_none());
    }
}
