//! The use cases of operators, organisers and box offices, independent of HTTP.
//!
//! [`Admin`] turns a request into reads of this node's replicas, changes to the cluster map, and commands that go
//! through the gateway like a partner's. If only another node can do the work, it returns a redirect to that node.

// Use cases, by subject.
pub mod box_office;
mod customers;
mod events;
mod migration;
pub mod money;
pub mod notifications;
mod operations;
mod rehearsal;
pub mod seasons;
mod team;

// Shared by several subjects.
mod commands;
mod documents;
mod house_box_office;
mod locks;
pub mod logging;
mod mappings;
mod order_details;
mod order_scope;
mod organisers;
mod records;
mod refusals;
mod replicas;
pub mod safeguard;
mod safety;
mod season_parts;
mod seats;
pub mod shop;
mod type_erased;

pub use events::slots;

use std::sync::Arc;

use onsale_api::operation::{Health, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::password::Passwords;
use onsale_auth::role::Role;
use onsale_auth::shares::TenantSemaphore;
use onsale_auth::{Authenticator, Identity, RateLimit, Refused};
use onsale_cluster::Cluster;
use onsale_cluster::components::Components;
use onsale_cluster::map::KeptDefault;
use onsale_engine::forecast::ForecastStore;
use onsale_engine::forecast::price::Proposals;
use onsale_engine::forward::HttpForwarder;
use onsale_engine::gateway::{Batcher, Gateway};
use onsale_engine::providers::{ProviderClient, Providers};
use onsale_engine::recommend::{AlsoBought, Recommendations};
use onsale_engine::routing::ClusterRouter;
use onsale_engine::trace::Tracer;
use onsale_index::Index;
use subtle::ConstantTimeEq as _;
use tokio::sync::{Mutex, Semaphore, watch};

use self::logging::Logs;

pub use self::box_office::order_list::OrderScan;
pub(crate) use self::commands::{retry_unless_gone, retry_with_same_key};
pub use self::commands::{seller, step};
pub use self::events::checklist::ShopLinks;
pub use self::events::series::SourceEvent;
pub use self::events::series::edits as series_edits;
pub use self::migration::Migration;
pub use self::money::checkout::Checkout;
pub use self::money::payment_list;
pub use self::operations::attention;
pub use self::operations::audit::RecordedTreeHeads;
pub use self::operations::audit::pending::PendingRecord;
pub use self::operations::backup::open_stored_backup;
pub use self::operations::problems;
pub use self::order_scope::Subject;
pub(crate) use self::seats::with_seat_name;
pub use self::team::confirmation::with_credential;
pub(crate) use self::type_erased::blocking;

/// The parts of a node's configuration that the use cases read.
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

/// The node's components that the use cases depend on.
pub struct Parts {
    pub cluster: Cluster,
    /// Finds the replica or leader of an event.
    pub router: Arc<ClusterRouter>,
    pub gateway: Gateway,
    pub mover: Arc<onsale_actors::moves::Mover>,
    pub shedder: Arc<onsale_engine::shedding::Shedder>,
    pub breakers: onsale_auth::breaker::Breakers,
    /// Verifies API keys and sessions.
    pub authenticator: Authenticator,
    /// `None` if the index is disabled.
    pub index: Option<Index>,
    pub forecasts: Arc<ForecastStore>,
    pub components: Components,
    pub settings: Settings,
    /// True when the node is about to stop.
    pub leaving: watch::Receiver<bool>,
    /// Delivers emails, webhooks and other notifications.
    pub dispatcher: Arc<notifications::Dispatcher>,
    pub logs: Logs,
    pub tracer: Tracer,
}

pub struct Admin {
    parts: Parts,
    known_tills: money::till::known::KnownTills,
    /// Seating plans are large, so they are parsed one at a time.
    plan_import_permits: Semaphore,
    /// Serialises the assignment of partner IDs.
    partner_id_lock: Mutex<()>,
    /// An event's prices, policy and start depend on one another, so they change one at a time.
    event_locks: locks::Locks<u64>,
    /// Each organiser's files are parsed one at a time.
    parse_locks: locks::Locks<String>,
    /// Price proposals that wait for a decision.
    proposals: Proposals,
    recommendations: Recommendations,
    /// Partners get recommendations for as long as this exists.
    _also_bought: Option<Arc<AlsoBought>>,
    provider_client: ProviderClient,
    payment_updates: Batcher,
    /// How long a payment that matches no order waits for staff.
    unmatched_refund_delay_ms: std::sync::OnceLock<u64>,
    /// The Merkle trees over each group's audit log.
    audit_trees: operations::audit::TreesByGroup,
    pending_records: operations::audit::pending::PendingRecords,
    passwords: Passwords,
    /// New keys are derived from this, so that a retried request gets the same one.
    key_seed: std::sync::OnceLock<[u8; 32]>,
    /// Limits the password links that managers send, by organiser.
    link_emails: RateLimit<String>,
    /// Limits the password resets that members request, by key ID.
    reset_emails: RateLimit<String>,
    /// The steps of single sign-on, by provider. Each occupies a blocking thread.
    provider_calls: RateLimit<String>,
    /// Limits concurrent single sign-ons.
    sign_ons: TenantSemaphore,
    /// Tests of payment accounts, by organiser. Each occupies a blocking thread.
    account_tests: RateLimit<String>,
    seat_name_cache: onsale_engine::seat_names::SeatNames,
    venues: box_office::check_in::VenueCache,
    catalogue: onsale_engine::catalogue::Catalogue,
    /// The sign-in link for a new cluster's first operator.
    first_link: team::session::FirstLink,
    /// Limits concurrent visitor simulations.
    rehearsals: TenantSemaphore,
    shop_links: std::sync::OnceLock<ShopLinks>,
    staff_emails: locks::Locks<String>,
    problems: problems::State,
    migration: std::sync::OnceLock<Arc<Migration>>,
    backup: operations::backup::State,
    sale_rehearsals: rehearsal::State,
    owner_emails: safeguard::LocalOutbox,
    /// Each preview of emails and each test message occupies a blocking thread.
    previews: Arc<Semaphore>,
    test_messages: Arc<Semaphore>,
}

/// Returns the organiser that a request names, or else the one that its key is limited to.
pub fn organiser(name: Option<String>, caller: &Operator) -> Result<Option<String>, Problem> {
    let own = caller.organiser.as_deref();
    let Some(name) = name else {
        return Ok(own.map(str::to_owned));
    };
    onsale_api::requests::validate_text("organiser", &name, false)?;
    if !caller.can_access(&name) {
        let reason = format!("organiser: this key is limited to {:?}", own.unwrap_or_default());
        return Err(Problem::new(Reason::Forbidden, reason));
    }
    Ok(Some(name))
}

pub(crate) fn auth_problem(error: Refused) -> Problem {
    let reason = match error {
        // The node cannot tell yet whether the key is valid.
        Refused::Unknown => Reason::NotReady,
        _ => Reason::Unauthenticated,
    };
    Problem::new(reason, error)
}

impl Admin {
    pub fn new(parts: Parts) -> Admin {
        Admin {
            provider_client: ProviderClient {
                providers: parts.settings.providers.clone(),
                forward: HttpForwarder::new(Arc::clone(&parts.components.net)),
            },
            _also_bought: parts.index.clone().map(|index| parts.router.recommend_from(index)),
            payment_updates: Batcher::new(parts.gateway.clone(), commands::RETRY_TIMEOUT),
            parts,
            known_tills: Default::default(),
            plan_import_permits: Semaphore::new(1),
            partner_id_lock: Mutex::new(()),
            event_locks: Default::default(),
            parse_locks: Default::default(),
            proposals: Proposals::default(),
            recommendations: Recommendations::default(),
            audit_trees: Default::default(),
            passwords: Passwords::default(),
            key_seed: Default::default(),
            unmatched_refund_delay_ms: Default::default(),
            link_emails: RateLimit::per_hour(200),
            reset_emails: RateLimit::per_hour(3),
            provider_calls: RateLimit::per_minute(600),
            sign_ons: TenantSemaphore::new(16),
            account_tests: RateLimit::per_minute(30),
            seat_name_cache: Default::default(),
            shop_links: Default::default(),
            staff_emails: Default::default(),
            problems: Default::default(),
            migration: Default::default(),
            backup: Default::default(),
            sale_rehearsals: Default::default(),
            owner_emails: Default::default(),
            venues: Default::default(),
            catalogue: Default::default(),
            first_link: Default::default(),
            pending_records: Default::default(),
            previews: Arc::new(Semaphore::new(4)),
            test_messages: Arc::new(Semaphore::new(4)),
            rehearsals: TenantSemaphore::new(events::rehearsal::CONCURRENCY),
        }
    }

    pub fn health(&self) -> Health {
        let cluster = &self.parts.cluster;
        Health {
            node_id: cluster.node_id(),
            is_ready: !*self.parts.leaving.borrow()
                && cluster.ready()
                && cluster.has_copied_uploads()
                && !self.awaits_clock()
                && !self.is_recovering_by_itself(),
            stranger: (cluster.exclusion().map(|it| it.to_string())).or(cluster.sales_stop().map(|it| it.to_string())),
            stopped_groups: cluster.stopped_groups(),
            disputed_groups: cluster.disputed_groups(),
        }
    }

    fn to_operator(&self, identity: Identity) -> Operator {
        Operator {
            key_id: identity.key_id.to_string(),
            role: identity.role,
            organiser: identity.organiser,
            sells_as: match identity.partner {
                Some(partner) => Some((partner.id, partner.channel)),
                None if identity.role.has(Role::BoxOffice) => self.house_box_office(),
                None => None,
            },
        }
    }

    pub fn authorize(&self, token: &str) -> Result<Operator, Problem> {
        let configured = self.parts.settings.operator_key.as_bytes();
        if !configured.is_empty() && bool::from(configured.ct_eq(token.as_bytes())) {
            return Ok(self.to_operator(Identity::first_operator()));
        }
        let identity = self.authenticator().identify(Some(&format!("Bearer {token}")));
        let identity = identity.or_else(|error| self.session_of_first_operator(token).ok_or(error));
        let identity = identity.map_err(auth_problem)?;
        // Someone has a working credential, so the new cluster's one-time sign-in link is no longer needed.
        self.first_link.revoke();
        Ok(self.to_operator(identity))
    }

    /// Authorises a caller whose client certificate names this key.
    pub fn authorize_certified(&self, key_id: &str) -> Result<Operator, Problem> {
        let identity = self.authenticator().identify_certified(key_id).map_err(auth_problem)?;
        Ok(self.to_operator(identity))
    }

    pub fn map(&self) -> Arc<onsale_cluster::map::Map> {
        self.parts.cluster.map()
    }

    pub fn authenticator(&self) -> &Authenticator {
        &self.parts.authenticator
    }

    fn router(&self) -> &Arc<ClusterRouter> {
        &self.parts.router
    }

    fn dispatcher(&self) -> &notifications::Dispatcher {
        &self.parts.dispatcher
    }

    /// Returns the languages in which this node writes to buyers.
    pub fn languages(&self) -> &onsale_locale::Languages {
        self.dispatcher().resources().languages.locales()
    }

    /// Returns the operator's language files.
    pub fn translations(&self) -> &onsale_locale::Translations {
        self.dispatcher().resources().languages.translations()
    }

    /// Returns whether a caller needs a key for the metrics, which include every organiser's sales. `is_local` says that
    /// the request comes from this machine, without a proxy.
    pub fn metrics_need_key(&self, is_local: bool) -> bool {
        let settings = &self.parts.settings;
        let is_open = (is_local && settings.has_local_console) || self.map().keeps(KeptDefault::OpenMetrics);
        settings.metrics_need_key || !is_open
    }

    pub fn is_metrics_key(&self, token: &str) -> bool {
        let key = self.parts.settings.metrics_key.as_bytes();
        !key.is_empty() && bool::from(key.ct_eq(token.as_bytes()))
    }

    /// Returns whether a node belongs to the cluster. A removed one still has its certificate.
    pub fn is_member(&self, node_id: u64) -> bool {
        self.map().nodes.contains_key(&node_id)
    }

    /// Checks that an event belongs to an organiser. Any other event is reported as not found.
    pub fn check_event_owner(&self, event_id: u64, organiser: &str) -> Result<(), Problem> {
        if self.event_entry(event_id)?.organiser == organiser { Ok(()) } else { Err(Problem::unknown_event(event_id)) }
    }

    /// Returns whether a node that asks to join with this token knows the cluster's secret.
    pub fn knows_secret(&self, token: &str) -> bool {
        let secret = self.parts.settings.cluster_secret.as_bytes();
        !secret.is_empty() && bool::from(secret.ct_eq(token.as_bytes()))
    }

    /// Returns the current time in Unix milliseconds, for credentials and signatures. After a clock jump, it may not
    /// have been confirmed yet.
    pub fn now_ms(&self) -> u64 {
        self.parts.components.wall.now_ms()
    }
}
