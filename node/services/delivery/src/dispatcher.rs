//! Delivers notifications for the outbox workers of the sales that this node leads.
//!
//! ```text
//! Dispatcher ─► Session (one event, one destination) ─┬─ Queue        what to send next
//!                                                     └─ Destination  renders and sends one message, within its Window
//! ```

pub mod backlog;
mod basket;
pub mod destination;
mod invoices;
pub mod mail_servers;
mod metrics;
mod opt_in;
mod queue;
pub mod session;
mod sign_in;
mod threads;
mod window;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::anyhow;
use async_trait::async_trait;
use onsale_actors::SaleHandle;
use onsale_actors::outbox_worker::{DeliveryRound, Destinations};
use onsale_auth::breaker::{Breaker, Breakers, Kind};
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::orders::outbox::{Attempts, OutboxCursor};
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_engine::seat_names::SeatNames;
use onsale_map::{Map, ROOT_GROUP};
use onsale_post::{Adapter, DestinationConfig, PayloadKind};
use onsale_units::Message;
use prometheus::Registry;
use tokio::sync::watch;

use self::destination::Destination;
use self::mail_servers::STORED_SERVER;
use self::metrics::DeliveryMetrics;
use self::session::{Ending, Session};
use crate::context::Resources;

/// The default destination while no email server is configured. No configuration can use this name.
pub const NO_SERVER: &str = "(no email server)";
/// The longest time between two reads of the outbox, and between two records of progress.
const RECORD_EVERY: Duration = Duration::from_millis(250);
/// How often an event whose mail server is missing looks for a new one.
const SERVER_POLL: Duration = Duration::from_secs(2);

/// The channels of an order's timeline, each with its stored bit in `OutboxEntry::delivered` and its name.
pub const CHANNELS: [(PayloadKind, u8, &str); 5] = [
    (PayloadKind::Email, 1, "email"),
    (PayloadKind::Sms, 2, "sms"),
    (PayloadKind::Paper, 4, "paper"),
    (PayloadKind::Invoices, 8, "invoice"),
    (PayloadKind::Orders, 16, "webhook"),
];

pub struct Dispatcher {
    /// This is weak because the router's sales own the dispatcher.
    router: Weak<ClusterRouter>,
    destinations: BTreeMap<String, Arc<Destination>>,
    /// The destinations that can be an event's default, the preferred first.
    defaults: Vec<DestinationConfig>,
    allow_private: Vec<String>,
    stored_servers: mail_servers::ServerCache,
    /// Where mail servers' renewed refresh tokens are kept.
    token_dir: Option<std::path::PathBuf>,
    names: SeatNames,
    resources: Arc<Resources>,
    /// Each email holds a reference until it is rendered.
    rendering: Arc<()>,
    niceness: i32,
    sign_ins: sign_in::SignIns,
    /// Each email session holds a receiver until it has recorded its last attempt.
    stopping: watch::Sender<bool>,
    pub own_shop: Option<crate::links::OwnShop>,
    metrics: DeliveryMetrics,
}

/// Returns whether a destination may get the messages of an organiser's events.
pub fn serves(config: &DestinationConfig, organiser: &str) -> bool {
    config.organiser.is_empty() || config.organiser == organiser
}

/// Returns the only partner whose messages a destination gets, if it names one.
fn partner_of(map: &Map, config: &DestinationConfig) -> anyhow::Result<Option<PartnerId>> {
    let wanted = &config.partner;
    if wanted.is_empty() {
        return Ok(None);
    }
    // Organisers choose their agents' names, which must not affect an operator's destination.
    let partners = (map.partners.values())
        .filter(|it| (it.name == *wanted && map.sellers.owner(it.id).is_none()) || it.id.to_string() == *wanted);
    match partners.collect::<Vec<_>>()[..] {
        [partner] => Ok(Some(PartnerId(partner.id))),
        _ => anyhow::bail!("{wanted:?} does not identify exactly one partner"),
    }
}

