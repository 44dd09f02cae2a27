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
    previous: Mutex<Option<Previous>>,
    /// Grows before the map of the same entry is published.
    trail: Mutex<Trail>,
    version: watch::Sender<u64>,
    level: Reached,
    /// By (proposer, proposal): proposers of this node that wait.
    waiting: Mutex<BTreeMap<(u64, u64), oneshot::Sender<Outcome>>>,
}

/// The version before the published one, and the changes between the two.
struct Previous {
    map: Arc<Map>,
    changes: Vec<Change>,
}

impl Published {
    pub(crate) fn new(level: Reached) -> Arc<Self> {
        Arc::new(Published {
            map: ArcSwap::default(),
            previous: Mutex::default(),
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

    /// Returns a copy of the published map. Unless a reader still holds the previous version, that one is brought up to
    /// date, so the cost does not depend on the map's size.
    fn draft(&self) -> Map {
        let previous = self.previous().take();
        if let Some(Previous { map, changes }) = previous
            && let Some(mut map) = Arc::into_inner(map)
        {
            for change in &changes {
                let _same_outcome = map.apply(change);
            }
            return map;
        }
        Map::clone(&self.map())
    }

    fn previous(&self) -> std::sync::MutexGuard<'_, Option<Previous>> {
        self.previous.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `changes` lead from the published map to this one. A map from a snapshot has none.
    fn publish(&self, map: Map, changes: Option<Vec<Change>>) -> Arc<Map> {
        self.level.reach(map.log_level());
        let map = Arc::new(map);
        let before = self.map.swap(map.clone());
        *self.previous() = changes.map(|changes| Previous {
            map: before,
            changes,
        });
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
        let mut map = self.published.draft();
        let applied = changes
            .changes
            .iter()
            .filter_map(|it| it.change.clone())
            .collect();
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
        let map = self.published.publish(map, Some(applied));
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
        self.published.publish(map, None);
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

#[cfg(test)]
mod tests {
    use proto::log::v1::{MapChange, NodeState, PutNode, RemoveSale};

    use super::*;

    /// Delivers a new node and a rejected change, and checks the published map against `expected`.
    async fn add_node(machine: &RootMachine, expected: &mut Map, node_id: u64) {
        let put = Change::PutNode(PutNode {
            node_id,
            peer_address: format!("peer-{node_id}"),
            partner_address: format!("partner-{node_id}"),
            http_address: format!("http-{node_id}"),
            state: NodeState::Active.into(),
        });
        expected.apply(&put).unwrap();
        let changes = [put, Change::RemoveSale(RemoveSale::default())].map(|change| MapChange {
            change: Some(change),
            ..MapChange::default()
        });
        let entry = MapEntry {
            changes: changes.into(),
        };
        let committed = Committed {
            group: 0,
            term: 1,
            index: node_id,
            payload: entry.encode_to_vec().into(),
        };
        machine.deliver(committed).await.unwrap();
        assert_eq!(*machine.published.map(), *expected);
    }

    #[tokio::test]
    async fn changes_reuse_the_previous_version() {
        let machine = RootMachine::new(Published::new(Reached::default()));
        let mut expected = Map::default();
        // A clone would lose this capacity.
        let marked = Map {
            pass_keys: Vec::with_capacity(1),
            ..Map::default()
        };
        machine.published.publish(marked, None);
        for node in 1..=6 {
            add_node(&machine, &mut expected, node).await;
        }
        assert!(machine.published.map().pass_keys.capacity() > 0);
    }

    #[tokio::test]
    async fn held_and_restored_versions_stay_correct() {
        let machine = RootMachine::new(Published::new(Reached::default()));
        let mut expected = Map::default();
        add_node(&machine, &mut expected, 1).await;
        let (held, mut earlier) = (machine.published.map(), expected.clone());
        for node in 2..=5 {
            add_node(&machine, &mut expected, node).await;
        }
        assert_eq!(*held, earlier);
        machine.restore(held.encode()).await.unwrap();
        for node in 6..=8 {
            add_node(&machine, &mut earlier, node).await;
        }
    }
}
