//! Continues from the surviving nodes after a group has lost its majority for good. It is a forced takeover by the
//! survivors, so it fences the lost nodes off in the same way.

use std::collections::BTreeSet;

use onsale_map::{AcceptedLoss, Map, NodeDescription, NodeId, ROOT_GROUP};

use super::{ForcedTakeover, report_only};
use crate::node::{AdminFailure, Cluster, Node};

impl Cluster {
    /// Makes the nodes that are not `lost` the members of every group, losing any entries that only lost nodes had.
    /// `Cluster::finish_takeover` completes the recovery. Returns `None` if the cluster already runs without those
    /// nodes.
    pub async fn recover(
        &self,
        lost: &BTreeSet<NodeId>,
        loss: &AcceptedLoss,
    ) -> Result<Option<ForcedTakeover>, AdminFailure> {
        let inner = &self.inner;
        let recovered = inner.components.enter(inner.recover(lost, loss));
        recovered.await.map_err(AdminFailure::Refused)
    }
}

impl Node {
    async fn recover(&self, lost: &BTreeSet<NodeId>, loss: &AcceptedLoss) -> Result<Option<ForcedTakeover>, String> {
        let lock = self.coordinator_lock.try_lock();
        let _guard = lock.map_err(|_| "this node is already coordinating a recovery")?;
        let map = self.map();
        if lost.contains(&self.config.node_id) || !map.nodes.contains_key(&self.config.node_id) {
            return Err("this node is not a survivor with data. Name one with --url".into());
        }
        let is_member = |node: &NodeId| map.nodes.contains_key(node);
        let is_unfinished = self.fence.pending_fencing(&map).is_some();
        if !is_unfinished && !lost.iter().any(is_member) && self.leader(ROOT_GROUP).is_some() {
            return Ok(None);
        }
        if let Some(node) = lost.iter().find(|node| !is_member(node)) {
            return Err(format!("there is no node {node}"));
        }
        if !is_unfinished && self.keeps_majorities(&map, lost) {
            let reason = "every group keeps a majority without those nodes. Use `nodes replace` or \
                       `nodes remove`, which lose nothing";
            return Err(reason.into());
        }
        if map.log_level() < NodeDescription::LEVEL {
            return Err("a recovery needs log level 2, which this cluster has not reached. Restore a backup".into());
        }
        let nodes: Vec<NodeId> = map.nodes.keys().copied().filter(|node| !lost.contains(node)).collect();
        let reports = self.run_on_all(&nodes, report_only).await;
        let reports = reports.map_err(|reason| format!("{reason}. Start that node, or add it to --lost"))?;
        // The survivors may be at any site, so the site name is empty.
        self.expel_others(&map, "", nodes, reports, loss).await.map(Some)
    }

    /// Returns whether every group has a majority without `lost`, both as placed in the map and in its actual voters.
    fn keeps_majorities(&self, map: &Map, lost: &BTreeSet<NodeId>) -> bool {
        let has_majority = |voters: &BTreeSet<NodeId>| voters.difference(lost).count() * 2 > voters.len();
        let is_led = |group| self.leader(group).is_some_and(|it| !lost.contains(&it));
        let placed = map.groups.values().map(|it| it.replicas.iter().copied().collect());
        let mut voters = placed.chain(self.replicas.all().into_iter().map(|(_, replica)| replica.status().voters));
        // An unfinished membership change may need the lost nodes, although its voters do not show that.
        let is_stuck = self.root().is_some_and(|root| !root.status().settled) && !is_led(ROOT_GROUP);
        !is_stuck && voters.all(|voters| has_majority(&voters))
    }
}
