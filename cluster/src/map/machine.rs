//! The root group's machine: applies changes to the map, publishes each version, tells local
//! proposers what became of theirs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use prost::Message;
use proto::cluster::v1::Inventory;
use proto::log::v1::MapEntry;
use proto::log::v1::map_change::Change;
use tokio::sync::{oneshot, watch};

use super::{Map, MapRejection, Trail};
use crate::level::{self, Reached};
use crate::machine::{Committed, Encode, Machine, MachineFault};
use crate::types::Term;

/// What became of a change on this replica.
pub(crate) type Outcome = Result<Arc<Map>, MapRejection>;

/// The published map, shared by the machine and its readers.
pub(crate) struct Published {
    map: ArcSwap<Map>,
    /// Grows before the map of the same entry is published.
    trail: Mutex<Trail>,
    version: watch::Sender<u64>,
    level: Reached,
    /// By (proposer, proposal): proposers of this node that wait.
    waiting: Mutex<BTreeMap<(u64, u64), oneshot::Sender<Outcome>>>,
}

impl Published {
    pub(crate) fn new(level: Reached) -> Arc<Self> {
        Arc::new(Published {
            map: ArcSwap::default(),
            trail: Mutex::default(),
            version: watch::Sender::new(0),
            level,
            waiting: Mutex::default(),
        })
    }

    pub(crate) fn map(&self) -> Arc<Map> {
        self.map.load_full()
    }

    pub(crate) fn trail(&self) -> std::sync::MutexGuard<'_, Trail> {
        self.trail.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn version(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    pub(super) fn wait(&self, id: (u64, u64)) -> oneshot::Receiver<Outcome> {
        let (done, outcome) = oneshot::channel();
        self.lock().insert(id, done);
        outcome
    }

    pub(super) fn forget(&self, id: (u64, u64)) {
        self.lock().remove(&id);
    }

    fn publish(&self, map: Map) -> Arc<Map> {
        self.level.reach(map.log_level());
        let map = Arc::new(map);
        self.map.store(map.clone());
        self.version.send_replace(map.version);
        map
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<(u64, u64), oneshot::Sender<Outcome>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Why the root group's replica stops at a change that it could only pass over.
const LATER_VERSION: &str = "a later version of onsale wrote it: start that version on this node";

pub(crate) struct RootMachine {
    published: Arc<Published>,
}

impl RootMachine {
    pub(crate) fn new(published: Arc<Published>) -> Self {
        RootMachine { published }
    }
}

#[async_trait]
impl Machine for RootMachine {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineFault> {
        let index = entry.index;
        let unreadable = |why: String| MachineFault::Unreadable { index, why };
        let len = entry.payload.len();
        let changes =
            MapEntry::decode(entry.payload).map_err(|error| unreadable(error.to_string()))?;
        // What a later version says in fields that are not known here is gone once it is decoded, and
        // what is left is shorter. A replica that passed it over would hold another map than the others.
        if changes.encoded_len() != len {
            return Err(unreadable(LATER_VERSION.to_owned()));
        }
        for change in &changes.changes {
            // Nothing of an entry is carried out that this version cannot carry out whole.
            if let Some(Change::RaiseLevel(raise)) = &change.change {
                level::read(Some(raise)).map_err(|later| unreadable(later.to_string()))?;
            }
        }
        let mut map = Map::clone(&self.published.map());
        let mut outcomes = Vec::with_capacity(changes.changes.len());
        for change in changes.changes {
            let id = (change.proposer, change.proposal);
            let outcome = match &change.change {
                Some(change) => map.apply(change),
                None => Err(MapRejection::Empty),
            };
            self.published.trail().apply(change, outcome);
            outcomes.push((id, outcome));
        }
        let map = self.published.publish(map);
        let mut waiting = self.published.lock();
        for (id, outcome) in outcomes {
            if let Some(proposer) = waiting.remove(&id) {
                // A proposer that went away needs no answer.
                proposer.send(outcome.map(|()| map.clone())).ok();
            }
        }
        Ok(())
    }

    async fn snapshot(
        &self,
    ) -> Result<BoxFuture<'static, Result<Encode, MachineFault>>, MachineFault> {
        let map = self.published.map();
        let trail = self.published.trail().clone();
        let encode: Encode = Box::new(move || trail.encode_behind(map.encode()));
        Ok(Box::pin(std::future::ready(Ok(encode))))
    }

    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineFault> {
        let trail = Trail::decode(snapshot.clone());
        let map =
            Map::decode(snapshot).map_err(|error| MachineFault::BadSnapshot(error.to_string()))?;
        let trail = trail.map_err(|error| MachineFault::BadSnapshot(error.to_string()))?;
        *self.published.trail() = trail;
        // Dropped channels tell the proposers that the outcome is unknown.
        self.published.lock().clear();
        self.published.publish(map);
        Ok(())
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineFault>>, MachineFault> {
        let digest = self.published.map().digest();
        let digest = self.published.trail().digest(digest);
        Ok(Box::pin(std::future::ready(Ok(digest))))
    }

    async fn inventory(&self, coming: Vec<Bytes>) -> Inventory {
        let mut map = Map::clone(&self.published.map());
        let entries = coming.into_iter().flat_map(MapEntry::decode);
        for change in entries.flat_map(|entry| entry.changes) {
            // It will be rejected alike when it is delivered.
            let _outcome = change.change.map(|change| map.apply(&change));
        }
        map.inventory()
    }

    /// The map has no leader's part: who changes it asks the group.
    async fn lead(&self, _term: Option<Term>) {}
}
