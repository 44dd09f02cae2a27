//! Answers lookups of events, leaders and API keys from this node's copy of the cluster map. The gateway, the partner
//! API and the authenticator use it. It reads only from memory, and never blocks.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use onsale_actors::calls::Calls;
use onsale_actors::{SaleHandle, Sales};
use onsale_auth::pass::{PassKey, PassKeys, Purpose, Trust};
use onsale_auth::role::{Role, Roles};
use onsale_auth::{KeyRecord, Keys, PartnerRecord};
use onsale_cluster::Cluster;
use onsale_core::ids::{ChannelId, PartnerId, SaleId};
use onsale_map::level::Level;
use onsale_map::{KeptDefault, Map, NodeId, SaleEntry, SaleState, TokenId, TokenScope, TrustPurpose, level};
use tokio::sync::watch;

use super::{CustomerService, EventEntry, LeaderLocation, Router};
use crate::clock::NodeClock;
use crate::gateway::{Directory, PeerChannel, Route, boxed};
use crate::privacy::MasterKeyFile;
use crate::query_handlers::Handlers;
use crate::shops::Shops;
use crate::timeline::{Timeline, View};

/// The router of a node. It is created before the cluster starts, because the peer listener needs it.
pub struct ClusterRouter {
    pub sales: Arc<Sales>,
    pub handlers: Handlers,
    master: Arc<MasterKeyFile>,
    shops: Shops,
    timeline: Timeline,
    cluster: OnceLock<Cluster>,
    clock: OnceLock<Arc<NodeClock>>,
    customers: OnceLock<Weak<dyn CustomerService>>,
    /// Set once the node takes part in the cluster, and so no longer has only a map from before its restart.
    has_joined: AtomicBool,
}

/// The node that leads a sale.
pub enum Leader {
    Here,
    There(NodeId),
    Nobody,
}

impl ClusterRouter {
    pub fn new(sales: Arc<Sales>) -> ClusterRouter {
        ClusterRouter {
            sales,
            handlers: Handlers::default(),
            master: Arc::default(),
            shops: Shops::default(),
            timeline: Timeline::default(),
            cluster: OnceLock::new(),
            clock: OnceLock::new(),
            customers: OnceLock::new(),
            has_joined: AtomicBool::new(false),
        }
    }

    pub fn with_master_key(self, master: Arc<MasterKeyFile>) -> ClusterRouter {
        ClusterRouter { master, ..self }
    }

    pub fn set_clock(&self, clock: Arc<NodeClock>) {
        let _already_set = self.clock.set(clock);
    }

    pub fn clock(&self) -> Option<&Arc<NodeClock>> {
        self.clock.get()
    }

    pub(crate) fn set_customers(&self, customers: &Arc<dyn CustomerService>) {
        let _already_set = self.customers.set(Arc::downgrade(customers));
    }

    /// Connects the router at startup. Until then, no sale has a leader.
    pub fn set_cluster(&self, cluster: Cluster) {
        let _already_set = self.cluster.set(cluster);
    }

    /// Returns the leader of the sale's group, or `None` if the sale is unknown.
    fn leader(&self, sale: SaleId) -> Option<Leader> {
        let Some(cluster) = self.cluster.get() else {
            return Some(Leader::Nobody);
        };
        let listed = cluster.map().actor(sale.0).map(|entry| entry.group);
        // A replica may know of a sale before this node's map does.
        let group = listed.or_else(|| Some(self.sales.actor(sale)?.group()))?;
        Some(match cluster.leader(group) {
            Some(node) if node == cluster.node_id() => Leader::Here,
            Some(node) => Leader::There(node),
            None => Leader::Nobody,
        })
    }

    /// Returns the local replica, unless it and the map disagree on the sale's group, as they may during a move.
    pub fn assigned_replica(&self, sale: SaleId) -> Option<SaleHandle> {
        self.assigned_actor(sale).filter(|_| !sale.is_organiser())
    }

    /// Like `assigned_replica`, but also finds an organiser.
    pub fn assigned_actor(&self, sale: SaleId) -> Option<SaleHandle> {
        let map = self.map();
        let listed = map.and_then(|map| Some(map.actor(sale.0)?.group));
        let replica = self.sales.actor(sale);
        replica.filter(|replica| listed.is_none_or(|group| group == replica.group()))
    }

