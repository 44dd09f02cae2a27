//! The cluster API over HTTP, the health and metrics endpoints, and the files of the console.
//!
//! The router follows from the declared operations (`route_table`). A request is authorised on one of actix-web's
//! workers (`call`), and its use case runs on the main runtime.

mod call;
mod changes;
mod check_in;
mod checkout;
mod console;
mod console_texts;
mod cookie;
mod door;
mod echo;
mod emails;
mod events;
mod fence;
mod health;
mod listener;
mod live;
mod login;
mod metrics;
mod migration;
mod nodes;
#[cfg(test)]
mod openapi;
mod pairing;
mod payments;
mod peer_paths;
mod policy;
mod proxy;
mod recovery;
mod revocation;
mod route_table;
mod routes;
mod second_factor;
mod session;
mod sso;
mod state;
mod team;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::{Server, ServerHandle};
use actix_web::web;
use onsale_cluster::socket::listen;
use onsale_connections::{Budget, Port};
use onsale_engine::trace::Tracer;
use onsale_platform::Subjects;
use onsale_tls::Tls;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;

pub use self::console_texts::CATALOGUE;
use self::state::AppState;

const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);

pub struct Settings {
    /// The `host:port` to listen on. Port 0 picks a free port.
    pub address: String,
    pub workers: usize,
    /// The body size limit of routes that accept a seating plan or another large file.
    pub plan_bytes_max: usize,
    /// Seeds the idempotency keys that are generated for requests without one.
    pub seed: u64,
    pub tracer: Tracer,
    pub tls: Option<Arc<Tls>>,
}

pub struct Http {
    pub address: SocketAddr,
    handle: ServerHandle,
    stopping: watch::Sender<bool>,
    server: JoinHandle<io::Result<()>>,
}

#[derive(Debug, thiserror::Error)]
pub enum HttpFailure {
    #[error("cannot listen on node.http_address {address}")]
    Bind { address: String, source: io::Error },
    #[error("cannot register the HTTP server's metrics: {0}")]
    Metrics(#[from] prometheus::Error),
}

impl Http {
    /// Binds the address and starts serving. Call it on the main runtime, which will run the handlers' work.
    /// It also serves `decrypted`, a loopback listener for the requests of the built-in HTTPS, which never uses TLS.
    pub fn start(
        decrypted: Option<std::net::TcpListener>,
        settings: Settings,
        admin: Arc<Subjects>,
        registry: prometheus::Registry,
    ) -> Result<Http, HttpFailure> {
        let bind_error = |source| HttpFailure::Bind { address: settings.address.clone(), source };
        let listener = listen(&settings.address).map_err(bind_error)?;
        let address = listener.local_addr().map_err(bind_error)?;
        let (stopping, stopped) = watch::channel(false);
        let app = web::Data::new(AppState::new(
            admin,
            Handle::current(),
            settings.plan_bytes_max,
            registry,
            stopped,
            settings.tracer,
            settings.seed,
        )?);
        routes::handlers().assert_complete_with(&app.routes);
        let budget = Budget::new(Port::Http);
        let mut server = Server::build()
            .workers(settings.workers)
            // The workers accept a few more than the budget. Those wait for a place, and make idle connections close.
            .max_concurrent_connections(budget.capacity() / settings.workers + 2)
            .disable_signals()
            .shutdown_timeout(SHUTDOWN_TIMEOUT.as_secs());
        let shutdown = server.graceful_shutdown_signal();
        let decrypted = decrypted.map(|listener| (listener, None));
        for (listener, tls) in decrypted.into_iter().chain([(listener, settings.tls)]) {
            let (app, shutdown, budget) = (web::Data::clone(&app), shutdown.clone(), budget.clone());
            let service = move || {
                let shutdown = shutdown.clone();
                let on_shutdown = move || {
                    let shutdown = shutdown.clone();
                    async move { shutdown.notified().await }
                };
                listener::service(web::Data::clone(&app), budget.clone(), tls.clone(), on_shutdown)
            };
            server = server.listen("http", listener, service).map_err(bind_error)?;
        }
        let server = server.run();
        Ok(Http { address, handle: server.handle(), stopping, server: tokio::spawn(server) })
    }

    /// Ends open streams, waits for the requests in flight, and stops the server.
    pub async fn stop(self) {
        self.stopping.send_replace(true);
        self.handle.stop(true).await;
        // The server's result is irrelevant during shutdown.
        let _ = self.server.await;
    }
}
