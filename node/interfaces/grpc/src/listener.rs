//! Serves partners' connections with HTTP/2. tonic's own server would clone and box the whole stack of services for
//! every call; here a connection keeps its own.

mod executor;

use std::cell::RefCell;
use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use cluster::components::{ClientIdentity, InboundConnection};
use futures::future::Either;
use futures::{FutureExt as _, Stream, StreamExt as _};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;
use tokio::time::Sleep;
use tonic::Status;
use tonic::body::Body;
use tower::Service;

use self::executor::Executor;
use crate::metrics::{Method, RpcMetrics};
use crate::{Partners, deadline};

const LOG_TARGET: &str = "onsale::grpc::listener";

/// Small unread frames are charged to their connection at up to twenty times their size, and it is closed when they
/// reach half its window. These sizes allow ten stalled sessions at once.
const STREAM_WINDOW: u32 = 256 << 10;
const CONNECTION_WINDOW: u32 = 32 << 20;
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(20);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves each connection with a clone of `service`, which must always be ready. Stops accepting at shutdown, and
/// returns when all connections have ended.
pub async fn serve<S>(
    partners: &Partners,
    service: S,
    incoming: impl Stream<Item = std::io::Result<InboundConnection>>,
) where
    S: Service<Request<Incoming>, Response = Response<Body>, Error = Infallible>
        + Clone
        + Send
        + 'static,
    S::Future: Send,
{
    // Each connection holds a receiver, so this both signals the shutdown and shows when all have ended.
    let closing = watch::Sender::new(());
    let mut incoming = Box::pin(incoming.take_until(shutdown(partners)));
    while let Some(accepted) = incoming.next().await {
        let Ok(io) = accepted.inspect_err(
            |error| tracing::debug!(target: LOG_TARGET, %error, "cannot accept a partner's connection"),
        ) else {
            continue;
        };
        let (service, certified) = (RefCell::new(service.clone()), io.certified.clone());
        let executor = Executor::default();
        let call_executor = executor.clone();
        let calls = service_fn(move |mut request: Request<Incoming>| {
            call_executor.set_next_is_short(Method::from_path(request.uri().path()).is_short());
            if matches!(certified, ClientIdentity::Key(_)) {
                request.extensions_mut().insert(certified.clone());
            }
            let limit = deadline::header_timeout(request.headers());
            with_timeout(limit, service.borrow_mut().call(request))
        });
        let io = TokioIo::new(Connection::open(io, &partners.metrics));
        let http = http2_builder(partners, executor.clone());
        let (connection, mut close_signal) =
            (http.serve_connection(io, calls), closing.subscribe());
        tokio::spawn(executor.run(async move {
            let mut connection = pin!(connection);
            let result = tokio::select! {
                biased;
                _ = close_signal.changed() => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
                result = &mut connection => result,
            };
            if let Err(error) = result {
                tracing::debug!(target: LOG_TARGET, %error, "a partner's connection failed");
            }
        }));
    }
    drop(incoming);
    closing.send_replace(());
    closing.closed().await;
}

fn http2_builder(partners: &Partners, executor: Executor) -> http2::Builder<Executor> {
    let mut http = http2::Builder::new(executor);
    http.timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(partners.config.streams_max)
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

/// Ends a call at the caller's timeout. Services respond sooner, unless the request message never arrives.
fn with_timeout<F>(limit: Option<Duration>, call: F) -> impl Future<Output = F::Output>
where
    F: Future<Output = Result<Response<Body>, Infallible>>,
{
    let Some(limit) = limit else {
        return Either::Left(call);
    };
    let expired = |_| Ok(Status::cancelled("Timeout expired").into_http());
    Either::Right(
        Box::pin(tokio::time::timeout(limit, call))
            .map(move |result| result.unwrap_or_else(expired)),
    )
}

/// The length of the HTTP/2 preface. It must arrive within the timeout, or a silent connection would stay open forever.
const PREFACE_BYTES: usize = 24;
const PREFACE_TIMEOUT: Duration = Duration::from_secs(10);

/// The progress of a connection that has not yet sent the whole preface.
struct PendingPreface {
    bytes: usize,
    deadline: Pin<Box<Sleep>>,
}

/// A connection from the injected listener, counted while it is open.
struct Connection {
    io: InboundConnection,
    preface: Option<PendingPreface>,
    metrics: Arc<RpcMetrics>,
}

impl Connection {
    fn open(io: InboundConnection, metrics: &Arc<RpcMetrics>) -> Connection {
        metrics.observe_connect();
        let deadline = Box::pin(tokio::time::sleep(PREFACE_TIMEOUT));
        Connection {
            io,
            preface: Some(PendingPreface { bytes: 0, deadline }),
            metrics: Arc::clone(metrics),
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.metrics.observe_disconnect();
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let before = buf.filled().len();
        let read = Pin::new(&mut self.io).poll_read(cx, buf);
        if let Some(preface) = &mut self.preface {
            preface.bytes += buf.filled().len() - before;
            if preface.bytes >= PREFACE_BYTES {
                self.preface = None;
            } else if preface.deadline.as_mut().poll(cx).is_ready() {
                return Poll::Ready(Err(std::io::ErrorKind::TimedOut.into()));
            }
        }
        read
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<std::io::Result<usize>> {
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
