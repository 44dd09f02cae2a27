//! One node's part in a forced takeover, which `takeover.rs` directs.
//!
//! Raft knows no way out of a lost majority, so the takeover speaks as the leader of a term of its own. Its empty append
//! ends all earlier terms on a replica. Its one entry is a membership of the site's nodes, on the copy that has come
//! furthest. Only that copy can then win an election, and ordinary replication brings the others in line.

use std::collections::BTreeMap;

use futures::future::join_all;
use proto::cluster::v1 as pb;
use proto::cluster::v1::take_over_request::Step;
use tokio::time::timeout;

use super::Inner;
use crate::map::Seizure;
use crate::replica::Replica;
use crate::types::{
    CommittedLeaderId, Entry, EntryPayload, GroupId, LogId, Membership, NodeId, Payload, Peer,
    ROOT_GROUP, Term, Vote,
};
use crate::wire::{self, Append};

/// The leader of a takeover's term. No node may have this id.
const NOBODY: NodeId = 1 << 32;

/// Calls after which a node counts as gone. A busy one may miss the first.
const PROBES: usize = 3;

/// A replica with more committed entries to apply takes no inventory, for which it would read them all at once.
const UNAPPLIED_MAX: u64 = 1_024;

impl Inner {
    /// Takes a step, which may be repeated, and reports the copies here.
    pub(crate) async fn take_step(
        &self,
        step: Option<Step>,
    ) -> Result<pb::TakeOverResponse, String> {
        let mut answering = Vec::new();
        let takes_stock = matches!(step, None | Some(Step::Fence(_)));
        match step {
            None => {}
            Some(Step::Probe(whom)) => answering = self.probe(&Seizure::read(&whom)).await,
            Some(Step::Fence(seizure)) => self.put_up_fence(&Seizure::read(&seizure)).await?,
            Some(Step::Force(force)) => self.force_members(force).await?,
        }
        let replicas = self.replicas.all().into_iter();
        let copies = replicas.map(|(group, replica)| async move {
            let (committed, term_ends) = self.log.tail(group);
            let mut inventory = None;
            if takes_stock && let Some(last) = term_ends.last() {
                let taking = self.inventory(group, replica.as_ref(), last.index);
                inventory = timeout(self.patience() / 2, taking).await.ok().flatten();
            }
            pb::GroupCopy {
                group_id: group,
                term: replica.status().term,
                committed: committed.as_ref().map(wire::log_id),
                term_ends: term_ends.iter().map(wire::log_id).collect(),
                complete_until_ms: self.completeness.until_ms(group),
                inventory,
            }
        });
        let copies = join_all(copies).await.into_iter();
        let members = self.replicas.get(ROOT_GROUP).map(|root| root.members());
        let map = self.published.map();
        let members = members
            .into_iter()
            .flatten()
            .map(|(node_id, peer)| pb::Member {
                node_id,
                peer_address: (map.nodes.get(&node_id))
                    .map_or(peer.address, |node| node.peer_address.clone()),
                life: peer.life,
            });
        let unfinished = self.fence.unfinished(&map);
        Ok(pb::TakeOverResponse {
            copies: copies.filter(|copy| !copy.term_ends.is_empty()).collect(),
            answering,
            unfinished: unfinished.map(|seizure| seizure.put()),
            members: members.collect(),
        })
    }

    /// Returns the sales that a replica has with its log up to the index `last`. A forced takeover commits all of that.
    async fn inventory(
        &self,
        group: GroupId,
        replica: &dyn Replica,
        last: u64,
    ) -> Option<pb::Inventory> {
        let status = replica.status();
        if status.committed.saturating_sub(status.applied) > UNAPPLIED_MAX {
            return None;
        }
        let mut coming = Vec::new();
        if last > status.applied {
            let range = status.applied + 1..last + 1;
            coming = self.log.read(group, range, usize::MAX).await.ok()?;
        }
        // A snapshot that is being installed has taken the place of some.
        if coming.len() as u64 != last.saturating_sub(status.applied) {
            return None;
        }
        let payloads = coming.into_iter().filter_map(|entry| match entry.payload {
            EntryPayload::Normal(Payload(payload)) => Some(payload),
            EntryPayload::Blank | EntryPayload::Membership(_) => None,
        });
        Some(replica.machine()?.inventory(payloads.collect()).await)
    }

