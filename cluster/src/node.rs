//! The running cluster part of a node, and the cheap handle to it.

mod absence;
mod acquaintance;
mod addresses;
mod admin;
mod clocks;
mod controller;
pub(crate) mod cross_check;
mod erasures;
mod expulsion;
mod freshness;
mod gossip;
mod hand_over;
mod history;
mod level;
mod maintenance;
mod members;
mod problem_reports;
mod reachability;
mod recollection;
mod reconcile;
mod redundancy;
mod replace;
mod scrub;
mod seizure;
mod standby;
mod start;
mod takeover;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::components::Components;
use crate::config::Config;
use crate::folder::{Folder, Name};
use crate::group::Group;
use crate::log::Log;
use crate::map::Map;
use crate::map::change::MapChanger;
use crate::map::machine::Published;
use crate::network::door::{Callers, Miscalled};
use crate::network::fence::Fence;
use crate::network::peers::{PeerChannel, PeerLink, Peers};
use crate::replica::registry::Replicas;
use crate::replica::{GroupStatus, Replica, ReplicaStartFailure};
use crate::snapshot::SnapshotStore;
use crate::types::{GroupId, NodeId, ROOT_GROUP};
use cross_check::CrossCheck;

pub use acquaintance::Stranger;
pub use admin::{AdminFailure, MapFailure};
pub use cross_check::Standing;
pub use erasures::{Indexes, ScrubReport};
pub use history::LogPiece;
pub use level::{Levels, RaiseFailure};
pub use start::{StartCluster, StartFailure};
pub use takeover::{Copy as StandbyCopy, Loss, Seized, Survey, endangered};

pub use crate::machine::Machines;

/// A cheap handle; the node runs until `shutdown`.
#[derive(Clone)]
pub struct Cluster {
    inner: Arc<Inner>,
}

type StartSale = Box<
    dyn Fn(GroupId) -> BoxFuture<'static, Result<Arc<dyn Replica>, ReplicaStartFailure>>
        + Send
        + Sync,
>;

pub(crate) struct Inner {
    config: Config,
    folder: Folder,
    /// The folder was made from a backup.
    is_restored: bool,
    components: Components,
    log: Log,
    snapshots: SnapshotStore,
    lingering: history::Lingering,
    replicas: Arc<Replicas>,
    peers: Arc<Peers>,
    published: Arc<Published>,
    changer: Arc<MapChanger>,
    gossip: gossip::Gossip,
    usage: Mutex<Vec<proto::cluster::v1::Usage>>,
    problems: Mutex<Option<proto::cluster::v1::ProblemReport>>,
    check: Arc<CrossCheck>,
    pub(crate) erasures: erasures::Erasures,
    miscalled: Arc<Miscalled>,
    callers: Arc<Callers>,
    fence: Arc<Fence>,
    completeness: standby::Completeness,
    /// Held while this node takes a step of a forced takeover.
    seizing: tokio::sync::Mutex<()>,
    /// Held while this node directs a forced takeover.
    directing: tokio::sync::Mutex<()>,
    /// Nobody else speaks in the name of this folder: its replicas may stand for election.
    settled: Arc<AtomicBool>,
    /// A founder that belongs to a cluster knows this node by another folder.
    met_as_another: AtomicBool,
    /// The cluster has removed this node, so its map receives no more changes.
    is_removed: AtomicBool,
    /// A founder whose cluster has expelled this node and would take it in again; 0: none was met.
    inviter: AtomicU64,
    /// Nodes whose lost folders the root group is letting go of while this node leads it, with the
    /// lives of the new ones.
    replacing: Mutex<BTreeMap<NodeId, u64>>,
    /// Starts a replica of a sale group; knows the runtime.
    start_sale: StartSale,
    stop: watch::Sender<bool>,
    tasks: Mutex<Vec<JoinHandle<()>>>,
}

impl Cluster {
    pub fn node_id(&self) -> NodeId {
        self.inner.config.node_id
    }

