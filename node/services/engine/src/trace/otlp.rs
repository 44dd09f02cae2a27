//! Exports spans to an OTLP/gRPC collector, in batches from a bounded queue. If the collector is slow or down, spans
//! are counted and dropped, so calls never wait. The queue is flushed at shutdown.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use futures::future::BoxFuture;
use opentelemetry::KeyValue;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_client::TraceServiceClient;
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{BatchConfigBuilder, BatchSpanProcessor, SpanData, SpanExporter, SpanProcessor as _};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tonic::transport::{Channel, Endpoint};

use super::{Sink, TraceMetrics, TracePart};

const QUEUED_SPANS_MAX: usize = 16_384;
const BATCH_SPANS_MAX: usize = 2048;
/// How long a batch waits to fill.
const LINGER: Duration = Duration::from_millis(500);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

pub struct Collector {
    batches: Arc<BatchSpanProcessor>,
    /// The processor does not report what it drops, so this count keeps its queue from overflowing.
    queued: Arc<AtomicUsize>,
}

impl Collector {
    /// Starts the exporter, which connects when the first spans arrive.
    pub fn start(endpoint: &str, node_id: u64, metrics: TraceMetrics) -> anyhow::Result<Collector> {
        let channel = Endpoint::from_shared(endpoint.to_owned())
            .with_context(|| format!("trace.otlp_endpoint {endpoint}"))?
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .connect_lazy();
        let resource = Resource::builder_empty().with_attributes([
            KeyValue::new("service.name", "onsale"),
            KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
            KeyValue::new("service.instance.id", node_id.to_string()),
        ]);
        let queued = Arc::default();
        let exporter = Exporter {
            channel,
            runtime: Handle::current(),
            resource: resource.build(),
            queued: Arc::clone(&queued),
            metrics,
            is_down: AtomicBool::new(false),
        };
        let config = BatchConfigBuilder::default()
            .with_max_queue_size(QUEUED_SPANS_MAX)
            .with_max_export_batch_size(BATCH_SPANS_MAX);
        let batches = BatchSpanProcessor::new(exporter, config.with_scheduled_delay(LINGER).build());
        Ok(Collector { batches: Arc::new(batches), queued })
    }
}

impl Sink for Collector {
    fn export(&self, part: TracePart, metrics: &TraceMetrics) {
        let count = part.spans.len();
        let reserve = |queued| Some(queued + count).filter(|queued| *queued <= QUEUED_SPANS_MAX);
        match self.queued.try_update(Ordering::Relaxed, Ordering::Relaxed, reserve) {
            Ok(_) => part.spans.into_iter().for_each(|span| self.batches.on_end(span)),
            Err(_) => metrics.observe_dropped(count),
        }
    }

    fn flush(&self) -> BoxFuture<'_, ()> {
        let (batches, (flushed, is_flushed)) = (Arc::clone(&self.batches), oneshot::channel());
        // Flushing blocks, and the runtime would wait at its shutdown for a thread of its own.
        std::thread::spawn(move || flushed.send(batches.force_flush()));
        Box::pin(async {
            if !matches!(is_flushed.await, Ok(Ok(()))) {
                // The processor has given up waiting, so the caller's time limit must expire too.
                std::future::pending().await
            }
        })
    }
}

/// Runs on the processor's thread. `opentelemetry-otlp` would not say how many spans the collector has rejected.
#[derive(Debug)]
struct Exporter {
    channel: Channel,
    runtime: Handle,
    resource: Resource,
    queued: Arc<AtomicUsize>,
    metrics: TraceMetrics,
    is_down: AtomicBool,
}

impl SpanExporter for Exporter {
    async fn export(&self, spans: Vec<SpanData>) -> OTelSdkResult {
        let count = spans.len();
        let resource_spans = group_spans_by_resource_and_scope(spans, &(&self.resource).into());
        let mut client = TraceServiceClient::new(self.channel.clone());
        let sending = async move { client.export(ExportTraceServiceRequest { resource_spans }).await };
        let dropped = match self.runtime.spawn(sending).await {
            Ok(Ok(response)) => {
                self.is_down.store(false, Ordering::Relaxed);
                response.into_inner().partial_success.map_or(0, |it| it.rejected_spans.max(0) as usize).min(count)
            }
            Ok(Err(status)) if !self.is_down.swap(true, Ordering::Relaxed) => {
                tracing::warn!(why = status.message(), "spans are dropped because the collector is not accepting them");
                count
            }
            _ => count,
        };
        self.queued.fetch_sub(count, Ordering::Relaxed);
        self.metrics.observe_exported(count - dropped);
        self.metrics.observe_dropped(dropped);
        Ok(())
    }
}
