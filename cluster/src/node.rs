//! A node's running cluster layer, and `Cluster`, the handle to it. Each submodule adds one responsibility to both.
//!
//! The *root group* replicates the cluster map. The *founders* are a new cluster's configured nodes.

mod absence;
mod addresses;
mod admin;
mod clocks;
mod controller;
mod copy_detection;
pub(crate) mod cross_check;
mod erasures;
mod expulsion;
mod freshness;
mod gossip;
mod handshake;
mod history;
mod leader_transfer;
mod lease;
mod level;
mod maintenance;
mod members;
mod migration;
mod outages;
mod problem_reports;
mod reachability;
mod reconcile;
mod redundancy;
mod replace;
mod scrub;
mod silence;
mod standby;
mod start;
mod takeover;
mod takeover_steps;
mod uploads;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

pub use admin::{AdminFailure, MapFailure};
use cross_check::CrossCheck;
pub use cross_check::DigestStatus;
pub use erasures::ScrubReport;
use futures::future::BoxFuture;
pub use handshake::Exclusion;
pub use history::LogPiece;
pub use level::{Levels, RaiseFailure};
pub use migration::MigrationObstacle;
use onsale_map::{GroupId, Map, NodeId, ROOT_GROUP};
pub use start::{StartCluster, StartFailure};
pub use takeover::{BestCopy as StandbyCopy, ForcedTakeover, SiteProgress, endangered};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Duration, Interval, MissedTickBehavior, interval};

use crate::components::Components;
use crate::config::Config;
use crate::data_dir::{DataDir, Identity, NO_INCARNATION};
use crate::group::Group;
use crate::log::Log;
pub use crate::machine::Machines;
use crate::mutex::lock;
use crate::network::fence::Fence;
use crate::network::guard::{Callers, Misaddressed};
use crate::network::peers::{PeerChannel, PeerLink, Peers};
use crate::replica::registry::Replicas;
use crate::replica::{GroupStatus, Replica, ReplicaStartFailure};
use crate::root::change::MapChanger;
use crate::root::machine::SharedMap;
use crate::snapshot::SnapshotStore;

/// A cheaply cloneable handle to the node, which runs until `shutdown`.
#[derive(Clone)]
pub struct Cluster {
    inner: Arc<Node>,
}

type StartSaleReplica =
    Box<dyn Fn(GroupId) -> BoxFuture<'static, Result<Arc<dyn Replica>, ReplicaStartFailure>> + Send + Sync>;

pub(crate) struct Node {
    config: Config,
    dir: DataDir,
    is_restored: bool,
    components: Components,
    log: Log,
    snapshots: SnapshotStore,
    uploads: uploads::UploadState,
    purge_delays: history::PurgeDelays,
    replicas: Arc<Replicas>,
    peers: Arc<Peers>,
    shared_map: Arc<SharedMap>,
    map_changer: Arc<MapChanger>,
    gossip: gossip::Gossip,
    migration: migration::Progress,
    /// This node's use of the cluster-wide rate limits, which gossip shares with its peers.
    usage: Mutex<Vec<onsale_log::peer::v1::Usage>>,
    problems: Mutex<Option<onsale_log::peer::v1::ProblemReport>>,
    digest_check: Arc<CrossCheck>,
    pub(crate) erasures: erasures::Erasures,
    misaddressed: Arc<Misaddressed>,
    callers: Arc<Callers>,
    /// The data directories that forced takeovers have expelled.
    fence: Arc<Fence>,
    lease: lease::Lease,
    has_on_sale: AtomicBool,
    standby_progress: standby::StandbyProgress,
    /// Held while this node takes a step of a forced takeover.
    takeover_step_lock: tokio::sync::Mutex<()>,
    /// Held while this node coordinates a forced takeover.
    coordinator_lock: tokio::sync::Mutex<()>,
    /// Set once no other process is found to use this identity. Only then may the replicas stand for election.
    is_verified: Arc<AtomicBool>,
    /// Whether a founder that already belongs to a cluster knows this node by another data directory.
    has_lost_dir: AtomicBool,
    /// The cluster has removed this node, so its map receives no more changes.
    is_removed: AtomicBool,
    /// A founder whose cluster has expelled this node and would let it rejoin, or 0.
    inviter: AtomicU64,
    /// The nodes that this root leader is replacing, with the incarnation IDs of their new data directories.
    replacing: Mutex<BTreeMap<NodeId, u64>>,
    /// Starts a replica of a sale group. The closure hides the async runtime's type.
    start_sale_replica: StartSaleReplica,
    stop: watch::Sender<bool>,
    tasks: Mutex<Vec<JoinHandle<()>>>,
}

