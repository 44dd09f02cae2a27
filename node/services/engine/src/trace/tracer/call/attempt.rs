//! Traces one attempt by the gateway to deliver calls to a local or remote sale. Its children are built on drop.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use onsale_actors::trace::{CallTrace, Stage};
use opentelemetry::trace::{SpanBuilder, SpanKind, Status, TraceContextExt as _};
use opentelemetry::{Context, KeyValue};
use tokio::time::Instant;

use super::CallSpan;
use crate::trace::context;
use crate::trace::parts::TO_NODE;
use crate::trace::tracer::timeline::{Batch, number, stages_reached};

pub struct AttemptSpan {
    call: Arc<CallSpan>,
    span: Context,
    traced: Arc<CallTrace>,
    batch: Batch,
    /// The node that the calls were forwarded to, or 0 if the sale is local.
    to_node: AtomicU64,
}

impl AttemptSpan {
    pub(super) fn begin(call: Arc<CallSpan>, batch: Batch, attempt: u32) -> AttemptSpan {
        let attributes = batch.attributes().into_iter().chain([number("onsale.attempt", attempt.into())]);
        let span = SpanBuilder::from_name("gateway").with_attributes(attributes);
        let span = call.timeline.start(&call.span, span, Instant::now());
        AttemptSpan { traced: Arc::new(CallTrace::begin(context::of(&span))), call, span, batch, to_node: 0.into() }
    }

    pub fn call(&self) -> &Arc<CallSpan> {
        &self.call
    }

    /// Returns the stage timestamps, which travel with the calls.
    pub fn traced(&self) -> Arc<CallTrace> {
        Arc::clone(&self.traced)
    }

    /// Records that the calls are forwarded to `node`.
    pub fn goes_to(&self, node: u64) {
        self.to_node.store(node, Ordering::Relaxed);
    }

    pub fn answered(&self) {
        self.traced.record_stage(Stage::Answered);
    }
}

impl Drop for AttemptSpan {
    fn drop(&mut self) {
        let (timeline, traced, span) = (&self.call.timeline, &self.traced, &self.span);
        let ended = traced.reached_at(Stage::Answered).unwrap_or_else(Instant::now);
        let fail_unless_reached = |span: &Context, stage| {
            if traced.reached_at(stage).is_none() {
                span.span().set_status(Status::error(""));
            }
        };
        // A local sale's stages become child spans. A remote sale exports its own, so only the wait for the connection
        // to its node (`link`) is added here.
        match *self.to_node.get_mut() {
            0 => {
                span.span().set_attribute(KeyValue::new(TO_NODE, "here"));
                timeline.add_sale(span, SpanKind::Internal, &self.batch, traced, ended);
            }
            node => {
                span.span().set_attribute(number(TO_NODE, node));
                let link = timeline.start(span, SpanBuilder::from_name("link"), traced.began());
                fail_unless_reached(&link, Stage::Sent);
                timeline.end(&link, stages_reached(traced).first().map_or(ended, |(at, _)| *at));
            }
        }
        fail_unless_reached(span, Stage::Answered);
        timeline.end(span, ended);
        self.call.attempt_ended(ended);
    }
}
