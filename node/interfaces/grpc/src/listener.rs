//! Serves partners' connections with HTTP/2. tonic's own server would clone and box the whole stack of services for
//! every call; here a connection keeps its own.

mod executor;

use std::cell::RefCell;
use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use cluster::components::{Accepted, Certified};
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

/// Small frames that wait to be read cost their connection up to twenty times their bytes, and half its window ends
/// it: ten sessions may wait at once.
const STREAM_WINDOW: u32 = 256 << 10;
const CONNECTION_WINDOW: u32 = 32 << 20;
const KEEPALIVE_EVERY: Duration = Duration::from_secs(20);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves each connection with a clone of `service`, which must always be ready. Takes no more when the node goes down,
/// and returns when all have ended.
pub async fn serve<S>(
    partners: &Partners,
    service: S,
    incoming: impl Stream<Item = std::io::Result<Accepted>>,
) where
    S: Service<Request<Incoming>, Response = Response<Body>, Error = Infallible>
        + Clone
        + Send
        + 'static,
    S::Future: Send,
{
    let closing = watch::Sender::new(());
    let mut incoming = Box::pin(incoming.take_until(down(partners)));
    while let Some(accepted) = incoming.next().await {
        let Ok(io) = accepted.inspect_err(
            |error| tracing::debug!(target: LOG_TARGET, %error, "cannot accept a partner's connection"),
        ) else {
            continue;
        };
        let (service, certified) = (RefCell::new(service.clone()), io.certified.clone());
        let executor = Executor::default();
        let announcer = executor.clone();
        let calls = service_fn(move |mut request: Request<Incoming>| {
            announcer.announce(Method::of(request.uri().path()).is_short());
            if matches!(certified, Certified::Key(_)) {
                request.extensions_mut().insert(certified.clone());
            }
            let limit = deadline::of_headers(request.headers());
            within(limit, service.borrow_mut().call(request))
        });
        let io = TokioIo::new(Connection::open(io, &partners.metrics));
        let http = protocol(partners, executor.clone());
        let (connection, mut closes) = (http.serve_connection(io, calls), closing.subscribe());
        tokio::spawn(executor.run(async move {
            let mut connection = pin!(connection);
            let ended = tokio::select! {
                biased;
                _ = closes.changed() => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
                ended = &mut connection => ended,
            };
            if let Err(error) = ended {
                tracing::debug!(target: LOG_TARGET, %error, "a partner's connection failed");
            }
        }));
    }
    drop(incoming);
    closing.send_replace(());
    closing.closed().await;
}

fn protocol(partners: &Partners, executor: Executor) -> http2::Builder<Executor> {
    let mut http = http2::Builder::new(executor);
    http.timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(partners.config.streams_max)
        // Late frames of refused calls count as such errors, and a connection lasts for weeks.
        .max_local_error_reset_streams(None)
        .keep_alive_interval(KEEPALIVE_EVERY)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT);
    http
}

/// Resolves when the node goes down, or its owner is gone.
pub async fn down(partners: &Partners) {
    let _ = partners.going_down.clone().wait_for(|down| *down).await;
}

/// Ends a call at its caller's own limit. Services answer sooner, unless the message never comes.
fn within<F>(limit: Option<Duration>, answering: F) -> impl Future<Output = F::Output>
where
    F: Future<Output = Result<Response<Body>, Infallible>>,
{
    let Some(limit) = limit else {
        return Either::Left(answering);
    };
    let expired = |_| Ok(Status::cancelled("Timeout expired").into_http());
    Either::Right(
        Box::pin(tokio::time::timeout(limit, answering))
            .map(move |timed| timed.unwrap_or_else(expired)),
    )
}

/// The length of HTTP/2's preface, and the time in which it must come: a silent connection would stay for ever.
const PREFACE_BYTES: usize = 24;
const PREFACE_LIMIT: Duration = Duration::from_secs(10);

/// A connection that has not said yet that it speaks HTTP/2.
struct Begins {
    bytes: usize,
    until: Pin<Box<Sleep>>,
}

/// A connection from the injected listener, counted while it is open.
struct Connection {
    io: Accepted,
    begins: Option<Begins>,
    metrics: Arc<RpcMetrics>,
}

impl Connection {
    fn open(io: Accepted, metrics: &Arc<RpcMetrics>) -> Connection {
        metrics.observe_connect();
        let until = Box::pin(tokio::time::sleep(PREFACE_LIMIT));
        Connection {
            io,
            begins: Some(Begins { bytes: 0, until }),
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
        if let Some(begins) = &mut self.begins {
            begins.bytes += buf.filled().len() - before;
            if begins.bytes >= PREFACE_BYTES {
                self.begins = None;
            } else if begins.until.as_mut().poll(cx).is_ready() {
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