    pub fn map(&self) -> Arc<Map> {
        self.inner.published.map()
    }

    /// Returns a cheap copy of the cluster's audit trail, as this node has it.
    pub fn trail(&self) -> crate::map::Trail {
        self.inner.published.trail().clone()
    }

    /// Tells each new version of the map.
    pub fn map_version(&self) -> watch::Receiver<u64> {
        self.inner.published.version()
    }

    /// Bytes that one proposal may have on this node, and on others with the same configuration.
    pub fn entry_bytes_max(&self) -> usize {
        self.inner.log.entry_bytes_max()
    }

    /// The local replica of a group.
    pub fn group(&self, id: GroupId) -> Option<Arc<dyn Group>> {
        self.inner.replicas.get(id).map(|replica| replica.handle())
    }

    /// Who leads a group, to the best of this node's knowledge. For a group not carried here, and
    /// while nobody is known to lead, some replica of it: it knows better.
    pub fn leader(&self, id: GroupId) -> Option<NodeId> {
        self.inner.leader(id).or_else(|| {
            let map = self.inner.published.map();
            let placement = map.groups.get(&id)?;
            let mut others = placement.replicas.iter().copied();
            let carried_here = placement.replicas.contains(&self.node_id());
            if carried_here { None } else { others.next() }
        })
    }

    /// Returns whether the local replica of a group has everything that was committed when it started or joined.
    /// Before that it applies entries that may be hours old.
    pub fn has_caught_up(&self, id: GroupId) -> bool {
        let replica = self.inner.replicas.get(id);
        replica.is_some_and(|replica| {
            let leader = replica.handle().leadership().leader;
            replica.is_ready() || leader == Some(self.node_id())
        })
    }

    /// A channel to a node's peer listener, connecting when used. `None`: the node is unknown.
    pub fn peer(&self, node: NodeId) -> Option<PeerChannel> {
        self.inner.link(node).map(|link| link.channel())
    }

    /// The local replicas, by group.
    pub fn status(&self) -> Vec<GroupStatus> {
        let replicas = self.inner.replicas.all();
        replicas
            .iter()
            .map(|(_, replica)| replica.status())
            .collect()
    }

    /// How the replicas here stand among the others of their groups, as far as they were compared;
    /// those that were stopped included.
    pub fn standings(&self) -> BTreeMap<GroupId, Standing> {
        self.inner.check.standings()
    }

    /// Returns whether the groups that this node leads refuse commands for lack of disk space.
    #[doc(hidden)]
    pub fn is_disk_full(&self) -> bool {
        self.inner.log.is_full()
    }

    /// The groups whose replica here was stopped because it differed from the others.
    pub fn stopped_groups(&self) -> Vec<GroupId> {
        let standings = self.standings().into_iter();
        standings
            .filter(|(_, standing)| standing.is_stopped())
            .map(|(group, _)| group)
            .collect()
    }

    /// The groups whose replica here differs from another's while no majority tells who is right.
    pub fn disputed_groups(&self) -> Vec<GroupId> {
        let standings = self.standings().into_iter();
        standings
            .filter(|(_, standing)| matches!(standing, Standing::Disputed { .. }))
            .map(|(group, _)| group)
            .collect()
    }

    /// What the peers' wall clocks showed, Unix milliseconds, and when that was.
    pub fn peer_clocks(&self) -> BTreeMap<NodeId, (u64, tokio::time::Instant)> {
        self.inner.gossip.clocks()
    }

    /// Returns whether the map here is of a time in which this node was a member. One that is sent the root group's
    /// log from its start passes through all that the cluster ever was, even a single node.
    pub fn takes_part(&self) -> bool {
        let inner = &self.inner;
        let root = inner.replicas.get(ROOT_GROUP);
        root.is_some_and(|root| {
            let status = root.status();
            let listed = root.listed(inner.config.node_id);
            let is_itself = listed.is_some_and(|life| inner.folder.is_meant_by(life));
            is_itself && status.applied >= status.members_index
        })
    }

