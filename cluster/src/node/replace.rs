//! Has a node whose folder was lost taken back with the folder it has now. The root group's leader lets
//! go of the lost folder first; the members loops of all groups then see that another one is listed, let
//! go of the old one too, and bring the new one in. Every step may be repeated: typed again after any
//! crash, the command goes on where it stood.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};

use futures::future::join_all;
use proto::cluster::v1 as pb;
use proto::log::v1::map_change::Change;
use proto::log::v1::{PutGroup, PutNode};
use tokio::time::{Instant, sleep, timeout};

use super::admin::AdminFailure;
use super::{Cluster, Inner};
use crate::map::{Map, NodeEntry};
use crate::network::peers::NotMet;
use crate::types::{GroupId, NodeId, ROOT_GROUP};

impl Cluster {
    /// Has the cluster count on the folder that a node has now, in place of one that was lost. `at`:
    /// where it answers its peers, if not where the cluster knows it. Returns when the root group
    /// counts on it; the sale groups follow by themselves.
    pub async fn replace(&self, node: NodeId, at: Option<&str>) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        inner.components.enter(inner.replace(node, at)).await
    }
}

impl Inner {
    async fn replace(&self, node: NodeId, at: Option<&str>) -> Result<(), AdminFailure> {
        let deadline = Instant::now() + self.patience();
        loop {
            let asked = match self.leader(ROOT_GROUP) {
                Some(leader) if leader == self.config.node_id => {
                    let replaced = self.replace_here(node, at).await;
                    return replaced.map_err(AdminFailure::Refused);
                }
                Some(leader) => self.replace_at(leader, node, at).await?,
                None => false,
            };
            if asked {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(AdminFailure::Refused(self.without_majority().await));
            }
            sleep(self.config.heartbeat()).await;
        }
    }

    /// Whether the root group's leader did it; an error is its refusal.
    async fn replace_at(
        &self,
        leader: NodeId,
        node: NodeId,
        at: Option<&str>,
    ) -> Result<bool, AdminFailure> {
        use pb::replace_node_response::Outcome;
        let Some(link) = self.link(leader) else {
            return Ok(false);
        };
        let request = pb::ReplaceNodeRequest {
            node_id: node,
            peer_address: at.unwrap_or_default().into(),
        };
        let mut client = link.client();
        // The leader waits for its group, as long as `patience` says, and asks all nodes before.
        match timeout(self.patience() * 2, client.replace_node(request)).await {
            Ok(Ok(response)) => match response.into_inner().outcome {
                Some(Outcome::Begun(_)) => Ok(true),
                Some(Outcome::Refused(why)) => Err(AdminFailure::Refused(why)),
                Some(Outcome::NotLeader(_)) | None => Ok(false),
            },
            Ok(Err(status)) if status.code() == tonic::Code::Unimplemented => {
                let why =
                    format!("the leader, node {leader}, runs an older version: upgrade it first");
                Err(AdminFailure::Refused(why))
            }
            Ok(Err(_)) | Err(_) => Ok(false),
        }
    }

