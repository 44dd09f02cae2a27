//! Serves a public port with the shop's listener.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_connections::Port;
use onsale_shop::{Connection, Handshake, Listener};
use rustls::ServerConfig;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use super::sites::Sites;

/// Enough for the largest upload on a slow line. A browser reopens an event stream that is cut.
const LAST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1800);

/// Serves until the node stops. Without `tls`, this is port 80.
pub(super) async fn serve(
    socket: TcpListener,
    tls: Option<Arc<ServerConfig>>,
    sites: Arc<Sites>,
    mut stopping: watch::Receiver<bool>,
) {
    let is_secure = tls.is_some();
    let listener = Listener {
        socket,
        tls: tls.map(handshake),
        config: &sites.settings,
        port: if is_secure { Port::Https } else { Port::Redirects },
        allows_keep_alive: is_secure,
        last_response_timeout: LAST_RESPONSE_TIMEOUT,
    };
    let responder = Arc::clone(&sites);
    let respond = move |request, peer| {
        let sites = Arc::clone(&responder);
        async move { sites.respond(request, peer, is_secure).await }
    };
    let serving = listener.serve(respond, stopping.changed().map(drop).boxed());
    // Open requests finish while the rest of the node stops.
    serving.await.detach_all();
}

fn handshake(tls: Arc<ServerConfig>) -> Handshake {
    let acceptor = TlsAcceptor::from(tls);
    Arc::new(move |stream| {
        let accepted = acceptor.accept(stream);
        accepted.map(|result| result.map(|it| Box::new(it) as Box<dyn Connection>)).boxed()
    })
}
