//! The root group's state machine. It applies changes to the cluster map, publishes each new version, and reports the
//! outcomes to proposers on this node.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_log::peer::v1::Inventory;
use onsale_log::v1::MapEntry;
use onsale_log::v1::map_change::Change;
use onsale_map::{FileReader, Map, MapRejection, RootAuditLog, Term, level};
use prost::Message;
use tokio::sync::{oneshot, watch};

use crate::changed_ids::ChangedIds;
use crate::machine::{Committed, Encode, Machine, MachineError};
use crate::mutex::lock;
use crate::shared_level::SharedLevel;

pub(crate) type ApplyResult = Result<Arc<Map>, MapRejection>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ProposalId {
    pub(super) proposer: u64,
    pub(super) number: u64,
}

/// The published map, shared by the machine and its readers.
pub(crate) struct SharedMap {
    map: ArcSwap<Map>,
    previous: Mutex<Option<Previous>>,
    /// Locked while a map is published, so that the two are read together.
    changed_sales: Mutex<ChangedIds>,
    /// Extended before the map of the same entry is published.
    audit_log: Mutex<RootAuditLog>,
    version: watch::Sender<u64>,
    level: SharedLevel,
    pub(crate) file_reader: FileReader,
    /// The proposers on this node that await an outcome.
    waiting: Mutex<BTreeMap<ProposalId, oneshot::Sender<ApplyResult>>>,
}

/// The version before the published one, and the changes between the two.
struct Previous {
    map: Arc<Map>,
    changes: Vec<Change>,
}

impl SharedMap {
    pub(crate) fn new(level: SharedLevel) -> Arc<Self> {
        Arc::new(SharedMap {
            map: ArcSwap::default(),
            previous: Mutex::default(),
            changed_sales: Mutex::default(),
            audit_log: Mutex::default(),
            version: watch::Sender::new(0),
            level,
            file_reader: Default::default(),
            waiting: Mutex::default(),
        })
    }

    pub(crate) fn map(&self) -> Arc<Map> {
        self.map.load_full()
    }

    /// Returns the map's log level, more cheaply than `map`.
    pub(crate) fn level(&self) -> level::Level {
        self.level.get()
    }

    pub(crate) fn changed_sales(&self) -> std::sync::MutexGuard<'_, ChangedIds> {
        lock(&self.changed_sales)
    }

    pub(crate) fn audit_log(&self) -> std::sync::MutexGuard<'_, RootAuditLog> {
        lock(&self.audit_log)
    }

    pub(crate) fn version(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    pub(super) fn register_waiter(&self, id: ProposalId) -> oneshot::Receiver<ApplyResult> {
        let (done, outcome) = oneshot::channel();
        lock(&self.waiting).insert(id, done);
        outcome
    }

    pub(super) fn remove_waiter(&self, id: ProposalId) {
        lock(&self.waiting).remove(&id);
    }

    /// Returns a mutable copy of the published map. To avoid cloning a large map, it recycles the previous version by
    /// replaying the last changes on it, unless a reader still holds that version.
    fn draft(&self) -> Map {
        let previous = lock(&self.previous).take();
        if let Some(Previous { map, changes }) = previous
            && let Some(mut map) = Arc::into_inner(map)
        {
            for change in &changes {
                let _same_outcome = map.apply(change);
            }
            // The replay has made its own copies of new uploads.
            map.uploads = self.map().uploads.clone();
            return map;
        }
        Map::clone(&self.map())
    }

    /// `changes` lead from the published map to this one. A map from a snapshot has none.
    fn publish(&self, mut map: Map, changes: Option<Vec<Change>>) -> Arc<Map> {
        self.level.raise(map.log_level());
        map.uploads.set_reader(self.file_reader.clone());
        let map = Arc::new(map);
        let mut changed = self.changed_sales();
        if changes.is_none() {
            changed.record_all();
        }
        for id in changes.iter().flatten().filter_map(changed_sale) {
            changed.record(id);
        }
        let old = self.map.swap(map.clone());
        drop(changed);
        *lock(&self.previous) = changes.map(|changes| Previous { map: old, changes });
        self.version.send_replace(map.version);
        map
    }
}

