//! Getting to know the others. A new cluster is founded only when every founder has said in one round
//! that its folder is new; and a node finds out when the cluster knows it by another folder than the one
//! it runs on.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::future::join_all;
use proto::cluster::v1 as pb;
use tokio::time::{Instant, MissedTickBehavior, interval};
use xxhash_rust::xxh3::xxh3_64;

use super::Inner;
use crate::bugs::{Bug, planted};
use crate::config::Founder;
use crate::folder::Name;
use crate::network::peers::NotMet;
use crate::replica::MembersFailure;
use crate::replica::registry::Led;
use crate::types::{NodeId, Peer, ROOT_GROUP};
use crate::wire;

/// Why a node takes no part although it runs, and what to do about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Stranger {
    #[error(
        "the cluster knows node {node} by a different data directory. This one is empty, so \
         the node cannot participate. If its volume is not mounted, stop the node, mount \
         the volume and restart. If the data is lost, run `onsale ctl nodes replace {node}`"
    )]
    EmptyFolder { node: NodeId },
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

impl Inner {
    /// Whether the folder here is one that the others do not mean.
    pub(super) fn stranger(&self) -> Option<Stranger> {
        let node = self.config.node_id;
        let root = self.replicas.get(ROOT_GROUP)?;
        let miscall = self.miscalled.last();
        if !is_member(root.as_ref()) {
            let known_otherwise = self.met_as_another.load(Ordering::Acquire);
            return (miscall.is_some() || known_otherwise)
                .then_some(Stranger::EmptyFolder { node });
        }
        if self.is_removed.load(Ordering::Acquire) {
            return Some(Stranger::Removed { node });
        }
        // A folder that was restored or has joined began no cluster by mistake: its callers are left from a lost one.
        if self.is_restored || self.config.founders.is_empty() {
            return None;
        }
        let by = miscall?.by?;
        root.listed(by.node)
            .is_none()
            .then_some(Stranger::OtherCluster { node })
    }

    /// What this node tells others that meet it.
    pub(crate) fn introduce(&self, to: &pb::MeetRequest) -> pb::MeetResponse {
        let asks = Name {
            node: to.node_id,
            life: to.life,
        };
        let other = self.callers.other(asks, to.run);
        let root = self.replicas.get(ROOT_GROUP);
        let Founder {
            id: _,
            peer_address,
            partner_address,
            http_address,
        } = self.config.this.clone();
        pb::MeetResponse {
            node_id: self.folder.name.node,
            life: self.folder.name.life,
            is_member: root.as_ref().is_some_and(|root| is_member(root.as_ref())),
            members_at: root
                .as_ref()
                .and_then(|root| root.members_at())
                .map(|at| wire::log_id(&at)),
            known_life: root.and_then(|root| root.surely_listed(to.node_id)),
            founders: founders_hash(&self.config.founders),
            version: VERSION.into(),
            peer_address,
            partner_address,
            http_address,
            other_process: other.map(|other| pb::OtherProcess {
                heard_ms: other.heard.as_millis() as u64,
                came_first: other.came_first,
            }),
            is_expelled: self.fence.shuts_out(asks),
            was_expelled: self
                .fence
                .seizure()
                .expelled
                .iter()
                .any(|it| it.node == asks.node),
            acknowledged: self.acknowledged_by(to.node_id, to.life),
        }
    }

