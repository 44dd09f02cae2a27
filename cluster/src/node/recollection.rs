//! What the others remember of this folder. One that was set back to an older copy lacks entries that it
//! had acknowledged: until it has them again its replicas give no votes. One that was copied has two
//! processes that speak in its name: the later one notices the other and ends.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use proto::cluster::v1 as pb;
use tokio::time::Instant;

use super::{Inner, StartFailure};
use crate::replica::ReplicaState;
use crate::types::{NodeId, ROOT_GROUP};

/// A process that ended just now was heard as lately as one that still runs: whoever finds one waits for
/// so many periods of the gossip, in each of which a living one speaks.
const DOUBT_PERIODS: u32 = 3;

impl Inner {
    /// How far another node's folder has acknowledged the logs of the groups that are led here.
    pub(super) fn acknowledged_by(&self, node: NodeId, life: u64) -> Vec<pb::Acknowledged> {
        let led = self
            .replicas
            .all()
            .into_iter()
            .filter_map(|(group, replica)| {
                let status = replica.status();
                let listed = replica.listed(node)?;
                let is_meant = listed == life || listed == 0;
                let index = status.last_log.saturating_sub(*status.lag.get(&node)?);
                let leads = status.state == ReplicaState::Leader;
                (leads && is_meant && index > 0).then_some(pb::Acknowledged {
                    group_id: group,
                    index,
                })
            });
        led.collect()
    }

    /// Asks the others before this node answers anybody, for as long as a request may take.
    pub(super) async fn recall(&self) -> Result<(), StartFailure> {
        let met = self.meet_members().await;
        if met.iter().any(|met| met.is_expelled) {
            self.note_expulsion().await;
            return Err(StartFailure::Expelled);
        }
        for known in met.iter().flat_map(|met| &met.acknowledged) {
            let has = self.log.last_index(known.group_id);
            let Some(replica) = self.replicas.get(known.group_id) else {
                continue;
            };
            if has >= known.index {
                continue;
            }
            tracing::error!(
                group = known.group_id,
                has,
                acknowledged = known.index,
                "this data directory is an outdated copy: the replica will not vote until \
                 it has caught up"
            );
            replica.must_reach(known.index).await;
        }
        let doubtful = heard_within(&met, self.gossip_period() * DOUBT_PERIODS);
        self.settled.store(!doubtful, Ordering::Release);
        Ok(())
    }

    /// Looks whether another process goes on speaking in the name of this folder, for some time after
    /// this one began; returns whether that time is over. The later of the two ends.
    pub(super) async fn look_back(&self, began: Instant) -> bool {
        let is_over = began.elapsed() > self.gossip_period() * DOUBT_PERIODS;
        if self.settled.load(Ordering::Acquire) && !is_over {
            return false;
        }
        // What one had sent before its end may arrive for a moment. As of now: answers count from when they
        // were given, and one that never comes keeps the others waiting.
        let since = began.elapsed().saturating_sub(self.gossip_period());
        let met = self.meet_members().await;
        if heard_within(&met, since) {
            let why = format!(
                "another process is running as node {} with this data directory's identity, \
                 so one of the two directories is a copy. Delete the copy",
                self.config.node_id
            );
            self.components.halt.halt(&why);
        } else if is_over {
            self.settled.store(true, Ordering::Release);
        }
        is_over
    }

    /// The answers of the other members of the root group, as far as they answer.
    pub(super) async fn meet_members(&self) -> Vec<pb::MeetResponse> {
        let Some(root) = self.replicas.get(ROOT_GROUP) else {
            return Vec::new();
        };
        let status = root.status();
        let members = status.voters.iter().chain(&status.learners);
        let links = members
            .filter(|node| **node != self.config.node_id)
            .filter_map(|node| self.link(*node));
        let met = join_all(links.map(|link| async move {
            let met = self.peers.meet(&link.address.get(), &self.folder).await;
            met.ok()
        }));
        met.await.into_iter().flatten().collect()
    }
}

/// Whether others heard an earlier process in the name of this folder within a time.
fn heard_within(met: &[pb::MeetResponse], limit: Duration) -> bool {
    let others = met.iter().filter_map(|met| met.other_process);
    let mut earlier = others.filter(|other| other.came_first);
    earlier.any(|other| Duration::from_millis(other.heard_ms) < limit)
}
