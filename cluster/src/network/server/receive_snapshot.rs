//! Receives a snapshot from a leader into a temporary file, verifies its length and checksum, and has the replica
//! install it.

use onsale_log::peer::v1 as pb;
use tonic::{Status, Streaming};

use crate::replica::registry::Replicas;
use crate::snapshot::SnapshotStore;
use crate::types::{SnapshotMeta, Vote};
use crate::wire;

pub(super) async fn receive(
    replicas: &Replicas,
    snapshots: &SnapshotStore,
    mut stream: Streaming<pb::InstallSnapshotRequest>,
) -> Result<Vote, Status> {
    let mut request =
        stream.message().await?.ok_or_else(|| Status::invalid_argument("the snapshot stream is empty"))?;
    let header = request.header.take().ok_or_else(|| Status::invalid_argument("the snapshot header is missing"))?;
    let malformed = |malformed: wire::Malformed| Status::invalid_argument(malformed.to_string());
    let vote = wire::decode_vote(header.vote).map_err(malformed)?;
    let meta = SnapshotMeta {
        last_log_id: header.last_log_id.map(wire::decode_log_id),
        last_membership: match header.membership {
            Some(membership) => wire::decode_membership(membership).map_err(malformed)?,
            None => return Err(Status::invalid_argument("the snapshot has no membership")),
        },
    };
    let replica = replicas.get(header.group_id).ok_or_else(|| Status::not_found(super::NO_REPLICA))?;
    let disk_error = |error: std::io::Error| Status::internal(error.to_string());

    let mut writer = snapshots.receive(header.group_id).await.map_err(disk_error)?;
    writer.write(request.chunk).await.map_err(disk_error)?;
    while let Some(request) = stream.message().await? {
        writer.write(request.chunk).await.map_err(disk_error)?;
    }
    let file = writer.finish(header.length, header.checksum).await.map_err(disk_error)?;
    replica.install(vote, meta, file).await.map_err(Status::unavailable)
}
