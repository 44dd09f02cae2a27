//! Leaderships go over to nodes that would lead at once. A leader that hands over to one that would not
//! leads no more, and nobody does until the others elect: so the heir is asked before.

use std::collections::BTreeSet;
use std::sync::Arc;

use proto::cluster::v1 as pb;
use tokio::time::{sleep, timeout};

use super::admin::AdminFailure;
use super::reachability::{Reachability, lacks_majority};
use super::{Inner, Replica};
use crate::replica::{GroupStatus, HandOverRefused, ReplicaState};
use crate::types::{GroupId, NodeId};

impl Inner {
    /// Returns whether a peer answers now.
    pub(super) async fn answers(&self, node: NodeId) -> bool {
        node == self.config.node_id || self.ask_what_it_leads(node).await.is_ok()
    }

    /// Checks that a node would lead a group if it were handed over now.
    pub(super) async fn check_heir(
        &self,
        node: NodeId,
        group: GroupId,
    ) -> Result<(), HandOverRefused> {
        let is_able = if node == self.config.node_id {
            self.replicas.able().contains(&group)
        } else {
            let told = self.ask_what_it_leads(node).await?;
            let silent = told.outlook.unwrap_or_default().silent;
            let replica = self.replicas.get(group);
            let would_lose = replica.is_some_and(|it| lacks_majority(&silent, &it.status().voters));
            // An older version does not say, and stands for election as soon as it runs.
            !would_lose && told.able.is_none_or(|able| able.groups.contains(&group))
        };
        if is_able {
            Ok(())
        } else {
            Err(HandOverRefused::NotAble(node))
        }
    }

    async fn ask_what_it_leads(
        &self,
        node: NodeId,
    ) -> Result<pb::ListLedGroupsResponse, HandOverRefused> {
        let link = self.link(node).ok_or(HandOverRefused::NotAVoter(node))?;
        let mut client = link.client();
        let asking = client.list_led_groups(pb::ListLedGroupsRequest::default());
        match timeout(self.config.election_min(), asking).await {
            Ok(Ok(told)) => Ok(told.into_inner()),
            Ok(Err(_)) | Err(_) => Err(HandOverRefused::Silent(node)),
        }
    }

    /// Asks `leader` to hand a group over.
    pub(super) async fn hand_over_at(
        &self,
        leader: NodeId,
        group: GroupId,
        to: NodeId,
    ) -> Result<(), AdminFailure> {
        use pb::hand_over_response::Outcome;
        let refused = |refused: HandOverRefused| AdminFailure::Refused(refused.to_string());
        self.check_heir(to, group).await.map_err(refused)?;
        if leader == self.config.node_id {
            let replica = self.replicas.get(group);
            let replica = replica.ok_or(AdminFailure::UnknownGroup(group))?;
            return replica
                .hand_over(to)
                .await
                .map_err(|failure| match failure {
                    HandOverRefused::NotLeader { .. } => AdminFailure::NoLeader(group),
                    failure => refused(failure),
                });
        }
        let link = self.link(leader).ok_or(AdminFailure::NoLeader(group))?;
        let mut client = link.client();
        let asking = client.hand_over(pb::HandOverRequest {
            group_id: group,
            to,
        });
        let response = match timeout(self.config.request_limit(), asking).await {
            Ok(Ok(response)) => response.into_inner(),
            Ok(Err(status)) => return Err(AdminFailure::Refused(status.message().into())),
            Err(_) => return Err(AdminFailure::NoLeader(group)),
        };
        match response.outcome {
            Some(Outcome::Begun(_)) => Ok(()),
            Some(Outcome::NotLeader(_)) | None => Err(AdminFailure::NoLeader(group)),
            Some(Outcome::Refused(why)) => Err(AdminFailure::Refused(why)),
        }
    }

    /// Hands over everything led here, as far as others would lead it within the time that an election
    /// would take.
    pub(super) async fn hand_all_over(&self) {
        let handing_over = async {
            let mut begun = BTreeSet::new();
            loop {
                let led = self.led_with_others();
                if led.is_empty() {
                    return;
                }
                for (replica, status) in led {
                    if !begun.contains(&status.group) && self.hand_to_heir(&*replica, &status).await
                    {
                        begun.insert(status.group);
                    }
                }
                sleep(self.config.heartbeat() / 4).await;
            }
        };
        timeout(self.config.election_max(), handing_over).await.ok();
    }

    /// Transfers each group that is led here to a better connected voter, if there is one.
    pub(super) async fn hand_to_better_peers(&self, reachability: &Reachability) {
        for (replica, status) in self.led_with_others() {
            let group = status.group;
            // Openraft calls this node the leader until its successor reaches it.
            if !status.settled || self.leader(group) != Some(self.config.node_id) {
                continue;
            }
            let mut successors = reachability.successors(group, &status.voters);
            // The order varies by group, to spread the leaders.
            let first = group as usize % successors.len().max(1);
            successors.rotate_left(first);
            for to in successors {
                if replica.hand_over(to).await.is_ok() {
                    break;
                }
            }
        }
    }

    /// The groups that this node leads and others could.
    fn led_with_others(&self) -> Vec<(Arc<dyn Replica>, GroupStatus)> {
        let all = self.replicas.all().into_iter();
        all.map(|(_, replica)| (replica.status(), replica))
            .filter(|(status, _)| {
                let mut voters = status.voters.iter();
                let others = voters.any(|voter| *voter != self.config.node_id);
                status.state == ReplicaState::Leader && others
            })
            .map(|(status, replica)| (replica, status))
            .collect()
    }

    /// Returns whether somebody was found who takes a group over.
    async fn hand_to_heir(&self, replica: &dyn Replica, status: &GroupStatus) -> bool {
        for heir in self.heirs(status) {
            if self.check_heir(heir, status.group).await.is_ok()
                && replica.hand_over(heir).await.is_ok()
            {
                return true;
            }
        }
        false
    }

    /// The voters that answered lately and have room, the one that is least behind first.
    fn heirs(&self, status: &GroupStatus) -> Vec<NodeId> {
        let (alive, full) = (self.alive(), self.gossip.full());
        let others = status.voters.iter().copied().filter(|voter| {
            *voter != self.config.node_id && alive.contains(voter) && !full.contains(voter)
        });
        let mut heirs: Vec<NodeId> = others.collect();
        heirs.sort_by_key(|voter| (status.lag.get(voter).copied().unwrap_or(u64::MAX), *voter));
        heirs
    }
}