    /// Like `Router::timeline`, for a caller that has this node's cluster.
    pub fn timeline_of(&self, cluster: &Cluster) -> View<'_> {
        self.timeline.view(cluster, &self.sales)
    }

    pub fn map(&self) -> Option<Arc<Map>> {
        self.cluster.get().map(Cluster::map)
    }

    /// Returns whether the sale's ID is reserved, but its creation has not finished.
    fn is_unfinished(&self, sale: SaleId) -> bool {
        self.map().is_some_and(|map| map.sales.get(&sale.0).is_some_and(|it| it.state == SaleState::Reserved))
    }

    /// Returns whether the cluster has removed this node, which then no longer learns of revoked keys.
    fn is_removed(&self) -> bool {
        self.cluster.get().is_some_and(Cluster::is_removed)
    }
}

impl Directory for ClusterRouter {
    /// Submits the calls if this node leads the sale. Otherwise returns them, with their destination or the obstacle.
    fn route(&self, sale: SaleId, calls: Calls) -> Route {
        match self.leader(sale) {
            None => Route::UnknownSale(calls),
            Some(Leader::Nobody) => Route::NoLeader(calls),
            Some(Leader::There(node)) => Route::Node(node, calls),
            Some(Leader::Here) => match self.assigned_actor(sale) {
                Some(handle) => match handle.submit(calls) {
                    Ok(()) => Route::Taken,
                    Err(calls) => Route::Full(calls),
                },
                None if self.is_unfinished(sale) => Route::UnknownSale(calls),
                None => Route::NoLeader(calls),
            },
        }
    }

    fn peer(&self, node: NodeId) -> Option<PeerChannel> {
        self.cluster.get()?.peer(node).map(boxed)
    }
}

impl Router for ClusterRouter {
    fn query_handlers(&self) -> Option<&Handlers> {
        Some(&self.handlers)
    }

    fn local_sales(&self) -> Option<&Sales> {
        Some(&self.sales)
    }

    fn event(&self, sale: SaleId) -> Option<EventEntry> {
        let map = self.map()?;
        map.sales.get(&sale.0).map(|sale| entry(&map, sale))
    }

    fn events_after(&self, after: SaleId, count: usize) -> Vec<EventEntry> {
        let (Some(map), Some(first)) = (self.map(), after.0.checked_add(1)) else {
            return Vec::new();
        };
        let sales = map.sales.range(first..).map(|(_, sale)| sale);
        let created = sales.filter(|sale| sale.state != SaleState::Reserved);
        created.take(count).map(|sale| entry(&map, sale)).collect()
    }

    fn replica(&self, sale: SaleId) -> Option<SaleHandle> {
        self.assigned_replica(sale)
    }

    fn actor(&self, id: SaleId) -> Option<SaleHandle> {
        self.assigned_actor(id)
    }

    fn has_caught_up(&self, replica: &SaleHandle) -> bool {
        self.cluster.get().is_some_and(|cluster| crate::readable::is_readable(cluster, replica.group()))
    }

    fn leader_location(&self, sale: SaleId) -> LeaderLocation {
        match self.leader(sale).filter(|_| !sale.is_organiser()) {
            Some(Leader::Here) => LeaderLocation::Here,
            Some(Leader::There(node)) => {
                Directory::peer(self, node).map_or(LeaderLocation::Nobody, LeaderLocation::There)
            }
            Some(Leader::Nobody) | None => LeaderLocation::Nobody,
        }
    }

    fn master_file(&self) -> Arc<MasterKeyFile> {
        if let Some(map) = self.map()
            && let Some(keyring) = &map.keyring
        {
            self.master.set_keyring(keyring);
        }
        Arc::clone(&self.master)
    }

    fn timeline(&self) -> Option<View<'_>> {
        Some(self.timeline_of(self.cluster.get()?))
    }

    fn shops(&self) -> Option<&Shops> {
        Some(&self.shops)
    }

    fn customers(&self) -> Option<Arc<dyn CustomerService>> {
        self.customers.get()?.upgrade()
    }

    fn cluster(&self) -> Option<&Cluster> {
        self.cluster.get()
    }

    fn is_ready(&self) -> bool {
        self.cluster.get().is_some_and(Cluster::ready)
    }

    fn log_level(&self) -> Level {
        self.map().map_or(level::FIRST, |map| map.log_level())
    }
}

pub(crate) fn entry(map: &Map, entry: &SaleEntry) -> EventEntry {
    let SaleEntry { sale_id, group: _, name, venue, organiser, starts_at_ms, test_mode, state: _, kind: _, details } =
        entry;
    EventEntry {
        sale: SaleId(*sale_id),
        kind: onsale_api::sale_kind::listed(entry),
        name: name.clone(),
        venue: venue.clone(),
        organiser: organiser.clone(),
        starts_at_ms: *starts_at_ms,
        test_mode: *test_mode,
        details: details.clone(),
        series_id: map.series_of(*sale_id),
        listing: map.listings.get(sale_id).map(|it| Arc::clone(&it.0)),
    }
}

