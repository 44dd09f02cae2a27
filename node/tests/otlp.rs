//! Exports spans over OTLP/gRPC to a collector that works, is down, or does not respond.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::production::SystemWallClock;
use onsale_core::ids::SaleId;
use onsale_engine::trace::otlp::Collector;
use onsale_engine::trace::{ForwardedSpan, Settings, Tracer, context};
use onsale_tools::local::process::Process;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::any_value::Value as Any;
use opentelemetry_proto::tonic::trace::v1::Span;
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use tokio::sync::mpsc;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::Server;
use tonic::{Request, Response, Status};

use crate::support::program::ONSALE;

/// A W3C `traceparent` header: version, trace ID, parent span ID, and the flag that requests tracing.
const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

struct Receiver(mpsc::UnboundedSender<ExportTraceServiceRequest>);

#[tonic::async_trait]
impl TraceService for Receiver {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        self.0.send(request.into_inner()).unwrap();
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

async fn start_collector() -> (SocketAddr, mpsc::UnboundedReceiver<ExportTraceServiceRequest>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, requests) = mpsc::unbounded_channel();
    let service = TraceServiceServer::new(Receiver(sender));
    let server = Server::builder().add_service(service);
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
    (address, requests)
}

fn tracer(endpoint: &str) -> (Tracer, prometheus::Registry) {
    let registry = prometheus::Registry::new();
    let settings = Settings { ratio: 0.0, calls_per_s: 100_000 };
    let wall = Arc::new(SystemWallClock);
    let tracer = Tracer::new(3, wall, 7, &settings, &registry).unwrap();
    let collector = Collector::start(endpoint, 3, tracer.metrics().clone()).unwrap();
    tracer.send_to(Arc::new(collector));
    (tracer, registry)
}

/// Traces one failed call that the gateway forwards to another node. It produces six spans.
fn trace_call(tracer: &Tracer) {
    let call = tracer.start_call("place_hold", Some(PARENT), || Some("shop=1"));
    let call = call.unwrap();
    let (event_id, owner_node) = (4711, 2);
    let gateway_span = call.start_attempt(SaleId(event_id), 1, 0).unwrap();
    gateway_span.goes_to(owner_node);
    let context = context::pack(gateway_span.traced().context());
    let owner_span = ForwardedSpan::begin(tracer, &context, SaleId(event_id), 1).unwrap();
    owner_span.answered();
    drop(owner_span);
    gateway_span.answered();
    drop(gateway_span);
    // Status 14 is UNAVAILABLE, and `true` marks the call as failed.
    call.set_attribute("rpc.grpc.status_code", 14);
    call.end(true);
}

/// Reads the counter of spans with this outcome. Exported spans have the label `told`.
fn span_count(registry: &prometheus::Registry, outcome: &str) -> u64 {
    let families = registry.gather();
    let family = families.iter().find(|family| family.name() == "onsale_trace_spans_total").unwrap();
    let has_outcome = |metric: &&prometheus::proto::Metric| metric.get_label()[0].value() == outcome;
    let metric = family.get_metric().iter().find(has_outcome).unwrap();
    metric.get_counter().get_value() as u64
}

