//! Accepts the connections of a public port, and limits their number and lifetime.

use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use onsale_cluster::components::Io;
use onsale_shop::address::{self, ConnectionGuard, OpenConnections};
use rustix::process::{Resource, getrlimit};
use rustls::ServerConfig;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use super::sites::Sites;

const HEAD_BYTES_MAX: usize = 32 << 10;
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than the minute for which most CDNs keep an idle connection.
const PROXY_IDLE_TIMEOUT: Duration = Duration::from_secs(75);
const LIFETIME: Duration = Duration::from_secs(600);
/// Enough for the largest upload on a slow line. A browser reopens an event stream that is cut.
const LAST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1800);

/// Serves until the node stops. Without `tls`, this is port 80.
pub(super) async fn serve(
    listener: TcpListener,
    tls: Option<Arc<ServerConfig>>,
    sites: Arc<Sites>,
    mut stopping: watch::Receiver<bool>,
) {
    // A connection to the console takes three files, and one to port 80 a fourth. Half remain for the log.
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let max = sites.settings.connections_max.min((files / 8) as usize);
    let (clients, mut tasks) = (Arc::new(OpenConnections::default()), JoinSet::new());
    loop {
        let open = tasks.len();
        let accepted = tokio::select! {
            _ = stopping.changed() => break,
            Some(_) = tasks.join_next() => continue,
            accepted = listener.accept(), if open < max => accepted,
        };
        let (stream, peer) = match accepted {
            Ok((stream, peer)) => (stream, peer.ip().to_canonical()),
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                sleep(Duration::from_millis(250)).await;
                continue;
            }
        };
        if let Some(guard) = ConnectionGuard::admit(Arc::clone(&clients), peer, &sites.settings) {
            // Idle connections must not take the last slots.
            let keep_alive = tls.is_some() && open < max / 4 * 3;
            let (tls, sites, stopping) = (tls.clone(), Arc::clone(&sites), stopping.clone());
            tasks.spawn(async move {
                serve_connection(stream, peer, tls, sites, keep_alive, stopping).await;
                drop(guard);
            });
        }
    }
    // Open requests finish while the rest of the node stops.
    tasks.detach_all();
}

async fn serve_connection(
    stream: TcpStream,
    peer: IpAddr,
    tls: Option<Arc<ServerConfig>>,
    sites: Arc<Sites>,
    keep_alive: bool,
    mut stopping: watch::Receiver<bool>,
) {
    let _ = stream.set_nodelay(true);
    let is_secure = tls.is_some();
    let stream: Box<dyn Io> = match tls {
        Some(tls) => match timeout(IDLE_TIMEOUT, TlsAcceptor::from(tls).accept(stream)).await {
            Ok(Ok(stream)) => Box::new(stream),
            _ => return,
        },
        None => Box::new(stream),
    };
    let is_proxy = address::is_trusted(peer, &sites.settings.trusted_proxies);
    let service = service_fn(move |request| {
        let sites = Arc::clone(&sites);
        async move { Ok::<_, Infallible>(sites.respond(request, peer, is_secure).await) }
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
