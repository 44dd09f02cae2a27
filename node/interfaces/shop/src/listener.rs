//! Accepts HTTP/1.1 connections, limits their number and lifetime, and drains them at shutdown.

use std::convert::Infallible;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::address::ConnectionGuard;
use crate::server::Server;
use crate::shop::Shop;
use crate::{address, probe};

const HEAD_BYTES_MAX: usize = 32 << 10;
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than the minute for which most proxies keep an idle connection.
const PROXY_IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// Ends the connection of a client that never reads its response.
const LIFETIME: Duration = Duration::from_secs(600);
const LAST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
const LAST_REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// A connection to a browser or proxy.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

/// Performs the TLS handshake of a new connection.
pub type Handshake =
    Arc<dyn Fn(TcpStream) -> BoxFuture<'static, io::Result<Box<dyn Connection>>> + Send + Sync>;

impl Server {
    /// Serves until `stop` completes, and then gives open requests a few seconds to finish.
    pub fn serve(
        &self,
        listener: TcpListener,
        tls: Option<Handshake>,
        mut stop: BoxFuture<'static, ()>,
    ) -> BoxFuture<'static, ()> {
        let server = self.clone();
        Box::pin(async move {
            let _tasks = StopOnDrop(server.shop().clone());
            server.shop().spawn(probe::run(server.shop().clone()));
            server
                .shop()
                .spawn(server.shop().clone().run_visit_reports());
            let (running, stopping) = watch::channel(());
            let mut connections = JoinSet::new();
            loop {
                let max = server.shop().config().connections_max;
                let has_room = connections.len() < max;
                // Idle connections must not take the last slots, or new clients would wait for them to time out.
                let keep_alive = connections.len() < max / 4 * 3;
                let accepted = tokio::select! {
                    () = &mut stop => break,
                    Some(_) = connections.join_next() => continue,
                    accepted = listener.accept(), if has_room => accepted,
                };
                match accepted {
                    Ok((stream, peer)) => {
                        connections.spawn(serve_connection(
                            server.clone(),
                            stream,
                            peer.ip(),
                            tls.clone(),
                            keep_alive,
                            stopping.clone(),
                        ));
                    }
                    Err(error) => {
                        tracing::warn!(%error, "the shop cannot accept a connection");
                        sleep(Duration::from_millis(250)).await;
                    }
                }
            }
            // Dropping `running` tells every connection to close after its current response.
            drop((listener, running));
            let drained = async { while connections.join_next().await.is_some() {} };
            let _ = timeout(DRAIN_TIMEOUT, drained).await;
            server.report_visits().await;
        })
    }

    /// Reports the visits since the last report. A node calls this before it stops its engine.
    pub fn report_visits(self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let _ = timeout(LAST_REPORT_TIMEOUT, self.shop().report_visits()).await;
        })
    }
}

async fn serve_connection(
    server: Server,
    stream: TcpStream,
    peer: IpAddr,
    tls: Option<Handshake>,
    keep_alive: bool,
    mut stopping: watch::Receiver<()>,
) {
    let config = server.shop().config();
    let is_proxy = address::is_trusted(peer, &config.trusted_proxies);
    let Some(_guard) = ConnectionGuard::admit(server.shop().state(), peer, config) else {
        return;
    };
    let _ = stream.set_nodelay(true);
    let stream: Box<dyn Connection> = match tls {
        Some(handshake) => match timeout(IDLE_TIMEOUT, handshake(stream)).await {
            Ok(Ok(stream)) => stream,
            _ => return,
        },
        None => Box::new(stream),
    };
    let service = service_fn(move |request| {
        let server = server.clone();
        async move { Ok::<_, Infallible>(server.respond(request, peer).await) }
    });
    let connection = http1::Builder::new()
        .keep_alive(keep_alive)
        .timer(TokioTimer::new())
        .header_read_timeout(if is_proxy {
            PROXY_IDLE_TIMEOUT
        } else {
            IDLE_TIMEOUT
        })
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = std::pin::pin!(connection);
    tokio::select! {
        biased;
        _ = connection.as_mut() => return,
        _ = timeout(LIFETIME, stopping.changed()) => {}
    }
    connection.as_mut().graceful_shutdown();
    let _ = timeout(LAST_RESPONSE_TIMEOUT, connection).await;
}

/// Ends the shop's background tasks, also when serving is cancelled.
struct StopOnDrop(Shop);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop();
    }
}
