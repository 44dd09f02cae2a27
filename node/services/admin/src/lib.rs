//! What the staff's use cases share. The use cases themselves are in the crates under `node/features/`.
//!
//! [`LocalNode`] reads this node's replicas, changes the cluster map, and sends commands through the gateway like a
//! partner's. If only another node can do the work, it returns a redirect to that node. Every write passes its
//! `safeguard` and `first_sale` checks. [`routes`] connects an operation to its use case.

pub mod accounts;
mod audit;
pub mod backup;
pub mod caller;
mod clock;
pub mod commands;
pub mod confirmation;
mod defaults;
mod documents;
pub mod email_backlog;
pub mod event_facts;
mod events;
mod first_sale;
mod health;
pub mod house_box_office;
pub mod locks;
pub mod logging;
mod mappings;
pub mod order_scope;
pub mod organisers;
mod pass_keys;
pub mod pending_records;
mod personal_data;
pub mod places;
mod providers;
pub mod records;
pub mod refusals;
pub mod replicas;
pub mod routes;
pub mod safeguard;
pub mod season_parts;
mod settings;
pub mod shop;
pub mod staff_email;
pub mod summaries;
pub mod tables;
pub mod type_erased;

use std::sync::{Arc, OnceLock};

use onsale_auth::shares::TenantSemaphore;
use onsale_auth::{Authenticator, RateLimit};
use onsale_core::ids::SaleId;
use onsale_engine::providers::ProviderClient;
use onsale_engine::query::Queries;
use onsale_engine::routing::ClusterRouter;
use onsale_engine::seat_names::SeatNames;

use self::locks::Locks;
pub use self::settings::{Parts, Settings, ShopLinks};

/// This node, as the use cases see it. A read across events goes through [`LocalNode::queries`].
pub struct LocalNode {
    pub parts: Parts,
    /// An event's prices, policy and start depend on one another, so they change one at a time.
    pub event_locks: Locks<SaleId>,
    /// Each organiser's files are parsed one at a time.
    parse_locks: Locks<String>,
    pub provider_client: ProviderClient,
    /// Tests of payment accounts, by organiser. Each occupies a blocking thread.
    account_tests: RateLimit<String>,
    /// Limits the password links and test emails that managers send, by organiser.
    pub link_emails: RateLimit<String>,
    /// One permit for each report or export under way.
    reports: TenantSemaphore,
    pub seat_name_cache: SeatNames,
    pub summaries: summaries::Summaries,
    pub shop_links: OnceLock<ShopLinks>,
    pub backup: backup::State,
    staff_emails: Locks<String>,
    owner_emails: safeguard::outbox::LocalOutbox,
    pending_records: pending_records::PendingRecords,
}

impl LocalNode {
    pub fn new(parts: Parts) -> LocalNode {
        LocalNode {
            provider_client: ProviderClient::new(parts.settings.providers.clone(), Arc::clone(&parts.components.net)),
            parts,
            event_locks: Locks::default(),
            parse_locks: Locks::default(),
            account_tests: RateLimit::per_minute(30),
            link_emails: RateLimit::per_hour(200),
            reports: TenantSemaphore::new(tables::REPORTS_MAX),
            seat_name_cache: SeatNames::default(),
            summaries: Default::default(),
            shop_links: OnceLock::new(),
            backup: Default::default(),
            staff_emails: Locks::default(),
            owner_emails: Default::default(),
            pending_records: Default::default(),
        }
    }

    pub fn map(&self) -> Arc<onsale_map::Map> {
        self.parts.cluster.map()
    }

    pub fn authenticator(&self) -> &Authenticator {
        &self.parts.authenticator
    }

    pub fn router(&self) -> &Arc<ClusterRouter> {
        &self.parts.router
    }

    /// Returns the query layer, which reads events wherever they are.
    pub fn queries(&self) -> Queries<'_> {
        Queries::new(&*self.parts.router)
    }

    pub fn dispatcher(&self) -> &onsale_delivery::dispatcher::Dispatcher {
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

    /// Returns the current time in Unix milliseconds, for credentials and signatures. After a clock jump, it may not
    /// have been confirmed yet.
    pub fn now_ms(&self) -> u64 {
        self.parts.components.wall.now_ms()
    }
}