#[tokio::test]
async fn collector_receives_spans_unchanged() {
    let (address, mut requests) = start_collector().await;
    let (tracer, registry) = tracer(&format!("http://{address}"));
    trace_call(&tracer);

    let timeout = Duration::from_secs(20);
    let request = tokio::time::timeout(timeout, requests.recv()).await;
    let request = request.expect("no timeout").unwrap();
    let [resource] = &request.resource_spans[..] else { panic!("{request:?}") };
    let attributes = &resource.resource.as_ref().unwrap().attributes;
    let instance = attributes.iter().find(|a| a.key == "service.instance.id");
    let instance = instance.and_then(|a| a.value.clone()?.value);
    assert_eq!(instance, Some(Any::StringValue("3".into())));
    let exported: Vec<&Span> = resource.scope_spans[0].spans.iter().collect();
    let named = |name: &str| {
        let found = exported.iter().find(|span| span.name == name);
        *found.unwrap_or_else(|| panic!("{name} in {exported:?}"))
    };
    for span in &exported {
        assert_eq!(span.trace_id, 0x4bf92f3577b34da6a3ce929d0e0e4736_u128.to_be_bytes());
        assert_eq!(span.trace_state, "shop=1");
        assert_eq!(span.span_id.len(), 8);
        assert!(span.start_time_unix_nano <= span.end_time_unix_nano);
        assert!(span.start_time_unix_nano > 1_700_000_000_000_000_000);
    }
    let call = named("place_hold");
    assert_eq!(call.parent_span_id, 0x00f067aa0ba902b7_u64.to_be_bytes());
    assert_eq!(call.kind(), SpanKind::Server);
    let status = call.status.as_ref().unwrap();
    assert_eq!(status.code(), StatusCode::Error);
    let code = call.attributes.iter().find(|a| a.key == "rpc.grpc.status_code");
    let code = code.and_then(|a| a.value.clone()?.value);
    assert_eq!(code, Some(Any::IntValue(14)));
    let gateway = named("gateway");
    assert_eq!(gateway.parent_span_id, call.span_id);
    assert_eq!(gateway.kind(), SpanKind::Client);
    assert_eq!(named("sale").parent_span_id, gateway.span_id);
    // The collector may see the spans before the exporter has counted them as exported (`told`).
    let all_counted = async {
        while span_count(&registry, "told") < exported.len() as u64 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(timeout, all_counted).await.unwrap();
    assert_eq!(span_count(&registry, "dropped"), 0);
}

#[tokio::test]
async fn unreachable_collector_drops_spans_without_blocking() {
    // A port that was free a moment ago.
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    drop(listener);
    let (tracer, registry) = tracer(&format!("http://{address}"));
    let start = std::time::Instant::now();
    for _ in 0..10_000 {
        trace_call(&tracer);
    }
    assert!(start.elapsed() < Duration::from_secs(10), "{start:?}");
    assert!(span_count(&registry, "dropped") > 0, "the queue is bounded");
    let all_counted = async {
        // Six spans per call: the call, gateway, link and reply, plus the owner's span and its one stage.
        while span_count(&registry, "dropped") < 10_000 * 6 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let timeout = Duration::from_secs(60);
    tokio::time::timeout(timeout, all_counted).await.unwrap();
    assert_eq!(span_count(&registry, "told"), 0);
}

#[tokio::test]
async fn flush_exports_queued_spans() {
    let (address, mut requests) = start_collector().await;
    let (tracer, registry) = tracer(&format!("http://{address}"));
    for _ in 0..600 {
        trace_call(&tracer);
    }
    assert!(tracer.flush(Duration::from_secs(20)).await);
    assert_eq!(span_count(&registry, "told"), 600 * 6);
    let mut exported = 0;
    while let Ok(request) = requests.try_recv() {
        exported += request.resource_spans[0].scope_spans[0].spans.len();
    }
    assert_eq!(exported, 600 * 6);
    assert!(tracer.flush(Duration::from_secs(20)).await, "empty flush");
}

#[tokio::test]
async fn flush_times_out_if_the_collector_does_not_respond() {
    // This listener accepts connections but never responds.
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (tracer, _) = tracer(&format!("http://{address}"));
    trace_call(&tracer);
    let start = std::time::Instant::now();
    assert!(!tracer.flush(Duration::from_millis(200)).await);
    assert!(start.elapsed() < Duration::from_secs(2), "{start:?}");
}

/// Sends one request to a real process, and terminates it immediately afterwards.
#[tokio::test]
async fn node_exports_its_last_spans_at_shutdown() {
    let (address, mut requests) = start_collector().await;
    let dir = tempfile::tempdir().unwrap();
    let [peer, partner, http] = onsale_tools::local::ports::reserve(|_| false).unwrap();
    let http = format!("127.0.0.1:{http}");
    let config = format!(
        "[node]\nid = 1\ndata_dir = {:?}\npeer_address = \"127.0.0.1:{peer}\"\n\
         partner_address = \"127.0.0.1:{partner}\"\nhttp_address = {http:?}\n\
         [http]\noperator_key = \"0123456789abcdef0123456789abcdef\"\n\
         [trace]\notlp_endpoint = \"http://{address}\"\n",
        dir.path().join("data"),
    );
    let file = dir.path().join("node.toml");
    std::fs::write(&file, config).unwrap();
    let log = dir.path().join("node.log");
    let node = Process::start(ONSALE.as_ref(), &file, &log).unwrap();
    let responded = tokio::task::spawn_blocking(move || {
        let deadline = std::time::Instant::now() + Duration::from_secs(30);
        loop {
            let response = ureq::get(format!("http://{http}/v1/nodes"))
                .header("authorization", "Bearer 0123456789abcdef0123456789abcdef")
                .header("traceparent", PARENT)
                .call();
            match response {
                Ok(_) => return true,
                Err(_) if std::time::Instant::now() > deadline => return false,
                Err(_) => std::thread::sleep(Duration::from_millis(20)),
            }
        }
    });
    let responded = responded.await.unwrap();
    let exit = tokio::task::spawn_blocking(move || node.terminate(Duration::from_secs(120)));
    let exit = exit.await.unwrap().unwrap();
    assert!(responded && exit.is_some_and(|status| status.success()));
    let request = requests.recv().await.unwrap();
    let span = &request.resource_spans[0].scope_spans[0].spans[0];
    assert_eq!(span.parent_span_id, 0x00f067aa0ba902b7_u64.to_be_bytes());
}
