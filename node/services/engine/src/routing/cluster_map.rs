//! Where sales live and who may call, from this node's copy of the cluster map: what the gateway,
//! the partners' services and the door of the node look up. Answers from memory, never waits.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use actors::calls::Calls;
use actors::{SaleHandle, Sales};
use cluster::Cluster;
use cluster::level::{self, Level};
use cluster::map::{Map, SaleEntry, SaleState, TrustPurpose};
use cluster::types::NodeId;
use domain::ids::{ChannelId, PartnerId, SaleId};
use onsale_auth::pass::{PassKey, PassKeys, Purpose, Trust};
use onsale_auth::role::{Role, Roles};
use onsale_auth::{KeyRecord, Keys, PartnerRecord};
use tokio::sync::watch;

use super::{EventEntry, Owner, Router};
use crate::clock::NodeClock;
use crate::gateway::{Directory, PeerChannel, Route, boxed};
use crate::privacy::MasterFile;
use crate::recommend::AlsoBought;
use crate::shops::Shops;

/// Made before the cluster starts, because the cluster's peer listener already serves from it.
pub struct ClusterRouter {
    pub sales: Arc<Sales>,
    master: Arc<MasterFile>,
    shops: Shops,
    cluster: OnceLock<Cluster>,
    clock: OnceLock<Arc<NodeClock>>,
    /// Weak, so that the router does not keep the index open.
    also_bought: OnceLock<Weak<AlsoBought>>,
    /// True once the map was seen to be of this node's own time.
    has_joined: AtomicBool,
}

/// Who should answer for a sale.
pub enum Leader {
    Here,
    There(NodeId),
    Nobody,
}

impl ClusterRouter {
    pub fn new(sales: Arc<Sales>) -> ClusterRouter {
        ClusterRouter {
            sales,
            master: Arc::default(),
            shops: Shops::default(),
            cluster: OnceLock::new(),
            clock: OnceLock::new(),
            also_bought: OnceLock::new(),
            has_joined: AtomicBool::new(false),
        }
    }

    pub fn sealing_with(self, master: Arc<MasterFile>) -> ClusterRouter {
        ClusterRouter { master, ..self }
    }

    /// Gives partners recommendations from this index, for as long as the caller keeps the result.
    pub fn recommend_from(&self, index: index::Index) -> Arc<AlsoBought> {
        let also_bought = Arc::new(AlsoBought::new(index));
        let _again = self.also_bought.set(Arc::downgrade(&also_bought));
        also_bought
    }

    #[doc(hidden)]
    pub fn set_clock(&self, clock: Arc<NodeClock>) {
        let _again = self.clock.set(clock);
    }

    #[doc(hidden)]
    pub fn clock(&self) -> Option<&Arc<NodeClock>> {
        self.clock.get()
    }

    /// Before this, nothing is anywhere.
    pub fn set_cluster(&self, cluster: Cluster) {
        // Set once, at start.
        let _again = self.cluster.set(cluster);
    }

    /// The leader of the sale's group; `None`: there is no such sale.
    fn leader(&self, sale: SaleId) -> Option<Leader> {
        let Some(cluster) = self.cluster.get() else {
            return Some(Leader::Nobody);
        };
        let listed = cluster.map().sales.get(&sale.0).map(|entry| entry.group);
        // A replica may know of a sale before this node's map does.
        let group = listed.or_else(|| Some(self.sales.get(sale)?.group()))?;
        Some(match cluster.leader(group) {
            Some(node) if node == cluster.node_id() => Leader::Here,
            Some(node) => Leader::There(node),
            None => Leader::Nobody,
        })
    }

    /// Returns this node's replica of a sale, unless the map has the sale in another group: one of the two is behind a move.
    pub fn placed(&self, sale: SaleId) -> Option<SaleHandle> {
        let listed = self
            .map()
            .and_then(|map| Some(map.sales.get(&sale.0)?.group));
        let replica = self.sales.get(sale);
        replica.filter(|replica| listed.is_none_or(|group| group == replica.group()))
    }

    pub fn map(&self) -> Option<Arc<Map>> {
        self.cluster.get().map(Cluster::map)
    }

    /// Reserved and never opened: its creation has not come to its end.
    fn is_unfinished(&self, sale: SaleId) -> bool {
        let state = self
            .map()
            .and_then(|map| Some(map.sales.get(&sale.0)?.state));
        state == Some(SaleState::Reserved)
    }
}

