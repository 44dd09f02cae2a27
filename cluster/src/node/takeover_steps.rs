//! The steps that each surviving node performs in a forced takeover, which `takeover.rs` coordinates.
//!
//! Raft cannot recover from a lost majority, so the takeover acts as the leader of a new term. Its empty append ends
//! all earlier terms on a replica. It then appends one entry, a membership of the surviving nodes, to the replica with
//! the most up-to-date log. Only that replica can win the next election, and ordinary replication updates the others.
//!
//! The steps are `Probe` (check that the lost nodes are down), `Fence` (durably refuse their calls) and `Force` (append
//! the membership).

use std::collections::BTreeMap;

use futures::future::join_all;
use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::take_over_request::Step;
use onsale_map::{Fencing, GroupId, NodeId, Term};
use tokio::time::timeout;

use super::Node;
use crate::replica::Replica;
use crate::types::{CommittedLeaderId, Entry, EntryPayload, LogId, Membership, Payload, Peer, Vote};
use crate::wire::{self, Append};

/// The leader of a takeover's term. No node may have this id.
const TAKEOVER_LEADER: NodeId = 1 << 32;

/// The number of failed calls after which a node counts as down. A busy one may miss the first.
const PROBES: usize = 3;

/// A replica with more unapplied commits reports no inventory, because it would have to read them all at once.
const UNAPPLIED_MAX: u64 = 1_024;

impl Node {
    /// Performs an idempotent step, and reports the state of the local replicas.
    pub(crate) async fn takeover_step(&self, step: Option<Step>) -> Result<pb::TakeOverResponse, String> {
        let mut answering = Vec::new();
        let needs_inventory = matches!(step, None | Some(Step::Fence(_)));
        match step {
            None => {}
            Some(Step::Probe(targets)) => answering = self.probe(&Fencing::from_proto(&targets)).await,
            Some(Step::Fence(fencing)) => self.apply_fence(&Fencing::from_proto(&fencing)).await?,
            Some(Step::Force(force)) => self.force_members(force).await?,
        }
        // Report each replica's log, and the root group's members with their current addresses.
        let copies = self.replicas.all().into_iter().map(|(group, replica)| async move {
            let (committed, term_ends) = self.log.tail(group);
            let mut inventory = None;
            if needs_inventory && let Some(last) = term_ends.last() {
                let call = self.inventory(group, replica.as_ref(), last.index);
                let result = timeout(self.leader_timeout() / 2, call).await;
                inventory = result.ok().flatten();
            }
            pb::GroupCopy {
                group_id: group,
                term: replica.status().term,
                committed: committed.as_ref().map(wire::encode_log_id),
                term_ends: term_ends.iter().map(wire::encode_log_id).collect(),
                complete_until_ms: self.standby_progress.until_ms(group),
                inventory,
            }
        });
        let copies = join_all(copies).await.into_iter();
        let members = self.root().map(|root| root.members());
        let map = self.map();
        let members = members.into_iter().flatten().map(|(node_id, peer)| pb::Member {
            node_id,
            peer_address: map.nodes.get(&node_id).map_or(peer.address, |node| node.peer_address.clone()),
            incarnation: peer.incarnation,
        });
        let unfinished = self.fence.pending_fencing(&map);
        Ok(pb::TakeOverResponse {
            copies: copies.filter(|copy| !copy.term_ends.is_empty()).collect(),
            answering,
            unfinished: unfinished.map(|fencing| fencing.to_proto()),
            members: members.collect(),
            knows_recoveries: true,
        })
    }

    /// Returns the sales that a replica would have after applying its log up to `last`, all of which a takeover
    /// commits.
    async fn inventory(&self, group: GroupId, replica: &dyn Replica, last: u64) -> Option<pb::Inventory> {
        let status = replica.status();
        if status.committed.saturating_sub(status.applied) > UNAPPLIED_MAX {
            return None;
        }
        let mut entries = Vec::new();
        if last > status.applied {
            let range = status.applied + 1..last + 1;
            entries = self.log.read(group, range, usize::MAX).await.ok()?;
        }
        // A snapshot that is being installed has replaced some of the entries.
        if entries.len() as u64 != last.saturating_sub(status.applied) {
            return None;
        }
        let payloads = entries.into_iter().filter_map(|entry| match entry.payload {
            EntryPayload::Normal(Payload(payload)) => Some(payload),
            EntryPayload::Blank | EntryPayload::Membership(_) => None,
        });
        Some(replica.machine()?.inventory(payloads.collect()).await)
    }

    /// Returns those of the nodes to be expelled that still respond with the listed data directory.
    pub(super) async fn probe(&self, targets: &Fencing) -> Vec<NodeId> {
        let mut answering = Vec::new();
        for _ in 0..PROBES {
            let calls = join_all(targets.expelled.iter().map(|dir| async {
                let result = self.peers.handshake(&dir.peer_address, &self.dir).await;
                result.ok().filter(|it| targets.is_expelled(it.node_id, it.incarnation))
            }));
            answering.extend(calls.await.into_iter().flatten().map(|it| it.node_id));
            if !answering.is_empty() {
                break;
            }
        }
        answering
    }

    async fn apply_fence(&self, fencing: &Fencing) -> Result<(), String> {
        let _guard = self.takeover_step_lock.lock().await;
        if fencing.term <= self.map().fencing.term {
            return Err("a later takeover has already finished".into());
        }
        self.fence.extend(fencing).await.map_err(|error| format!("cannot write the fence file: {error}"))?;
        self.erasures.forget_unscrubbed();
        tracing::warn!(term = fencing.term, "starting a forced takeover");
        let replicas = self.replicas.all();
        let appends = replicas.iter().map(|(_, replica)| append(replica.as_ref(), fencing.term, None, Vec::new()));
        join_all(appends).await.into_iter().collect()
    }

    async fn force_members(&self, force: pb::ForceMembers) -> Result<(), String> {
        let _guard = self.takeover_step_lock.lock().await;
        if self.fence.fencing().term != force.term {
            return Err("another takeover is in progress".into());
        }
        let peers = wire::decode_members(force.members);
        let forced = force.groups.iter().map(|group| self.force_group(group, force.term, peers.clone()));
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
        let (_, mut term_ends) = self.log.tail(group);
        let last = term_ends.pop();
        let (replica, last) = replica.zip(last).ok_or_else(|| format!("there is no copy of group {group}"))?;
        if last.leader_id.term >= term {
            // An earlier attempt has already appended the membership.
            return Ok(());
        }
        tracing::warn!(group, last = last.index, "this replica continues without the lost site");
        // Do not append the same membership twice. Openraft would take the first as committed, although the other nodes
        // may still elect a leader that discards the entries of later attempts.
        let payload = if replica.has_membership(&members) && replica.status().last_log == last.index {
            EntryPayload::Blank
        } else {
            EntryPayload::Membership(members)
        };
        let entry = Entry { log_id: LogId::new(CommittedLeaderId::new(term), last.index + 1), payload };
        append(replica.as_ref(), term, Some(last), vec![entry]).await
    }
}

/// Appends as the leader of the takeover's term, and returns once that is durable.
async fn append(replica: &dyn Replica, term: Term, after: Option<LogId>, entries: Vec<Entry>) -> Result<(), String> {
    let append =
        Append { vote: Vote::new_committed(term, TAKEOVER_LEADER), prev_log_id: after, entries, leader_commit: None };
    let group = replica.handle().id();
    replica.append(append).await?.map(drop).map_err(|_| format!("group {group} has advanced to a later term"))
}
