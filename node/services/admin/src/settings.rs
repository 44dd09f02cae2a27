//! What a node gives its use cases: settings and components.

use std::sync::Arc;

use onsale_auth::Authenticator;
use onsale_cluster::Cluster;
use onsale_cluster::components::Components;
use onsale_core::ids::SaleId;
use onsale_engine::forecast::ForecastStore;
use onsale_engine::forward::HttpForwarder;
use onsale_engine::gateway::Gateway;
use onsale_engine::providers::Providers;
use onsale_engine::routing::ClusterRouter;
use onsale_engine::trace::Tracer;
use onsale_index::Index;
use tokio::sync::watch;

use crate::logging::Logs;

#[derive(Default)]
pub struct Settings {
    /// `http.operator_key`; empty if there is none.
    pub operator_key: String,
    pub metrics_need_key: bool,
    /// `partner.calls_per_s`.
    pub partner_calls_per_s: u32,
    /// `http.metrics_key`; empty if there is none.
    pub metrics_key: String,
    /// Whether the console listens on loopback, and has no public URL.
    pub has_local_console: bool,
    /// `http.public_url`, without a final slash.
    pub console_url: String,
    /// `notifications.allow_private`.
    pub allow_private: Vec<String>,
    /// `notifications.dns_servers`.
    pub dns_servers: Vec<std::net::SocketAddr>,
    pub cluster_secret: String,
    pub has_tls: bool,
    /// Whether the node has no TLS, and an address that is not on loopback.
    pub serves_plaintext: bool,
    /// Whether the shop and the console have the same public host name.
    pub has_shared_host: bool,
    /// When `wallet.apple_certificate` expires, in Unix seconds.
    pub apple_expires_s: Option<i64>,
    pub retention_every_s: u32,
    /// The directory for the audit records of unfinished calls.
    pub pending_audit_dir: std::path::PathBuf,
    /// Shared with the engine, so that each account has one request budget.
    pub providers: Providers,
    pub destinations: Vec<onsale_post::DestinationConfig>,
}

pub struct Parts {
    pub cluster: Cluster,
    pub router: Arc<ClusterRouter>,
    pub gateway: Gateway,
    /// The client for HTTP requests to other nodes. With TLS, it presents this node's certificate.
    pub forward: HttpForwarder,
    pub mover: Arc<onsale_actors::moves::Mover>,
    pub shedder: Arc<onsale_engine::shedding::Shedder>,
    pub breakers: onsale_auth::breaker::Breakers,
    pub authenticator: Authenticator,
    /// `None` if the index is disabled.
    pub index: Option<Index>,
    pub forecasts: Arc<ForecastStore>,
    pub components: Components,
    pub settings: Settings,
    /// True when the node is about to stop.
    pub leaving: watch::Receiver<bool>,
    pub dispatcher: Arc<onsale_delivery::dispatcher::Dispatcher>,
    pub logs: Logs,
    pub tracer: Tracer,
}

/// The settings from which the node builds links to its shop.
pub struct ShopLinks {
    pub url: String,
    pub is_public: bool,
    /// The configured secret, if there is one.
    pub secret: Option<Vec<u8>>,
    /// Returns the path of a preview, given the secret, the event and the expiry.
    pub preview_path: fn(Vec<u8>, SaleId, u64) -> String,
}
