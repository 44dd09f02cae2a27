//! Stops the old nodes that a forced takeover or a restore has expelled. A node learns of its expulsion at startup,
//! when the new cluster rejects one of its calls, or from the new root leader, which keeps notifying it.
//!
//! The *fence* is this node's durable list of expelled data directories, and `Map::fencing` is the replicated one.

use std::sync::Arc;

use futures::future::join_all;
use onsale_log::v1::ExpelledFolder;
use onsale_map::{ExpelledDir, Fencing};
use tokio::time::sleep;

use super::{Node, StartFailure};
use crate::restore::MetadataFile;

pub(super) const EXPELLED_MESSAGE: &str = "a forced takeover, a recovery or a restore has replaced this node's cluster, and this data \
    directory must never sell again. It may hold orders that the new cluster lacks: keep it. To use the machine, join the \
    cluster with an empty directory";

/// The number of gossip periods between notifications to the expelled nodes.
const NOTIFY_PERIODS: u32 = 4;

impl Node {
    /// Refuses the first start of a restored directory while the original cluster runs. The restore may be a mistake,
    /// or a test beside a live cluster, and an expulsion is irreversible.
    pub(super) async fn check_predecessors(&self) -> Result<(), StartFailure> {
        let unchecked_marker = self.snapshots.read_metadata(MetadataFile::Unchecked).await;
        if unchecked_marker.map_err(StartFailure::Snapshots)?.is_empty() {
            return Ok(());
        }
        let fencing = self.fence.fencing();
        if let Some(node) = self.probe(&fencing).await.first() {
            return Err(StartFailure::PredecessorRuns(*node));
        }
        tracing::warn!(
            "no node of the cluster from before the restore responds. One that reaches neither this cluster nor the \
             backup can sell the same seats: keep them switched off until their data directories are empty"
        );
        let written = self.snapshots.write_metadata(MetadataFile::Unchecked, String::new());
        written.await.map_err(StartFailure::Snapshots)
    }

    pub(super) async fn expulsion_loop(self: Arc<Self>) {
        loop {
            sleep(self.gossip_period() * NOTIFY_PERIODS).await;
            let map = self.map();
            // A node that joined after the takeover knows of it from the map alone.
            if let Err(error) = self.fence.extend(&map.fencing).await {
                tracing::warn!(%error, "cannot save the list of expelled data directories");
            }
            if self.leads_root() || self.fence.pending_fencing(&map).is_some() {
                let fencing = self.fence.fencing();
                join_all(fencing.expelled.iter().map(|dir| self.notify_expelled(dir))).await;
            }
        }
    }

    async fn notify_expelled(&self, dir: &ExpelledDir) {
        let (address, notice) = (&dir.peer_address, Some(dir.to_proto()));
        let call = self.peers.handshake_and_notify(address, &self.dir, notice);
        // Ignore the result: an expelled node halts before it responds.
        call.await.ok();
    }

    /// Halts the process if `dir` is its own data directory.
    pub(crate) async fn on_expulsion(&self, dir: &ExpelledFolder) {
        if dir.node_id == self.config.node_id && self.dir.matches(dir.incarnation) {
            self.halt_as_expelled().await;
        }
    }

    pub(super) async fn halt_as_expelled(&self) {
        // A disk that hangs must not keep the node selling.
        let saving = tokio::time::timeout(self.config.election_min(), self.save_expulsion());
        saving.await.ok();
        self.components.halt.halt(EXPELLED_MESSAGE);
    }

    /// Records the expulsion on disk, so that this node refuses to start even if it cannot reach the new cluster.
    pub(super) async fn save_expulsion(&self) {
        let this = ExpelledDir {
            node: self.config.node_id,
            incarnation: self.dir.id.incarnation,
            peer_address: self.config.listen_address.clone(),
        };
        let fencing = Fencing { term: 0, expelled: vec![this] };
        if let Err(error) = self.fence.extend(&fencing).await {
            tracing::error!(%error, "cannot record that this data directory was expelled");
        }
    }
}
