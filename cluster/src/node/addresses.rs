//! Changes a node's addresses in the cluster map, and warns a node whose configuration differs from the map.
//!
//! The map never follows a configuration by itself: behind a proxy or a DNS name the two differ on purpose.

use std::sync::Arc;

use onsale_log::peer::v1 as pb;
use onsale_log::v1::map_change::Change;
use onsale_map::{MapRejection, NodeEntry, NodeId};
use tokio::time::sleep;

use super::{AdminFailure, Cluster, MapFailure, Node};
use crate::data_dir::NO_INCARNATION;

/// The number of gossip periods between comparisons of the configuration with the map.
const CHECK_PERIODS: u32 = 2;

impl Cluster {
    /// Records a node's new addresses, after checking that it responds at `peer`. The other two default to its
    /// configuration.
    pub async fn set_addresses(
        &self,
        node: NodeId,
        peer: &str,
        partner: Option<&str>,
        http: Option<&str>,
    ) -> Result<(), AdminFailure> {
        let inner = &self.inner;
        let current = || self.map().nodes.get(&node).cloned().ok_or(MapFailure::Rejected(MapRejection::UnknownNode));
        // Reject an unknown node before contacting it. The entry is read again afterwards, in case it has changed.
        current()?;
        let verification = inner.verify_address(node, peer);
        let response = inner.components.enter(verification).await.map_err(AdminFailure::Refused)?;
        let entry = NodeEntry {
            peer_address: peer.into(),
            partner_address: partner.map_or(response.partner_address, Into::into),
            http_address: http.map_or(response.http_address, Into::into),
            ..current()?
        };
        self.change_map(Change::PutNode(entry.to_proto())).await?;
        Ok(())
    }
}

impl Node {
    /// Checks that a member answers at an address with the data directory that the cluster knows.
    async fn verify_address(&self, node: NodeId, address: &str) -> Result<pb::MeetResponse, String> {
        let peer = self.peers.handshake(address, &self.dir).await.map_err(|reason| {
            format!("no node answers at {address} ({reason}). Restart node {node} with its new addresses first")
        })?;
        if peer.node_id != node {
            return Err(format!("node {} answers at {address}, not node {node}", peer.node_id));
        }
        let listed = self.root().and_then(|root| root.member_incarnation(node));
        if listed.is_some_and(|incarnation| incarnation != NO_INCARNATION && incarnation != peer.incarnation) {
            return Err(format!(
                "node {node} runs on another data directory. Use `onsale ctl nodes replace {node} --at {address}`"
            ));
        }
        Ok(peer)
    }

    /// Warns, once for each version of this node's entry, if the map's addresses look outdated.
    pub(super) async fn address_loop(self: Arc<Self>) {
        let (own, node) = (&self.config.this, self.config.node_id);
        let mut checked = None;
        while !own.peer_address.is_empty() {
            sleep(self.gossip_period() * CHECK_PERIODS).await;
            let entry = self.map().nodes.get(&node).cloned();
            let Some(entry) = entry.filter(|entry| checked.as_ref() != Some(entry)) else {
                continue;
            };
            let is_stale = if entry.peer_address == own.peer_address {
                // A node that listens on all interfaces is known by one of them.
                let differs = |recorded: &str, ours: &str| {
                    recorded != ours && !ours.starts_with("0.0.0.0:") && !ours.starts_with("[::]:")
                };
                differs(&entry.partner_address, &own.partner_address) || differs(&entry.http_address, &own.http_address)
            } else {
                // A different peer address is fine as long as it still reaches this node.
                self.verify_address(node, &entry.peer_address).await.is_err()
            };
            if is_stale {
                tracing::warn!(
                    peer = entry.peer_address,
                    partner = entry.partner_address,
                    http = entry.http_address,
                    "this node's configured addresses differ from those that the cluster \
                     has recorded. If they have changed, run `onsale ctl nodes set-address \
                     {node} --peer-address {}`",
                    own.peer_address
                );
            }
            checked = Some(entry);
        }
    }
}
