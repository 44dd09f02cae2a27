//! Raises the cluster's log level, when an operator says so and every node knows it, and keeps versions
//! off a folder that could not read it any more.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use proto::log::v1::map_change::Change;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::{Cluster, Inner, MapFailure};
use crate::level::{self, Level};
use crate::types::{NodeId, ROOT_GROUP};

/// The cluster's log level beside what the nodes' versions know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Levels {
    /// What may stand in logs and snapshots now.
    pub reached: Level,
    /// The highest level that each node's version knows; `None`: the node does not answer.
    pub known: BTreeMap<NodeId, Option<Level>>,
}

/// Why the log level was not raised.
#[derive(Debug, thiserror::Error)]
pub enum RaiseFailure {
    #[error("{}", missing_text(*.wanted, .missing))]
    Missing {
        wanted: Level,
        /// The nodes in the way, and the highest level that each knows; `None`: it does not answer.
        missing: BTreeMap<NodeId, Option<Level>>,
    },
    #[error(transparent)]
    Map(#[from] MapFailure),
}

impl Levels {
    /// The highest level that any node knows.
    pub fn highest(&self) -> Level {
        let known = self.known.values().flatten().copied();
        known.max().unwrap_or_default().max(self.reached)
    }

    /// The nodes that keep the level from rising to the highest.
    pub fn missing(&self) -> BTreeMap<NodeId, Option<Level>> {
        let highest = self.highest();
        let known = self.known.iter().map(|(node, known)| (*node, *known));
        known
            .filter(|(_, known)| known.is_none_or(|known| known < highest))
            .collect()
    }
}

fn missing_text(wanted: Level, missing: &BTreeMap<NodeId, Option<Level>>) -> String {
    let nodes = missing.iter().map(|(node, known)| match known {
        None => format!("node {node} does not answer"),
        Some(known) => format!("node {node} knows log levels up to {known} only"),
    });
    let nodes: Vec<String> = nodes.collect();
    format!(
        "cannot raise the log level to {wanted}: {}",
        nodes.join(", ")
    )
}

impl Cluster {
    /// What the nodes told of themselves lately.
    pub fn levels(&self) -> Levels {
        self.inner.levels_told()
    }

    /// Asks every node what it knows, now.
    pub async fn ask_levels(&self) -> Levels {
        let inner = &self.inner;
        inner.components.enter(inner.ask_levels()).await
    }

    /// Raises the log level to the highest that the nodes know, if all of them know it. No older version
    /// of onsale can be started on their folders from then on.
    pub async fn raise_level(&self) -> Result<Level, RaiseFailure> {
        let levels = self.ask_levels().await;
        let (wanted, missing) = (levels.highest(), levels.missing());
        if !missing.is_empty() {
            return Err(RaiseFailure::Missing { wanted, missing });
        }
        if let Some(raise) = level::write(wanted)
            && wanted > levels.reached
        {
            let map = self.change_map(Change::RaiseLevel(raise)).await?;
            return Ok(map.log_level());
        }
        Ok(levels.reached)
    }
}

impl Inner {
    fn levels(&self, since: Instant) -> Levels {
        let heard = self.gossip.levels(since);
        let others = self.others().into_iter();
        let others = others.map(|node| (node, heard.get(&node).copied()));
        let here = (self.config.node_id, Some(level::HIGHEST));
        Levels {
            reached: self.published.map().log_level(),
            known: others.chain([here]).collect(),
        }
    }

    /// By their last words, if these are not old.
    fn levels_told(&self) -> Levels {
        let now = Instant::now();
        // A machine that has just booted has no moment that long ago.
        let since = now.checked_sub(self.gossip_period() * 3);
        self.levels(since.unwrap_or(now))
    }

    async fn ask_levels(&self) -> Levels {
        let begun = Instant::now();
        let others = self.others();
        join_all(others.iter().map(|node| self.ask(*node, None))).await;
        self.levels(begun)
    }

    /// A new cluster has nothing that an older version should go on reading: its level rises as soon as
    /// all founders know it. Returns whether this is settled; a founder that has not answered yet may
    /// still be starting.
    pub(super) async fn begin_at_highest_level(&self) -> bool {
        let levels = self.levels_told();
        let mut founders = self.config.founders.iter();
        let all_written = founders.all(|founder| levels.known.contains_key(&founder.id));
        if !all_written || levels.known.values().any(Option::is_none) {
            return false;
        }
        let shared = levels.known.values().flatten().min();
        let Some(raise) = shared.and_then(|shared| level::write(*shared)) else {
            return true;
        };
        self.write(Change::RaiseLevel(raise)).await
    }

    /// Leaves a snapshot of the root group in each folder that older versions refuse, once the level has
    /// risen: started by mistake, they say so at once instead of stopping somewhere in the log.
    pub(super) async fn level_loop(self: Arc<Self>) {
        let mut tick = interval(self.gossip_period());
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut fenced = level::FIRST;
        loop {
            tick.tick().await;
            let reached = self.published.map().log_level();
            if fenced >= reached || self.is_stopping() {
                continue;
            }
            match self.snapshots.level(ROOT_GROUP).await {
                Ok(written) if written >= Some(reached) => {
                    tracing::info!(
                        level = reached,
                        "older versions of onsale can no longer open this data directory"
                    );
                    fenced = reached;
                }
                Ok(_) => self.write_fence().await,
                Err(error) => {
                    tracing::warn!(%error, "cannot read the root group's snapshot")
                }
            }
        }
    }

    /// Looked at again with the next tick.
    async fn write_fence(&self) {
        let Some(root) = self.replicas.get(ROOT_GROUP) else {
            return;
        };
        if let Err(why) = root.take_snapshot().await {
            tracing::warn!(why, "cannot take a snapshot of the root group");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels(reached: Level, known: [Option<Level>; 3]) -> Levels {
        Levels {
            reached,
            known: (1..).zip(known).collect(),
        }
    }

    #[test]
    fn a_node_that_does_not_know_the_level_or_does_not_answer_is_named() {
        let levels = levels(1, [Some(2), Some(1), None]);
        assert_eq!(levels.highest(), 2);
        let failure = RaiseFailure::Missing {
            wanted: levels.highest(),
            missing: levels.missing(),
        };
        assert_eq!(
            failure.to_string(),
            "cannot raise the log level to 2: node 2 knows log levels up to 1 only, node 3 does not answer"
        );
    }

    #[test]
    fn nobody_is_missing_once_all_know_the_same() {
        assert!(levels(1, [Some(2); 3]).missing().is_empty());
        assert!(levels(2, [Some(2); 3]).missing().is_empty());
    }
}
