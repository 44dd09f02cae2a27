//! Tells the peers how much of a shared rate limit this node uses. The figures travel with gossip, so they are
//! approximate.

use std::sync::PoisonError;

use proto::cluster::v1::Usage;

use super::Cluster;

impl Cluster {
    /// Publishes this node's usage, and returns that of the peers heard lately.
    pub fn exchange_usage(&self, own: Vec<Usage>) -> Vec<Usage> {
        *self
            .inner
            .usage
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = own;
        let alive = self.inner.alive();
        let outlooks = self.inner.gossip.outlooks().into_iter();
        let heard = outlooks.filter(|(node, _)| *node != self.node_id() && alive.contains(node));
        heard.flat_map(|(_, (_, outlook))| outlook.usage).collect()
    }
}
