//! Stops the lost site from renewing its lease during a forced takeover, by writing a fence into the witness (the
//! backup store). The takeover's `Fence` step stops the renewals that the standbys grant.

use onsale_log::peer::v1 as pb;
use onsale_map::{Fencing, Map, NodeState, level};
use tokio::time::timeout;

use crate::node::Node;
use crate::node::lease::renewal_quorum;
use crate::witness::Succession;

impl Node {
    /// Fails if the lost site could keep selling, unless the operator has confirmed that it is switched off.
    pub(super) async fn end_renewals(
        &self,
        map: &Map,
        survivors: &[pb::Member],
        fencing: &Fencing,
        is_primary_off: bool,
    ) -> Result<(), String> {
        if self.lease.is_replaced() {
            return Err("another cluster has already replaced this one. Use that cluster".into());
        }
        let excluded = map.standbys().filter(|node| survivors.iter().all(|it| it.node_id != *node));
        let result = if !is_primary_off && excluded.count() >= renewal_quorum(map.standbys().count()) {
            Err("the excluded standbys could still renew its lease".into())
        } else if !is_primary_off && map.log_level() < level::FENCES {
            Err("the upgrade is not finished, and release 0.4 sells without a lease".into())
        } else {
            let successors = survivors.iter().map(|it| (it.node_id, it.incarnation)).collect();
            self.add_fence(map, Succession { successors, replaced: fencing.expelled_dirs() }).await
        };
        match result {
            Err(why) if is_primary_off => {
                tracing::warn!(why, "the lost nodes are not fenced off in the backup store: keep them switched off");
                Ok(())
            }
            result => result.map_err(|why| {
                format!(
                    "the primary site may still be selling, and cannot be stopped from here: {why}. Switch it off, \
                     and repeat the command with --primary-is-off"
                )
            }),
        }
    }

    async fn add_fence(&self, map: &Map, succession: Succession) -> Result<(), String> {
        // A copy for testing replaces nothing.
        let witness = self.lease.witness().filter(|_| !map.is_copy()).ok_or("this node has no backup store")?;
        let active = map.nodes.values().filter(|node| node.state == NodeState::Active);
        let adding = witness.add_fence(succession, active.map(|node| node.id).collect());
        let is_added =
            timeout(self.config.lease(), adding).await.map_err(|_| "the backup store does not respond")??;
        if is_added { Ok(()) } else { Err("the primary site does not back up to this node's store".into()) }
    }
}
