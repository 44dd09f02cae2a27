//! Changes a node's addresses in the cluster map, and warns a node whose configuration differs from the map.
//!
//! The map never follows a configuration by itself: behind a proxy or a DNS name the two differ on purpose.

use std::sync::Arc;

use proto::cluster::v1 as pb;
use proto::log::v1::map_change::Change;
use tokio::time::sleep;

use super::{AdminFailure, Cluster, Inner, MapFailure};
use crate::map::{MapRejection, NodeEntry};
use crate::types::{NodeId, ROOT_GROUP};

/// Periods of the gossip between two comparisons of the configuration with the map.
const LOOK_PERIODS: u32 = 2;

impl Cluster {
    /// Records the addresses of a node that answers at `peer` with its data. The other two default to its configuration.
    pub async fn set_addresses(
        &self,
        node: NodeId,
        peer: &str,
        partner: Option<&str>,
        http: Option<&str>,
    ) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        let known = || {
            let entry = self.map().nodes.get(&node).cloned();
            entry.ok_or(MapFailure::Rejected(MapRejection::UnknownNode))
        };
        known()?;
        let met = inner.components.enter(inner.find(node, peer)).await;
        let met = met.map_err(AdminFailure::Refused)?;
        let entry = NodeEntry {
            peer_address: peer.into(),
            partner_address: partner.map_or(met.partner_address, Into::into),
            http_address: http.map_or(met.http_address, Into::into),
            ..known()?
        };
        self.change_map(Change::PutNode(entry.put())).await?;
        Ok(())
    }
}

impl Inner {
    /// Checks that a member answers at an address with the data directory that the cluster knows.
    async fn find(&self, node: NodeId, address: &str) -> Result<pb::MeetResponse, String> {
        let met = self.peers.meet(address, &self.folder).await.map_err(|why| {
            format!("no node answers at {address} ({why}). Restart node {node} with its new addresses first")
        })?;
        if met.node_id != node {
            return Err(format!(
                "node {} answers at {address}, not node {node}",
                met.node_id
            ));
        }
        let listed = self
            .replicas
            .get(ROOT_GROUP)
            .and_then(|root| root.listed(node));
        if listed.is_some_and(|life| life != 0 && life != met.life) {
            return Err(format!(
                "node {node} runs on another data directory. Use `onsale ctl nodes replace {node} --at {address}`"
            ));
        }
        Ok(met)
    }

    pub(super) async fn address_loop(self: Arc<Self>) {
        let (this, node) = (&self.config.this, self.config.node_id);
        let mut settled = None;
        while !this.peer_address.is_empty() {
            sleep(self.gossip_period() * LOOK_PERIODS).await;
            let entry = self.published.map().nodes.get(&node).cloned();
            let Some(entry) = entry.filter(|entry| settled.as_ref() != Some(entry)) else {
                continue;
            };
            let is_stale = if entry.peer_address == this.peer_address {
                // A node that listens on all interfaces is known by one of them.
                let differs = |known: &str, own: &str| {
                    known != own && !own.starts_with("0.0.0.0:") && !own.starts_with("[::]:")
                };
                differs(&entry.partner_address, &this.partner_address)
                    || differs(&entry.http_address, &this.http_address)
            } else {
                self.find(node, &entry.peer_address).await.is_err()
            };
            if is_stale {
                tracing::warn!(
                    peer = entry.peer_address,
                    partner = entry.partner_address,
                    http = entry.http_address,
                    "this node's configured addresses differ from those that the cluster \
                     has recorded. If they have changed, run `onsale ctl nodes set-address \
                     {node} --peer-address {}`",
                    this.peer_address
                );
            }
            settled = Some(entry);
        }
    }
}
