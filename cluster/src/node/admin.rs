//! What operators ask of the cluster, from any node.

use std::sync::Arc;
use std::time::Duration;

use proto::cluster::v1 as pb;
use proto::log::v1::map_change::Change;
use proto::log::v1::{AuditRecord, MapChange, PutGroup, PutNode, RemoveNode};
use tokio::time::{Instant, sleep, timeout};

use super::{Cluster, Inner};
use crate::map::change::Changed;
use crate::map::{Map, MapRejection, NodeState, trail};
use crate::replica::registry::Led;
use crate::types::{GroupId, NodeId, ROOT_GROUP};

/// A change of the map that did not happen, or not certainly.
#[derive(Debug, thiserror::Error)]
pub enum MapFailure {
    #[error("{0}")]
    Rejected(MapRejection),
    #[error("the root group has no reachable leader: check that a majority of nodes is running")]
    NoLeader,
    #[error("the outcome is unknown: the change may still take effect")]
    Unknown,
}

/// An operator's wish that was not carried out.
#[derive(Debug, thiserror::Error)]
pub enum AdminFailure {
    #[error("this node has no replica of group {0}")]
    UnknownGroup(GroupId),
    #[error("group {0} has no reachable leader: check that a majority of its nodes is running")]
    NoLeader(GroupId),
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Map(#[from] MapFailure),
}

impl Cluster {
    /// Proposes a change and returns a map in which it is, as this node will see it from now on.
    pub async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure> {
        let inner = &self.inner;
        inner.components.enter(inner.change_map(change)).await
    }

    /// Stops leadership transfers to this node, which is about to shut down. A group that is transferred to a node as
    /// it exits has no leader until the next election.
    pub fn decline_leadership(&self) {
        self.inner.replicas.decline_leadership();
    }

    pub async fn transfer_leader(&self, group: GroupId, to: NodeId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        let transferring = async {
            let leader = inner.leader(group);
            let leader = leader.ok_or(AdminFailure::NoLeader(group))?;
            inner.hand_over_at(leader, group, to).await
        };
        inner.components.enter(transferring).await
    }

    /// Takes a snapshot of the local replica; the log before it is purged soon after.
    pub async fn snapshot(&self, group: GroupId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        let replica = inner.replicas.get(group);
        let replica = replica.ok_or(AdminFailure::UnknownGroup(group))?;
        let begun = inner.components.enter(replica.take_snapshot()).await;
        begun.map_err(AdminFailure::Refused)
    }

    /// Has the stopped replica here begin anew: its group's leader lets it go and brings it in
    /// again by snapshot. Of the root group a new node takes the place of this one.
    pub async fn rebuild(&self, group: GroupId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        if group == ROOT_GROUP {
            let why = "the root group's replica cannot be rebuilt: add a new node, then drain and \
                 remove this one";
            return Err(AdminFailure::Refused(why.into()));
        }
        if !inner.check.is_stopped(group) {
            let why = format!(
                "this node's replica of group {group} has not stopped, so it needs no rebuild"
            );
            return Err(AdminFailure::Refused(why));
        }
        let map = self.map();
        let placement = map.groups.get(&group);
        let placement = placement.ok_or(AdminFailure::UnknownGroup(group))?;
        // A new epoch: a replica that begins anew under the first one would write the group's
        // first membership again.
        let put = PutGroup {
            group_id: group,
            replicas: placement.replicas.clone(),
            expected_epoch: placement.epoch,
        };
        self.change_map(Change::PutGroup(put)).await?;
        inner.check.rebuild(group);
        Ok(())
    }

    /// Makes a node known: it receives the root group's log and carries nothing.
    pub async fn add_node(&self, node: PutNode) -> Result<(), AdminFailure> {
        let known = self.map().nodes.contains_key(&node.node_id);
        if known {
            return Ok(());
        }
        if self.map().seizure.bars(node.node_id) {
            let why = format!(
                "a takeover has expelled node {}: give the new node another id",
                node.node_id
            );
            return Err(AdminFailure::Refused(why));
        }
        let node = PutNode {
            state: proto::log::v1::NodeState::Learner as i32,
            ..node
        };
        self.change_map(Change::PutNode(node)).await?;
        Ok(())
    }

    /// Lets a node carry replicas and vote. It gets neither before it answers and has caught up.
    pub async fn promote(&self, node: NodeId) -> Result<(), AdminFailure> {
        if self.map().is_standby(node) {
            let why = format!(
                "node {node} is a standby. To move sales to its site, run `onsale ctl \
                 standby take-over`. To make only this node a voter, drain it first"
            );
            return Err(AdminFailure::Refused(why));
        }
        self.set_node_state(node, NodeState::Active).await
    }

    /// Has a node's replicas and leaderships moved to others, one after the other. It keeps each vote without which a
    /// group would tolerate fewer failures.
    pub async fn drain(&self, node: NodeId) -> Result<(), AdminFailure> {
        self.set_node_state(node, NodeState::Draining).await
    }

