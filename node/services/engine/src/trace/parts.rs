//! Collects the spans of one call on one node, and hands them to the sink together once the last has ended.

pub(super) mod lines;

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_units::lock;
use opentelemetry::trace::{Span as _, SpanKind, TraceContextExt as _};
use opentelemetry::{Context, SpanId, Value};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{Span, SpanData, SpanProcessor};

use self::lines::LogSink;
use super::metrics::TraceMetrics;

/// The maximum number of child spans exported for one call.
const SPANS_MAX: usize = 128;
/// The attribute of a gateway attempt that holds the ID of the node it was forwarded to, or `here`.
pub(super) const TO_NODE: &str = "onsale.to_node";

/// One node's spans for one call. Each is followed by its descendants, so the first is the ancestor of the others.
#[derive(Clone, Debug)]
pub struct TracePart {
    pub node_id: u64,
    pub spans: Vec<SpanData>,
}

pub trait Sink: Send + Sync + 'static {
    /// Exports the spans of a finished call. It must not block.
    fn export(&self, part: TracePart, metrics: &TraceMetrics);

    /// Resolves once all earlier spans have been delivered or dropped.
    fn flush(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }
}

pub(super) struct Output {
    pub node_id: u64,
    /// Spans are logged unless this is set.
    pub sink: OnceLock<Arc<dyn Sink>>,
    pub metrics: TraceMetrics,
}

#[derive(Clone)]
pub(super) struct Parts {
    pub output: Arc<Output>,
    open_spans: Arc<Mutex<HashMap<SpanId, OpenSpan>>>,
}

struct OpenSpan {
    part: Arc<OpenPart>,
    /// The sequence numbers of the span's ancestors below the first span, and its own.
    path: Vec<usize>,
}

/// Exported on drop.
struct OpenPart {
    output: Arc<Output>,
    children: AtomicUsize,
    is_discarded: AtomicBool,
    ended: Mutex<Vec<(Vec<usize>, SpanData)>>,
}

impl Parts {
    pub fn new(node_id: u64, metrics: TraceMetrics) -> Parts {
        Parts { output: Arc::new(Output { node_id, sink: OnceLock::new(), metrics }), open_spans: Arc::default() }
    }

    /// Discards an open span and the rest of its part.
    pub fn discard(&self, span: SpanId) {
        if let Some(open_span) = lock(&self.open_spans).get(&span) {
            open_span.part.is_discarded.store(true, Ordering::Relaxed);
        }
    }
}

impl SpanProcessor for Parts {
    fn on_start(&self, span: &mut Span, context: &Context) {
        let parent = context.span();
        let parent = parent.span_context();
        let mut open_spans = lock(&self.open_spans);
        let open_span = match open_spans.get(&parent.span_id()).filter(|_| !parent.is_remote()) {
            Some(OpenSpan { part, path }) => {
                let number = part.children.fetch_add(1, Ordering::Relaxed);
                OpenSpan { part: Arc::clone(part), path: [path.as_slice(), &[number]].concat() }
            }
            None => {
                let output = Arc::clone(&self.output);
                let part = OpenPart { output, children: 0.into(), is_discarded: false.into(), ended: Mutex::default() };
                OpenSpan { part: Arc::new(part), path: Vec::new() }
            }
        };
        open_spans.insert(span.span_context().span_id(), open_span);
    }

    fn on_end(&self, mut span: SpanData) {
        let Some(OpenSpan { part, path }) = lock(&self.open_spans).remove(&span.span_context.span_id()) else { return };
        if path.last().is_some_and(|number| *number >= SPANS_MAX) {
            return self.output.metrics.observe_dropped(1);
        }
        // `#[instrument]` records a function's arguments by default, and they may be personal data or keys.
        span.attributes.retain(|it| it.key.as_str().contains('.'));
        // A span's kind is fixed at its start, before the gateway has chosen a node.
        if span.attributes.iter().any(|it| it.key.as_str() == TO_NODE && matches!(it.value, Value::I64(_))) {
            span.span_kind = SpanKind::Client;
        }
        lock(&part.ended).push((path, span));
    }

    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _: Duration) -> OTelSdkResult {
        Ok(())
    }
}

impl std::fmt::Debug for Parts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Parts")
    }
}

impl Drop for OpenPart {
    fn drop(&mut self) {
        if *self.is_discarded.get_mut() {
            return;
        }
        let mut ended = std::mem::take(&mut *lock(&self.ended));
        ended.sort_unstable_by(|(path, _), (other, _)| path.cmp(other));
        let Output { node_id, sink, metrics } = &*self.output;
        let part = TracePart { node_id: *node_id, spans: ended.into_iter().map(|(_, span)| span).collect() };
        match sink.get() {
            Some(sink) => sink.export(part, metrics),
            None => LogSink.export(part, metrics),
        }
    }
}