    /// Returns the nodes among some that answer with a folder of this cluster.
    pub(super) async fn probe(&self, whom: &Seizure) -> Vec<NodeId> {
        let mut answering = Vec::new();
        for _ in 0..PROBES {
            let met = join_all(whom.expelled.iter().map(|folder| async {
                let met = self.peers.meet(&folder.peer_address, &self.folder).await;
                met.ok().filter(|met| whom.expels(met.node_id, met.life))
            }));
            answering.extend(met.await.into_iter().flatten().map(|met| met.node_id));
            if !answering.is_empty() {
                break;
            }
        }
        answering
    }

    async fn put_up_fence(&self, seizure: &Seizure) -> Result<(), String> {
        let _seizing = self.seizing.lock().await;
        if seizure.term <= self.published.map().seizure.term {
            return Err("a later takeover has already finished".into());
        }
        let written = self.fence.extend(seizure).await;
        written.map_err(|error| format!("cannot write the fence file: {error}"))?;
        self.erasures.forget_hearsay();
        tracing::warn!(term = seizure.term, "starting a forced takeover");
        let replicas = self.replicas.all();
        let ended = (replicas.iter())
            .map(|(_, replica)| append(replica.as_ref(), seizure.term, None, Vec::new()));
        join_all(ended).await.into_iter().collect()
    }

    async fn force_members(&self, force: pb::ForceMembers) -> Result<(), String> {
        let _seizing = self.seizing.lock().await;
        if self.fence.seizure().term != force.term {
            return Err("another takeover is in progress".into());
        }
        let peers = force.members.into_iter().map(|member| {
            let (address, life) = (member.peer_address, member.life);
            (member.node_id, Peer { address, life })
        });
        let peers: BTreeMap<NodeId, Peer> = peers.collect();
        let forced =
            (force.groups.iter()).map(|group| self.force_group(group, force.term, peers.clone()));
        join_all(forced).await.into_iter().collect()
    }

    async fn force_group(
        &self,
        forced: &pb::ForcedGroup,
        term: Term,
        peers: BTreeMap<NodeId, Peer>,
    ) -> Result<(), String> {
        let group = forced.group_id;
        let members = Membership::new(vec![forced.voters.iter().copied().collect()], peers);
        let members = members.map_err(|error| error.to_string())?;
        let replica = self.replicas.get(group);
        let last = self.log.tail(group).1.pop();
        let (replica, last) =
            (replica.zip(last)).ok_or_else(|| format!("there is no copy of group {group}"))?;
        if last.leader_id.term >= term {
            return Ok(());
        }
        tracing::warn!(
            group,
            last = last.index,
            "this replica continues without the lost site"
        );
        let entry = Entry {
            log_id: LogId::new(CommittedLeaderId::new(term), last.index + 1),
            payload: EntryPayload::Membership(members),
        };
        append(replica.as_ref(), term, Some(last), vec![entry]).await
    }
}

/// Appends as the leader of a takeover's term. Returns once it is on the disk.
async fn append(
    replica: &dyn Replica,
    term: Term,
    after: Option<LogId>,
    entries: Vec<Entry>,
) -> Result<(), String> {
    let append = Append {
        vote: Vote::new_committed(term, NOBODY),
        prev_log_id: after,
        entries,
        leader_commit: None,
    };
    let group = replica.handle().id();
    let appended = replica.append(append).await?;
    appended
        .map(drop)
        .map_err(|_| format!("group {group} has advanced to a later term"))
}
