//! The `Meet` handshake, in which nodes exchange their identities: a node ID, and the random incarnation ID of the
//! node's data directory. The latter reveals a wiped or swapped disk.
//!
//! A new cluster is bootstrapped only after all *founders*, its configured initial nodes, have confirmed in one round
//! that their data directories are new. Later, a node uses the handshake to detect that the cluster has removed it, or
//! knows it by another data directory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::future::join_all;
use onsale_log::peer::v1 as pb;
use onsale_map::{CollectMap as _, NodeId, ROOT_GROUP};
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use super::{Node, ticker};
use crate::bugs::{Bug, planted};
use crate::config::Founder;
use crate::data_dir::Identity;
use crate::replica::{MembersFailure, Replica};
use crate::types::Peer;
use crate::wire;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Exclusion {
    #[error(
        "the cluster knows node {node} by a different data directory. This one is empty, so \
         the node cannot participate. If its volume is not mounted, stop the node, mount \
         the volume and restart. If the data is lost, run `onsale ctl nodes replace {node}`"
    )]
    EmptyDataDir { node: NodeId },
    #[error(
        "another cluster knows node {node} by a different data directory. This one was \
         empty, so the node created a cluster of its own. If its volume is not mounted, \
         stop the node, mount the volume and restart. If the data is lost, set cluster.join \
         to a node of that cluster, empty the data directory, restart, and run `onsale ctl \
         nodes replace {node}`"
    )]
    OtherCluster { node: NodeId },
    #[error(
        "node {node} was removed from the cluster and accepts no keys. Stop it. To use the machine again, empty \
         its data directory and start it with cluster.join"
    )]
    Removed { node: NodeId },
}

impl Node {
    pub(super) fn exclusion(&self) -> Option<Exclusion> {
        let node = self.config.node_id;
        let root = self.root()?;
        // The latest call that was addressed to this node's ID, but to another data directory.
        let misaddressed = self.misaddressed.last();
        if !is_member(root.as_ref()) {
            let has_lost_dir = self.has_lost_dir.load(Ordering::Acquire);
            return (misaddressed.is_some() || has_lost_dir).then_some(Exclusion::EmptyDataDir { node });
        }
        if self.is_removed.load(Ordering::Acquire) {
            return Some(Exclusion::Removed { node });
        }
        // A restored or joined node cannot have founded a cluster by mistake, so it ignores misaddressed calls.
        // They come from the remaining nodes of a lost cluster.
        if self.is_restored || self.config.founders.is_empty() {
            return None;
        }
        // If the caller is not a member of this cluster, this node once belonged to the caller's cluster.
        let caller = misaddressed?.caller?;
        root.member_incarnation(caller.node).is_none().then_some(Exclusion::OtherCluster { node })
    }

    pub(crate) fn handshake_response(&self, request: &pb::MeetRequest) -> pb::MeetResponse {
        let caller = Identity { node: request.node_id, incarnation: request.incarnation };
        // Another process that has called with the same identity.
        let other = self.callers.other(caller, request.run);
        let root = self.root();
        let Founder { id: _, peer_address, partner_address, http_address } = self.config.this.clone();
        let fencing = self.fence.fencing();
        pb::MeetResponse {
            node_id: self.dir.id.node,
            incarnation: self.dir.id.incarnation,
            is_member: root.as_ref().is_some_and(|root| is_member(root.as_ref())),
            members_at: root.as_ref().and_then(|root| root.membership_log_id()).map(|at| wire::encode_log_id(&at)),
            known_incarnation: root.and_then(|root| root.committed_incarnation(request.node_id)),
            founders: founders_hash(&self.config.founders),
            version: VERSION.into(),
            peer_address,
            partner_address,
            http_address,
            other_process: other.map(|other| pb::OtherProcess {
                heard_ms: other.silent_for.as_millis() as u64,
                came_first: other.is_older,
            }),
            is_expelled: self.fence.is_expelled(caller),
            was_expelled: fencing.expelled.iter().any(|it| it.node == caller.node),
            acknowledged: self.acknowledged_by(request.node_id, request.incarnation),
        }
    }

