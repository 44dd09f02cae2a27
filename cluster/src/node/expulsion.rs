//! Stops the nodes that a forced takeover or a restore left behind. They learn of it at their start, from the refusal of any call
//! to the new site, and from its root leader, which keeps calling them.

use std::sync::Arc;

use futures::future::join_all;
use proto::log::v1::ExpelledFolder;
use tokio::time::sleep;

use super::{Inner, StartFailure};
use crate::map::{Expelled, Seizure};
use crate::restore::UNCHECKED_NOTE;

pub(super) const WHAT_TO_DO: &str = "a forced takeover, a recovery or a restore has replaced this node's cluster, and this data \
    directory must never sell again. It may hold orders that the new cluster lacks: keep it. To use the machine, join the \
    cluster with an empty directory";

/// Periods of the gossip between two rounds of calls to the expelled.
const CALL_PERIODS: u32 = 4;

impl Inner {
    /// Refuses the first start of a restored directory while its predecessor runs. The restore may be a mistake, or a test
    /// beside a cluster that sells, and an expulsion cannot be taken back.
    pub(super) async fn check_predecessors(&self) -> Result<(), StartFailure> {
        let note = self.snapshots.read_note(UNCHECKED_NOTE).await;
        if note.map_err(StartFailure::Snapshots)?.is_empty() {
            return Ok(());
        }
        let seizure = self.fence.seizure();
        if let Some(node) = self.probe(&seizure).await.first() {
            return Err(StartFailure::PredecessorRuns(*node));
        }
        tracing::warn!(
            "no node of the cluster from before the restore responds. Each one is stopped when it is \
             reached, but an unreachable one can sell the same seats: keep them switched \
             off until their data directories are empty"
        );
        let written = self.snapshots.write_note(UNCHECKED_NOTE, String::new());
        written.await.map_err(StartFailure::Snapshots)
    }

    pub(super) async fn expulsion_loop(self: Arc<Self>) {
        loop {
            sleep(self.gossip_period() * CALL_PERIODS).await;
            let map = self.published.map();
            // A node that joined after the takeover knows of it from the map alone.
            if let Err(error) = self.fence.extend(&map.seizure).await {
                tracing::warn!(%error, "cannot save the list of expelled data directories");
            }
            if self.leads_root() || self.fence.unfinished(&map).is_some() {
                let seizure = self.fence.seizure();
                join_all(
                    seizure
                        .expelled
                        .iter()
                        .map(|folder| self.tell_expelled(folder)),
                )
                .await;
            }
        }
    }

    async fn tell_expelled(&self, folder: &Expelled) {
        let (address, told) = (&folder.peer_address, Some(folder.put()));
        // The folder that is meant ends its process before it answers.
        self.peers
            .meet_telling(address, &self.folder, told)
            .await
            .ok();
    }

    /// Ends the process if its folder is the one that was expelled.
    pub(crate) async fn hear_of_expulsion(&self, folder: &ExpelledFolder) {
        if folder.node_id == self.config.node_id && self.folder.is_meant_by(folder.life) {
            self.leave_as_expelled().await;
        }
    }

    pub(super) async fn leave_as_expelled(&self) {
        // A disk that hangs must not keep the node selling.
        let noting = tokio::time::timeout(self.config.election_min(), self.note_expulsion());
        noting.await.ok();
        self.components.halt.halt(WHAT_TO_DO);
    }

    /// Keeps this folder from starting again, even where it reaches nobody who knows.
    pub(super) async fn note_expulsion(&self) {
        let this = Expelled {
            node: self.config.node_id,
            life: self.folder.name.life,
            peer_address: self.config.listen_address.clone(),
        };
        let seizure = Seizure {
            term: 0,
            expelled: vec![this],
        };
        if let Err(error) = self.fence.extend(&seizure).await {
            tracing::error!(%error, "cannot record that this data directory was expelled");
        }
    }
}
