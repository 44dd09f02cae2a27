//! Exports the `tracing` spans of Onsale's crates through a node's [`Tracer`], whatever the log filter says.
//!
//! A span inside a traced call or task becomes its child. Elsewhere, only a span with the target `onsale::task` is
//! sampled, and starts a trace. Events are never exported, nor are fields without a dot in their names.
//!
//! ```text
//! #[tracing::instrument(target = "onsale::task", skip_all, fields(onsale.event_id = id.cast_signed()))]
//! ```
//!
//! Record numbers as `i64`, because `tracing-opentelemetry` turns unsigned ones into strings.

use std::sync::{Arc, OnceLock};

use opentelemetry::Context;
use opentelemetry::trace::{SpanBuilder, TraceContextExt as _};
use tracing::level_filters::LevelFilter;
use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_opentelemetry::OpenTelemetryLayer;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::DynFilterFn;
use tracing_subscriber::registry::LookupSpan;

use super::Tracer;

const TASK_TARGET: &str = "onsale::task";

/// Logging starts before the node has a tracer, so spans are ignored until [`Bridge::connect`].
#[derive(Clone, Default)]
pub struct Bridge(Arc<OnceLock<Tracer>>);

impl Bridge {
    pub fn connect(&self, tracer: &Tracer) {
        let _already_set = self.0.set(tracer.clone());
    }

    /// Returns whether this is a span for traces. Logs must ignore those, or they would print them in each line.
    pub fn handles(metadata: &Metadata<'_>) -> bool {
        metadata.is_span() && metadata.target().starts_with("onsale")
    }

    pub fn layer<S: Subscriber + for<'a> LookupSpan<'a>>(&self) -> impl Layer<S> + use<S> {
        let bridge = self.clone();
        let filter = DynFilterFn::new(move |metadata, _| Bridge::handles(metadata) && bridge.samples(metadata))
            .with_callsite_filter(|it| if Bridge::handles(it) { Interest::sometimes() } else { Interest::never() })
            .with_max_level_hint(LevelFilter::INFO);
        let layer = OpenTelemetryLayer::new(self.clone());
        layer
            .with_location(false)
            .with_threads(false)
            .with_target(false)
            .with_tracked_inactivity(false)
            .with_filter(filter)
    }

    fn samples(&self, span: &Metadata<'_>) -> bool {
        let Some(tracer) = self.0.get() else { return false };
        Context::map_current(Context::has_active_span) || (span.target() == TASK_TARGET && tracer.samples_task())
    }
}

impl opentelemetry::trace::Tracer for Bridge {
    type Span = opentelemetry_sdk::trace::Span;

    fn build_with_context(&self, span: SpanBuilder, parent: &Context) -> Self::Span {
        self.0.get().expect("no span passes the filter without a tracer").sdk().build_with_context(span, parent)
    }
}

#[cfg(test)]
mod tests {
    use opentelemetry::KeyValue;
    use tracing::subscriber::DefaultGuard;
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;
    use crate::trace::testing::tracer;
    use crate::trace::{TracePart, current, with_span};

    fn install(tracer: &Tracer) -> DefaultGuard {
        let bridge = Bridge::default();
        bridge.connect(tracer);
        tracing::subscriber::set_default(tracing_subscriber::registry().with(bridge.layer()))
    }

    fn names(part: &TracePart) -> Vec<&str> {
        part.spans.iter().map(|span| &*span.name).collect()
    }

    #[tracing::instrument(fields(onsale.event_id = 7))]
    async fn step(email: &str) -> bool {
        tracing::info!(email, "sent");
        current().is_some()
    }

    #[tracing::instrument(target = "onsale::task")]
    async fn round(steps: usize) {
        for _ in 0..steps {
            step("jane@example.org").await;
        }
    }

    #[tokio::test]
    async fn span_in_a_traced_call_is_its_child_without_arguments_or_events() {
        let (tracer, sink) = tracer(1.0, 100);
        let _guard = install(&tracer);
        assert!(!with_span(None, step("jane@example.org")).await);
        assert!(with_span(tracer.start_call("http", None, || None), step("jane@example.org")).await);
        let [part] = &sink.parts()[..] else { panic!("{:?}", sink.parts()) };
        assert_eq!(names(part), ["http", "step"]);
        assert_eq!(part.spans[1].parent_span_id, part.spans[0].span_context.span_id());
        assert_eq!(part.spans[1].attributes, [KeyValue::new("onsale.event_id", 7)]);
        assert!(!format!("{part:?}").contains("jane"));
    }

    #[tokio::test]
    async fn discarded_call_takes_its_children_along() {
        let (tracer, sink) = tracer(1.0, 100);
        let _guard = install(&tracer);
        let call = tracer.start_call("http", None, || None).unwrap();
        with_span(Some(Arc::clone(&call)), step("")).await;
        call.forget();
        drop(call);
        assert!(sink.parts().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn tasks_are_sampled_and_limited_apart_from_calls() {
        let (tracer, sink) = tracer(0.0, 2);
        let _guard = install(&tracer);
        round(1).await;
        assert!(sink.parts().is_empty());
        tracer.set_ratio(1.0).unwrap();
        for steps in [1, 1000, 1] {
            round(steps).await;
        }
        let [short, long] = &sink.parts()[..] else { panic!("{:?}", sink.parts()) };
        assert_eq!(names(short), ["round", "step"]);
        assert_eq!(long.spans.len(), 129);
        assert!(tracer.start_call("x", None, || None).is_some());
    }
}