    pub(super) async fn handshake_loop(self: Arc<Self>) {
        let mut tick = ticker(self.gossip_period());
        let (mut last_logged, mut exclusion) = (String::new(), None);
        let (started, mut is_verified) = (Instant::now(), false);
        while let Some(root) = self.root() {
            tick.tick().await;
            if self.is_stopping() {
                return;
            }
            self.misaddressed.expire(self.gossip_period() * RECENT_PERIODS);
            let current = self.exclusion();
            if current != exclusion {
                match current {
                    Some(reason) => tracing::error!("{reason}"),
                    None => tracing::info!("this node is participating in the cluster"),
                }
                exclusion = current;
            }
            // Keep checking until it is clear that no other process runs on a copy of this data directory.
            if !is_verified {
                is_verified = self.detect_duplicate(started).await;
            }
            if is_member(root.as_ref()) {
                self.detect_removal(root.as_ref()).await;
            }
            // A root replica that is not ready has either been replaced, is catching up, or has no cluster yet.
            if root.is_ready() {
                continue;
            }
            if is_member(root.as_ref()) {
                self.detect_replacement(root.as_ref()).await;
                continue;
            }
            let result = self.try_bootstrap().await;
            if let Err(reason) = result
                && reason != last_logged
            {
                tracing::info!("{reason}");
                last_logged = reason;
            }
        }
    }

    /// Runs one round of bootstrapping. The error says what the node is waiting for.
    async fn try_bootstrap(&self) -> Result<(), String> {
        let founders = &self.config.founders;
        let own_id = self.config.node_id;
        let others = founders.iter().filter(|founder| founder.id != own_id);
        let responses = join_all(others.map(|founder| async move {
            let response = self.peers.handshake(&founder.peer_address, &self.dir).await;
            (founder, response)
        }));
        let mut incarnations = BTreeMap::new();
        incarnations.insert(own_id, self.dir.id.incarnation);
        let mut missing = Vec::new();
        for (founder, response) in responses.await {
            let (id, peer_address) = (&founder.id, &founder.peer_address);
            match response {
                Ok(peer) => match self.bootstrap_obstacle(*id, &peer) {
                    Some(reason) => missing.push(format!("node {id} at {peer_address}, which {reason}")),
                    None => drop(incarnations.insert(*id, peer.incarnation)),
                },
                Err(_) => missing.push(format!("node {id} at {peer_address}")),
            }
        }
        // `planted` enables a deliberate bug in mutation tests.
        if !missing.is_empty() && !planted(Bug::FoundedAlone) {
            let (ready, all) = (incarnations.len(), founders.len());
            let missing = missing.join("; ");
            return Err(format!(
                "a new cluster needs all its founders: {ready} of {all} are ready, waiting \
                 for {missing}"
            ));
        }
        // Only the founder with the lowest ID creates the cluster.
        if founders.iter().map(|founder| founder.id).min() != Some(own_id) {
            return Ok(());
        }
        self.bootstrap(&incarnations).await.map_err(|failure| format!("cannot create the cluster: {failure}"))
    }

    /// Returns the reason why a founder's response prevents bootstrapping, if any.
    fn bootstrap_obstacle(&self, id: NodeId, peer: &pb::MeetResponse) -> Option<String> {
        if peer.node_id != id {
            return Some(format!("identifies itself as node {}", peer.node_id));
        }
        if peer.is_member {
            // If the cluster lists this node, its data directory was lost. If it was expelled instead, it may rejoin
            // through this peer.
            let knows_this_node = peer.known_incarnation.is_some();
            self.has_lost_dir.store(knows_this_node, Ordering::Release);
            if peer.was_expelled && !knows_this_node {
                self.inviter.store(id, Ordering::Release);
            }
            return Some("already belongs to a cluster".into());
        }
        if peer.founders != founders_hash(&self.config.founders) {
            return Some("has a different list of founders".into());
        }
        (peer.version != VERSION).then(|| format!("runs version {} instead of {VERSION}", peer.version))
    }

