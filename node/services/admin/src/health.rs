//! Answers health checks, and says when an outage affects what a caller reads.

use onsale_api::call::{Caller, Health};
use onsale_api::responses::ClockState;
use onsale_core::ids::SaleId;
use onsale_map::{NodeState, ROOT_GROUP};

use crate::LocalNode;

impl LocalNode {
    pub fn health(&self) -> Health {
        let cluster = &self.parts.cluster;
        Health {
            node_id: cluster.node_id(),
            is_ready: !*self.parts.leaving.borrow()
                && cluster.ready()
                && cluster.has_copied_uploads()
                && !self.awaits_clock()
                && !self.is_recovering_by_itself(),
            is_drained: self.is_drained(),
            exclusion: cluster.exclusion().map(|it| it.to_string()).or(cluster.sales_stop().map(|it| it.to_string())),
            stopped_groups: cluster.stopped_groups(),
            disputed_groups: cluster.disputed_groups(),
        }
    }

    /// Returns whether a group that is down has this event or, without one, any data of the caller.
    pub fn may_be_stale(&self, caller: &Caller, event_id: Option<SaleId>) -> bool {
        let down = self.parts.cluster.down_groups();
        if down.is_empty() {
            return false;
        }
        let map = self.map();
        let is_down = |actor: SaleId| map.actor(actor.0).is_some_and(|it| down.contains(&it.group));
        match (event_id, caller.organiser.as_deref()) {
            (Some(event_id), _) => is_down(event_id),
            (None, Some(organiser)) => {
                down.contains(&ROOT_GROUP)
                    || is_down(SaleId::of_organiser(organiser))
                    || self.visible_event_ids(caller).into_iter().any(is_down)
            }
            (None, None) => true,
        }
    }

    fn is_drained(&self) -> bool {
        let map = self.map();
        let own = map.nodes.get(&self.parts.cluster.node_id());
        own.is_some_and(|node| node.state == NodeState::Draining)
            && map.nodes.values().any(|node| node.state == NodeState::Active)
    }

    /// Returns whether a single server has yet to compare its clock with its log. Until then it refuses sessions.
    pub(crate) fn awaits_clock(&self) -> bool {
        self.clock_state() == ClockState::Starting && self.map().nodes.len() == 1
    }

    /// Returns whether a recovery is under way and needs nobody. One that waits for a person leaves the node ready, so
    /// that the console can be reached.
    pub fn is_recovering_by_itself(&self) -> bool {
        let map = self.map();
        map.is_recovering() && map.recovery.as_ref().is_some_and(|it| it.obstacle.is_empty())
    }
}
