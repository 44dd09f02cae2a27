//! Metrics about tracing itself, which show why a trace is missing.

use prometheus::{IntCounter, Registry, register_int_counter_vec_with_registry, register_int_counter_with_registry};

#[derive(Clone, Debug)]
pub struct TraceMetrics {
    pub(super) requested: IntCounter,
    pub(super) sampled: IntCounter,
    pub(super) forwarded: IntCounter,
    pub(super) over_limit: IntCounter,
    exported: IntCounter,
    dropped: IntCounter,
}

impl TraceMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<TraceMetrics> {
        let calls = register_int_counter_vec_with_registry!(
            "onsale_trace_calls_total",
            "Calls and messages traced, by cause: requested by the caller, sampled at \
             random, or forwarded by another node.",
            &["why"],
            registry
        )?;
        let spans = register_int_counter_vec_with_registry!(
            "onsale_trace_spans_total",
            "Spans of traced calls, by outcome: exported, or dropped because the collector was slow or unreachable.",
            &["fate"],
            registry
        )?;
        Ok(TraceMetrics {
            requested: calls.with_label_values(&["asked"]),
            sampled: calls.with_label_values(&["drawn"]),
            forwarded: calls.with_label_values(&["sent_here"]),
            over_limit: register_int_counter_with_registry!(
                "onsale_trace_calls_over_limit_total",
                "Calls and messages not traced because of the limit trace.calls_per_s.",
                registry
            )?,
            exported: spans.with_label_values(&["told"]),
            dropped: spans.with_label_values(&["dropped"]),
        })
    }

    pub fn observe_exported(&self, spans: usize) {
        self.exported.inc_by(spans as u64);
    }

    pub(crate) fn observe_dropped(&self, spans: usize) {
        self.dropped.inc_by(spans as u64);
    }
}