    /// Says who of the root group's voters is missing.
    async fn without_majority(&self) -> String {
        let voters = self
            .replicas
            .get(ROOT_GROUP)
            .map(|root| root.status().voters);
        let voters = voters.unwrap_or_default();
        let answers = join_all(voters.iter().map(|voter| self.answers(*voter))).await;
        let missing: Vec<String> = voters
            .iter()
            .zip(&answers)
            .filter(|(_, answers)| !**answers)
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

    /// The leader's part.
    pub(crate) async fn replace_here(&self, node: NodeId, at: Option<&str>) -> Result<(), String> {
        let map = self.published.map();
        let entry = map.nodes.get(&node);
        let entry = entry.ok_or_else(|| format!("there is no node {node}"))?;
        let root = self
            .replicas
            .get(ROOT_GROUP)
            .ok_or("the node is shutting down")?;
        let address = at.unwrap_or(&entry.peer_address);
        let met = match self.peers.meet(address, &self.folder).await {
            Ok(met) => met,
            Err(NotMet::Nobody(why)) => {
                return Err(format!(
                    "no node answers at {address} ({why}). Start node {node} there with an \
                     empty data directory, or give its address with --at"
                ));
            }
            Err(older) => return Err(format!("node {node}: {older}")),
        };
        if met.node_id != node {
            return Err(format!(
                "the address {address} belongs to node {}",
                met.node_id
            ));
        }
        if root.surely_listed(node) == Some(met.life) {
            return Err(format!(
                "nothing to replace: node {node} still has the data directory that the \
                 cluster knows. If only its address has changed, use `onsale ctl nodes \
                 set-address`"
            ));
        }
        if met.is_member {
            return Err(format!(
                "the data directory of node {node} at {address} is not empty. If it is the \
                 original directory, the node rejoins automatically. Otherwise empty it and \
                 restart the node"
            ));
        }
        self.all_can_replace(&map, node).await?;
        let lost = only_there(&map, node);
        if !lost.is_empty() {
            let lost = lost.iter().map(GroupId::to_string).collect::<Vec<_>>();
            return Err(format!(
                "groups {} had their only replica on node {node}: restore them first",
                lost.join(", ")
            ));
        }
        self.prepare_map(&map, entry, &met, at.is_some()).await?;
        self.replacing().insert(node, met.life);
        let counted_on = async {
            while root.surely_listed(node) != Some(met.life) {
                sleep(self.config.heartbeat() / 4).await;
            }
        };
        let settled = timeout(self.patience(), counted_on).await;
        settled.map_err(|_| {
            format!(
                "the root group has not added node {node} yet: repeat the command to see its \
                 progress"
            )
        })
    }

    /// A node of an older version would write memberships without saying which folder they mean.
    async fn all_can_replace(&self, map: &Map, node: NodeId) -> Result<(), String> {
        let others = map.nodes.values();
        let others = others.filter(|other| other.id != node && other.id != self.config.node_id);
        let met = join_all(others.map(|other| async {
            (
                other.id,
                self.peers.meet(&other.peer_address, &self.folder).await,
            )
        }));
        for (other, met) in met.await {
            if let Err(NotMet::Older) = met {
                return Err(format!(
                    "node {other} runs an older version: upgrade it first"
                ));
            }
        }
        Ok(())
    }

    /// Has the map say where the node is, and takes groups out of their first epoch: in it the first
    /// replica founds the group, which the new folder must never do.
    async fn prepare_map(
        &self,
        map: &Map,
        entry: &NodeEntry,
        met: &pb::MeetResponse,
        moved: bool,
    ) -> Result<(), String> {
        let first = map.groups.iter().filter(|(_, placement)| {
            placement.epoch == 1 && placement.replicas.contains(&entry.id)
        });
        for (group, placement) in first {
            let put = PutGroup {
                group_id: *group,
                replicas: placement.replicas.clone(),
                expected_epoch: placement.epoch,
            };
            self.write_for_replacement(Change::PutGroup(put)).await?;
        }
        let or = |said: &String, known: &String| match said.is_empty() {
            true => known.clone(),
            false => said.clone(),
        };
        let put = PutNode {
            peer_address: or(&met.peer_address, &entry.peer_address),
            partner_address: or(&met.partner_address, &entry.partner_address),
            http_address: or(&met.http_address, &entry.http_address),
            ..entry.put()
        };
        if moved && put != entry.put() {
            self.write_for_replacement(Change::PutNode(put)).await?;
        }
        Ok(())
    }

    async fn write_for_replacement(&self, change: Change) -> Result<(), String> {
        let written = self.change_map(change).await;
        written
            .map(drop)
            .map_err(|failure| format!("{failure}. Repeat the command"))
    }

    pub(super) fn replacing(&self) -> MutexGuard<'_, BTreeMap<NodeId, u64>> {
        self.replacing
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sale groups that nobody but a node carries.
fn only_there(map: &Map, node: NodeId) -> Vec<GroupId> {
    let groups = map.groups.iter();
    groups
        .filter(|(_, placement)| placement.replicas == [node])
        .map(|(group, _)| *group)
        .collect()
}
