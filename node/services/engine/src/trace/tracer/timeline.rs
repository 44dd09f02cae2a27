//! Builds spans from instants on the monotonic clock, such as those at which a call reached its stages.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use onsale_actors::trace::{CallTrace, Stage};
use onsale_core::ids::SaleId;
use opentelemetry::trace::{SpanBuilder, SpanKind, TraceContextExt as _, Tracer as _};
use opentelemetry::{Context, KeyValue};
use tokio::time::Instant;

use super::Tracer;

/// Reads the node's wall clock only once, so that durations are immune to its jumps.
pub(super) struct Timeline {
    pub tracer: Tracer,
    pub began: Instant,
    began_at: SystemTime,
}

/// The calls that a span covers.
pub(super) struct Batch {
    pub event: SaleId,
    pub calls: usize,
}

impl Batch {
    pub fn attributes(&self) -> [KeyValue; 2] {
        [number("onsale.event_id", self.event.0), number("onsale.calls", self.calls as u64)]
    }
}

pub(super) fn number(key: &'static str, value: u64) -> KeyValue {
    KeyValue::new(key, i64::try_from(value).unwrap_or(i64::MAX))
}

impl Timeline {
    pub fn begin(tracer: &Tracer) -> Timeline {
        let began = Instant::now();
        Timeline { began, began_at: UNIX_EPOCH + Duration::from_nanos(tracer.now_ns()), tracer: tracer.clone() }
    }

    fn time(&self, at: Instant) -> SystemTime {
        self.began_at + at.saturating_duration_since(self.began) - self.began.saturating_duration_since(at)
    }

    pub fn start(&self, parent: &Context, span: SpanBuilder, at: Instant) -> Context {
        parent.with_span(self.tracer.sdk().build_with_context(span.with_start_time(self.time(at)), parent))
    }

    pub fn end(&self, span: &Context, at: Instant) {
        span.span().end_with_timestamp(self.time(at));
    }

    pub fn add_interval(&self, parent: &Context, name: &'static str, from: Instant, to: Instant) {
        self.end(&self.start(parent, SpanBuilder::from_name(name), from), to);
    }

    /// Adds the span of a sale's work on a batch, with a child for each stage.
    pub fn add_sale(&self, parent: &Context, kind: SpanKind, batch: &Batch, traced: &CallTrace, ended: Instant) {
        let entry = traced.log_index().map(|index| number("onsale.log_index", index));
        let commands = traced.batch_commands().map(|commands| number("onsale.batch_commands", commands));
        let attributes = batch.attributes().into_iter().chain(entry).chain(commands);
        let sale = SpanBuilder::from_name("sale").with_kind(kind).with_attributes(attributes);
        let sale = self.start(parent, sale, traced.began());
        let (mut from, mut name) = (traced.began(), "mailbox");
        for (at, next) in stages_reached(traced) {
            self.add_interval(&sale, name, from, at);
            (from, name) = (at, next);
        }
        self.add_interval(&sale, name, from, ended.max(from));
        self.end(&sale, ended);
    }
}

/// Returns when each stage before the answer was reached, with the name of the interval that starts there.
pub(super) fn stages_reached(traced: &CallTrace) -> Vec<(Instant, &'static str)> {
    let name = |stage| match stage {
        // In transit to the leader's node, or being handled there.
        Stage::Sent => Some("away"),
        // Waiting in the sale's next batch.
        Stage::Taken => Some("collect"),
        // Waiting for a proof of leadership, in order to be refused without a log entry.
        Stage::SetAside => Some("prove"),
        // Being replicated.
        Stage::Proposed => Some("log"),
        // Being applied.
        Stage::Committed => Some("decide"),
        Stage::Answered => None,
    };
    let mut reached = Vec::from_iter(Stage::ALL.into_iter().filter_map(|it| traced.reached_at(it).zip(name(it))));
    // If a batch was split, one part may have been proposed after another was committed.
    reached.sort();
    reached
}
