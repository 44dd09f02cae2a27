//! Accepts the HTTP/1.1 connections of a public port, within its budget, and limits their lifetime. The shop and a
//! node's built-in HTTPS both use it.

use std::convert::Infallible;
use std::error::Error;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use hyper::body::{Body, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use onsale_connections::{Admitted, Budget, Handling, Port, RequestBody};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::address::{self, ConnectionGuard, OpenConnections};
use crate::config::Config;

const HEAD_BYTES_MAX: usize = 32 << 10;
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than the minute for which most proxies and CDNs keep an idle connection.
const PROXY_IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// Ends the connection of a client that reads its response very slowly.
const LIFETIME: Duration = Duration::from_secs(600);

pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

pub type Handshake =
    Arc<dyn Fn(Admitted<TcpStream>) -> BoxFuture<'static, io::Result<Box<dyn Connection>>> + Send + Sync>;

pub struct Listener<'a> {
    pub socket: TcpListener,
    pub tls: Option<Handshake>,
    /// Has the trusted proxies, and the limits for all clients and for each.
    pub config: &'a Config,
    pub port: Port,
    pub allows_keep_alive: bool,
    /// How long a connection that is closing may take for its current response.
    pub last_response_timeout: Duration,
}

impl<'a> Listener<'a> {
    /// Passes each request and its peer to `respond`, until `stop` completes. Returns the tasks of the connections that
    /// are still open, each of which ends after its current response.
    pub fn serve<F, B>(
        self,
        respond: impl Fn(Request<RequestBody>, IpAddr) -> F + Clone + Send + 'static,
        mut stop: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, JoinSet<()>>
    where
        F: Future<Output = Response<B>> + Send + 'static,
        B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            // Dropping the sender tells every connection to close.
            let (_running, stopping) = watch::channel(());
            let (clients, mut tasks) = (Arc::new(OpenConnections::default()), JoinSet::new());
            let budget = Budget::at_most(self.port, self.config.connections_max);
            loop {
                let accepted = tokio::select! {
                    () = &mut stop => return tasks,
                    Some(_) = tasks.join_next() => continue,
                    accepted = self.socket.accept() => accepted,
                };
                let (stream, peer) = match accepted {
                    Ok((stream, peer)) => (stream, peer.ip().to_canonical()),
                    Err(error) => {
                        tracing::warn!(%error, "cannot accept a connection");
                        sleep(Duration::from_millis(250)).await;
                        continue;
                    }
                };
                let Some(guard) = ConnectionGuard::admit(Arc::clone(&clients), peer, self.config) else {
                    continue;
                };
                let _ = stream.set_nodelay(true);
                let stream = tokio::select! {
                    () = &mut stop => return tasks,
                    admitted = budget.admit(stream) => admitted,
                };
                let accepted = Accepted {
                    _guard: guard,
                    tls: self.tls.clone(),
                    http: self.http_settings(peer, &budget),
                    last_response_timeout: self.last_response_timeout,
                    stopping: stopping.clone(),
                };
                let respond = respond.clone();
                tasks.spawn(accepted.serve(stream, move |request| respond(request, peer)));
            }
        })
    }

    fn http_settings(&self, peer: IpAddr, budget: &Budget) -> http1::Builder {
        let is_proxy = address::is_trusted(peer, &self.config.trusted_proxies);
        let mut http = http1::Builder::new();
        // The last places serve one request each, so that clients who keep calling cannot shut out new ones.
        http.keep_alive(self.allows_keep_alive && !budget.is_crowded())
            .timer(TokioTimer::new())
            .header_read_timeout(if is_proxy { PROXY_IDLE_TIMEOUT } else { IDLE_TIMEOUT })
            .max_buf_size(HEAD_BYTES_MAX);
        http
    }
}

struct Accepted {
    _guard: ConnectionGuard,
    tls: Option<Handshake>,
    http: http1::Builder,
    last_response_timeout: Duration,
    stopping: watch::Receiver<()>,
}

impl Accepted {
    async fn serve<F, B>(mut self, stream: Admitted<TcpStream>, respond: impl Fn(Request<RequestBody>) -> F)
    where
        F: Future<Output = Response<B>>,
        B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin + 'static,
    {
        let activity = stream.activity();
        let stream: Box<dyn Connection> = match &self.tls {
            Some(handshake) => match timeout(IDLE_TIMEOUT, handshake(stream)).await {
                Ok(Ok(stream)) => stream,
                _ => return,
            },
            None => Box::new(stream),
        };
        let service = service_fn(move |request: Request<Incoming>| {
            let call = Handling::begin(&activity);
            let response = respond(request.map(|body| call.with_request(body)));
            response.map(move |response| Ok::<_, Infallible>(response.map(|body| call.respond().with_body(body))))
        });
        let connection = self.http.serve_connection(TokioIo::new(stream), service);
        let mut connection = std::pin::pin!(connection);
        tokio::select! {
            biased;
            _ = connection.as_mut() => return,
            _ = timeout(LIFETIME, self.stopping.changed()) => {}
        }
        connection.as_mut().graceful_shutdown();
        let _ = timeout(self.last_response_timeout, connection).await;
    }
}
