//! Raises the cluster's log level (see `onsale_map::level`) at an operator's request, once every node supports it. It then
//! marks the data directory, so that older versions refuse to open it.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use onsale_log::v1::map_change::Change;
use onsale_map::level::Level;
use onsale_map::{CollectMap as _, NodeId, ROOT_GROUP, level};
use tokio::time::Instant;

use super::migration::{self, MigrationObstacle};
use super::{Cluster, MapFailure, Node, ticker};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Levels {
    /// The cluster's current level.
    pub reached: Level,
    /// The highest level that each node supports, or `None` if it does not respond.
    pub known: BTreeMap<NodeId, Option<Level>>,
}

#[derive(Debug, thiserror::Error)]
pub enum RaiseFailure {
    #[error("{}", missing_text(*.wanted, .missing))]
    Missing {
        wanted: Level,
        /// The nodes that block the change, each with its highest level, or `None` if it does not respond.
        missing: BTreeMap<NodeId, Option<Level>>,
    },
    #[error("cannot start the migration: {}", migration::describe(.0))]
    Migration(BTreeMap<NodeId, MigrationObstacle>),
    #[error(transparent)]
    Map(#[from] MapFailure),
}

impl Levels {
    pub fn highest(&self) -> Level {
        self.known.values().flatten().copied().max().unwrap_or_default().max(self.reached)
    }

    /// Returns the nodes that prevent raising the level to [`Levels::highest`].
    pub fn blocking_nodes(&self) -> BTreeMap<NodeId, Option<Level>> {
        let highest = self.highest();
        let mut missing = self.known.clone();
        missing.retain(|_, level| level.is_none_or(|level| level < highest));
        missing
    }
}

fn missing_text(wanted: Level, missing: &BTreeMap<NodeId, Option<Level>>) -> String {
    let nodes = missing.iter().map(|(node, supported)| match supported {
        None => format!("node {node} does not answer"),
        Some(supported) => format!("node {node} knows log levels up to {supported} only"),
    });
    let nodes = Vec::from_iter(nodes).join(", ");
    format!("cannot raise the log level to {wanted}: {nodes}")
}

impl Cluster {
    /// Returns the levels according to recent gossip.
    pub fn levels(&self) -> Levels {
        self.inner.recent_levels()
    }

    /// Polls every node for its supported level now.
    pub async fn ask_levels(&self) -> Levels {
        let inner = &self.inner;
        inner.components.enter(inner.poll_levels()).await
    }

    /// Raises the log level to the highest that any node supports, provided that all do. Older versions can then no
    /// longer start on these data directories. Below `level::SERVED`, call [`Cluster::migrate_without`] instead.
    pub async fn raise_level(&self) -> Result<Level, RaiseFailure> {
        let levels = self.ask_levels().await;
        let (wanted, missing) = (levels.highest(), levels.blocking_nodes());
        if !missing.is_empty() {
            return Err(RaiseFailure::Missing { wanted, missing });
        }
        if let Some(raise) = level::to_proto(wanted)
            && wanted > levels.reached
        {
            let map = self.change_map(Change::RaiseLevel(raise)).await?;
            return Ok(map.log_level());
        }
        Ok(levels.reached)
    }
}

impl Node {
    fn levels(&self, since: Instant) -> Levels {
        let reported = self.gossip.max_log_levels(since);
        let others = self.other_nodes().into_iter().map(|node| (node, reported.get(&node).copied()));
        let local = (self.config.node_id, Some(level::HIGHEST));
        Levels { reached: self.map().log_level(), known: others.chain([local]).collect_map() }
    }

    pub(super) fn recent_reports_since(&self) -> Instant {
        let now = Instant::now();
        // `Instant` cannot go back that far on a machine that has just booted.
        now.checked_sub(self.gossip_period() * 3).unwrap_or(now)
    }

    fn recent_levels(&self) -> Levels {
        self.levels(self.recent_reports_since())
    }

    async fn poll_levels(&self) -> Levels {
        let started = Instant::now();
        let others = self.other_nodes();
        join_all(others.iter().map(|node| self.poll_peer(*node, None))).await;
        self.levels(started)
    }

    /// Raises a new cluster to the highest level that all founders support, since it has no older version to roll back
    /// to. Returns `false` while a founder has not responded, because it may still be starting.
    pub(super) async fn raise_initial_level(&self) -> bool {
        let levels = self.recent_levels();
        let all_in_map = self.config.founders.iter().all(|founder| levels.known.contains_key(&founder.id));
        if !all_in_map || levels.known.values().any(Option::is_none) {
            return false;
        }
        let shared = levels.known.values().flatten().min();
        let Some(raise) = shared.and_then(|shared| level::to_proto(*shared)) else {
            return true;
        };
        self.propose_change(Change::RaiseLevel(raise)).await
    }

    /// After the level has risen, writes a root snapshot in the new format. An older version that is started by mistake
    /// then fails immediately, instead of somewhere in the log.
    pub(super) async fn level_loop(self: Arc<Self>) {
        let mut tick = ticker(self.gossip_period());
        let mut snapshot_level = level::FIRST;
        loop {
            tick.tick().await;
            let current = self.map().log_level();
            if snapshot_level >= current || self.is_stopping() {
                continue;
            }
            match self.snapshots.level(ROOT_GROUP).await {
                Ok(written) if written >= Some(current) => {
                    tracing::info!(level = current, "older versions of onsale can no longer open this data directory");
                    snapshot_level = current;
                }
                Ok(_) => self.snapshot_root().await,
                Err(error) => {
                    tracing::warn!(%error, "cannot read the root group's snapshot")
                }
            }
        }
    }

    /// If this fails, the next tick tries again.
    async fn snapshot_root(&self) {
        let Some(root) = self.root() else {
            return;
        };
        if let Err(reason) = root.take_snapshot().await {
            tracing::warn!(why = reason, "cannot take a snapshot of the root group");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels(reached: Level, supported: [Option<Level>; 3]) -> Levels {
        Levels { reached, known: (1..).zip(supported).collect() }
    }

    #[test]
    fn error_names_outdated_and_unreachable_nodes() {
        let levels = levels(1, [Some(2), Some(1), None]);
        assert_eq!(levels.highest(), 2);
        let failure = RaiseFailure::Missing { wanted: levels.highest(), missing: levels.blocking_nodes() };
        assert_eq!(
            failure.to_string(),
            "cannot raise the log level to 2: node 2 knows log levels up to 1 only, node 3 does not answer"
        );
    }

    #[test]
    fn no_node_blocks_a_level_that_all_support() {
        assert!(levels(1, [Some(2); 3]).blocking_nodes().is_empty());
        assert!(levels(2, [Some(2); 3]).blocking_nodes().is_empty());
    }
}
