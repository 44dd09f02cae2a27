//! Traces a *visit*: the leader's work on calls that another node forwarded. It is a child of that node's span.

use std::sync::Arc;

use onsale_actors::trace::{CallTrace, Stage};
use tokio::time::Instant;

use super::context;
use super::span::{Anchor, Kind, SaleSpan, TracePart};
use super::tracer::Tracer;

pub struct ForwardedSpan {
    tracer: Tracer,
    traced: Arc<CallTrace>,
    anchor: Anchor,
    event: u64,
    calls: usize,
}

impl ForwardedSpan {
    /// Returns `None` if the forwarding node does not trace these calls.
    pub fn begin(tracer: &Tracer, packed: &[u8], event: u64, calls: usize) -> Option<ForwardedSpan> {
        if packed.is_empty() {
            return None;
        }
        let traced = Arc::new(CallTrace::begin(context::unpack(packed)?));
        tracer.observe_visit();
        Some(ForwardedSpan { anchor: tracer.anchor(), tracer: tracer.clone(), traced, event, calls })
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
        let answered = self.traced.reached_at(Stage::Answered);
        let context = self.traced.context();
        let mut spans = Vec::new();
        SaleSpan {
            traced: &self.traced,
            id: self.tracer.new_id(),
            parent_id: context.span_id,
            kind: Kind::Server,
            event: self.event,
            calls: self.calls as u64,
            ended: answered.unwrap_or_else(Instant::now),
        }
        .append_to(self.anchor, || self.tracer.new_id(), &mut spans);
        self.tracer.export(TracePart {
            node_id: self.tracer.node_id(),
            trace_id: context.trace_id,
            state: Arc::clone(&context.state),
            spans,
        });
    }
}
