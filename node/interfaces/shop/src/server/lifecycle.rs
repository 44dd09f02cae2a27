//! Runs the shop on a port, with its background tasks, and drains it at shutdown.

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_connections::Port;
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::Server;
use crate::listener::{Handshake, Listener};
use crate::probe;
use crate::shop::Shop;

const LAST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
const LAST_REPORT_TIMEOUT: Duration = Duration::from_secs(2);

impl Server {
    /// Serves until `stop` completes, and then gives open requests a few seconds to finish.
    pub fn serve(
        &self,
        socket: TcpListener,
        port: Port,
        tls: Option<Handshake>,
        stop: BoxFuture<'static, ()>,
    ) -> BoxFuture<'static, ()> {
        let server = self.clone();
        Box::pin(async move {
            let shop = server.shop().clone();
            let _tasks = StopOnDrop(shop.clone());
            shop.spawn(probe::run(shop.clone()));
            shop.spawn(shop.clone().run_visit_reports());
            shop.spawn(server.0.load.clone().probe());
            let listener = Listener {
                socket,
                tls,
                config: shop.config(),
                port,
                allows_keep_alive: true,
                last_response_timeout: LAST_RESPONSE_TIMEOUT,
            };
            let responder = server.clone();
            let respond = move |request, peer| {
                let server = responder.clone();
                async move { server.respond(request, peer).await }
            };
            let mut connections = listener.serve(respond, stop).await;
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

/// Ends the shop's background tasks, also when serving is cancelled.
struct StopOnDrop(Shop);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop();
    }
}
