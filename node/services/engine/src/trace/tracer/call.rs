//! The root span of one call, from its arrival until its response. It is exported when the last reference is dropped,
//! which may be after the caller has disconnected.

pub(crate) mod leg;

use std::borrow::Cow;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use onsale_actors::trace::Context;
use tokio::time::Instant;

use super::Tracer;
use crate::trace::span::{Anchor, Kind, Span, TracePart, Value};
use crate::trace::{AttemptSpan, context};

/// The maximum number of child spans exported for one call.
const SPANS_MAX: usize = 64;
/// The maximum number of gateway attempts traced for one call. A session message may address a thousand sales, and this
/// is the only limit on the spans that other nodes export for it.
const ATTEMPTS_MAX: u32 = 16;

pub struct CallSpan {
    pub(super) tracer: Tracer,
    /// The trace and parent span.
    context: Context,
    pub(super) id: u64,
    pub(super) anchor: Anchor,
    gateway_attempts: AtomicU32,
    state: Mutex<State>,
}

struct State {
    name: Cow<'static, str>,
    /// When the last answer from a sale arrived.
    answered_at: Option<Instant>,
    ended_at: Option<Instant>,
    is_failed: bool,
    attributes: Vec<(&'static str, Value)>,
    spans: Vec<Span>,
    dropped: u64,
    is_discarded: bool,
}

impl CallSpan {
    pub(super) fn begin(tracer: Tracer, name: &'static str, context: Context) -> Arc<CallSpan> {
        Arc::new(CallSpan {
            id: tracer.new_id(),
            anchor: tracer.anchor(),
            tracer,
            context,
            gateway_attempts: AtomicU32::new(0),
            state: Mutex::new(State {
                name: name.into(),
                answered_at: None,
                ended_at: None,
                is_failed: false,
                attributes: Vec::new(),
                spans: Vec::new(),
                dropped: 0,
                is_discarded: false,
            }),
        })
    }

    pub fn trace_id(&self) -> u128 {
        self.context.trace_id
    }

    /// Returns the `traceparent` header that identifies this span.
    pub fn traceparent(&self) -> String {
        context::write(self.context.trace_id, self.id)
    }

    /// Returns the context of a child span, to send to another node.
    pub(super) fn child_context(&self, span_id: u64) -> Context {
        Context { span_id, ..self.context.clone() }
    }

    /// Sets a name that was not known at the start. It must never contain the caller's input.
    pub fn rename(&self, name: String) {
        self.state().name = name.into();
    }

    pub fn set_attribute(&self, attribute: &'static str, value: Value) {
        self.state().attributes.push((attribute, value));
    }

    /// Records that a response was sent. If there are several, the last one ends the span.
    pub fn end(&self, is_failed: bool) {
        let mut state = self.state();
        state.ended_at = state.ended_at.max(Some(Instant::now()));
        state.is_failed |= is_failed;
    }

    /// Discards the span, because the caller turned out to be unauthenticated.
    pub fn forget(&self) {
        self.state().is_discarded = true;
        self.tracer.refund();
    }

    /// Starts a span for one gateway attempt, or returns `None` if the limit on those is reached.
    pub fn start_attempt(self: &Arc<Self>, event: u64, calls: usize, attempt: u32) -> Option<Box<AttemptSpan>> {
        if self.gateway_attempts.fetch_add(1, Ordering::Relaxed) >= ATTEMPTS_MAX {
            self.tracer.count_dropped(1);
            return None;
        }
        let leg = leg::begin(Arc::clone(self), event, calls, attempt);
        Some(Box::new(leg))
    }

    /// Adds the spans of a finished gateway attempt, or drops them all if they would exceed `SPANS_MAX`.
    pub(super) fn add(&self, spans: Vec<Span>, answered: Instant) {
        let mut state = self.state();
        state.answered_at = state.answered_at.max(Some(answered));
        if state.spans.len() + spans.len() > SPANS_MAX {
            state.dropped += spans.len() as u64;
        } else {
            state.spans.extend(spans);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for CallSpan {
    fn drop(&mut self) {
        let state = self.state.get_mut().unwrap_or_else(PoisonError::into_inner);
        if state.is_discarded {
            return;
        }
        let ended = state.ended_at.unwrap_or_else(Instant::now);
        let anchor = self.anchor;
        let span = |name, id, parent_id, kind, from| Span {
            name,
            id,
            parent_id,
            kind,
            from_ns: anchor.ns(from),
            to_ns: anchor.ns(ended),
            is_failed: false,
            attributes: Vec::new(),
        };
        let name = std::mem::take(&mut state.name);
        let mut spans = vec![Span {
            is_failed: state.is_failed,
            attributes: std::mem::take(&mut state.attributes),
            ..span(name, self.id, self.context.span_id, Kind::Server, anchor.at)
        }];
        spans.append(&mut state.spans);
        if let Some(answered) = state.answered_at.filter(|answered| *answered <= ended) {
            let id = self.tracer.new_id();
            spans.push(span("reply".into(), id, self.id, Kind::Internal, answered));
        }
        self.tracer.count_dropped(state.dropped);
        self.tracer.export(TracePart {
            node_id: self.tracer.node_id(),
            trace_id: self.context.trace_id,
            state: Arc::clone(&self.context.state),
            spans,
        });
    }
}

tokio::task_local! {
    static CURRENT: Arc<CallSpan>;
}

/// Runs an HTTP handler with `call` as its [`current`] span, which calls to the gateway pick up.
pub async fn with_span<F: Future>(call: Option<Arc<CallSpan>>, work: F) -> F::Output {
    match call {
        Some(call) => CURRENT.scope(call, work).await,
        None => work.await,
    }
}

pub fn current() -> Option<Arc<CallSpan>> {
    CURRENT.try_with(Arc::clone).ok()
}