/// Returns the sale whose state, group, organiser, date, mode or kind a change may affect.
fn changed_sale(change: &Change) -> Option<u64> {
    match change {
        Change::ReserveSale(it) => Some(it.sale_id),
        Change::SetSaleState(it) => Some(it.sale_id),
        Change::DescribeSale(it) => Some(it.sale_id),
        Change::ScheduleSale(it) => Some(it.sale_id),
        Change::SetTestMode(it) => Some(it.sale_id),
        Change::SetSaleKind(it) => Some(it.sale_id),
        Change::MoveSale(it) => Some(it.sale_id),
        Change::RemoveSale(it) => Some(it.sale_id),
        _ => None,
    }
}

/// The reason for stopping the replica at a change that this version cannot fully decode.
const LATER_VERSION: &str = "a later version of onsale wrote it: start that version on this node";

pub(crate) struct RootMachine {
    published: Arc<SharedMap>,
}

impl RootMachine {
    pub(crate) fn new(published: Arc<SharedMap>) -> Self {
        RootMachine { published }
    }
}

#[async_trait]
impl Machine for RootMachine {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineError> {
        let index = entry.index;
        let unreadable = |reason: String| MachineError::Unreadable { index, why: reason };
        let len = entry.payload.len();
        let changes = MapEntry::decode(entry.payload).map_err(|error| unreadable(error.to_string()))?;
        // Decoding drops fields that only a newer version knows, which makes the message shorter. Ignoring them would
        // make this replica's map diverge.
        if changes.encoded_len() != len {
            return Err(unreadable(LATER_VERSION.to_owned()));
        }
        for change in &changes.changes {
            // Reject an unsupported level before applying any part of the entry.
            if let Some(Change::RaiseLevel(raise)) = &change.change {
                level::from_proto(Some(raise)).map_err(|error| unreadable(error.to_string()))?;
            }
        }
        let mut map = self.published.draft();
        let applied = changes.changes.iter().filter_map(|it| it.change.clone()).collect();
        let mut outcomes = Vec::with_capacity(changes.changes.len());
        for change in changes.changes {
            let id = ProposalId { proposer: change.proposer, number: change.proposal };
            let outcome = match &change.change {
                Some(change) => map.apply(change),
                None => Err(MapRejection::Empty),
            };
            self.published.audit_log().apply(change, outcome);
            outcomes.push((id, outcome));
        }
        let map = self.published.publish(map, Some(applied));
        let mut waiting = lock(&self.published.waiting);
        for (id, outcome) in outcomes {
            if let Some(proposer) = waiting.remove(&id) {
                // The proposer may have stopped waiting.
                proposer.send(outcome.map(|()| map.clone())).ok();
            }
        }
        Ok(())
    }

