//! Raises the log level of an upgraded cluster to [`level::SERVED`], the lowest at which this release serves requests,
//! and reports what that is waiting for.
//!
//! Every node must first announce through gossip that it is *prepared*: it has replayed and examined its old data, or
//! has none. Nodes that run an earlier release never announce that.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use futures::future::join_all;
use onsale_log::v1::map_change::Change;
use onsale_map::{CollectMap as _, NodeId, level};
use tokio::time::Instant;

use super::{Cluster, Node, RaiseFailure};

/// This node's progress, which the application reports.
pub(super) struct Progress {
    is_prepared: AtomicBool,
    has_ended: AtomicBool,
}

impl Progress {
    pub(super) fn new(migrates: bool) -> Progress {
        Progress { is_prepared: AtomicBool::new(!migrates), has_ended: AtomicBool::new(!migrates) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MigrationObstacle {
    #[error("does not answer, or runs an older version of onsale")]
    Silent,
    #[error("has not replayed its log and examined its events yet")]
    Unprepared,
}

pub(super) fn describe(obstacles: &BTreeMap<NodeId, MigrationObstacle>) -> String {
    let nodes = obstacles.iter().map(|(id, why)| format!("node {id} {why}"));
    Vec::from_iter(nodes).join("; ")
}

impl Cluster {
    /// Returns whether the node must not serve, because the cluster's level is too low or its own data is not migrated.
    pub fn is_migrating(&self) -> bool {
        !self.inner.migration.has_ended.load(Ordering::Acquire) || self.inner.is_level_unserved()
    }

    /// Returns what the migration is waiting for, or `None` if the node may serve.
    pub fn migration_notice(&self) -> Option<String> {
        if !self.is_migrating() {
            return None;
        }
        let obstacles = self.migration_obstacles();
        let state = if obstacles.is_empty() {
            "It ends by itself once every group has a majority of its nodes".to_owned()
        } else {
            format!("It waits for every node: {}", describe(&obstacles))
        };
        Some(format!(
            "data of an earlier release is being migrated. {state}. Run `onsale ctl upgrade` to see the progress"
        ))
    }

    /// Returns the nodes that keep the level from rising to [`level::SERVED`], according to recent gossip.
    pub fn migration_obstacles(&self) -> BTreeMap<NodeId, MigrationObstacle> {
        self.inner.migration_obstacles(self.inner.recent_reports_since())
    }

    /// Tells the peers that this node is prepared for the level to rise.
    pub fn allow_migration(&self) {
        self.inner.migration.is_prepared.store(true, Ordering::Release);
    }

    /// Lets this node serve.
    pub fn end_migration(&self) {
        self.inner.migration.has_ended.store(true, Ordering::Release);
    }

    /// Raises the level to [`level::SERVED`] without waiting for those of the `lost` nodes that do not respond.
    pub async fn migrate_without(&self, lost: &BTreeSet<NodeId>) -> Result<(), RaiseFailure> {
        let inner = &self.inner;
        let (started, others) = (Instant::now(), inner.other_nodes());
        let polls = join_all(others.iter().map(|node| inner.poll_peer(*node, None)));
        inner.components.enter(polls).await;
        let mut obstacles = inner.migration_obstacles(started);
        obstacles.retain(|node, why| *why != MigrationObstacle::Silent || !lost.contains(node));
        if !obstacles.is_empty() {
            return Err(RaiseFailure::Migration(obstacles));
        }
        self.change_map(raise_to_served()).await?;
        Ok(())
    }
}

impl Node {
    pub(crate) fn allows_migration(&self) -> bool {
        self.migration.is_prepared.load(Ordering::Acquire)
    }

    /// A new cluster has no groups until its level has been raised, and needs no migration.
    pub(super) fn is_level_unserved(&self) -> bool {
        self.shared_map.level() < level::SERVED && !self.map().groups.is_empty()
    }

    fn migration_obstacles(&self, since: Instant) -> BTreeMap<NodeId, MigrationObstacle> {
        let map = self.map();
        if map.log_level() >= level::SERVED {
            return BTreeMap::new();
        }
        let mut consents = self.gossip.migration_consents(since);
        consents.insert(self.config.node_id, self.allows_migration());
        let obstacle = |node: &NodeId| match consents.get(node) {
            Some(true) => None,
            Some(false) => Some((*node, MigrationObstacle::Unprepared)),
            None => Some((*node, MigrationObstacle::Silent)),
        };
        map.nodes.keys().filter_map(obstacle).collect_map()
    }

    /// Raises the level if every node is prepared. The root group's leader calls it repeatedly.
    pub(super) async fn migrate_when_prepared(&self) {
        if self.is_level_unserved() && self.migration_obstacles(self.recent_reports_since()).is_empty() {
            self.propose_change(raise_to_served()).await;
        }
    }

    /// Returns whether a change must wait for the level. Lost nodes can be replaced meanwhile, and sites taken over.
    pub(super) fn awaits_migration(&self, change: &Change) -> bool {
        let is_repair = matches!(
            change,
            Change::PutNode(_)
                | Change::RemoveNode(_)
                | Change::DescribeNode(_)
                | Change::SwitchSite(_)
                | Change::PutGroup(_)
                | Change::RaiseLevel(_)
                | Change::ExtendTrail(_)
        );
        !is_repair && self.is_level_unserved()
    }
}

pub(super) fn raise_to_served() -> Change {
    Change::RaiseLevel(level::to_proto(level::SERVED).expect("it is above the first level"))
}
