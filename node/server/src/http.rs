//! The cluster API over HTTP: `/v1` for operators, health and metrics for whoever watches the node,
//! the console's files. Runs on actix-web's own workers and hands all work to the
//! main runtime (`door`), where `serve::admin` answers. Started by `serve`, called by
//! `onsale ctl`, browsers and Prometheus.

pub mod api;
mod audit;
pub mod bodies;
mod books;
mod catalogue;
mod changes;
mod checkout;
mod console;
mod controls;
mod counter;
mod door;
mod events;
mod forecast;
pub mod forward;
mod gate;
mod health;
mod layout;
mod listener;
mod live;
mod log_in;
mod metrics;
mod nodes;
mod office;
mod openapi;
mod partners;
mod payments;
pub mod price_list;
mod prices;
mod privacy;
pub mod problem;
mod queue;
mod recording;
mod reports;
mod routes;
mod rows;
mod sales;
mod session;
mod standby;
mod tickets;
pub mod timestamp;
mod upgrade;
pub mod views;

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::{Server, ServerHandle};
use actix_web::web;
use cluster::components::Net;
use tls::Tls;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;

pub use self::recording::Recording;
pub use self::routes::{OPERATORS, policies};
pub use self::rows::Policy;

use self::door::Door;
use self::forward::Forward;
use crate::serve::admin::Admin;
use crate::trace::Tracer;

/// Calls still running when the server stops have this long.
const STOP_LIMIT: Duration = Duration::from_secs(3);

/// How the server is set up; the rest is `Admin`.
pub struct Settings {
    /// `host:port`; port 0 takes a free one.
    pub address: String,
    pub workers: usize,
    /// Largest body of a call that may carry a plan.
    pub plan_bytes_max: usize,
    /// Seeds the keys made for callers who bring none.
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
    #[error("http.address {address}: {source}")]
    Bind { address: String, source: io::Error },
    #[error("the metrics of the HTTP server: {0}")]
    Metrics(#[from] prometheus::Error),
}

impl Http {
    /// Binds and serves. Called on the main runtime, where all work will run.
    pub fn start(
        settings: Settings,
        admin: Arc<Admin>,
        net: Arc<dyn Net>,
        registry: prometheus::Registry,
    ) -> Result<Http, HttpFailure> {
        let bind = |source| HttpFailure::Bind {
            address: settings.address.clone(),
            source,
        };
        let listener = TcpListener::bind(&settings.address).map_err(bind)?;
        let address = listener.local_addr().map_err(bind)?;
        let (stopping, stopped) = watch::channel(false);
        let door = web::Data::new(Door::new(
            admin,
            Handle::current(),
            Forward::new(net),
            settings.plan_bytes_max,
            registry,
            stopped,
            settings.tracer,
            settings.seed,
        )?);
        let server = Server::build()
            .workers(settings.workers)
            .disable_signals()
            .shutdown_timeout(STOP_LIMIT.as_secs());
        let stops = server.graceful_shutdown_signal();
        let tls = settings.tls;
        let service = move || {
            let stops = stops.clone();
            let stopped = move || {
                let stops = stops.clone();
                async move { stops.notified().await }
            };
            listener::service(web::Data::clone(&door), tls.clone(), stopped)
        };
        let server = server
            .listen("http", listener, service)
            .map_err(bind)?
            .run();
        Ok(Http {
            address,
            handle: server.handle(),
            stopping,
            server: tokio::spawn(server),
        })
    }

    /// Ends the feeds, answers the calls in flight, then stops.
    pub async fn stop(self) {
        self.stopping.send_replace(true);
        self.handle.stop(true).await;
        // What the server ended with no longer matters to anybody.
        let _ended = self.server.await;
    }
}