    async fn snapshot(&self) -> Result<BoxFuture<'static, Result<Encode, MachineError>>, MachineError> {
        let map = self.published.map();
        let audit_log = self.published.audit_log().clone();
        let encode: Encode = Box::new(move || audit_log.encode_after(map.encode()));
        Ok(Box::pin(std::future::ready(Ok(encode))))
    }

    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineError> {
        let audit_log = RootAuditLog::decode(snapshot.clone());
        let map = Map::decode(snapshot).map_err(|error| MachineError::BadSnapshot(error.to_string()))?;
        let audit_log = audit_log.map_err(|error| MachineError::BadSnapshot(error.to_string()))?;
        *self.published.audit_log() = audit_log;
        // Dropped channels tell the proposers that the outcome is unknown.
        lock(&self.published.waiting).clear();
        self.published.publish(map, None);
        Ok(())
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineError>>, MachineError> {
        let digest = self.published.map().digest();
        let digest = self.published.audit_log().digest(digest);
        Ok(Box::pin(std::future::ready(Ok(digest))))
    }

    /// Returns the inventory that the map would have after these entries, without publishing anything.
    async fn inventory(&self, entries: Vec<Bytes>) -> Inventory {
        let mut map = Map::clone(&self.published.map());
        for change in entries.into_iter().flat_map(MapEntry::decode).flat_map(|entry| entry.changes) {
            // A change that is rejected here will also be rejected when it is delivered.
            let _outcome = change.change.map(|change| map.apply(&change));
        }
        map.inventory()
    }

    /// The map has no leader-only work.
    async fn lead(&self, _term: Option<Term>) {}
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::{MapChange, NodeState, PutNode, RemoveSale};

    use super::*;

    fn put_node(node_id: u64) -> Change {
        Change::PutNode(PutNode {
            node_id,
            peer_address: format!("peer-{node_id}"),
            partner_address: format!("partner-{node_id}"),
            http_address: format!("http-{node_id}"),
            state: NodeState::Active.into(),
        })
    }

    /// Delivers a new node and a rejected change, and checks the published map against `expected`.
    async fn add_node(machine: &RootMachine, expected: &mut Map, node_id: u64) {
        let put = put_node(node_id);
        expected.apply(&put).unwrap();
        let changes = [put, Change::RemoveSale(RemoveSale::default())]
            .map(|change| MapChange { change: Some(change), ..MapChange::default() });
        let entry = MapEntry { changes: changes.into() };
        let committed = Committed { group: 0, term: 1, index: node_id, payload: entry.encode_to_vec().into() };
        machine.deliver(committed).await.unwrap();
        assert_eq!(*machine.published.map(), *expected);
    }

    #[tokio::test]
    async fn changes_reuse_the_previous_version() {
        let machine = RootMachine::new(SharedMap::new(SharedLevel::default()));
        let mut expected = Map::default();
        // A clone would lose this capacity.
        let mut marked = Map::default();
        marked.pass_keys.reserve(1);
        machine.published.publish(marked, None);
        for node in 1..=6 {
            add_node(&machine, &mut expected, node).await;
        }
        assert!(machine.published.map().pass_keys.capacity() > 0);
    }

    #[tokio::test]
    async fn held_and_restored_versions_stay_correct() {
        let machine = RootMachine::new(SharedMap::new(SharedLevel::default()));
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

    /// Delivers one entry to a new root state machine.
    async fn deliver(payload: Vec<u8>) -> (Arc<Map>, Result<(), MachineError>) {
        let published = SharedMap::new(SharedLevel::default());
        let machine = RootMachine::new(published.clone());
        let result =
            machine.deliver(Committed { group: onsale_map::ROOT_GROUP, term: 1, index: 7, payload: payload.into() });
        let result = result.await;
        (published.map(), result)
    }

    fn entry(change: Option<Change>) -> Vec<u8> {
        let changes = vec![MapChange { proposer: 3, proposal: 4, at_ms: 5, record: None, change }];
        MapEntry { changes }.encode_to_vec()
    }

    #[tokio::test]
    async fn change_from_a_newer_version_stops_the_replica() {
        let valid = entry(Some(put_node(1)));
        let (map, result) = deliver(valid.clone()).await;
        assert!(result.is_ok() && map.nodes.len() == 1);

        // The same entry, with a field that this version does not know.
        let mut unknown_field = valid;
        unknown_field.extend_from_slice(&[0xa0, 0x06, 0x01]);
        // A change of an unknown kind, with field number 2047.
        let unknown_change: [u8; 5] = [0x0a, 0x03, 0xfa, 0x7f, 0x00];
        for payload in [unknown_field, unknown_change.to_vec()] {
            let (map, result) = deliver(payload).await;
            let error = result.unwrap_err();
            assert!(error.to_string().contains("later version"), "{error}");
            assert_eq!(*map, Map::default(), "the entry must not be partly applied");
        }

        let (_, result) = deliver(entry(None)).await;
        assert!(result.is_ok(), "an empty change is only rejected");
    }
}
