//! The placement controller, which runs on the root group's leader. It writes the initial map, and then executes the
//! planner's steps. It persists nothing, so a new leader continues from the map alone.
//!
//! The *founders* are a new cluster's configured nodes

use std::sync::Arc;

use onsale_log::v1::PutGroup;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, NodeEntry, NodeId, NodeState, level};
use tokio::time::Instant;

use super::absence::AbsenceTracker;
use super::migration::raise_to_served;
use super::{Node, ticker};
use crate::placement::{Step, plan};
use crate::root::change::ChangeOutcome;

/// The number of gossip periods to wait for a leadership transfer before planning again.
const TRANSFER_PERIODS: u32 = 8;

/// The number of gossip periods for which a new cluster delays its first groups if a founder does not respond.
const FOUNDERS_PERIODS: u32 = 40;

#[derive(Default)]
struct Controller {
    transfer: Option<Transfer>,
    /// When this leader found that the cluster is new.
    setup_since: Option<Instant>,
    absence: AbsenceTracker,
}

#[derive(Clone, Copy)]
struct Transfer {
    group: GroupId,
    to: NodeId,
    since: Instant,
}

impl Node {
    pub(super) async fn controller_loop(self: Arc<Self>) {
        let mut tick = ticker(self.gossip_period());
        let mut state = Controller::default();
        loop {
            tick.tick().await;
            let in_takeover = self.fence.pending_fencing(&self.map()).is_some();
            if !self.leads_root() || self.is_stopping() || in_takeover {
                state = Controller::default();
                continue;
            }
            if self.set_up(&mut state.setup_since).await {
                self.migrate_when_prepared().await;
                self.describe_nodes(&mut state.absence).await;
                self.take_steps(&mut state).await;
            }
        }
    }

    /// Writes the founders into the map and raises the log level before any group exists, so that the first event can
    /// use every feature that the nodes support. Returns whether groups may be placed.
    async fn set_up(&self, since: &mut Option<Instant>) -> bool {
        let map = self.map();
        if !map.groups.is_empty() || map.log_level() >= level::SERVED {
            return true;
        }
        let since = *since.get_or_insert_with(Instant::now);
        let mut founders = self.config.founders.iter();
        // The first placement must see all founders.
        if !founders.all(|founder| map.nodes.contains_key(&founder.id)) {
            self.write_founders().await;
            return false;
        }
        if self.raise_initial_level().await {
            return true;
        }
        // Stop waiting for an unresponsive founder after a while. Every version that can found a cluster with this one
        // knows the lowest served level.
        since.elapsed() > self.gossip_period() * FOUNDERS_PERIODS && self.propose_change(raise_to_served()).await
    }

    async fn write_founders(&self) {
        for founder in &self.config.founders {
            let node = NodeEntry {
                id: founder.id,
                peer_address: founder.peer_address.clone(),
                partner_address: founder.partner_address.clone(),
                http_address: founder.http_address.clone(),
                state: NodeState::Active,
            };
            if !self.propose_change(Change::PutNode(node.to_proto())).await {
                return;
            }
        }
    }

    async fn take_steps(&self, state: &mut Controller) {
        let map = self.map();
        let observed = self.observe();
        // Plan nothing new until the last leadership transfer has finished or timed out.
        if let Some(Transfer { group, to, since }) = state.transfer {
            let leader = observed.groups.get(&group).map(|it| it.leader);
            if leader != Some(to) && since.elapsed() < self.gossip_period() * TRANSFER_PERIODS {
                return;
            }
            state.transfer = None;
        }
        let config = &self.config;
        let steps = plan(&map, &observed, config.sale_groups, map.replicas_or(config.replicas));
        for step in steps {
            tracing::info!(?step, "placement");
            match step {
                Step::Place { group, replicas, expected_epoch } => {
                    let put = PutGroup { group_id: group, replicas, expected_epoch };
                    if !self.propose_change(Change::PutGroup(put)).await {
                        return;
                    }
                }
                Step::MoveLeader { group, from, to } => {
                    let since = Instant::now();
                    state.transfer = Some(Transfer { group, to, since });
                    if let Err(failure) = self.request_transfer(from, group, to).await {
                        tracing::info!(group, %failure, "leadership transfer failed");
                    }
                }
            }
        }
    }

    /// Proposes a change locally, and returns whether it was applied.
    pub(super) async fn propose_change(&self, change: Change) -> bool {
        match self.map_changer.propose(change, None).await {
            ChangeOutcome::Applied(_) => true,
            ChangeOutcome::Rejected(rejection) => {
                tracing::warn!(%rejection, "a planned change was refused");
                false
            }
            // The next leader will plan it again.
            ChangeOutcome::NotLeader { .. } | ChangeOutcome::Unknown => false,
        }
    }
}
