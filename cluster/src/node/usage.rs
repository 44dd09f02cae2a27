//! Shares with the peers how much of a common rate limit this node uses. The values travel with gossip, so they are
//! approximate.

use onsale_log::peer::v1::Usage;

use super::Cluster;
use crate::mutex::lock;

impl Cluster {
    /// Publishes this node's usage, and returns that of the peers that have responded recently.
    pub fn exchange_usage(&self, own: Vec<Usage>) -> Vec<Usage> {
        *lock(&self.inner.usage) = own;
        self.inner.live_outlooks().flat_map(|(_, outlook)| outlook.usage).collect()
    }
}
