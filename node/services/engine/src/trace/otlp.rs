//! Exports spans to an OTLP/gRPC collector, in batches from a bounded queue. If the collector is slow or down, spans
//! are counted and dropped, so calls never wait. The queue is flushed at shutdown.

use std::time::Duration;

use anyhow::Context as _;
use futures::future::BoxFuture;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_client::TraceServiceClient;
use opentelemetry_proto::tonic::common::v1::any_value::Value as Any;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue};
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span as OtlpSpan, Status};
use tokio::sync::{mpsc, oneshot};
use tonic::transport::{Channel, Endpoint};

use super::metrics::TraceMetrics;
use super::span::{Kind, Sink, Span, TracePart, Value};

/// The capacity of the queue, in traced calls.
const QUEUE: usize = 2048;
/// The maximum number of traced calls in one request.
const BATCH: usize = 256;
/// How long a batch waits to fill.
const LINGER: Duration = Duration::from_millis(500);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// `flags` of a span whose trace is recorded, as in W3C Trace Context.
const SAMPLED: u32 = 1;

pub struct Collector {
    queue: mpsc::Sender<Queued>,
}

enum Queued {
    Part(TracePart),
    /// Sends the current batch immediately, and signals once it has been exported or dropped.
    Flush(oneshot::Sender<()>),
}

impl Collector {
    /// Spawns the exporter, which connects when the first spans arrive.
    pub fn start(endpoint: &str, node_id: u64, metrics: TraceMetrics) -> anyhow::Result<Collector> {
        let channel = Endpoint::from_shared(endpoint.to_owned())
            .with_context(|| format!("trace.otlp_endpoint {endpoint}"))?
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .connect_lazy();
        let (queue, queued) = mpsc::channel(QUEUE);
        tokio::spawn(export(channel, node_id, queued, metrics));
        Ok(Collector { queue })
    }
}

impl Sink for Collector {
    fn export(&self, part: TracePart, metrics: &TraceMetrics) {
        let spans = part.spans.len();
        if self.queue.try_send(Queued::Part(part)).is_err() {
            metrics.observe_dropped(spans);
        }
    }

    fn flush(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let (flushed, is_flushed) = oneshot::channel();
            if self.queue.send(Queued::Flush(flushed)).await.is_ok() {
                // An error means that the exporter has stopped.
                let _ = is_flushed.await;
            }
        })
    }
}

#[derive(Default)]
struct Batch {
    parts: Vec<TracePart>,
    flushed: Option<oneshot::Sender<()>>,
}

impl Batch {
    fn push(&mut self, queued: Queued) {
        match queued {
            Queued::Part(part) => self.parts.push(part),
            Queued::Flush(flushed) => self.flushed = Some(flushed),
        }
    }

    async fn gather(&mut self, queue: &mut mpsc::Receiver<Queued>) {
        while self.parts.len() < BATCH
            && self.flushed.is_none()
            && let Some(queued) = queue.recv().await
        {
            self.push(queued);
        }
    }
}

async fn export(channel: Channel, node_id: u64, mut queue: mpsc::Receiver<Queued>, metrics: TraceMetrics) {
    let mut client = TraceServiceClient::new(channel);
    let mut is_down = false;
    while let Some(first) = queue.recv().await {
        let mut batch = Batch::default();
        batch.push(first);
        let _elapsed = tokio::time::timeout(LINGER, batch.gather(&mut queue)).await;
        if !batch.parts.is_empty() {
            send(&mut client, node_id, batch.parts, &metrics, &mut is_down).await;
        }
        if let Some(flushed) = batch.flushed {
            // The caller may have stopped waiting.
            let _ = flushed.send(());
        }
    }
}

async fn send(
    client: &mut TraceServiceClient<Channel>,
    node_id: u64,
    parts: Vec<TracePart>,
    metrics: &TraceMetrics,
    is_down: &mut bool,
) {
    let spans = parts.iter().map(|part| part.spans.len()).sum();
    match client.export(request(node_id, parts)).await {
        Ok(response) => {
            let rejected = response.into_inner().partial_success;
            let rejected = rejected.map_or(0, |it| it.rejected_spans.max(0) as usize);
            metrics.observe_exported(spans - rejected.min(spans));
            metrics.observe_dropped(rejected.min(spans));
            *is_down = false;
        }
        Err(status) => {
            metrics.observe_dropped(spans);
            if !*is_down {
                tracing::warn!(why = status.message(), "spans are dropped because the collector is not accepting them");
            }
            *is_down = true;
        }
    }
}

fn request(node_id: u64, parts: Vec<TracePart>) -> ExportTraceServiceRequest {
    let spans = parts.into_iter().flat_map(|part| {
        let spans = part.spans.into_iter();
        spans.map(move |span| to_otlp(part.trace_id, &part.state, span))
    });
    let scope = InstrumentationScope {
        name: "onsale".into(),
        version: env!("CARGO_PKG_VERSION").into(),
        ..InstrumentationScope::default()
    };
    let resource = Resource {
        attributes: vec![
            string_attribute("service.name", "onsale"),
            string_attribute("service.version", env!("CARGO_PKG_VERSION")),
            string_attribute("service.instance.id", &node_id.to_string()),
        ],
        ..Resource::default()
    };
    ExportTraceServiceRequest {
        resource_spans: vec![ResourceSpans {
            resource: Some(resource),
            scope_spans: vec![ScopeSpans { scope: Some(scope), spans: spans.collect(), ..ScopeSpans::default() }],
            ..ResourceSpans::default()
        }],
    }
}

fn to_otlp(trace_id: u128, state: &str, span: Span) -> OtlpSpan {
    let kind = match span.kind {
        Kind::Server => SpanKind::Server,
        Kind::Client => SpanKind::Client,
        Kind::Internal => SpanKind::Internal,
    };
    let code = if span.is_failed { StatusCode::Error } else { StatusCode::Unset };
    let attributes = span.attributes.into_iter().map(|(key, value)| match value {
        Value::Number(it) => attribute(key, Any::IntValue(it.try_into().unwrap_or(i64::MAX))),
        Value::Word(text) => string_attribute(key, text),
    });
    OtlpSpan {
        trace_id: trace_id.to_be_bytes().to_vec(),
        span_id: span.id.to_be_bytes().to_vec(),
        trace_state: state.to_owned(),
        parent_span_id: match span.parent_id {
            0 => Vec::new(),
            parent_id => parent_id.to_be_bytes().to_vec(),
        },
        flags: SAMPLED,
        name: span.name.into_owned(),
        kind: kind.into(),
        start_time_unix_nano: span.from_ns,
        end_time_unix_nano: span.to_ns,
        attributes: attributes.collect(),
        status: Some(Status { code: code.into(), ..Status::default() }),
        ..OtlpSpan::default()
    }
}

fn string_attribute(key: &str, text: &str) -> KeyValue {
    attribute(key, Any::StringValue(text.to_owned()))
}

fn attribute(key: &str, value: Any) -> KeyValue {
    KeyValue { key: key.to_owned(), value: Some(AnyValue { value: Some(value) }), ..KeyValue::default() }
}
