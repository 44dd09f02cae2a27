//! Converts between Raft's types and their protobuf forms, for peer messages and snapshot files. Payload bytes are
//! shared, never copied.

use std::collections::{BTreeMap, BTreeSet};

use onsale_log::peer::v1 as pb;

use crate::types::{
    CommittedLeaderId, Entry, EntryPayload, LeaderId, LogId, Membership, Payload, Peer, StoredMembership, Vote,
};

#[derive(Debug, thiserror::Error)]
#[error("malformed frame: {0}")]
pub struct Malformed(pub &'static str);

/// Openraft's append request without its type parameter.
pub struct Append {
    pub vote: Vote,
    pub prev_log_id: Option<LogId>,
    pub entries: Vec<Entry>,
    pub leader_commit: Option<LogId>,
}

/// The follower's last matching log ID, or its reason for refusing an append.
pub(crate) type AppendResult = Result<Option<LogId>, AppendRefused>;

pub(crate) enum AppendRefused {
    Conflict(LogId),
    HigherVote(Vote),
}

/// A vote or pre-vote request, without openraft's type parameter.
pub(crate) struct Ballot {
    pub vote: Vote,
    pub last_log_id: Option<LogId>,
    pub leadership_transfer: bool,
}

pub(crate) struct BallotResult {
    pub vote: Vote,
    pub last_log_id: Option<LogId>,
    pub granted: bool,
}

pub(crate) fn encode_vote(vote: &Vote) -> pb::Vote {
    pb::Vote { term: vote.leader_id.term, node_id: vote.leader_id.voted_for, committed: vote.committed }
}

pub(crate) fn decode_vote(vote: Option<pb::Vote>) -> Result<Vote, Malformed> {
    let vote = vote.ok_or(Malformed("the vote is missing"))?;
    Ok(Vote { leader_id: LeaderId { term: vote.term, voted_for: vote.node_id }, committed: vote.committed })
}

pub(crate) fn encode_log_id(id: &LogId) -> pb::LogId {
    pb::LogId { term: id.leader_id.term, index: id.index }
}

pub(crate) fn decode_log_id(id: pb::LogId) -> LogId {
    LogId { leader_id: CommittedLeaderId::new(id.term), index: id.index }
}

pub(crate) fn encode_membership(id: Option<&LogId>, membership: &Membership) -> pb::Membership {
    let voter_sets = membership.get_joint_config().iter();
    let configs = voter_sets.map(|voters| pb::VoterSet { node_ids: voters.iter().copied().collect() });
    let members = membership.nodes().map(|(id, peer)| pb::Member {
        node_id: *id,
        peer_address: peer.address.clone(),
        incarnation: peer.incarnation,
    });
    pb::Membership { log_id: id.map(encode_log_id), configs: configs.collect(), members: members.collect() }
}

pub(crate) fn encode_stored_membership(stored: &StoredMembership) -> pb::Membership {
    encode_membership(stored.log_id().as_ref(), stored.membership())
}

pub(crate) fn decode_members(members: Vec<pb::Member>) -> BTreeMap<u64, Peer> {
    let decode = |pb::Member { node_id, peer_address: address, incarnation }| (node_id, Peer { address, incarnation });
    members.into_iter().map(decode).collect()
}

pub(crate) fn decode_membership(from: pb::Membership) -> Result<StoredMembership, Malformed> {
    let configs: Vec<BTreeSet<u64>> = from.configs.into_iter().map(|set| set.node_ids.into_iter().collect()).collect();
    let members = decode_members(from.members);
    let log_id = from.log_id.map(decode_log_id);
    if configs.is_empty() && members.is_empty() {
        // An uninitialised group has openraft's empty membership.
        return Ok(StoredMembership::new(log_id, Membership::default()));
    }
    let membership = Membership::new(configs, members).map_err(|_| Malformed("invalid membership"))?;
    Ok(StoredMembership::new(log_id, membership))
}

pub(crate) fn encode_append(request: Append) -> pb::AppendRequest {
    pb::AppendRequest {
        vote: Some(encode_vote(&request.vote)),
        prev_log_id: request.prev_log_id.as_ref().map(encode_log_id),
        leader_commit: request.leader_commit.as_ref().map(encode_log_id),
        entries: request.entries.into_iter().map(encode_entry).collect(),
    }
}

pub(crate) fn decode_append(request: pb::AppendRequest) -> Result<Append, Malformed> {
    let entries = request.entries.into_iter().map(decode_entry);
    Ok(Append {
        vote: decode_vote(request.vote)?,
        prev_log_id: request.prev_log_id.map(decode_log_id),
        leader_commit: request.leader_commit.map(decode_log_id),
        entries: entries.collect::<Result<_, _>>()?,
    })
}

fn encode_entry(entry: Entry) -> pb::LogEntry {
    use pb::log_entry::Payload as To;
    pb::LogEntry {
        term: entry.log_id.leader_id.term,
        index: entry.log_id.index,
        payload: Some(match entry.payload {
            EntryPayload::Blank => To::Blank(pb::Blank {}),
            EntryPayload::Normal(Payload(bytes)) => To::Application(bytes),
            EntryPayload::Membership(members) => To::Membership(encode_membership(None, &members)),
        }),
    }
}

fn decode_entry(from: pb::LogEntry) -> Result<Entry, Malformed> {
    use pb::log_entry::Payload as From;
    let payload = match from.payload.ok_or(Malformed("an entry has no payload"))? {
        From::Blank(pb::Blank {}) => EntryPayload::Blank,
        From::Application(bytes) => EntryPayload::Normal(Payload(bytes)),
        From::Membership(members) => EntryPayload::Membership(decode_membership(members)?.membership().clone()),
    };
    let log_id = LogId { leader_id: CommittedLeaderId::new(from.term), index: from.index };
    Ok(Entry { log_id, payload })
}

pub(crate) fn encode_append_result(outcome: AppendResult) -> pb::AppendResponse {
    use pb::append_response::Outcome;
    pb::AppendResponse {
        outcome: Some(match outcome {
            Ok(matching) => Outcome::Accepted(pb::AppendAccepted { matching: matching.as_ref().map(encode_log_id) }),
            Err(AppendRefused::Conflict(at)) => {
                Outcome::Conflict(pb::AppendConflict { conflict: Some(encode_log_id(&at)) })
            }
            Err(AppendRefused::HigherVote(higher)) => Outcome::HigherVote(encode_vote(&higher)),
        }),
    }
}

pub(crate) fn decode_append_result(response: pb::AppendResponse) -> Result<AppendResult, Malformed> {
    use pb::append_response::Outcome;
    Ok(match response.outcome.ok_or(Malformed("the outcome is missing"))? {
        Outcome::Accepted(accepted) => Ok(accepted.matching.map(decode_log_id)),
        Outcome::Conflict(pb::AppendConflict { conflict }) => {
            let at = conflict.ok_or(Malformed("a conflict has no log position"))?;
            Err(AppendRefused::Conflict(decode_log_id(at)))
        }
        Outcome::HigherVote(higher) => Err(AppendRefused::HigherVote(decode_vote(Some(higher))?)),
    })
}

pub(crate) fn encode_ballot(request: &Ballot) -> pb::VoteRequest {
    pb::VoteRequest {
        vote: Some(encode_vote(&request.vote)),
        last_log_id: request.last_log_id.as_ref().map(encode_log_id),
        leadership_transfer: request.leadership_transfer,
    }
}

pub(crate) fn decode_ballot(request: pb::VoteRequest) -> Result<Ballot, Malformed> {
    Ok(Ballot {
        vote: decode_vote(request.vote)?,
        last_log_id: request.last_log_id.map(decode_log_id),
        leadership_transfer: request.leadership_transfer,
    })
}

pub(crate) fn encode_ballot_result(result: &BallotResult) -> pb::VoteResponse {
    pb::VoteResponse {
        vote: Some(encode_vote(&result.vote)),
        last_log_id: result.last_log_id.as_ref().map(encode_log_id),
        granted: result.granted,
    }
}

pub(crate) fn decode_ballot_result(result: pb::VoteResponse) -> Result<BallotResult, Malformed> {
    Ok(BallotResult {
        vote: decode_vote(result.vote)?,
        last_log_id: result.last_log_id.map(decode_log_id),
        granted: result.granted,
    })
}
