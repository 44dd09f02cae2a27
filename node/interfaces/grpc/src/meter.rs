//! A layer that records metrics for calls and streams, logs slow calls, and starts and ends tracing spans.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use onsale_auth::Authenticator;
use onsale_engine::trace::{CallSpan, STATE_HEADER, TRACE_HEADER, Tracer, context};
use tokio::time::Instant;
use tonic::codegen::http;
use tonic::{Code, Status};
use tower::{Layer, Service};

use crate::guard::identify;
use crate::metrics::{Method, RpcMetrics};
use crate::slow_calls::SlowCalls;

static TRACE_PARENT: http::HeaderName = http::HeaderName::from_static(TRACE_HEADER);

/// A guard for a call or stream in progress. Its status code is counted when it is dropped.
pub struct CallMeter {
    metrics: Arc<RpcMetrics>,
    method: Method,
    code: Option<Code>,
}

impl CallMeter {
    /// The call counts as cancelled unless `set_code` is called.
    pub fn begin(metrics: &Arc<RpcMetrics>, method: Method) -> CallMeter {
        metrics.observe_begin(method);
        CallMeter { metrics: metrics.clone(), method, code: Some(Code::Cancelled) }
    }

    pub(crate) fn set_code(&mut self, code: Code) {
        self.code = Some(code);
    }
}

impl Drop for CallMeter {
    fn drop(&mut self) {
        self.metrics.observe_end(self.method, self.code);
    }
}

#[derive(Clone)]
pub struct Meter {
    pub metrics: Arc<RpcMetrics>,
    pub tracer: Tracer,
    pub auth: Authenticator,
    pub slow_calls: Arc<SlowCalls>,
}

impl Meter {
    /// Begins the span of a traced call. Callers without a key are never traced.
    fn trace<B>(
        &self,
        method: Method,
        parent: Option<&http::HeaderValue>,
        request: &http::Request<B>,
    ) -> Option<Arc<CallSpan>> {
        if !method.is_partner_rpc() {
            return None;
        }
        let is_authenticated = || identify(&self.auth, request).is_ok();
        let state = || request.headers().get(STATE_HEADER)?.to_str().ok();
        let parent = parent.and_then(|value| value.to_str().ok());
        self.tracer.start_authenticated_call(method.label(), parent, state, is_authenticated)
    }
}

impl<S> Layer<S> for Meter {
    type Service = Metered<S>;

    fn layer(&self, inner: S) -> Metered<S> {
        Metered { inner, meter: self.clone() }
    }
}

#[derive(Clone)]
pub struct Metered<S> {
    inner: S,
    meter: Meter,
}

impl<S, Q, B> Service<http::Request<Q>> for Metered<S>
where
    S: Service<http::Request<Q>, Response = http::Response<B>>,
    S::Future: Unpin,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = MeterFuture<S::Future>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut request: http::Request<Q>) -> Self::Future {
        let method = Method::from_path(request.uri().path());
        let parent = request.headers().get(&TRACE_PARENT).cloned();
        let span = self.meter.trace(method, parent.as_ref(), &request);
        if let Some(span) = &span {
            request.extensions_mut().insert(Arc::clone(span));
        }
        MeterFuture {
            started_at: Instant::now(),
            meter: Some(CallMeter::begin(&self.meter.metrics, method)),
            slow_calls: self.meter.slow_calls.clone(),
            parent,
            span,
            inner: self.inner.call(request),
        }
    }
}

pub struct MeterFuture<F> {
    started_at: Instant,
    meter: Option<CallMeter>,
    slow_calls: Arc<SlowCalls>,
    /// The caller's `traceparent` header.
    parent: Option<http::HeaderValue>,
    span: Option<Arc<CallSpan>>,
    inner: F,
}

impl<F, B, E> Future for MeterFuture<F>
where
    F: Future<Output = Result<http::Response<B>, E>> + Unpin,
{
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let mut response = ready!(Pin::new(&mut self.inner).poll(cx));
        if let (Ok(response), Some(mut meter)) = (&mut response, self.meter.take()) {
            let elapsed = self.started_at.elapsed();
            meter.metrics.observe_answer(meter.method, elapsed);
            // A successful response has its status in the trailers.
            let code = Status::from_header_map(response.headers()).map_or(Code::Ok, |s| s.code());
            // A stream that opened successfully is counted later, when it ends.
            let is_open_stream = code == Code::Ok && meter.method.is_stream();
            meter.code = (!is_open_stream).then_some(code);
            let method = meter.method.label();
            let span = self.span.take();
            self.slow_calls.observe(method, code, elapsed, || {
                let trace_id = span.as_ref().map(|span| span.trace_id());
                let parent = || context::read(self.parent.as_ref()?.to_str().ok()?);
                trace_id.or_else(|| parent().map(|parent| parent.trace_id))
            });
            if let Some(span) = span {
                end_span(&span, code, response.headers_mut());
            }
        }
        Poll::Ready(response)
    }
}

/// Ends the span, and adds its `traceparent` to the response headers.
fn end_span(span: &CallSpan, code: Code, headers: &mut http::HeaderMap) {
    span.set_attribute("rpc.grpc.status_code", code as u64);
    if let Ok(parent) = http::HeaderValue::try_from(span.traceparent()) {
        headers.insert(TRACE_HEADER, parent);
    }
    // Following OpenTelemetry's conventions, client errors do not mark the span as failed.
    let is_failed = matches!(
        code,
        Code::Unknown
            | Code::DeadlineExceeded
            | Code::Unimplemented
            | Code::Internal
            | Code::Unavailable
            | Code::DataLoss
    );
    span.end(is_failed);
}