impl Cluster {
    pub fn node_id(&self) -> NodeId {
        self.inner.config.node_id
    }

    pub fn map(&self) -> Arc<Map> {
        self.inner.map()
    }

    /// Returns a cheap copy of this node's replica of the root audit log.
    pub fn audit_log(&self) -> onsale_map::RootAuditLog {
        self.inner.shared_map.audit_log().clone()
    }

    /// Returns the map, and the sales whose entries have changed, as `ChangedIds::read` does.
    pub fn map_with_changes(&self, position: &mut u64) -> (Arc<Map>, Option<Vec<u64>>) {
        let changed = self.inner.shared_map.changed_sales();
        (self.map(), changed.read(position))
    }

    pub fn map_version(&self) -> watch::Receiver<u64> {
        self.inner.shared_map.version()
    }

    /// Returns the maximum size of a proposal on this node, and on others with the same configuration.
    pub fn entry_bytes_max(&self) -> usize {
        self.inner.log.entry_bytes_max()
    }

    pub fn group(&self, id: GroupId) -> Option<Arc<dyn Group>> {
        self.inner.replicas.get(id).map(|replica| replica.handle())
    }

    /// Returns a group's leader as far as this node knows. If that is unknown and the group has no replica here,
    /// returns one of its replicas, which can redirect the caller.
    pub fn leader(&self, id: GroupId) -> Option<NodeId> {
        self.inner.leader(id).or_else(|| {
            let map = self.inner.map();
            let placement = map.groups.get(&id)?;
            let mut others = placement.replicas.iter().copied();
            let is_local = placement.replicas.contains(&self.node_id());
            // If the group is placed here, this node is itself such a replica, and simply knows no leader.
            if is_local { None } else { others.next() }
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

    /// Returns a lazily connecting channel to a peer, or `None` if the node is unknown.
    pub fn peer(&self, node: NodeId) -> Option<PeerChannel> {
        self.inner.link(node).map(|link| link.channel())
    }

    /// Returns the status of each local replica, ordered by group.
    pub fn status(&self) -> Vec<GroupStatus> {
        let replicas = self.inner.replicas.all();
        replicas.iter().map(|(_, it)| it.status()).collect()
    }

    /// Returns the result of comparing each local replica's state digest with its group's, including stopped replicas.
    pub fn digest_statuses(&self) -> BTreeMap<GroupId, DigestStatus> {
        self.inner.digest_check.statuses()
    }

    /// Returns whether the groups that this node leads refuse commands for lack of disk space.
    pub fn is_disk_full(&self) -> bool {
        self.inner.log.is_full()
    }

    /// Returns the groups whose local replica was stopped because it diverged from the majority.
    pub fn stopped_groups(&self) -> Vec<GroupId> {
        self.digest_statuses().into_iter().filter(|(_, status)| status.is_stopped()).map(|(group, _)| group).collect()
    }

    /// Returns the groups whose local replica differs from another, without a majority to decide which is right.
    pub fn disputed_groups(&self) -> Vec<GroupId> {
        let statuses = self.digest_statuses().into_iter();
        statuses.filter(|(_, status)| matches!(status, DigestStatus::Disputed { .. })).map(|(group, _)| group).collect()
    }

    /// Returns each peer's last wall-clock reading in Unix milliseconds, and when it was taken.
    pub fn peer_clocks(&self) -> BTreeMap<NodeId, (u64, tokio::time::Instant)> {
        self.inner.gossip.clocks()
    }

    /// Returns whether the local map has reached the point at which this node became a member. A new node replays the
    /// root group's log from the start, and so passes through every earlier state, even a single-node cluster.
    pub fn is_member(&self) -> bool {
        self.inner.is_member()
    }

    /// Returns the reason why this running node is excluded from the cluster, if it is.
    pub fn exclusion(&self) -> Option<Exclusion> {
        self.inner.exclusion()
    }

    /// Returns whether the cluster has removed this node. Its map is then out of date for good.
    pub fn is_removed(&self) -> bool {
        self.inner.is_removed.load(Ordering::Acquire)
    }

    /// Returns whether this node's data directory belongs to a cluster, or once did.
    pub fn has_joined(&self) -> bool {
        self.inner.root().is_some_and(|root| handshake::is_member(root.as_ref()))
    }

    /// Returns a founder whose restored or recovered cluster this empty node must join instead of founding one.
    pub fn inviter(&self) -> Option<NodeId> {
        Some(self.inner.inviter.load(Ordering::Acquire)).filter(|node| *node != 0)
    }

    /// Returns the nodes that run on another data directory than the cluster expects.
    pub fn replaceable(&self) -> BTreeSet<NodeId> {
        self.inner.gossip.unrecognised()
    }

    pub fn ready(&self) -> bool {
        self.is_caught_up() && !self.is_migrating() && self.sales_stop().is_none()
    }

    /// Returns whether the node has recovered, and has applied everything that was committed when it started.
    pub fn is_caught_up(&self) -> bool {
        let inner = &self.inner;
        let ready = |group| {
            let replica = inner.replicas.get(group);
            // It must also be able to lead, because in a rolling restart the next node hands its leaderships to this
            // one.
            replica.is_some_and(|replica| replica.is_ready() && replica.may_lead())
        };
        if !ready(ROOT_GROUP) || self.exclusion().is_some() {
            return false;
        }
        let map = inner.map();
        // A new cluster is not ready until its sale groups have been placed.
        let placed = !map.groups.is_empty() || inner.config.sale_groups == 0;
        placed && map.replicated_groups(inner.config.node_id).all(ready)
    }
}

impl Node {
    fn map(&self) -> Arc<Map> {
        self.shared_map.map()
    }

    fn root(&self) -> Option<Arc<dyn Replica>> {
        self.replicas.get(ROOT_GROUP)
    }

    fn root_voters(&self) -> BTreeSet<NodeId> {
        self.root().map(|root| root.status().voters).unwrap_or_default()
    }

    fn is_member(&self) -> bool {
        self.root().is_some_and(|root| {
            let status = root.status();
            let listed = root.member_incarnation(self.config.node_id);
            let is_itself = listed.is_some_and(|incarnation| self.dir.matches(incarnation));
            // `members_index` is the log index of the membership. Raft adopts a membership before applying the entries
            // up to it, so being listed does not yet mean that the map has caught up.
            is_itself && status.applied >= status.members_index
        })
    }

    /// Returns the leader that the local replica follows or, without a replica, the one that gossip reports.
    fn leader(&self, group: GroupId) -> Option<NodeId> {
        match self.replicas.get(group) {
            Some(replica) => replica.handle().leadership().leader,
            None => self.gossip.leader(group),
        }
    }

    fn link(&self, node: NodeId) -> Option<Arc<PeerLink>> {
        let map = self.map();
        let address = map.nodes.get(&node).map(|entry| entry.peer_address.clone());
        let address = address.or_else(|| {
            // Until the map is first written, use the configured founders.
            let founder = self.config.founders.iter().find(|founder| founder.id == node)?;
            Some(founder.peer_address.clone())
        })?;
        let root = self.root();
        // Right after a start, the newest membership is not yet known to be committed, so fall back to it.
        let incarnation =
            root.and_then(|root| root.committed_incarnation(node).or_else(|| root.member_incarnation(node)));
        let incarnation = incarnation.unwrap_or(NO_INCARNATION);
        Some(self.peers.link_at(Identity { node, incarnation }, &address))
    }

    fn other_nodes(&self) -> Vec<NodeId> {
        let map = self.map();
        map.nodes.keys().copied().filter(|node| *node != self.config.node_id).collect()
    }

    /// Returns whether the local map is at least as new as the cluster's was when this node started. Replaying the root
    /// group's log passes through outdated maps.
    fn has_current_map(&self) -> bool {
        self.root().is_some_and(|root| root.is_ready())
    }

    pub(crate) fn leads_root(&self) -> bool {
        self.root().is_some_and(|root| root.handle().leadership().leader == Some(self.config.node_id))
    }

    /// Spawns a task that runs until the node shuts down.
    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        let task = self.components.spawn(work);
        lock(&self.tasks).push(task);
    }

    fn is_stopping(&self) -> bool {
        *self.stop.borrow()
    }
}

/// Returns the timer of a periodic task, which does not make up for missed ticks.
fn ticker(period: Duration) -> Interval {
    let mut tick = interval(period);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    tick
}