    pub(super) async fn acquaintance_loop(self: Arc<Self>) {
        let mut tick = interval(self.gossip_period());
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut said, mut stranger) = (String::new(), None);
        let (began, mut looked_back) = (Instant::now(), false);
        while let Some(root) = self.replicas.get(ROOT_GROUP) {
            tick.tick().await;
            if self.is_stopping() {
                return;
            }
            self.miscalled
                .expire(self.gossip_period() * MISCALL_PERIODS);
            let now = self.stranger();
            if now != stranger {
                match now {
                    Some(why) => tracing::error!("{why}"),
                    None => tracing::info!("this node is participating in the cluster"),
                }
                stranger = now;
            }
            if !looked_back {
                looked_back = self.look_back(began).await;
            }
            if is_member(root.as_ref()) {
                self.notice_removal(root.as_ref()).await;
            }
            if root.is_ready() {
                continue;
            }
            if is_member(root.as_ref()) {
                self.notice_replacement(root.as_ref()).await;
                continue;
            }
            let waits = self.found_together().await;
            if let Err(why) = waits
                && why != said
            {
                tracing::info!("{why}");
                said = why;
            }
        }
    }

    /// One round of founding: `Err` tells what is waited for.
    async fn found_together(&self) -> Result<(), String> {
        let founders = &self.config.founders;
        let this = self.config.node_id;
        let others = founders.iter().filter(|founder| founder.id != this);
        let met = join_all(others.map(|founder| async move {
            (
                founder,
                self.peers.meet(&founder.peer_address, &self.folder).await,
            )
        }));
        let mut lives = BTreeMap::from([(this, self.folder.name.life)]);
        let mut waits = Vec::new();
        for (founder, met) in met.await {
            let Founder {
                id, peer_address, ..
            } = founder;
            match met {
                Ok(met) => match self.unfit_to_found(*id, &met) {
                    Some(why) => waits.push(format!("node {id} at {peer_address}, which {why}")),
                    None => drop(lives.insert(*id, met.life)),
                },
                Err(NotMet::Nobody(_)) => waits.push(format!("node {id} at {peer_address}")),
                Err(older) => waits.push(format!("node {id} at {peer_address}: {older}")),
            }
        }
        if !waits.is_empty() && !planted(Bug::FoundedAlone) {
            let (here, all) = (lives.len(), founders.len());
            let waits = waits.join("; ");
            return Err(format!(
                "a new cluster needs all its founders: {here} of {all} are ready, waiting \
                 for {waits}"
            ));
        }
        if founders.iter().map(|founder| founder.id).min() != Some(this) {
            return Ok(());
        }
        let founded = self.found(&lives).await;
        founded.map_err(|failure| format!("cannot create the cluster: {failure}"))
    }

    /// Why another founder's answer forbids to found a cluster now.
    fn unfit_to_found(&self, id: NodeId, met: &pb::MeetResponse) -> Option<String> {
        if met.node_id != id {
            return Some(format!("identifies itself as node {}", met.node_id));
        }
        if met.is_member {
            let known = met.known_life.is_some();
            self.met_as_another.store(known, Ordering::Release);
            if met.was_expelled && !known {
                self.inviter.store(id, Ordering::Release);
            }
            return Some("already belongs to a cluster".into());
        }
        if met.founders != founders_hash(&self.config.founders) {
            return Some("has a different list of founders".into());
        }
        (met.version != VERSION)
            .then(|| format!("runs version {} instead of {VERSION}", met.version))
    }

    /// Writes the first membership. Founders are never consulted again: a root group that has a
    /// membership refuses another.
    pub(super) async fn found(&self, lives: &BTreeMap<NodeId, u64>) -> Result<(), MembersFailure> {
        let Some(root) = self.replicas.get(ROOT_GROUP) else {
            return Ok(());
        };
        let members = self.config.founders.iter().map(|founder| {
            let peer = Peer {
                address: founder.peer_address.clone(),
                life: lives.get(&founder.id).copied().unwrap_or(0),
            };
            (founder.id, peer)
        });
        root.initialize(members.collect()).await
    }

    /// Finds out whether the cluster has removed this node. Its own log may end before the removal, so it asks the others
    /// whenever no leader of the root group lists it.
    async fn notice_removal(&self, root: &dyn crate::replica::Replica) {
        let this = self.config.node_id;
        let since = Instant::now().checked_sub(self.gossip_period() * MISCALL_PERIODS);
        let led = self.gossip.led(ROOT_GROUP, since);
        let is_listed = |led: &Led| led.voters.contains(&this) || led.learners.contains(&this);
        if self.leads_root() || led.is_some_and(|(_, led)| is_listed(&led)) {
            return self.is_removed.store(false, Ordering::Release);
        }
        if self.is_removed.load(Ordering::Acquire) {
            return;
        }
        let own = root.members_at();
        let does_without = |met: &pb::MeetResponse| {
            let theirs = met.members_at.map(wire::read_log_id);
            met.known_life.is_none() && theirs.is_some() && theirs >= own
        };
        let is_removed = self.meet_members().await.iter().any(does_without);
        self.is_removed.store(is_removed, Ordering::Release);
    }

    /// Ends the process when this folder was replaced while it was away: nobody will ever call it.
    async fn notice_replacement(&self, root: &dyn crate::replica::Replica) {
        let this = self.config.node_id;
        let own = root.members_at();
        for met in self.meet_members().await {
            // A peer that lags knows an older folder, and no harm is in that.
            let is_newer = met.members_at.map(wire::read_log_id) > own;
            let knows_another = met
                .known_life
                .is_some_and(|life| !self.folder.is_meant_by(life));
            if knows_another && is_newer {
                let why = format!(
                    "this data directory was replaced: the cluster knows node {this} by a \
                     newer one. It is no longer needed, so delete it"
                );
                return self.components.halt.halt(&why);
            }
        }
    }
}

/// Periods of the gossip for which a call that meant another folder is remembered.
const MISCALL_PERIODS: u32 = 5;

/// The version that founders must share.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A folder belongs to a cluster once it holds an entry of the root group; a vote alone is none, or a
/// founding that was cut short would never end.
pub(super) fn is_member(root: &dyn crate::replica::Replica) -> bool {
    let status = root.status();
    !status.voters.is_empty() || !status.learners.is_empty()
}

/// Tells lists of founders apart; 0 for none.
fn founders_hash(founders: &[Founder]) -> u64 {
    let mut known: Vec<String> = founders
        .iter()
        .map(|founder| format!("{}={}", founder.id, founder.peer_address))
        .collect();
    known.sort_unstable();
    match known.is_empty() {
        true => 0,
        false => xxh3_64(known.join(",").as_bytes()),
    }
}
