//! The cluster API over HTTP, the health and metrics endpoints, and the files of the console.
//!
//! Each feature's file adds its routes to one table (`route_table`). Handlers run on actix-web's workers and hand their
//! work to the main runtime (`call`), where `onsale_admin` does it.

mod accounting;
mod after_sale;
mod agents;
mod answers;
mod attendance;
mod audit;
mod backup;
mod badges;
mod bank_transfers;
mod box_office;
mod call;
mod catalogue;
mod changes;
mod check_in;
mod checklist;
mod checkout;
mod clock;
mod console;
mod console_texts;
mod cookie;
mod customers;
mod door;
mod echo;
mod emails;
mod events;
mod feature_flags;
mod fence;
mod forecast;
mod gift_cards;
mod hall_move;
mod halls;
mod health;
mod imports;
mod invoices;
mod layout;
mod leases;
mod ledger;
mod listener;
mod live;
mod login;
mod mail_server;
mod mailings;
mod marketing;
mod master_key;
mod members;
mod metrics;
mod migration;
mod moves;
mod nodes;
mod openapi;
mod orders;
mod pairing;
mod partners;
mod payment_accounts;
mod payments;
mod peer_paths;
mod policy;
mod prices;
mod privacy;
mod problems;
mod products;
mod profile;
mod promo_codes;
mod promotion;
mod proxy;
mod recovery;
mod refunds;
mod reinstate;
mod reports;
mod revision;
mod revocation;
mod route_table;
mod routes;
mod safety;
mod search;
mod seasons;
mod seats;
mod second_factor;
mod section_status;
mod series;
mod session;
mod shedding;
mod slots;
mod sso;
mod standby;
mod state;
mod statement;
mod team;
mod terms;
mod tickets;
mod till;
mod transactions;
mod undelivered;
mod upgrade;
mod uploads;
mod waiting_room;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::{Server, ServerHandle};
use actix_web::web;
use onsale_admin::Admin;
use onsale_cluster::components::Net;
use onsale_cluster::socket::listen;
use onsale_engine::forward::HttpForwarder;
use onsale_engine::trace::Tracer;
use onsale_tls::Tls;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use self::state::AppState;

pub use self::call::recording::Recording;
pub use self::console_texts::CATALOGUE;
pub use self::policy::Policy;
pub use self::routes::policies;

const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// The server's configuration.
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

/// The running server.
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
        admin: Arc<Admin>,
        net: Arc<dyn Net>,
        registry: prometheus::Registry,
    ) -> Result<Http, HttpFailure> {
        let bind_error = |source| HttpFailure::Bind { address: settings.address.clone(), source };
        let listener = listen(&settings.address).map_err(bind_error)?;
        let address = listener.local_addr().map_err(bind_error)?;
        let (stopping, stopped) = watch::channel(false);
        let app = web::Data::new(AppState::new(
            admin,
            Handle::current(),
            HttpForwarder::new(net),
            settings.plan_bytes_max,
            registry,
            stopped,
            settings.tracer,
            settings.seed,
        )?);
        let mut server =
            Server::build().workers(settings.workers).disable_signals().shutdown_timeout(SHUTDOWN_TIMEOUT.as_secs());
        let shutdown = server.graceful_shutdown_signal();
        let decrypted = decrypted.map(|listener| (listener, None));
        for (listener, tls) in decrypted.into_iter().chain([(listener, settings.tls)]) {
            let (app, shutdown) = (web::Data::clone(&app), shutdown.clone());
            let service = move || {
                let shutdown = shutdown.clone();
                let on_shutdown = move || {
                    let shutdown = shutdown.clone();
                    async move { shutdown.notified().await }
                };
                listener::service(web::Data::clone(&app), tls.clone(), on_shutdown)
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
