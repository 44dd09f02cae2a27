//! Administrative operations on the cluster. Any node accepts them, and forwards them to the right leader.

use std::sync::Arc;
use std::time::Duration;

use onsale_log::peer::v1 as pb;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{AuditRecord, MapChange, PutGroup, PutNode, RemoveNode};
use onsale_map::{GroupId, Map, MapRejection, NodeId, NodeState, ROOT_GROUP};
use tokio::time::{Instant, sleep, timeout};

use super::{Cluster, Node};
use crate::author;
use crate::replica::registry::LeaderReport;
use crate::root::change::ChangeOutcome;

#[derive(Debug, thiserror::Error)]
pub enum MapFailure {
    #[error("{0}")]
    Rejected(MapRejection),
    #[error("the root group has no reachable leader: check that a majority of nodes is running")]
    NoLeader,
    #[error("data of an earlier release is being migrated: run `onsale ctl upgrade` to see the progress")]
    Migrating,
    #[error("the outcome is unknown: the change may still take effect")]
    Unknown,
}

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
    /// Proposes a change, waits until this node has applied it, and returns the resulting map.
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
            let leader = inner.leader(group).ok_or(AdminFailure::NoLeader(group))?;
            inner.request_transfer(leader, group, to).await
        };
        inner.components.enter(transferring).await
    }

    /// Takes a snapshot of the local replica; the log before it is purged soon after.
    pub async fn snapshot(&self, group: GroupId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        let replica = inner.replicas.get(group).ok_or(AdminFailure::UnknownGroup(group))?;
        inner.components.enter(replica.take_snapshot()).await.map_err(AdminFailure::Refused)
    }

    /// Rebuilds a stopped local replica: the group's leader removes it, and adds it again from a snapshot. The root
    /// replica cannot be rebuilt; the node must be replaced instead.
    pub async fn rebuild(&self, group: GroupId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        if group == ROOT_GROUP {
            let reason = "the root group's replica cannot be rebuilt: add a new node, then drain and \
                 remove this one";
            return Err(AdminFailure::Refused(reason.into()));
        }
        if !inner.digest_check.is_stopped(group) {
            let reason = format!("this node's replica of group {group} has not stopped, so it needs no rebuild");
            return Err(AdminFailure::Refused(reason));
        }
        let map = self.map();
        let placement = map.groups.get(&group).ok_or(AdminFailure::UnknownGroup(group))?;
        // Advance the epoch, because an empty replica in the first epoch would initialise the group again.
        let put = PutGroup { group_id: group, replicas: placement.replicas.clone(), expected_epoch: placement.epoch };
        self.change_map(Change::PutGroup(put)).await?;
        inner.digest_check.rebuild(group);
        Ok(())
    }

    /// Adds a node as a learner, which receives the root group's log but holds no sale group.
    pub async fn add_node(&self, node: PutNode) -> Result<(), AdminFailure> {
        if self.map().nodes.contains_key(&node.node_id) {
            return Ok(());
        }
        if self.map().fencing.bans_id(node.node_id) {
            let reason = format!("a takeover has expelled node {}: give the new node another id", node.node_id);
            return Err(AdminFailure::Refused(reason));
        }
        let node = PutNode { state: onsale_log::v1::NodeState::Learner as i32, ..node };
        self.change_map(Change::PutNode(node)).await?;
        Ok(())
    }

    /// Allows a node to hold replicas and vote, which it does once it responds and has caught up.
    pub async fn promote(&self, node: NodeId) -> Result<(), AdminFailure> {
        if self.map().is_standby(node) {
            let reason = format!(
                "node {node} is a standby. To move sales to its site, run `onsale ctl \
                 standby take-over`. To make only this node a voter, drain it first"
            );
            return Err(AdminFailure::Refused(reason));
        }
        self.set_node_state(node, NodeState::Active).await
    }

    /// Starts moving a node's replicas and leaderships to other nodes, one at a time. The node keeps any vote without
    /// which a group would tolerate fewer failures.
    pub async fn drain(&self, node: NodeId) -> Result<(), AdminFailure> {
        self.set_node_state(node, NodeState::Draining).await
    }

    /// Removes a drained node once no group depends on it. After this succeeds, the node may be switched off.
    pub async fn remove(&self, node: NodeId) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        if self.map().is_standby(node) {
            let reason = format!("node {node} is a standby: drain it first");
            return Err(AdminFailure::Refused(reason));
        }
        inner.check_removable(&self.map(), node)?;
        inner.wait_until_unused(node).await?;
        inner.wait_for_upload_copies(node).await?;
        self.change_map(Change::RemoveNode(RemoveNode { node_id: node })).await?;
        Ok(())
    }

    pub(super) async fn set_node_state(&self, node: NodeId, state: NodeState) -> Result<(), AdminFailure> {
        let map = self.map();
        let entry = map.nodes.get(&node).ok_or(MapFailure::Rejected(MapRejection::UnknownNode))?;
        let mut entry = entry.clone();
        entry.state = state;
        self.change_map(Change::PutNode(entry.to_proto())).await?;
        Ok(())
    }
}