impl Keys for ClusterRouter {
    /// Returns whether this node's copy of the API keys is current enough to authenticate callers.
    fn are_known(&self) -> bool {
        // The result is cached once it is true, because the check is too slow for every call.
        if !self.has_joined.load(Ordering::Relaxed) {
            let has_joined = self.cluster.get().is_some_and(Cluster::is_member);
            self.has_joined.fetch_or(has_joined, Ordering::Relaxed);
        }
        self.has_joined.load(Ordering::Relaxed) && !self.is_removed()
    }

    fn find(&self, key_id: &str) -> Option<KeyRecord> {
        let map = self.map().filter(|_| !self.is_removed())?;
        let key = map.keys.get(key_id)?;
        let partner = map.partners.get(&key.partner).map(|partner| PartnerRecord {
            id: PartnerId(partner.id),
            channel: ChannelId(partner.channel),
            name: partner.name.clone(),
        });
        // Without a partner, a clerk who must first set up a second factor cannot sell through gRPC either.
        let partner = partner.filter(|_| !map.lacks_second_factor(key));
        let base = |role| KeyRecord {
            partner: partner.clone(),
            role,
            organiser: None,
            from_ms: 0,
            until_ms: 0,
            salt: key.salt.clone(),
            hash: key.fingerprint(),
            password: None,
        };
        // A key without access settings has one of the two basic roles, and no restrictions.
        let Some(access) = &key.access else {
            return Some(base(if key.operator { Role::Operator.into() } else { Role::Partner.into() }));
        };
        let non_empty = |text: &str| (!text.is_empty()).then(|| text.into());
        Some(KeyRecord {
            organiser: non_empty(&access.organiser),
            from_ms: access.from_ms,
            until_ms: access.until_ms,
            password: non_empty(&access.password_hash),
            ..base(Roles::of(access)?)
        })
    }

    fn version(&self) -> u64 {
        // Open streams check their keys again when this changes.
        self.map().map_or(0, |map| map.version) + u64::from(self.is_removed())
    }

    fn versions(&self) -> Option<watch::Receiver<u64>> {
        Some(self.cluster.get()?.map_version())
    }

    fn now_ms(&self) -> u64 {
        self.sales.latest_ms()
    }

    fn is_signed_out(&self, session: TokenId) -> bool {
        self.map().is_some_and(|map| map.revoked_tokens.contains(TokenScope::STAFF, session))
    }

    fn is_agent(&self, partner: PartnerId) -> bool {
        self.map().is_some_and(|map| map.sellers.owner(partner.0).is_some())
    }

    /// Binds the map's keys to the master key, so that a copy of the data directory cannot forge a session. A node
    /// without a master key uses them as they are, because its operator must be able to sign in and see the problem.
    fn signing_keys(&self) -> Vec<PassKey> {
        let is_bound = self.map().is_some_and(|map| !map.keeps(KeptDefault::UnprotectedSessions));
        let Some(master) = is_bound.then(|| self.master_file().read_in_use()).flatten() else {
            return self.pass_keys();
        };
        let bind = |key: PassKey| {
            let bound = PassKey::new(master.derive("staff sessions", &key.secret), key.made_at_ms);
            PassKey { key_id: key.key_id, ..bound }
        };
        self.pass_keys().into_iter().map(bind).collect()
    }
}

impl PassKeys for ClusterRouter {
    fn latest_ms(&self) -> u64 {
        self.sales.latest_ms()
    }

    fn pass_keys(&self) -> Vec<PassKey> {
        let Some(map) = self.map() else {
            return Vec::new();
        };
        let keys = map.pass_keys.iter().cloned();
        keys.map(|key| PassKey {
            key_id: key.key_id,
            secret: key.secret,
            public: key.public,
            made_at_ms: key.made_at_ms,
        })
        .collect()
    }

    /// Returns the partner's public key whose waiting-room tokens this event accepts.
    fn trust(&self, event: SaleId, partner: PartnerId) -> Option<Trust> {
        let onsale_map::TrustedKey { key, purpose } = *self.map()?.trusts.get(&(event.0, partner.0))?;
        let purpose = match purpose {
            TrustPurpose::Room => Purpose::Room,
            TrustPurpose::Enqueue => Purpose::Enqueue,
        };
        Some(Trust { key, purpose })
    }
}
