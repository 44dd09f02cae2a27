//! Serves partners' connections with HTTP/2 or HTTP/1.1. tonic's own server would clone and box the whole stack of
//! services for every call; here a connection keeps its own.

mod authority;
mod executor;

use std::cell::RefCell;
use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::future::{BoxFuture, Either};
use futures::{FutureExt as _, Stream, StreamExt as _};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use onsale_cluster::components::{ClientIdentity, InboundConnection};
use onsale_connections::{Activity, Handling, RequestBody, ResponseBody};
use onsale_engine::shedding::Shedder;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::sync::watch;
use tonic::Status;
use tonic::body::Body;
use tower::Service;

use self::authority::AuthorityFilter;
use self::executor::Executor;
use crate::connect::{Connect, is_grpc};
use crate::metrics::{Method, RpcMetrics};
use crate::timed_body::TimedBody;
use crate::{Partners, deadline};

const LOG_TARGET: &str = "onsale::grpc::listener";

/// Small unread frames are charged to their connection at up to twenty times their size, and it is closed when they
/// reach half its window. These sizes allow ten stalled sessions at once.
const STREAM_WINDOW: u32 = 256 << 10;
const CONNECTION_WINDOW: u32 = 32 << 20;
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(20);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an HTTP/1.1 connection waits for a request's head. It exceeds the minute for which proxies usually keep an
/// idle connection, so that they close it first.
const IDLE_TIMEOUT: Duration = Duration::from_secs(65);
/// How long an HTTP/2 connection may have no call. Clients reconnect by themselves when they are asked to close it.
const HTTP2_IDLE_TIMEOUT: Duration = Duration::from_secs(300);
const HEAD_BYTES_MAX: usize = 32 << 10;
/// How the paths begin whose requests are streams of messages.
const STREAMING_SERVICES: [&str; 3] =
    ["/onsale.channel.v1.MultiplexService/", "/onsale.channel.v1.SessionService/", "/grpc.reflection."];
/// How the paths of the streams begin that need no key. They leave a connection idle, or anyone could fill the port.
const KEYLESS_STREAMS: [&str; 2] = ["/grpc.reflection.", "/grpc.health.v1.Health/Watch"];

/// Serves each connection with a clone of `service`, which must always be ready. Stops accepting at shutdown, and
/// returns when all connections have ended.
pub async fn serve<S>(
    partners: &Partners,
    service: S,
    connect: Connect,
    incoming: impl Stream<Item = std::io::Result<InboundConnection>>,
) where
    S: Service<Request<TimedBody>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    // Each connection holds a receiver, so this both signals the shutdown and shows when all have ended.
    let closing = watch::Sender::new(());
    let mut incoming = Box::pin(incoming.take_until(shutdown(partners)));
    while let Some(accepted) = incoming.next().await {
        let Ok(io) = accepted
            .inspect_err(|error| tracing::debug!(target: LOG_TARGET, %error, "cannot accept a partner's connection"))
        else {
            continue;
        };
        let mut io = Connection::open(io, partners);
        let (service, connect) = (service.clone(), connect.clone());
        let (streams_max, mut close_signal) = (partners.config.streams_max, closing.subscribe());
        tokio::spawn(async move {
            let detected = tokio::select! {
                biased;
                detected = tokio::time::timeout(PREFACE_TIMEOUT, io.detect_http2()) => detected,
                _ = close_signal.changed() => return,
            };
            let result = match detected {
                Ok(Ok(true)) => serve_http2(io, service, connect, streams_max, close_signal).await,
                Ok(Ok(false)) => {
                    if io.shedder.crowd().is_present() && io.has_caller_left() {
                        return;
                    }
                    serve_http1(io, connect, close_signal).await
                }
                Ok(Err(_)) | Err(_) => return,
            };
            if let Err(error) = result {
                tracing::debug!(target: LOG_TARGET, %error, "a partner's connection failed");
            }
        });
    }
    drop(incoming);
    closing.send_replace(());
    closing.closed().await;
}

fn serve_http2<S>(
    io: Connection,
    service: S,
    connect: Connect,
    streams_max: u32,
    mut close_signal: watch::Receiver<()>,
) -> BoxFuture<'static, hyper::Result<()>>
where
    S: Service<Request<TimedBody>, Response = Response<Body>, Error = Infallible> + Send + 'static,
    S::Future: Send,
{
    let (service, certified) = (RefCell::new(service), io.io.certified.clone());
    let executor = Executor::default();
    let call_executor = executor.clone();
    let (activity, call_activity) = (io.io.activity.clone(), io.io.activity.clone());
    activity.ignore_writes();
    let calls = service_fn(move |mut request: Request<Incoming>| {
        add_identity(&mut request, &certified);
        let (request, call) = begin_call(&call_activity, request);
        if !is_grpc(&request) {
            return Either::Right(tracked(call, connect.serve(request)));
        }
        call_executor.set_next_is_short(Method::from_path(request.uri().path()).is_short());
        let limit = deadline::header_timeout(request.headers());
        Either::Left(tracked(call, with_timeout(limit, service.borrow_mut().call(request))))
    });
    let http = http2_builder(streams_max, executor.clone());
    let connection = http.serve_connection(TokioIo::new(io), calls);
    Box::pin(executor.run(async move {
        let mut connection = pin!(connection);
        tokio::select! {
            biased;
            _ = close_signal.changed() => connection.as_mut().graceful_shutdown(),
            result = &mut connection => return result,
            () = activity.idle_for(HTTP2_IDLE_TIMEOUT) => connection.as_mut().graceful_shutdown(),
        }
        connection.await
    }))
}