impl Directory for ClusterRouter {
    fn route(&self, sale: SaleId, calls: Calls) -> Route {
        match self.leader(sale) {
            None => Route::UnknownSale(calls),
            Some(Leader::Nobody) => Route::NoLeader(calls),
            Some(Leader::There(node)) => Route::Node(node, calls),
            Some(Leader::Here) => match self.placed(sale) {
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
    fn event(&self, sale: SaleId) -> Option<EventEntry> {
        let map = self.map()?;
        map.sales.get(&sale.0).map(|sale| entry(&map, sale))
    }

    fn events_after(&self, after: SaleId, count: usize) -> Vec<EventEntry> {
        let Some(map) = self.map() else {
            return Vec::new();
        };
        let Some(first) = after.0.checked_add(1) else {
            return Vec::new();
        };
        let created = map
            .sales
            .range(first..)
            .filter(|(_, entry)| entry.state != SaleState::Reserved);
        created
            .take(count)
            .map(|(_, sale)| entry(&map, sale))
            .collect()
    }

    fn replica(&self, sale: SaleId) -> Option<SaleHandle> {
        self.placed(sale)
    }

    fn has_caught_up(&self, replica: &SaleHandle) -> bool {
        let cluster = self.cluster.get();
        cluster.is_some_and(|cluster| cluster.has_caught_up(replica.group()))
    }

    fn keeper(&self, sale: SaleId) -> Owner {
        match self.leader(sale) {
            Some(Leader::Here) => Owner::Here,
            Some(Leader::There(node)) => match Directory::peer(self, node) {
                Some(channel) => Owner::There(channel),
                None => Owner::Nobody,
            },
            Some(Leader::Nobody) | None => Owner::Nobody,
        }
    }

    fn master_file(&self) -> Arc<MasterFile> {
        if let Some(map) = self.map()
            && let Some(keyring) = &map.keyring
        {
            self.master.follow(keyring);
        }
        Arc::clone(&self.master)
    }

    fn shops(&self) -> Option<&Shops> {
        Some(&self.shops)
    }

    fn also_bought(&self) -> Option<Arc<AlsoBought>> {
        self.also_bought.get()?.upgrade()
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
    let SaleEntry {
        sale_id,
        group: _,
        name,
        venue,
        organiser,
        starts_at_ms,
        test_mode,
        state: _,
        details,
    } = entry;
    EventEntry {
        sale: SaleId(*sale_id),
        name: name.clone(),
        venue: venue.clone(),
        organiser: organiser.clone(),
        starts_at_ms: *starts_at_ms,
        test_mode: *test_mode,
        details: details.clone(),
        series_id: map.series_of(*sale_id),
        listing: map
            .listings
            .get(sale_id)
            .map(|listing| Arc::clone(&listing.0)),
    }
}

impl ClusterRouter {
    /// Returns whether the cluster has removed this node, which then learns of no revoked key.
    fn is_removed(&self) -> bool {
        self.cluster.get().is_some_and(Cluster::is_removed)
    }
}

impl Keys for ClusterRouter {
    fn are_known(&self) -> bool {
        // Asked until it is so: what tells it takes longer than a call may.
        if !self.has_joined.load(Ordering::Relaxed) {
            let has_joined = self.cluster.get().is_some_and(Cluster::takes_part);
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
        let whole = |role| KeyRecord {
            partner: partner.clone(),
            role,
            organiser: None,
            from_ms: 0,
            until_ms: 0,
            salt: key.salt.clone(),
            hash: key.hash.clone(),
            password: None,
        };
        let Some(access) = &key.access else {
            return Some(whole(match key.operator {
                true => Role::Operator.into(),
                false => Role::Partner.into(),
            }));
        };
        let named = |text: &str| (!text.is_empty()).then(|| text.into());
        Some(KeyRecord {
            organiser: named(&access.organiser),
            from_ms: access.from_ms,
            until_ms: access.until_ms,
            password: named(&access.password_hash),
            ..whole(Roles::of(access)?)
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

    fn signing_keys(&self) -> Vec<PassKey> {
        self.pass_keys()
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
        keys.map(|key| {
            let cluster::map::PassKey {
                key_id,
                secret,
                public,
                made_at_ms,
            } = key;
            PassKey {
                key_id,
                secret,
                public,
                made_at_ms,
            }
        })
        .collect()
    }

    fn trust(&self, event: SaleId, partner: PartnerId) -> Option<Trust> {
        let cluster::map::Trust { key, purpose } =
            *self.map()?.trusts.get(&(event.0, partner.0))?;
        let purpose = match purpose {
            TrustPurpose::Room => Purpose::Room,
            TrustPurpose::Enqueue => Purpose::Enqueue,
        };
        Some(Trust { key, purpose })
    }
}