impl Node {
    /// Returns how long to wait for a leader, which comfortably covers an election.
    pub(super) fn leader_timeout(&self) -> Duration {
        self.config.election_max() * 4
    }

    /// Waits until every group's leader has freshly reported that its committed membership does not depend on `node`.
    /// The map changes at once but the groups follow step by step, so switching the node off earlier could cost a
    /// majority.
    async fn wait_until_unused(&self, node: NodeId) -> Result<(), AdminFailure> {
        let started = Instant::now();
        loop {
            let map = self.map();
            if !map.nodes.contains_key(&node) {
                // The map will reject the removal with a clear error.
                return Ok(());
            }
            if map.groups_on(node).next().is_some() {
                return Err(MapFailure::Rejected(MapRejection::NodeInUse).into());
            }
            let mut groups = map.groups.keys().copied().chain([ROOT_GROUP]);
            let Some(pending) = groups.find(|group| {
                let report = self.leader_report(*group, started);
                !report.is_some_and(|report| report.is_independent_of(node))
            }) else {
                return Ok(());
            };
            if started.elapsed() > self.leader_timeout() {
                let reason = format!("group {pending} may still depend on the node: try again later");
                return Err(AdminFailure::Refused(reason));
            }
            sleep(self.config.heartbeat()).await;
        }
    }

    /// Returns the newest leader's report on a group, from this node or from gossip requested after `since`.
    fn leader_report(&self, group: GroupId, since: Instant) -> Option<LeaderReport> {
        let local = self.replicas.led_groups().into_iter().filter(|report| report.group == group);
        let remote = self.gossip.leader_report(group, Some(since)).map(|(_, report)| report);
        local.chain(remote).max_by_key(|report| report.term)
    }

    pub(super) async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure> {
        if self.awaits_migration(&change) {
            return Err(MapFailure::Migrating);
        }
        let deadline = Instant::now() + self.leader_timeout();
        let mut leader_hint: Option<NodeId> = None;
        let record = author::draft(&change, self.map().log_level());
        while Instant::now() < deadline {
            let leader = self.leader(ROOT_GROUP).or(leader_hint.take());
            let outcome = match leader {
                Some(leader) if leader == self.config.node_id => {
                    self.map_changer.propose(change.clone(), record.clone()).await
                }
                Some(leader) => self.forward(leader, change.clone(), record.clone()).await?,
                None => ChangeOutcome::NotLeader { leader: None },
            };
            match outcome {
                ChangeOutcome::Applied(map) => return Ok(map),
                ChangeOutcome::Rejected(rejection) => return Err(MapFailure::Rejected(rejection)),
                ChangeOutcome::Unknown => return Err(MapFailure::Unknown),
                ChangeOutcome::NotLeader { leader } => leader_hint = leader,
            }
            sleep(self.config.heartbeat() / 2).await;
        }
        Err(MapFailure::NoLeader)
    }

    /// Forwards a change to the root leader, then waits until this node has applied it too.
    async fn forward(
        &self,
        leader: NodeId,
        change: Change,
        record: Option<AuditRecord>,
    ) -> Result<ChangeOutcome, MapFailure> {
        use pb::change_map_response::Outcome;
        let Some(link) = self.link(leader) else {
            return Ok(ChangeOutcome::NotLeader { leader: None });
        };
        let request =
            pb::ChangeMapRequest { change: Some(MapChange { change: Some(change), record, ..MapChange::default() }) };
        let mut client = link.client();
        let call = client.change_map(request);
        let response = match timeout(self.config.proposal_timeout(), call).await {
            Ok(Ok(response)) => response.into_inner(),
            // The request may or may not have arrived.
            Ok(Err(_)) | Err(_) => return Err(MapFailure::Unknown),
        };
        Ok(match response.outcome {
            Some(Outcome::Version(version)) => {
                let mut versions = self.shared_map.version();
                let applied = versions.wait_for(|current| *current >= version);
                match timeout(self.leader_timeout(), applied).await {
                    Ok(Ok(_)) => ChangeOutcome::Applied(self.map()),
                    // The change was committed, but has not reached this node.
                    Ok(Err(_)) | Err(_) => ChangeOutcome::Unknown,
                }
            }
            Some(Outcome::Rejection(rejection)) => {
                let rejection = pb::MapRejection::try_from(rejection).unwrap_or(pb::MapRejection::Unspecified);
                ChangeOutcome::Rejected(rejection.into())
            }
            Some(Outcome::NotLeader(to)) => ChangeOutcome::NotLeader { leader: (to.leader != 0).then_some(to.leader) },
            Some(Outcome::Unknown(_)) | None => ChangeOutcome::Unknown,
        })
    }
}
