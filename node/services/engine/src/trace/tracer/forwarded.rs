//! Traces the leader's work on calls that another node forwarded, as a child of that node's span. It is built on drop.

use std::sync::Arc;

use onsale_actors::trace::{CallTrace, Stage};
use onsale_core::ids::SaleId;
use opentelemetry::trace::SpanKind;
use tokio::time::Instant;

use super::Tracer;
use super::timeline::{Batch, Timeline};
use crate::trace::context;

pub struct ForwardedSpan {
    traced: Arc<CallTrace>,
    timeline: Timeline,
    batch: Batch,
}

impl ForwardedSpan {
    /// Returns `None` if the forwarding node does not trace these calls.
    pub fn begin(tracer: &Tracer, packed: &[u8], event: SaleId, calls: usize) -> Option<ForwardedSpan> {
        let traced = Arc::new(CallTrace::begin(context::unpack(packed)?));
        tracer.metrics().forwarded.inc();
        Some(ForwardedSpan { traced, timeline: Timeline::begin(tracer), batch: Batch { event, calls } })
    }

    pub fn traced(&self) -> Arc<CallTrace> {
        Arc::clone(&self.traced)
    }

    pub fn answered(&self) {
        self.traced.record_stage(Stage::Answered);
    }
}

impl Drop for ForwardedSpan {
    fn drop(&mut self) {
        let ended = self.traced.reached_at(Stage::Answered).unwrap_or_else(Instant::now);
        let parent = context::remote(self.traced.context());
        self.timeline.add_sale(&parent, SpanKind::Server, &self.batch, &self.traced, ended);
    }
}
