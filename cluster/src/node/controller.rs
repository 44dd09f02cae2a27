//! The placement controller: runs on the root group's leader, writes the first map, then takes the
//! planner's steps. Stateless but for what it watches: a new leader plans on from the same map.

use std::sync::Arc;

use proto::log::v1::PutGroup;
use proto::log::v1::map_change::Change;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::Inner;
use super::absence::Vigil;
use crate::map::change::Changed;
use crate::map::{NodeEntry, NodeState};
use crate::placement::{Step, plan};
use crate::types::{GroupId, NodeId};

/// A leadership on its way is waited for so many periods before it is tried again.
const MOVE_PERIODS: u32 = 8;

/// So many periods a new cluster waits with its first groups for founders that do not answer.
const FOUNDERS_PERIODS: u32 = 40;

#[derive(Default)]
struct Moving {
    what: Option<(GroupId, NodeId, Instant)>,
    beginning: Beginning,
    vigil: Vigil,
}

/// What this leader knows of the cluster's first steps.
#[derive(Clone, Copy, Default)]
enum Beginning {
    #[default]
    Unseen,
    /// The cluster had no groups at that moment, and its log level is to rise.
    Since(Instant),
    /// The cluster began long ago, or its level is settled.
    Past,
}

impl Inner {
    pub(super) async fn controller_loop(self: Arc<Self>) {
        let mut tick = interval(self.gossip_period());
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut moving = Moving::default();
        loop {
            tick.tick().await;
            let is_seized = self.fence.unfinished(&self.published.map()).is_some();
            if !self.leads_root() || self.is_stopping() || is_seized {
                moving = Moving::default();
                continue;
            }
            if self.begin(&mut moving.beginning).await {
                self.describe_nodes(&mut moving.vigil).await;
                self.take_steps(&mut moving).await;
            }
        }
    }

    /// Writes the founders into the map and raises the log level before there is a group, so that an event
    /// never meets a cluster that refuses what its nodes know. Returns whether groups may be placed.
    async fn begin(&self, beginning: &mut Beginning) -> bool {
        let map = self.published.map();
        let since = match *beginning {
            Beginning::Past => return true,
            Beginning::Unseen if !map.groups.is_empty() => {
                *beginning = Beginning::Past;
                return true;
            }
            Beginning::Unseen => Instant::now(),
            Beginning::Since(since) => since,
        };
        *beginning = Beginning::Since(since);
        let mut founders = self.config.founders.iter();
        let all_written = founders.all(|founder| map.nodes.contains_key(&founder.id));
        // Without them all the first placement would miss one.
        if map.groups.is_empty() && !all_written {
            self.write_founders().await;
            return false;
        }
        if self.begin_at_highest_level().await {
            *beginning = Beginning::Past;
            return true;
        }
        since.elapsed() > self.gossip_period() * FOUNDERS_PERIODS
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
            if !self.write(Change::PutNode(node.put())).await {
                return;
            }
        }
    }

    async fn take_steps(&self, moving: &mut Moving) {
        let map = self.published.map();
        let observed = self.observe();
        if let Some((group, to, since)) = moving.what {
            let arrived = observed
                .groups
                .get(&group)
                .is_some_and(|seen| seen.leader == to);
            if !arrived && since.elapsed() < self.gossip_period() * MOVE_PERIODS {
                return;
            }
            moving.what = None;
        }
        let steps = plan(
            &map,
            &observed,
            self.config.sale_groups,
            self.config.replicas,
        );
        for step in steps {
            tracing::info!(?step, "placement");
            match step {
                Step::Place {
                    group,
                    replicas,
                    expected_epoch,
                } => {
                    let put = PutGroup {
                        group_id: group,
                        replicas,
                        expected_epoch,
                    };
                    if !self.write(Change::PutGroup(put)).await {
                        return;
                    }
                }
                Step::MoveLeader { group, from, to } => {
                    moving.what = Some((group, to, Instant::now()));
                    if let Err(failure) = self.hand_over_at(from, group, to).await {
                        tracing::info!(group, %failure, "leadership transfer failed");
                    }
                }
            }
        }
    }

    pub(super) async fn write(&self, change: Change) -> bool {
        match self.changer.propose(change, None).await {
            Changed::Applied(_) => true,
            Changed::Rejected(rejection) => {
                tracing::warn!(%rejection, "a planned change was refused");
                false
            }
            // Planned again by whoever leads next.
            Changed::NotLeader { .. } | Changed::Unknown => false,
        }
    }
}