fn serve_http1(
    io: Connection,
    connect: Connect,
    mut close_signal: watch::Receiver<()>,
) -> BoxFuture<'static, hyper::Result<()>> {
    let (certified, activity) = (io.io.certified.clone(), io.io.activity.clone());
    let calls = service_fn(move |mut request: Request<Incoming>| {
        add_identity(&mut request, &certified);
        let (request, call) = begin_call(&activity, request);
        tracked(call, connect.serve(request))
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(io), calls);
    Box::pin(async move {
        let mut connection = pin!(connection);
        tokio::select! {
            biased;
            _ = close_signal.changed() => connection.as_mut().graceful_shutdown(),
            result = &mut connection => return result,
        }
        connection.await
    })
}

fn begin_call(activity: &Activity, request: Request<Incoming>) -> (Request<TimedBody>, Handling) {
    let is_among = |prefixes: &[&str]| prefixes.iter().any(|prefix| request.uri().path().starts_with(prefix));
    let (is_stream, is_keyless) = (is_among(&STREAMING_SERVICES), is_among(&KEYLESS_STREAMS));
    let mut call = Handling::begin(activity);
    if is_keyless {
        // Only its beginning is a use of the connection.
        call = Handling::begin(&Activity::default());
    }
    let request = request.map(|body| {
        if is_stream {
            TimedBody::stream(RequestBody::untracked(body))
        } else {
            TimedBody::message(call.with_request(body))
        }
    });
    (request, call)
}

/// Keeps the connection in use until the response has ended, so that no call or stream is closed to make room.
fn tracked<F>(call: Handling, response: F) -> impl Future<Output = Result<Response<ResponseBody<Body>>, Infallible>>
where
    F: Future<Output = Result<Response<Body>, Infallible>>,
{
    response.map(move |result| result.map(|response| response.map(|body| call.respond().with_body(body))))
}

fn add_identity(request: &mut Request<Incoming>, certified: &ClientIdentity) {
    if matches!(certified, ClientIdentity::Key(_)) {
        request.extensions_mut().insert(certified.clone());
    }
}

fn http2_builder(streams_max: u32, executor: Executor) -> http2::Builder<Executor> {
    let mut http = http2::Builder::new(executor);
    http.timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(streams_max)
        // Disable the lifetime limit on stream resets. Late frames of refused calls count towards it, and a connection
        // lasts for weeks.
        .max_local_error_reset_streams(None)
        .keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT);
    http
}

/// Resolves when the node shuts down or the signal's sender is dropped.
pub async fn shutdown(partners: &Partners) {
    let _ = partners.shutdown.clone().wait_for(|down| *down).await;
}

/// Ends a call at the caller's timeout. Services respond sooner, unless the request message is late.
fn with_timeout<F>(limit: Option<Duration>, call: F) -> impl Future<Output = F::Output>
where
    F: Future<Output = Result<Response<Body>, Infallible>>,
{
    let Some(limit) = limit else {
        return Either::Left(call);
    };
    let expired = |_| Ok(Status::cancelled("Timeout expired").into_http());
    Either::Right(Box::pin(tokio::time::timeout(limit, call)).map(move |result| result.unwrap_or_else(expired)))
}

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// Without this limit on its first bytes, a silent connection would stay open forever.
const PREFACE_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection from the injected listener, counted while it is open.
struct Connection {
    io: InboundConnection,
    /// The bytes that showed the protocol, until the server has read them too.
    peeked: Vec<u8>,
    authority: Option<AuthorityFilter>,
    metrics: Arc<RpcMetrics>,
    shedder: Arc<Shedder>,
}

impl Connection {
    fn open(io: InboundConnection, partners: &Partners) -> Connection {
        let (metrics, shedder) = (Arc::clone(&partners.metrics), partners.shedder());
        metrics.observe_connect();
        shedder.crowd().observe_connect();
        Connection { io, peeked: Vec::new(), authority: None, metrics, shedder }
    }

    /// Reads ahead without waiting, and returns whether the client closed the connection while it was in the backlog.
    fn has_caller_left(&mut self) -> bool {
        let mut buffer = [0; 2048];
        while self.peeked.len() < HEAD_BYTES_MAX {
            match self.io.read(&mut buffer).now_or_never() {
                Some(Ok(0) | Err(_)) => return true,
                Some(Ok(count)) => self.peeked.extend_from_slice(&buffer[..count]),
                None => break,
            }
        }
        false
    }

    /// Returns whether the client begins with the preface of HTTP/2.
    async fn detect_http2(&mut self) -> std::io::Result<bool> {
        let mut buffer = [0; PREFACE.len()];
        while self.peeked.len() < PREFACE.len() {
            let missing = PREFACE.len() - self.peeked.len();
            let count = self.io.read(&mut buffer[..missing]).await?;
            self.peeked.extend_from_slice(&buffer[..count]);
            if count == 0 || !PREFACE.starts_with(&self.peeked) {
                return Ok(false);
            }
        }
        self.authority = Some(AuthorityFilter::default());
        Ok(true)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.metrics.observe_disconnect();
        self.shedder.crowd().observe_disconnect();
    }
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<std::io::Result<()>> {
        if !self.peeked.is_empty() {
            let count = self.peeked.len().min(buf.remaining());
            buf.put_slice(self.peeked.drain(..count).as_slice());
            return Poll::Ready(Ok(()));
        }
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.io).poll_read(cx, buf))?;
        if let Some(filter) = &mut self.authority
            && !filter.rewrite(&mut buf.filled_mut()[before..])
        {
            self.authority = None;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[std::io::IoSlice<'_>],
    ) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }
}