impl Dispatcher {
    pub fn new(
        config: &onsale_post::Config,
        token_dir: Option<std::path::PathBuf>,
        router: &Arc<ClusterRouter>,
        breakers: &Breakers,
    ) -> anyhow::Result<Dispatcher> {
        let metrics = DeliveryMetrics::new()?;
        let mut with_store = config.clone();
        for oauth in with_store.destinations.iter_mut().filter_map(|it| it.oauth.as_mut()) {
            oauth.store_dir.clone_from(&token_dir);
        }
        let opened = with_store.open().map_err(|reason| anyhow!(reason))?;
        let destinations = opened.into_iter().map(|(config, adapter)| {
            let name = config.name.clone();
            let breaker = breakers.get_or_create(Kind::Post, &name);
            (name, Arc::new(Destination::new(config, adapter, breaker, metrics.clone())))
        });
        let mut defaults = config.destinations.clone();
        defaults.retain(|it| it.carries == PayloadKind::Email && it.partner.is_empty());
        // Prefer an organiser's own destination to a shared one, and a real email server to a webhook.
        defaults.sort_by_key(|it| (it.organiser.is_empty(), destination::is_webhook(it)));
        Ok(Dispatcher {
            router: Arc::downgrade(router),
            destinations: destinations.collect(),
            defaults,
            allow_private: config.allow_private.clone(),
            stored_servers: Default::default(),
            token_dir,
            names: SeatNames::default(),
            resources: Arc::new(Resources::new(config)?),
            sign_ins: Default::default(),
            stopping: watch::Sender::new(false),
            own_shop: None,
            rendering: Arc::default(),
            niceness: threads::NICENESS_MAX,
            metrics,
        })
    }

    /// Publishes the metrics, and applies the node's priority for background work.
    pub fn with_metrics_and_priority(mut self, registry: &Registry, niceness: i32) -> anyhow::Result<Dispatcher> {
        self.metrics.register(registry)?;
        self.niceness = niceness;
        Ok(self)
    }

    /// Starts no more emails, and waits until those in flight are recorded. The next leader would repeat them.
    pub async fn finish_emails(&self) {
        self.stopping.send_replace(true);
        self.stopping.closed().await;
    }

    /// Returns whether the node is stopping. `finish_emails` waits until the receiver is dropped.
    pub fn watch_stopping(&self) -> watch::Receiver<bool> {
        self.stopping.subscribe()
    }

    pub fn is_rendering(&self) -> bool {
        Arc::strong_count(&self.rendering) > 1
    }

    pub fn niceness(&self) -> i32 {
        self.niceness
    }

    pub fn default_route(&self, organiser: &str) -> Result<Arc<Destination>, Message> {
        self.destination(self.default_email(organiser, NO_SERVER), organiser)
    }

    /// Returns the one of an event's destinations that emails a partner's buyers. It prefers the partner's own.
    /// A listed destination that cannot be opened is an error only if no other one fits.
    pub fn listed_route(
        &self,
        map: &Map,
        organiser: &str,
        listed: &[String],
        partner: PartnerId,
    ) -> Result<Option<Arc<Destination>>, Message> {
        let (mut shared, mut missing) = (None, Ok(None));
        for name in listed {
            match self.destination(name, organiser) {
                Ok(route) if route.config.carries != PayloadKind::Email || !serves(&route.config, organiser) => {}
                Ok(route) => match partner_of(map, &route.config).map_err(|error| error.to_string())? {
                    Some(only) if only == partner => return Ok(Some(route)),
                    Some(_) => {}
                    None => shared = shared.or(Some(route)),
                },
                Err(reason) => missing = Err(reason.prefixed(name)),
            }
        }
        shared.map_or(missing, |it| Ok(Some(it)))
    }

    /// Lists the configured destinations whose receiver has answered HTTP 410.
    pub fn disabled_webhooks(&self) -> Vec<String> {
        let disabled = self.destinations.values().filter(|it| it.breaker.is_disabled());
        disabled.map(|it| it.config.name.clone()).collect()
    }

    pub fn resources(&self) -> &Arc<Resources> {
        &self.resources
    }

    pub fn adapter(&self, name: &str) -> Option<Arc<dyn Adapter>> {
        Some(Arc::clone(&self.destinations.get(name)?.adapter))
    }

    pub fn kind(&self, name: &str) -> Option<PayloadKind> {
        if name == STORED_SERVER {
            return Some(PayloadKind::Email);
        }
        Some(self.destinations.get(name)?.config.carries)
    }

    /// Returns the default email destination of an event whose default has been `current`.
    ///
    /// A node without a server keeps `current`, so that messages wait while the nodes' configurations differ.
    pub fn default_email<'a>(&'a self, organiser: &str, current: &'a str) -> &'a str {
        match self.stored_server(organiser) {
            Some(_) => STORED_SERVER,
            None => self.configured_email(organiser, current),
        }
    }

    fn configured_email<'a>(&'a self, organiser: &str, current: &'a str) -> &'a str {
        let usable = self.defaults.iter().filter(|it| serves(it, organiser));
        // Keep the current destination if it is still usable, or else take the preferred one.
        usable.min_by_key(|it| it.name != current).map_or(current, |it| &it.name)
    }

