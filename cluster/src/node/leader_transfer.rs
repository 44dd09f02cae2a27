//! Transfers leadership, but only to a node that is ready to lead. A failed transfer leaves the group leaderless until
//! the next election, so the successor is checked first. The peer protocol calls a transfer a *hand-over*.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_log::peer::v1 as pb;
use onsale_map::{GroupId, NodeId};
use tokio::time::{sleep, timeout};

use super::admin::AdminFailure;
use super::reachability::{Reachability, lacks_majority};
use super::{Node, Replica};
use crate::replica::{GroupStatus, PREPARE_TIMEOUT, ReplicaState, TransferRefused};

impl Node {
    pub(super) async fn is_reachable(&self, node: NodeId) -> bool {
        node == self.config.node_id || self.fetch_report(node).await.is_ok()
    }

    /// Checks that a node would lead a group if it were handed over now.
    pub(super) async fn check_successor(&self, node: NodeId, group: GroupId) -> Result<(), TransferRefused> {
        let is_ready = if node == self.config.node_id {
            self.replicas.electable().contains(&group)
        } else {
            let report = self.fetch_report(node).await?;
            // The successor cannot win the election if too many of the voters are peers that it cannot reach.
            let unreachable = report.outlook.unwrap_or_default().silent;
            let replica = self.replicas.get(group);
            let would_lose = replica.is_some_and(|it| lacks_majority(&unreachable, &it.status().voters));
            // `able` lists the groups that it is ready to lead.
            !would_lose && report.able.is_some_and(|it| it.groups.contains(&group))
        };
        is_ready.then_some(()).ok_or(TransferRefused::NotAble(node))
    }

    /// Fetches a peer's gossip report now, instead of relying on the last periodic one.
    async fn fetch_report(&self, node: NodeId) -> Result<pb::ListLedGroupsResponse, TransferRefused> {
        let link = self.link(node).ok_or(TransferRefused::NotAVoter(node))?;
        let mut client = link.client();
        let call = client.list_led_groups(pb::ListLedGroupsRequest::default());
        match timeout(self.config.election_min(), call).await {
            Ok(Ok(report)) => Ok(report.into_inner()),
            Ok(Err(_)) | Err(_) => Err(TransferRefused::Silent(node)),
        }
    }

    pub(super) async fn request_transfer(
        &self,
        leader: NodeId,
        group: GroupId,
        to: NodeId,
    ) -> Result<(), AdminFailure> {
        use pb::hand_over_response::Outcome;
        let refused = |error: TransferRefused| AdminFailure::Refused(error.to_string());
        self.check_successor(to, group).await.map_err(refused)?;
        if leader == self.config.node_id {
            let replica = self.replicas.get(group).ok_or(AdminFailure::UnknownGroup(group))?;
            return replica.transfer_to(to).await.map_err(|error| match error {
                TransferRefused::NotLeader { .. } => AdminFailure::NoLeader(group),
                error => refused(error),
            });
        }
        let link = self.link(leader).ok_or(AdminFailure::NoLeader(group))?;
        let mut client = link.client();
        let call = client.hand_over(pb::HandOverRequest { group_id: group, to });
        let response = match timeout(self.config.request_timeout() + PREPARE_TIMEOUT, call).await {
            Ok(Ok(response)) => response.into_inner(),
            Ok(Err(status)) => return Err(AdminFailure::Refused(status.message().into())),
            Err(_) => return Err(AdminFailure::NoLeader(group)),
        };
        match response.outcome {
            Some(Outcome::Begun(_)) => Ok(()),
            Some(Outcome::NotLeader(_)) | None => Err(AdminFailure::NoLeader(group)),
            Some(Outcome::Refused(reason)) => Err(AdminFailure::Refused(reason)),
        }
    }

    /// Transfers all leaderships away from this node, and gives up after the time that an election would take.
    ///
    /// It skips `Machine::prepare_transfer`, because the disk may be stuck, and one group would then use up the whole
    /// timeout. A graceful shutdown has already made its planned transfers.
    pub(super) async fn transfer_all(&self) {
        let transfers = async {
            let mut started = BTreeSet::new();
            loop {
                let remaining = self.transferable();
                if remaining.is_empty() {
                    return;
                }
                for (status, replica) in remaining {
                    if !started.contains(&status.group) && self.try_transfer(&*replica, &status).await {
                        started.insert(status.group);
                    }
                }
                sleep(self.config.heartbeat() / 4).await;
            }
        };
        timeout(self.config.election_max(), transfers).await.ok();
    }

    /// Transfers each group that is led here to a better connected voter, if there is one.
    pub(super) async fn transfer_to_better_peers(&self, reachability: &Reachability) {
        for (status, replica) in self.transferable() {
            let group = status.group;
            // Skip a group whose membership is changing, or that was already transferred: openraft reports this node as
            // the leader until its successor contacts it.
            if !status.settled || self.leader(group) != Some(self.config.node_id) {
                continue;
            }
            let mut successors = reachability.successors(group, &status.voters);
            // The order varies by group, to spread the leaders.
            let first = group as usize % successors.len().max(1);
            successors.rotate_left(first);
            for to in successors {
                if replica.transfer_at_once(to).await.is_ok() {
                    break;
                }
            }
        }
    }

    /// Returns the groups that this node leads and that have another voter.
    fn transferable(&self) -> Vec<(GroupStatus, Arc<dyn Replica>)> {
        let all = self.replicas.all().into_iter().map(|(_, replica)| (replica.status(), replica));
        let has_other_voter = |status: &GroupStatus| status.voters.iter().any(|voter| *voter != self.config.node_id);
        all.filter(|(status, _)| status.state == ReplicaState::Leader && has_other_voter(status)).collect()
    }

    /// Starts a transfer to the best candidate that is ready, and returns whether there was one.
    async fn try_transfer(&self, replica: &dyn Replica, status: &GroupStatus) -> bool {
        for to in self.candidates(status) {
            if self.check_successor(to, status.group).await.is_ok() && replica.transfer_at_once(to).await.is_ok() {
                return true;
            }
        }
        false
    }

    /// Returns the other live voters that have disk space, ordered by replication lag.
    fn candidates(&self, status: &GroupStatus) -> Vec<NodeId> {
        let (alive, full) = (self.alive(), self.gossip.peers_with_full_disk());
        let others = status
            .voters
            .iter()
            .copied()
            .filter(|voter| *voter != self.config.node_id && alive.contains(voter) && !full.contains(voter));
        let mut nodes: Vec<NodeId> = others.collect();
        nodes.sort_by_key(|voter| (status.lag.get(voter).copied().unwrap_or(u64::MAX), *voter));
        nodes
    }
}
