//! The span data model. Attributes hold only numbers and static strings, so they cannot leak personal data or keys.

use std::borrow::Cow;
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::trace::{CallTrace, Stage};
use tokio::time::Instant;

use super::metrics::TraceMetrics;

/// One node's spans for one call. The first span is the ancestor of the others.
#[derive(Clone, Debug)]
pub struct TracePart {
    pub node_id: u64,
    pub trace_id: u128,
    /// The caller's `tracestate`, unchanged.
    pub state: Arc<str>,
    pub spans: Vec<Span>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// A method, a route's pattern, or a stage.
    pub name: Cow<'static, str>,
    pub id: u64,
    /// 0 if the span has no parent.
    pub parent_id: u64,
    pub kind: Kind,
    /// Unix nanoseconds, on this node's clock.
    pub from_ns: u64,
    pub to_ns: u64,
    pub is_failed: bool,
    pub attributes: Vec<(&'static str, Value)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// This node handles a request.
    Server,
    /// This node sends a request.
    Client,
    Internal,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value {
    Number(u64),
    Word(&'static str),
}

/// The same instant on the monotonic and system clocks, so that durations are immune to clock jumps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Anchor {
    pub at: Instant,
    pub ns: u64,
}

impl Anchor {
    pub fn ns(&self, at: Instant) -> u64 {
        let nanos = |since: std::time::Duration| u64::try_from(since.as_nanos()).unwrap_or(0);
        match at.checked_duration_since(self.at) {
            Some(since) => self.ns.saturating_add(nanos(since)),
            None => self.ns.saturating_sub(nanos(self.at.duration_since(at))),
        }
    }
}

/// Returns the name of the interval that starts at a stage.
fn interval_name(stage: Stage) -> &'static str {
    match stage {
        // In transit to the leader's node, or being handled there.
        Stage::Sent => "away",
        // Waiting in the sale's next batch.
        Stage::Taken => "collect",
        // Waiting for a proof of leadership, in order to be refused without a log entry.
        Stage::SetAside => "prove",
        // Being replicated.
        Stage::Proposed => "log",
        // Being applied.
        Stage::Committed => "decide",
        Stage::Answered => "reply",
    }
}

/// Returns the name, start and end of each interval between the stages reached. `first` names the initial one.
pub(super) fn intervals(
    traced: &CallTrace,
    first: &'static str,
    ended: Instant,
) -> Vec<(&'static str, Instant, Instant)> {
    let mut reached: Vec<(Instant, &'static str)> = Stage::ALL
        .into_iter()
        .filter(|stage| *stage != Stage::Answered)
        .filter_map(|stage| Some((traced.reached_at(stage)?, interval_name(stage))))
        .collect();
    // If a batch was split, one part may have been proposed after another was committed.
    reached.sort();
    let mut spent = Vec::with_capacity(reached.len() + 1);
    let (mut from, mut name) = (traced.began(), first);
    for (at, next) in reached {
        spent.push((name, from, at));
        (from, name) = (at, next);
    }
    spent.push((name, from, ended.max(from)));
    spent
}

/// Builds the span of a sale's work on a batch, with a child for each stage.
pub(super) struct SaleSpan<'a> {
    pub traced: &'a CallTrace,
    pub id: u64,
    pub parent_id: u64,
    pub kind: Kind,
    pub event: u64,
    pub calls: u64,
    pub ended: Instant,
}

impl SaleSpan<'_> {
    pub(crate) fn append_to(&self, anchor: Anchor, mut new_id: impl FnMut() -> u64, spans: &mut Vec<Span>) {
        let began = self.traced.began();
        let span = |name: &'static str, id, parent_id, kind, from, to, attributes| Span {
            name: name.into(),
            id,
            parent_id,
            kind,
            from_ns: anchor.ns(from),
            to_ns: anchor.ns(to),
            is_failed: false,
            attributes,
        };
        let mut tags =
            vec![("onsale.event_id", Value::Number(self.event)), ("onsale.calls", Value::Number(self.calls))];
        let entry = self.traced.log_index().map(Value::Number);
        tags.extend(entry.map(|index| ("onsale.log_index", index)));
        let batch = self.traced.batch_commands().map(Value::Number);
        tags.extend(batch.map(|commands| ("onsale.batch_commands", commands)));
        let (id, parent) = (self.id, self.parent_id);
        spans.push(span("sale", id, parent, self.kind, began, self.ended, tags));
        for (name, from, to) in intervals(self.traced, "mailbox", self.ended) {
            let (child, kind) = (new_id(), Kind::Internal);
            spans.push(span(name, child, id, kind, from, to, Vec::new()));
        }
    }
}

/// A destination for spans.
pub trait Sink: Send + Sync + 'static {
    /// Exports the spans of a finished call. It must not block.
    fn export(&self, part: TracePart, metrics: &TraceMetrics);

    /// Resolves once all earlier spans have been delivered or dropped.
    fn flush(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }
}
