//! Traces one attempt by the gateway to deliver calls to a local or remote sale. Spans are built on drop.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use onsale_actors::trace::{CallTrace, Stage};
use tokio::time::Instant;

use super::CallSpan;
use crate::trace::span::{Kind, SaleSpan, Span, Value, intervals};

pub struct AttemptSpan {
    call: Arc<CallSpan>,
    id: u64,
    traced: Arc<CallTrace>,
    event: u64,
    calls: usize,
    attempt: u32,
    /// The node that the calls were forwarded to, or 0 if the sale is local.
    to_node: AtomicU64,
}

pub(super) fn begin(call: Arc<CallSpan>, event: u64, calls: usize, attempt: u32) -> AttemptSpan {
    let id = call.tracer.new_id();
    AttemptSpan {
        traced: Arc::new(CallTrace::begin(call.child_context(id))),
        call,
        id,
        event,
        calls,
        attempt,
        to_node: AtomicU64::new(0),
    }
}

impl AttemptSpan {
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

    /// Records that the answer has arrived.
    pub fn answered(&self) {
        self.traced.record_stage(Stage::Answered);
    }
}

impl Drop for AttemptSpan {
    fn drop(&mut self) {
        let answered_at = self.traced.reached_at(Stage::Answered);
        let ended = answered_at.unwrap_or_else(Instant::now);
        let (call, traced) = (&self.call, &self.traced);
        let (anchor, began) = (call.anchor, traced.began());
        let mut attributes = vec![
            ("onsale.event_id", Value::Number(self.event)),
            ("onsale.calls", Value::Number(self.calls as u64)),
            ("onsale.attempt", Value::Number(self.attempt.into())),
        ];
        let node = self.to_node.load(Ordering::Relaxed);
        let (kind, target) = match node {
            0 => (Kind::Internal, Value::Word("here")),
            node => (Kind::Client, Value::Number(node)),
        };
        attributes.push(("onsale.to_node", target));
        let span = |name: &'static str, id, parent_id, kind, end| Span {
            name: name.into(),
            id,
            parent_id,
            kind,
            from_ns: anchor.ns(began),
            to_ns: anchor.ns(end),
            is_failed: answered_at.is_none(),
            attributes: Vec::new(),
        };
        let mut spans = vec![Span { attributes, ..span("gateway", self.id, call.id, kind, ended) }];
        let new_id = || call.tracer.new_id();
        // A local sale's stages become child spans. A remote sale exports its own, so only the wait for the connection
        // to its node (`link`) is added here.
        if node == 0 {
            SaleSpan {
                traced,
                id: new_id(),
                parent_id: self.id,
                kind: Kind::Internal,
                event: self.event,
                calls: self.calls as u64,
                ended,
            }
            .append_to(anchor, new_id, &mut spans);
        } else if let Some((_, _, sent)) = intervals(traced, "link", ended).first() {
            spans.push(Span {
                is_failed: traced.reached_at(Stage::Sent).is_none(),
                ..span("link", new_id(), self.id, Kind::Internal, *sent)
            });
        }
        call.add(spans, ended);
    }
}
