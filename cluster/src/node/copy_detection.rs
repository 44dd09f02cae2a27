//! Detects at startup, by asking the peers, whether this data directory is a copy.
//!
//! - An outdated copy lacks entries that the node had acknowledged. Its replicas do not vote until they have them
//!   again.
//! - If the original still runs, two processes share one identity. The newer process halts.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use onsale_log::peer::v1 as pb;
use onsale_map::NodeId;
use tokio::time::Instant;

use super::{Node, StartFailure};
use crate::data_dir::NO_INCARNATION;
use crate::replica::ReplicaState;

/// A process that has just exited looks like one that still runs. A node that finds one therefore waits this many
/// gossip periods, in each of which a live process would call its peers.
const WATCH_PERIODS: u32 = 3;

impl Node {
    /// Returns the index that a peer's data directory has acknowledged in each group that this node leads.
    pub(super) fn acknowledged_by(&self, node: NodeId, incarnation: u64) -> Vec<pb::Acknowledged> {
        let acknowledged = self.replicas.all().into_iter().filter_map(|(group, replica)| {
            let status = replica.status();
            let listed = replica.member_incarnation(node)?;
            let is_same_dir = listed == incarnation || listed == NO_INCARNATION;
            let index = status.last_log.saturating_sub(*status.lag.get(&node)?);
            let leads = status.state == ReplicaState::Leader;
            (leads && is_same_dir && index > 0).then_some(pb::Acknowledged { group_id: group, index })
        });
        acknowledged.collect()
    }

    /// Checks this data directory against the peers' records. It runs before the node serves any request, and takes at
    /// most one request timeout.
    pub(super) async fn verify_with_peers(&self) -> Result<(), StartFailure> {
        let responses = self.handshake_with_members().await;
        if responses.iter().any(|peer| peer.is_expelled) {
            self.save_expulsion().await;
            return Err(StartFailure::Expelled);
        }
        for ack in responses.iter().flat_map(|peer| &peer.acknowledged) {
            let last_index = self.log.last_index(ack.group_id);
            let Some(replica) = self.replicas.get(ack.group_id) else {
                continue;
            };
            if last_index >= ack.index {
                continue;
            }
            tracing::error!(
                group = ack.group_id,
                has = last_index,
                acknowledged = ack.index,
                "this data directory is an outdated copy: the replica will not vote until \
                 it has caught up"
            );
            replica.abstain_until(ack.index).await;
        }
        let is_suspect = has_duplicate(&responses, self.gossip_period() * WATCH_PERIODS);
        self.is_verified.store(!is_suspect, Ordering::Release);
        Ok(())
    }

    /// Halts if an older process keeps calling under this identity. Returns whether the watch period since `started` is
    /// over.
    pub(super) async fn detect_duplicate(&self, started: Instant) -> bool {
        let is_over = started.elapsed() > self.gossip_period() * WATCH_PERIODS;
        // A node that saw no duplicate at startup checks only once more, at the end of the watch period.
        if self.is_verified.load(Ordering::Acquire) && !is_over {
            return false;
        }
        // Allow one period for calls that an exited process still had in flight. Compute the window before asking,
        // because each peer measures from its own response, and a silent peer delays the result.
        let window = started.elapsed().saturating_sub(self.gossip_period());
        let responses = self.handshake_with_members().await;
        if has_duplicate(&responses, window) {
            let reason = format!(
                "another process is running as node {} with this data directory's identity, \
                 so one of the two directories is a copy. Delete the copy",
                self.config.node_id
            );
            self.components.halt.halt(&reason);
        } else if is_over {
            self.is_verified.store(true, Ordering::Release);
        }
        is_over
    }

    /// Returns the handshake responses of the root group's other members that are reachable.
    pub(super) async fn handshake_with_members(&self) -> Vec<pb::MeetResponse> {
        let Some(root) = self.root() else {
            return Vec::new();
        };
        let status = root.status();
        let members = status.voters.iter().chain(&status.learners);
        let links = members.filter(|node| **node != self.config.node_id).filter_map(|node| self.link(*node));
        let calls =
            join_all(links.map(|link| async move { self.peers.handshake(&link.address.get(), &self.dir).await.ok() }));
        calls.await.into_iter().flatten().collect()
    }
}

/// Returns whether any peer has had a call from an older process with this identity within `limit`.
fn has_duplicate(responses: &[pb::MeetResponse], limit: Duration) -> bool {
    let others = responses.iter().filter_map(|peer| peer.other_process);
    let mut earlier = others.filter(|other| other.came_first);
    // `heard_ms` is the time since that process last called the peer.
    earlier.any(|other| Duration::from_millis(other.heard_ms) < limit)
}
