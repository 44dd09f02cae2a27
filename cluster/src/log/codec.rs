//! Encodes and decodes Raft's values as the bodies of log frames. An application payload is stored unchanged.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bytes::Bytes;
use onsale_log::peer::v1 as pb;
use onsale_map::NodeId;
use openraft::Membership;
use prost::Message;

use super::format::{COUNT_MAX, Kind, u64_at};
use crate::types::{CommittedLeaderId, Entry, EntryPayload, LogId, Payload, Peer, Vote};
use crate::wire;

/// A group's state apart from its entries. It is the body of a `GroupState` frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupMeta {
    pub vote: Option<Vote>,
    pub committed: Option<LogId>,
    pub purged: Option<LogId>,
    /// The last entry, or the last purged one when there is none.
    pub last: Option<LogId>,
}

impl GroupMeta {
    /// Records the removal of all unpurged entries after `after`. Returns whether there were any.
    pub fn truncate_after(&mut self, after: Option<LogId>) -> bool {
        let keep = match (after, self.purged) {
            (Some(after), Some(purged)) if purged.index > after.index => Some(purged),
            (Some(after), _) => Some(after),
            (None, purged) => purged,
        };
        let index = |id: Option<LogId>| id.map(|id| id.index);
        if index(keep) >= index(self.last) {
            return false;
        }
        self.last = keep;
        true
    }

    /// Records the removal of all entries up to and including `upto`.
    pub fn purge(&mut self, upto: LogId) {
        if self.purged.is_none_or(|purged| purged.index < upto.index) {
            self.purged = Some(upto);
        }
        if self.last.is_none_or(|last| last.index <= upto.index) {
            self.last = Some(upto);
        }
    }
}

// The flags in the first byte of an encoded `GroupMeta`.
const VOTE: u8 = 1;
const VOTE_COMMITTED: u8 = 2;
const COMMITTED: u8 = 4;
const PURGED: u8 = 8;
const LAST: u8 = 16;
const META_LEN: usize = 72;

pub fn log_id(term: u64, index: u64) -> LogId {
    LogId { leader_id: CommittedLeaderId::new(term), index }
}

pub(crate) fn entry_body(entry: &Entry) -> (Kind, Cow<'_, [u8]>) {
    match &entry.payload {
        EntryPayload::Blank => (Kind::Blank, Cow::Borrowed(&[])),
        EntryPayload::Normal(payload) => (Kind::Application, Cow::Borrowed(&payload.0)),
        EntryPayload::Membership(membership) => {
            let body = wire::encode_membership(None, membership).encode_to_vec();
            (Kind::Membership, Cow::Owned(body))
        }
    }
}

/// Returns the approximate size of an entry's body, for limiting memory use and message sizes.
pub(crate) fn entry_len(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Blank => 0,
        EntryPayload::Normal(payload) => payload.0.len(),
        EntryPayload::Membership(_) => 256,
    }
}

pub(crate) fn decode_entry(kind: Kind, term: u64, index: u64, body: Bytes) -> Option<Entry> {
    let payload = match kind {
        Kind::Application => EntryPayload::Normal(Payload(body)),
        Kind::Blank => EntryPayload::Blank,
        Kind::Membership => EntryPayload::Membership(decode_membership(&body)?),
        _ => return None,
    };
    Some(Entry { log_id: log_id(term, index), payload })
}

fn decode_membership(body: &[u8]) -> Option<Membership<NodeId, Peer>> {
    let pb::Membership { log_id: _, configs, members } = pb::Membership::decode(body).ok()?;
    let configs = configs.into_iter().map(|config| config.node_ids.into_iter().collect::<BTreeSet<_>>()).collect();
    Membership::new(configs, wire::decode_members(members)).ok()
}

pub(crate) const VOTE_LEN: usize = 9;

/// Encodes a vote without its term, which is in the frame's header.
pub(crate) fn encode_vote(vote: &Vote) -> [u8; VOTE_LEN] {
    let mut body = [0; VOTE_LEN];
    body[..8].copy_from_slice(&vote.leader_id.voted_for.to_le_bytes());
    body[8] = u8::from(vote.committed);
    body
}

pub(crate) fn decode_vote(term: u64, body: &[u8]) -> Option<Vote> {
    if body.len() != VOTE_LEN || body[8] > 1 {
        return None;
    }
    let mut vote = Vote::new(term, u64_at(body, 0));
    vote.committed = body[8] == 1;
    Some(vote)
}

/// Encodes the flags, padded to 8 bytes, and four pairs of `u64`: the vote's term and node, and the term and index of
/// `committed`, `purged` and `last`.
pub(crate) fn encode_meta(meta: &GroupMeta) -> [u8; META_LEN] {
    let GroupMeta { vote, committed, purged, last } = meta;
    let mut body = [0; META_LEN];
    let mut put = |at: usize, value: u64| body[at..at + 8].copy_from_slice(&value.to_le_bytes());
    let mut flags = 0;
    if let Some(vote) = vote {
        flags |= VOTE | if vote.committed { VOTE_COMMITTED } else { 0 };
        put(8, vote.leader_id.term);
        put(16, vote.leader_id.voted_for);
    }
    for (flag, at, id) in [(COMMITTED, 24, committed), (PURGED, 40, purged), (LAST, 56, last)] {
        if let Some(id) = id {
            flags |= flag;
            put(at, *id.leader_id);
            put(at + 8, id.index);
        }
    }
    body[0] = flags;
    body
}

pub(crate) fn decode_meta(body: &[u8]) -> Option<GroupMeta> {
    if body.len() != META_LEN {
        return None;
    }
    let flags = body[0];
    let id = |flag: u8, at: usize| (flags & flag != 0).then(|| log_id(u64_at(body, at), u64_at(body, at + 8)));
    let vote = (flags & VOTE != 0).then(|| {
        let mut vote = Vote::new(u64_at(body, 8), u64_at(body, 16));
        vote.committed = flags & VOTE_COMMITTED != 0;
        vote
    });
    let (committed, purged, last) = (id(COMMITTED, 24), id(PURGED, 40), id(LAST, 56));
    let ids = [committed, purged, last];
    let is_valid = ids.iter().flatten().all(|id| id.index <= COUNT_MAX);
    is_valid.then_some(GroupMeta { vote, committed, purged, last })
}