    /// Writes the first membership. The founders never matter again, because a root group cannot be initialised twice.
    pub(super) async fn bootstrap(&self, incarnations: &BTreeMap<NodeId, u64>) -> Result<(), MembersFailure> {
        let Some(root) = self.root() else {
            return Ok(());
        };
        let members = self.config.founders.iter().map(|founder| {
            let peer = Peer {
                address: founder.peer_address.clone(),
                incarnation: incarnations.get(&founder.id).copied().unwrap_or(0),
            };
            (founder.id, peer)
        });
        root.initialize(members.collect_map()).await
    }

    /// Finds out whether the cluster has removed this node. Its own log may end before the removal, so it asks the
    /// others whenever no leader of the root group lists it.
    async fn detect_removal(&self, root: &dyn Replica) {
        let own_id = self.config.node_id;
        let since = Instant::now().checked_sub(self.gossip_period() * RECENT_PERIODS);
        let report = self.gossip.leader_report(ROOT_GROUP, since);
        if self.leads_root() || report.is_some_and(|(_, report)| report.lists(own_id)) {
            return self.is_removed.store(false, Ordering::Release);
        }
        if self.is_removed.load(Ordering::Acquire) {
            return;
        }
        // Only a peer whose membership is at least as new can prove the removal.
        let own_membership_id = root.membership_log_id();
        // `known_incarnation` is this node's incarnation ID in the peer's committed membership, or `None` if it is not
        // listed.
        let omits_this_node = |peer: &pb::MeetResponse| {
            let peer_membership_id = peer.members_at.map(wire::decode_log_id);
            peer.known_incarnation.is_none() && peer_membership_id.is_some() && peer_membership_id >= own_membership_id
        };
        let responses = self.handshake_with_members().await;
        let is_removed = responses.iter().any(omits_this_node);
        self.is_removed.store(is_removed, Ordering::Release);
    }

    /// Halts the process if its data directory was replaced while it was down, since no peer will call it again.
    async fn detect_replacement(&self, root: &dyn Replica) {
        let own_id = self.config.node_id;
        let own_membership_id = root.membership_log_id();
        for peer in self.handshake_with_members().await {
            // A lagging peer may know an older data directory, which is harmless.
            let is_newer = peer.members_at.map(wire::decode_log_id) > own_membership_id;
            let knows_another = peer.known_incarnation.is_some_and(|incarnation| !self.dir.matches(incarnation));
            if knows_another && is_newer {
                let reason = format!(
                    "this data directory was replaced: the cluster knows node {own_id} by a \
                     newer one. It is no longer needed, so delete it"
                );
                return self.components.halt.halt(&reason);
            }
        }
    }
}

/// The number of gossip periods for which a misaddressed call or a leader's report counts as recent.
const RECENT_PERIODS: u32 = 5;

/// The version that founders must share.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns whether the node belongs to a cluster, which it does once it has an entry of the root group. A vote alone
/// does not count, or an interrupted bootstrap could never finish.
pub(super) fn is_member(root: &dyn Replica) -> bool {
    let status = root.status();
    !status.voters.is_empty() || !status.learners.is_empty()
}

/// Hashes a list of founders for comparison. An empty list gives 0.
fn founders_hash(founders: &[Founder]) -> u64 {
    let mut entries: Vec<String> =
        founders.iter().map(|founder| format!("{}={}", founder.id, founder.peer_address)).collect();
    entries.sort_unstable();
    if entries.is_empty() { 0 } else { xxh3_64(entries.join(",").as_bytes()) }
}
