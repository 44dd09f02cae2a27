//! Readmits a node that has lost its data directory, under its new incarnation ID. The root leader first swaps the
//! incarnation in the root group. Each sale group's leader then sees the difference, removes the old member and adds
//! the new one. Every step is idempotent, so repeating the command after a crash resumes it.

use std::collections::BTreeMap;
use std::sync::MutexGuard;

use futures::future::join_all;
use onsale_log::peer::v1 as pb;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutGroup, PutNode};
use onsale_map::{GroupId, Map, NodeEntry, NodeId, ROOT_GROUP};
use tokio::time::{Instant, sleep, timeout};

use super::admin::AdminFailure;
use super::{Cluster, Node};
use crate::mutex::lock;

impl Cluster {
    /// Replaces a node's lost data directory with its current one.
    /// Returns once the root group lists the new directory; the sale groups follow automatically.
    pub async fn replace(&self, node: NodeId, new_address: Option<&str>) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        inner.components.enter(inner.replace(node, new_address)).await
    }
}

impl Node {
    async fn replace(&self, node: NodeId, new_address: Option<&str>) -> Result<(), AdminFailure> {
        let deadline = Instant::now() + self.leader_timeout();
        loop {
            let is_done = match self.leader(ROOT_GROUP) {
                Some(leader) if leader == self.config.node_id => {
                    return self.replace_as_leader(node, new_address).await.map_err(AdminFailure::Refused);
                }
                Some(leader) => self.forward_replace(leader, node, new_address).await?,
                None => false,
            };
            if is_done {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(AdminFailure::Refused(self.no_quorum_message().await));
            }
            sleep(self.config.heartbeat()).await;
        }
    }

    /// Forwards the request to the root leader. Returns `false` if it should be retried.
    async fn forward_replace(
        &self,
        leader: NodeId,
        node: NodeId,
        new_address: Option<&str>,
    ) -> Result<bool, AdminFailure> {
        use pb::replace_node_response::Outcome;
        let Some(link) = self.link(leader) else {
            return Ok(false);
        };
        let request = pb::ReplaceNodeRequest { node_id: node, peer_address: new_address.unwrap_or_default().into() };
        let mut client = link.client();
        // The leader first contacts all nodes, and then waits up to `leader_timeout` for its group.
        match timeout(self.leader_timeout() * 2, client.replace_node(request)).await {
            Ok(Ok(response)) => match response.into_inner().outcome {
                Some(Outcome::Begun(_)) => Ok(true),
                Some(Outcome::Refused(reason)) => Err(AdminFailure::Refused(reason)),
                Some(Outcome::NotLeader(_)) | None => Ok(false),
            },
            Ok(Err(_)) | Err(_) => Ok(false),
        }
    }

    async fn no_quorum_message(&self) -> String {
        let voters = self.root_voters();
        let reachable = join_all(voters.iter().map(|voter| self.is_reachable(*voter))).await;
        let missing: Vec<String> = voters
            .iter()
            .zip(&reachable)
            .filter(|(_, reachable)| !**reachable)
            .map(|(voter, _)| voter.to_string())
            .collect();
        format!(
            "the root group has no leader: {} of its {} voters are left (missing nodes: \
             {}). Nothing can be replaced until a majority is back",
            voters.len() - missing.len(),
            voters.len(),
            missing.join(", ")
        )
    }

    pub(crate) async fn replace_as_leader(&self, node: NodeId, new_address: Option<&str>) -> Result<(), String> {
        let map = self.map();
        let entry = map.nodes.get(&node).ok_or_else(|| format!("there is no node {node}"))?;
        let root = self.root().ok_or("the node is shutting down")?;
        let address = new_address.unwrap_or(&entry.peer_address);
        // Ask the process at that address for its identity. It must be the same node, with a new and empty directory.
        let peer = match self.peers.handshake(address, &self.dir).await {
            Ok(peer) => peer,
            Err(reason) => {
                return Err(format!(
                    "no node answers at {address} ({reason}). Start node {node} there with an \
                     empty data directory, or give its address with --at"
                ));
            }
        };
        if peer.node_id != node {
            return Err(format!("the address {address} belongs to node {}", peer.node_id));
        }
        if root.committed_incarnation(node) == Some(peer.incarnation) {
            return Err(format!(
                "nothing to replace: node {node} still has the data directory that the \
                 cluster knows. If only its address has changed, use `onsale ctl nodes \
                 set-address`"
            ));
        }
        if peer.is_member {
            return Err(format!(
                "the data directory of node {node} at {address} is not empty. If it is the \
                 original directory, the node rejoins automatically. Otherwise empty it and \
                 restart the node"
            ));
        }
        let lost = sole_replicas(&map, node);
        if !lost.is_empty() {
            let lost = lost.iter().map(GroupId::to_string).collect::<Vec<_>>();
            return Err(format!(
                "groups {} had their only replica on node {node}: restore them first",
                lost.join(", ")
            ));
        }
        self.prepare_map(&map, entry, &peer, new_address.is_some()).await?;
        // The membership loop (`members.rs`) picks up this request and swaps the member.
        self.replacing().insert(node, peer.incarnation);
        let until_listed = async {
            while root.committed_incarnation(node) != Some(peer.incarnation) {
                sleep(self.config.heartbeat() / 4).await;
            }
        };
        timeout(self.leader_timeout(), until_listed).await.map_err(|_| {
            format!(
                "the root group has not added node {node} yet: repeat the command to see its \
                 progress"
            )
        })
    }

    /// Updates the node's addresses, and advances its groups past epoch 1. In that epoch, the first replica initialises
    /// the group, which the new data directory must never do.
    async fn prepare_map(
        &self,
        map: &Map,
        entry: &NodeEntry,
        peer: &pb::MeetResponse,
        has_moved: bool,
    ) -> Result<(), String> {
        let new_groups =
            map.groups.iter().filter(|(_, placement)| placement.epoch == 1 && placement.replicas.contains(&entry.id));
        for (group, placement) in new_groups {
            let put =
                PutGroup { group_id: *group, replicas: placement.replicas.clone(), expected_epoch: placement.epoch };
            self.write_for_replacement(Change::PutGroup(put)).await?;
        }
        let reported_or = |reported: &String, current: &String| {
            if reported.is_empty() { current.clone() } else { reported.clone() }
        };
        let put = PutNode {
            peer_address: reported_or(&peer.peer_address, &entry.peer_address),
            partner_address: reported_or(&peer.partner_address, &entry.partner_address),
            http_address: reported_or(&peer.http_address, &entry.http_address),
            ..entry.to_proto()
        };
        if has_moved && put != entry.to_proto() {
            self.write_for_replacement(Change::PutNode(put)).await?;
        }
        Ok(())
    }

    async fn write_for_replacement(&self, change: Change) -> Result<(), String> {
        self.change_map(change).await.map(drop).map_err(|failure| format!("{failure}. Repeat the command"))
    }

    /// Locks the pending replacements: each node with the incarnation ID of its new data directory.
    pub(super) fn replacing(&self) -> MutexGuard<'_, BTreeMap<NodeId, u64>> {
        lock(&self.replacing)
    }
}

fn sole_replicas(map: &Map, node: NodeId) -> Vec<GroupId> {
    map.groups.iter().filter(|(_, placement)| placement.replicas == [node]).map(|(group, _)| *group).collect()
}
