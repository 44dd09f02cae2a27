//! The default sink, which writes one log line for each traced call. Its volume is limited only by `trace.calls_per_s`
//! on the nodes that receive calls, and by the number of attempts traced per call.

use std::fmt::Write as _;

use super::metrics::TraceMetrics;
use super::span::{Sink, TracePart};

pub const LOG_TARGET: &str = "onsale::trace";

pub(crate) struct LogSink;

impl Sink for LogSink {
    fn export(&self, part: TracePart, metrics: &TraceMetrics) {
        metrics.observe_exported(part.spans.len());
        let Some(root) = part.spans.first() else {
            return;
        };
        let micros = |from_ns: u64, to_ns: u64| to_ns.saturating_sub(from_ns) / 1000;
        // Each child span is written as `name@offset+duration`, in microseconds.
        let mut stages = String::new();
        for span in &part.spans[1..] {
            let offset = micros(root.from_ns, span.from_ns);
            let took = micros(span.from_ns, span.to_ns);
            let space = if stages.is_empty() { "" } else { " " };
            // Writing to a string cannot fail.
            let _ = write!(stages, "{space}{}@{offset}+{took}", span.name);
        }
        tracing::info!(
            target: LOG_TARGET,
            trace_id = format!("{:032x}", part.trace_id),
            span_id = format!("{:016x}", root.id),
            parent_id = format!("{:016x}", root.parent_id),
            node = part.node_id,
            name = &*root.name,
            is_failed = root.is_failed,
            took_us = micros(root.from_ns, root.to_ns),
            stages,
            "traced"
        );
    }
}
