//! Entry points for fuzzing the decoders of peer messages and snapshot files. Each function decodes its input with the
//! same code as a running node and encodes it again, so that the fuzzer can compare the two.

use onsale_log::peer::v1 as pb;
use onsale_map::GroupId;
use prost::Message as _;

use crate::snapshot::format;
use crate::wire::{self, Malformed};

#[derive(Debug, thiserror::Error)]
pub enum Unreadable {
    #[error("invalid message: {0}")]
    Message(#[from] prost::DecodeError),
    #[error(transparent)]
    Frame(#[from] Malformed),
    #[error("invalid snapshot: {0}")]
    Snapshot(String),
}

/// Re-encodes a request frame of a lane, the stream that carries Raft messages between two nodes.
pub fn lane_request(frame: &[u8]) -> Result<Vec<u8>, Unreadable> {
    use pb::lane_request::Request;
    let mut frame = pb::LaneRequest::decode(frame)?;
    frame.request = Some(match frame.request.take() {
        None => return Err(Malformed("the frame has no request").into()),
        Some(Request::Append(append)) => Request::Append(wire::encode_append(wire::decode_append(append)?)),
        Some(Request::Vote(ballot)) => Request::Vote(wire::encode_ballot(&wire::decode_ballot(ballot)?)),
        Some(Request::PreVote(ballot)) => Request::PreVote(wire::encode_ballot(&wire::decode_ballot(ballot)?)),
        Some(Request::TransferLeader(transfer)) => {
            let from = wire::decode_vote(transfer.from)?;
            let last = transfer.last_log_id.map(wire::decode_log_id);
            Request::TransferLeader(pb::TransferLeaderRequest {
                from: Some(wire::encode_vote(&from)),
                to: transfer.to,
                last_log_id: last.as_ref().map(wire::encode_log_id),
            })
        }
    });
    Ok(frame.encode_to_vec())
}

pub fn lane_response(frame: &[u8]) -> Result<Vec<u8>, Unreadable> {
    use pb::lane_response::Response;
    let mut frame = pb::LaneResponse::decode(frame)?;
    frame.response = Some(match frame.response.take() {
        None => return Err(Malformed("the frame has no response").into()),
        Some(Response::Append(append)) => {
            Response::Append(wire::encode_append_result(wire::decode_append_result(append)?))
        }
        Some(Response::Vote(answer)) => {
            Response::Vote(wire::encode_ballot_result(&wire::decode_ballot_result(answer)?))
        }
        Some(Response::PreVote(answer)) => {
            Response::PreVote(wire::encode_ballot_result(&wire::decode_ballot_result(answer)?))
        }
        Some(other @ (Response::TransferLeader(_) | Response::Refused(_))) => other,
    });
    Ok(frame.encode_to_vec())
}

/// Re-encodes the first chunk of a snapshot that a leader sends.
pub fn snapshot_chunk(chunk: &[u8]) -> Result<Vec<u8>, Unreadable> {
    let mut request = pb::InstallSnapshotRequest::decode(chunk)?;
    let header = request.header.as_mut().ok_or(Malformed("the header is missing"))?;
    header.vote = Some(wire::encode_vote(&wire::decode_vote(header.vote)?));
    let membership = header.membership.take().ok_or(Malformed("the membership is missing"))?;
    header.membership = Some(wire::encode_stored_membership(&wire::decode_membership(membership)?));
    Ok(request.encode_to_vec())
}

/// Decodes a snapshot file, and returns its state and the re-encoded file.
pub fn snapshot_file(group: GroupId, file: &[u8]) -> Result<(Vec<u8>, Vec<u8>), Unreadable> {
    let unreadable = Unreadable::Snapshot;
    let (head, state) = format::decode(group, file).map_err(|damage| unreadable(damage.to_string()))?;
    let encoded =
        format::encode(group, &head.meta, &state, head.level).map_err(|error| unreadable(error.to_string()))?;
    Ok((state, encoded))
}