    /// Takes a node that carries nothing out of the cluster, once every group does without it: the
    /// node may be switched off when this has succeeded.
    pub async fn remove(&self, node: NodeId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        if self.map().is_standby(node) {
            let why = format!("node {node} is a standby: drain it first");
            return Err(AdminFailure::Refused(why));
        }
        inner.must_be_spare(&self.map(), node)?;
        inner.let_go_everywhere(node).await?;
        let remove = RemoveNode { node_id: node };
        self.change_map(Change::RemoveNode(remove)).await?;
        Ok(())
    }

    pub(super) async fn set_node_state(
        &self,
        node: NodeId,
        state: NodeState,
    ) -> Result<(), AdminFailure> {
        let map = self.map();
        let entry = map.nodes.get(&node);
        let entry = entry.ok_or(MapFailure::Rejected(MapRejection::UnknownNode))?;
        let mut entry = entry.clone();
        entry.state = state;
        self.change_map(Change::PutNode(entry.put())).await?;
        Ok(())
    }
}

impl Inner {
    /// How long an election may take and a bit: so long a leader is looked for.
    pub(super) fn patience(&self) -> Duration {
        self.config.election_max() * 4
    }

    /// Waits until the leader of every group has said, since now, that its committed members do not
    /// count on a node. The map moves a group's replicas at once, the group itself follows step by
    /// step: a node switched off in between would be missed from a majority.
    async fn let_go_everywhere(&self, node: NodeId) -> Result<(), AdminFailure> {
        let begun = Instant::now();
        loop {
            let map = self.published.map();
            if !map.nodes.contains_key(&node) {
                // The map says so.
                return Ok(());
            }
            if map.carries(node).next().is_some() {
                return Err(MapFailure::Rejected(MapRejection::NodeInUse).into());
            }
            let groups = map.groups.keys().copied().chain([ROOT_GROUP]);
            let Some(waits) = groups.into_iter().find(|group| {
                let led = self.led(*group, begun);
                !led.is_some_and(|led| led.does_without(node))
            }) else {
                return Ok(());
            };
            if begun.elapsed() > self.patience() {
                let why = format!("group {waits} may still depend on the node: try again later");
                return Err(AdminFailure::Refused(why));
            }
            sleep(self.config.heartbeat()).await;
        }
    }

    /// What a group's leader says of its members: this node now, or another since then.
    fn led(&self, group: GroupId, since: Instant) -> Option<Led> {
        let here = self.replicas.led().into_iter();
        let here = here.filter(|led| led.group == group);
        let there = self.gossip.led(group, Some(since)).map(|(_, led)| led);
        here.chain(there).max_by_key(|led| led.term)
    }

    pub(super) async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure> {
        let deadline = Instant::now() + self.patience();
        let mut told: Option<NodeId> = None;
        let record = trail::draft(&change, self.published.map().log_level());
        while Instant::now() < deadline {
            let leader = self.leader(ROOT_GROUP).or(told.take());
            let changed = match leader {
                Some(leader) if leader == self.config.node_id => {
                    self.changer.propose(change.clone(), record.clone()).await
                }
                Some(leader) => {
                    self.change_at(leader, change.clone(), record.clone())
                        .await?
                }
                None => Changed::NotLeader { leader: None },
            };
            match changed {
                Changed::Applied(map) => return Ok(map),
                Changed::Rejected(rejection) => return Err(MapFailure::Rejected(rejection)),
                Changed::Unknown => return Err(MapFailure::Unknown),
                Changed::NotLeader { leader } => told = leader,
            }
            sleep(self.config.heartbeat() / 2).await;
        }
        Err(MapFailure::NoLeader)
    }

    /// Has the root leader propose it, then waits until this node's map has it too.
    async fn change_at(
        &self,
        leader: NodeId,
        change: Change,
        record: Option<AuditRecord>,
    ) -> Result<Changed, MapFailure> {
        use pb::change_map_response::Outcome;
        let Some(link) = self.link(leader) else {
            return Ok(Changed::NotLeader { leader: None });
        };
        let request = pb::ChangeMapRequest {
            change: Some(MapChange {
                change: Some(change),
                record,
                ..MapChange::default()
            }),
        };
        let mut client = link.client();
        let asking = client.change_map(request);
        let response = match timeout(self.config.proposal_limit(), asking).await {
            Ok(Ok(response)) => response.into_inner(),
            // Sent, perhaps: whether it arrived nobody knows.
            Ok(Err(_)) | Err(_) => return Err(MapFailure::Unknown),
        };
        Ok(match response.outcome {
            Some(Outcome::Version(version)) => {
                let mut versions = self.published.version();
                let seen = versions.wait_for(|seen| *seen >= version);
                match timeout(self.patience(), seen).await {
                    Ok(Ok(_)) => Changed::Applied(self.published.map()),
                    // Done, but not to be seen here.
                    Ok(Err(_)) | Err(_) => Changed::Unknown,
                }
            }
            Some(Outcome::Rejection(rejection)) => {
                let rejection =
                    pb::MapRejection::try_from(rejection).unwrap_or(pb::MapRejection::Unspecified);
                Changed::Rejected(rejection.into())
            }
            Some(Outcome::NotLeader(to)) => Changed::NotLeader {
                leader: (to.leader != 0).then_some(to.leader),
            },
            Some(Outcome::Unknown(_)) | None => Changed::Unknown,
        })
    }
}