    pub fn last_error(&self, name: &str, event_id: SaleId) -> String {
        match self.destination(name, &self.organiser(event_id).unwrap_or_default()) {
            Ok(destination) => destination.last_error(),
            Err(_) if name == NO_SERVER => String::new(),
            Err(reason) => reason.into_text(),
        }
    }

    fn organiser(&self, event_id: SaleId) -> Option<String> {
        let map = self.router.upgrade()?.map()?;
        Some(map.sales.get(&event_id.0)?.organiser.clone())
    }

    /// Applies a breaker's stored override. Returns `None` while the node's map may lack it: after a restart, a sale
    /// can have its leader before the map has caught up.
    fn apply_override(&self, breaker: &Breaker) -> Option<()> {
        let Some(name) = breaker.name() else { return Some(()) };
        let router = self.router.upgrade()?;
        let cluster = router.cluster().filter(|it| it.has_caught_up(ROOT_GROUP))?;
        breaker.apply_override(cluster.map().overrides.get(name), cluster.clock().confirmed_ms());
        Some(())
    }

    /// Returns the command that switches an event's default email to a new server, or that skips its pending emails if
    /// there is no server. The first server gets the recent ones that were skipped.
    async fn redirect(&self, sale: &SaleHandle, from: &OutboxCursor) -> Option<Service> {
        let organiser = self.organiser(sale.id())?;
        if self.default_email(&organiser, &from.destination) == NO_SERVER {
            // Wait, so that one log entry skips all the emails that arrive meanwhile.
            tokio::time::sleep(RECORD_EVERY).await;
            // The map of a node that is starting may lack the organiser's server.
            self.router.upgrade().filter(|router| router.is_ready())?;
        }
        let read = sale.read(|sale| {
            (sale.after_sale_header().uses_default_email()).then(|| (sale.reset_count(), sale.outbox_len()))
        });
        let (resets, next) = read.await.ok()??;
        let destination = self.default_email(&organiser, &from.destination).to_owned();
        if destination != from.destination {
            backlog::rewind(sale).await?;
            return Some(Service::SetDefaultEmail { destination });
        }
        // Advancing the destination's position to the end of the outbox skips the pending emails.
        let attempts = Attempts { destination, resets, from: from.next, next, ..Attempts::default() };
        (from.destination == NO_SERVER).then_some(Service::RecordAttempts { attempts })
    }
}

#[async_trait]
impl Destinations for Dispatcher {
    /// Sends a sale's outbox to one destination, starting at `from`. Returns the commands that the outbox worker must
    /// record, or a failure after which it retries.
    async fn deliver(&self, sale: &SaleHandle, from: OutboxCursor) -> DeliveryRound {
        let event_id = sale.id();
        let current_server = || self.stored_server(&self.organiser(event_id)?);
        let initial_server = current_server();
        if let Some(record) = self.redirect(sale, &from).await {
            return DeliveryRound { records: vec![record], failed: None };
        }
        let organiser = self.organiser(event_id).unwrap_or_default();
        let failure = DeliveryRound { records: Vec::new(), failed: Some(Duration::ZERO) };
        let Ok(destination) = self.destination(&from.destination, &organiser) else {
            if from.destination != STORED_SERVER {
                return failure;
            }
            // The organiser may add or correct its server at any time, so this must not back off.
            tokio::time::sleep(SERVER_POLL).await;
            return DeliveryRound::default();
        };
        if self.apply_override(&destination.breaker).is_none() {
            tokio::time::sleep(RECORD_EVERY).await;
            return DeliveryRound::default();
        }
        let is_email = destination.config.carries == PayloadKind::Email;
        let is_smtp = is_email && !destination::is_webhook(&destination.config);
        let stopping = is_smtp.then(|| self.stopping.subscribe());
        let is_stopping = || stopping.as_ref().is_some_and(|it| *it.borrow());
        // An email session ends when the node stops, or the organiser's server settings change.
        let must_end = || {
            if is_stopping() {
                destination.close();
                return Some(Ending::Stopping);
            }
            (is_email && current_server() != initial_server).then_some(Ending::Replaced)
        };
        if is_stopping() {
            return failure;
        }
        if let Err(error) = Session::run(self, &destination, sale, &from, must_end).await {
            destination.record_error(event_id, error.to_string());
            return failure;
        }
        DeliveryRound::default()
    }
}
