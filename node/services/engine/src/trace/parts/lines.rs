//! The default sink, which writes one log line for each traced call. Its volume is limited only by `trace.calls_per_s`
//! on the nodes that receive calls, and by the number of attempts traced per call.

use std::fmt::Write as _;
use std::time::SystemTime;

use opentelemetry::trace::Status;

use super::{Sink, TracePart};
use crate::trace::TraceMetrics;

pub const LOG_TARGET: &str = "onsale::trace";

pub(crate) struct LogSink;

impl Sink for LogSink {
    fn export(&self, part: TracePart, metrics: &TraceMetrics) {
        metrics.observe_exported(part.spans.len());
        let Some(root) = part.spans.first() else {
            return;
        };
        let micros = |from, to: SystemTime| to.duration_since(from).unwrap_or_default().as_micros() as u64;
        // Each child span is written as `name@offset+duration`, in microseconds.
        let mut stages = String::new();
        for span in &part.spans[1..] {
            let offset = micros(root.start_time, span.start_time);
            let took = micros(span.start_time, span.end_time);
            let space = if stages.is_empty() { "" } else { " " };
            // Writing to a string cannot fail.
            let _ = write!(stages, "{space}{}@{offset}+{took}", span.name);
        }
        tracing::info!(
            target: LOG_TARGET,
            trace_id = root.span_context.trace_id().to_string(),
            span_id = root.span_context.span_id().to_string(),
            parent_id = root.parent_span_id.to_string(),
            node = part.node_id,
            name = &*root.name,
            is_failed = matches!(root.status, Status::Error { .. }),
            took_us = micros(root.start_time, root.end_time),
            stages,
            "traced"
        );
    }
}