    /// Why this node takes no part in the cluster although it runs, if that is so.
    pub fn stranger(&self) -> Option<Stranger> {
        self.inner.stranger()
    }

    /// Returns whether the cluster has removed this node. Its map is then out of date for good.
    pub fn is_removed(&self) -> bool {
        self.inner.is_removed.load(Ordering::Acquire)
    }

    /// Returns whether this node's data directory belongs to a cluster, or once did.
    pub fn has_joined(&self) -> bool {
        let root = self.inner.replicas.get(ROOT_GROUP);
        root.is_some_and(|root| acquaintance::is_member(root.as_ref()))
    }

    /// Returns a founder that runs a restored or recovered cluster, which this empty node has to join instead of founding one.
    pub fn inviter(&self) -> Option<NodeId> {
        Some(self.inner.inviter.load(Ordering::Acquire)).filter(|node| *node != 0)
    }

    /// Nodes that answer with another folder than the cluster counts on.
    pub fn replaceable(&self) -> BTreeSet<NodeId> {
        self.inner.gossip.strangers()
    }

    /// Recovered, and caught up with what was committed when this node came back.
    pub fn ready(&self) -> bool {
        let inner = &self.inner;
        let ready = |group| {
            let replica = inner.replicas.get(group);
            // In a rolling restart the next node hands its leaderships to this one.
            replica.is_some_and(|replica| replica.is_ready() && replica.may_lead())
        };
        if !ready(ROOT_GROUP) || self.stranger().is_some() {
            return false;
        }
        let map = inner.published.map();
        let placed = !map.groups.is_empty() || inner.config.sale_groups == 0;
        placed && map.holds(inner.config.node_id).all(ready)
    }
}

impl Inner {
    /// Who certainly said that it leads, or whom the local replica follows.
    fn leader(&self, group: GroupId) -> Option<NodeId> {
        match self.replicas.get(group) {
            Some(replica) => replica.handle().leadership().leader,
            None => self.gossip.leader(group),
        }
    }

    fn link(&self, node: NodeId) -> Option<Arc<PeerLink>> {
        let map = self.published.map();
        let known = map.nodes.get(&node).map(|entry| entry.peer_address.clone());
        let address = known.or_else(|| {
            // Before the map is written the founders' list stands for it.
            let mut founders = self.config.founders.iter();
            let founder = founders.find(|founder| founder.id == node)?;
            Some(founder.peer_address.clone())
        })?;
        let root = self.replicas.get(ROOT_GROUP);
        // Right after a start the newest members are not known to be committed yet.
        let life = root.and_then(|root| root.surely_listed(node).or_else(|| root.listed(node)));
        let life = life.unwrap_or(0);
        Some(self.peers.link_at(Name { node, life }, &address))
    }

    /// The other nodes, as the map has them.
    fn others(&self) -> Vec<NodeId> {
        let map = self.published.map();
        let others = map.nodes.keys().copied();
        others.filter(|node| *node != self.config.node_id).collect()
    }

    /// Whether the map here is as new as the cluster's was when this node started. While the root
    /// group's log is replayed it passes through old ones.
    fn knows_the_map(&self) -> bool {
        let root = self.replicas.get(ROOT_GROUP);
        root.is_some_and(|root| root.is_ready())
    }

    pub(crate) fn leads_root(&self) -> bool {
        self.replicas
            .get(ROOT_GROUP)
            .is_some_and(|root| root.handle().leadership().leader == Some(self.config.node_id))
    }

    fn keep(&self, task: JoinHandle<()>) {
        let mut tasks = self.tasks.lock().unwrap_or_else(PoisonError::into_inner);
        tasks.push(task);
    }

    fn is_stopping(&self) -> bool {
        *self.stop.borrow()
    }
}
