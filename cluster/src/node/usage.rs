//! Shares with the peers how much of a common rate limit this node uses. The values travel with gossip, so they are
//! approximate.

use onsale_log::peer::v1::Usage;

use super::Cluster;
use crate::mutex::lock;

impl Cluster {
    /// Publishes this node's usage, and returns that of the peers that have responded recently.
    pub fn exchange_usage(&self, own: Vec<Usage>) -> Vec<Usage> {
        *lock(&self.inner.usage) = own;
        let alive = self.inner.alive();
        // An outlook is the status that a peer last reported through gossip.
        let outlooks = self.inner.gossip.outlooks().into_iter();
        let peers = outlooks.filter(|(node, _)| *node != self.node_id() && alive.contains(node));
        peers.flat_map(|(_, (_, outlook))| outlook.usage).collect()
    }
}
