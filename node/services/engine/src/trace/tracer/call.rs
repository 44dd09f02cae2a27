//! The root span of one call, from its arrival until its response. It is exported when the last reference is dropped,
//! which may be after the caller has disconnected.

pub(crate) mod attempt;

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use onsale_core::ids::SaleId;
use onsale_units::lock;
use opentelemetry::Context;
use opentelemetry::context::FutureExt as _;
use opentelemetry::trace::{SpanBuilder, SpanKind, Status, TraceContextExt as _};
use tokio::time::Instant;

use self::attempt::AttemptSpan;
use super::Tracer;
use super::timeline::{Batch, Timeline, number};
use crate::trace::context;

/// The maximum number of gateway attempts traced for one call. A session message may address a thousand sales, and this
/// is the only limit on the spans that other nodes export for it.
const ATTEMPTS_MAX: u32 = 16;

pub struct CallSpan {
    timeline: Timeline,
    span: Context,
    gateway_attempts: AtomicU32,
    /// When the last answer from a sale arrived.
    answered_at: Mutex<Option<Instant>>,
    ended_at: Mutex<Option<Instant>>,
}

impl CallSpan {
    pub(super) fn begin(tracer: &Tracer, name: &'static str, parent: &Context) -> Arc<CallSpan> {
        let timeline = Timeline::begin(tracer);
        Arc::new(CallSpan {
            span: timeline.start(parent, SpanBuilder::from_name(name).with_kind(SpanKind::Server), timeline.began),
            timeline,
            gateway_attempts: AtomicU32::new(0),
            answered_at: Mutex::default(),
            ended_at: Mutex::default(),
        })
    }

    pub fn trace_id(&self) -> u128 {
        context::of(&self.span).trace_id
    }

    pub fn traceparent(&self) -> String {
        let own = context::of(&self.span);
        context::write(own.trace_id, own.span_id)
    }

    /// Sets a name that was not known at the start. It must never contain the caller's input.
    pub fn rename(&self, name: String) {
        self.span.span().update_name(name);
    }

    /// Takes only numbers, so that it cannot leak personal data or keys.
    pub fn set_attribute(&self, key: &'static str, value: u64) {
        self.span.span().set_attribute(number(key, value));
    }

    /// Records that a response was sent. If there are several, the last one ends the span.
    pub fn end(&self, is_failed: bool) {
        advance(&self.ended_at, Instant::now());
        if is_failed {
            self.span.span().set_status(Status::error(""));
        }
    }

    /// Discards the span, because the caller turned out to be unauthenticated.
    pub fn forget(&self) {
        self.timeline.tracer.discard(self.span.span().span_context().span_id());
    }

    /// Starts a span for one gateway attempt, or returns `None` if the limit on those is reached.
    pub fn start_attempt(self: &Arc<Self>, event: SaleId, calls: usize, attempt: u32) -> Option<Box<AttemptSpan>> {
        if self.gateway_attempts.fetch_add(1, Ordering::Relaxed) >= ATTEMPTS_MAX {
            self.timeline.tracer.metrics().observe_dropped(1);
            return None;
        }
        Some(Box::new(AttemptSpan::begin(Arc::clone(self), Batch { event, calls }, attempt)))
    }

    fn attempt_ended(&self, at: Instant) {
        advance(&self.answered_at, at);
    }
}

fn advance(latest: &Mutex<Option<Instant>>, at: Instant) {
    let mut latest = lock(latest);
    *latest = latest.max(Some(at));
}

impl Drop for CallSpan {
    fn drop(&mut self) {
        let ended = lock(&self.ended_at).unwrap_or_else(Instant::now);
        if let Some(answered) = lock(&self.answered_at).filter(|answered| *answered <= ended) {
            self.timeline.add_interval(&self.span, "reply", answered, ended);
        }
        self.timeline.end(&self.span, ended);
    }
}

/// Runs an HTTP handler with `call` as its [`current`] span, which `tracing` spans and calls to the gateway pick up.
pub async fn with_span<F: Future>(call: Option<Arc<CallSpan>>, work: F) -> F::Output {
    match call {
        Some(call) => work.with_context(call.span.with_value(Arc::clone(&call))).await,
        None => work.await,
    }
}

pub fn current() -> Option<Arc<CallSpan>> {
    Context::map_current(|context| context.get().cloned())
}
