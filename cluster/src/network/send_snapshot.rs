//! Sends a snapshot file to a peer in chunks. It uses its own connection, so that it cannot delay replication.

use std::time::Duration;

use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::peer_service_client::PeerServiceClient;
use onsale_map::GroupId;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use super::peers::{PeerLink, Peers};
use crate::snapshot::SnapshotFile;
use crate::types::{SnapshotMeta, Vote};
use crate::wire;

const CHUNK_BYTES: usize = 256 << 10;
const CHUNKS_AHEAD: usize = 4;

/// The timeout for sending one chunk. The whole transfer has none, because the file may be large.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the peer may take to sync the file and restore its state machine.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(120);
/// A large file gets enough extra time to be restored at this rate.
const INSTALL_BYTES_PER_S_MIN: u64 = 1 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum SendError {
    #[error("not connected: {0}")]
    Unreachable(String),
    #[error("the file cannot be read: {0}")]
    Unreadable(std::io::Error),
    #[error("timed out while sending a chunk to the peer")]
    Stalled,
    #[error("refused: {0}")]
    Refused(String),
    #[error("{0}")]
    Malformed(#[from] wire::Malformed),
}

pub(crate) async fn send(
    peers: &Peers,
    link: &PeerLink,
    group: GroupId,
    vote: Vote,
    meta: SnapshotMeta,
    file: SnapshotFile,
) -> Result<Vote, SendError> {
    let channel = peers.dialing.dialer.connect(&link.address.get()).await.map_err(SendError::Unreachable)?;
    let mut client = PeerServiceClient::with_interceptor(channel, link.interceptor.clone());
    let (chunks, stream) = mpsc::channel(CHUNKS_AHEAD);
    let header = pb::SnapshotHeader {
        group_id: group,
        vote: Some(wire::encode_vote(&vote)),
        last_log_id: meta.last_log_id.as_ref().map(wire::encode_log_id),
        membership: Some(wire::encode_stored_membership(&meta.last_membership)),
        snapshot_id: file.name().into(),
        length: file.length(),
        checksum: file.checksum(),
        log_level: None,
    };
    let installing = async {
        let result = client.install_snapshot(ReceiverStream::new(stream)).await;
        result.map_err(|status| SendError::Refused(status.message().into()))
    };
    let sending = send_chunks(chunks, header, &file);
    tokio::pin!(installing);
    let response = tokio::select! {
        // A response before the last chunk is a refusal.
        response = &mut installing => response?,
        result = sending => {
            result?;
            let extra = Duration::from_secs(file.length() / INSTALL_BYTES_PER_S_MIN);
            match tokio::time::timeout(INSTALL_TIMEOUT + extra, installing).await {
                Ok(response) => response?,
                Err(_) => return Err(SendError::Stalled),
            }
        }
    };
    Ok(wire::decode_vote(response.into_inner().vote)?)
}

async fn send_chunks(
    chunks: mpsc::Sender<pb::InstallSnapshotRequest>,
    header: pb::SnapshotHeader,
    file: &SnapshotFile,
) -> Result<(), SendError> {
    let mut header = Some(header);
    let mut offset = 0;
    while offset < file.length() || header.is_some() {
        let chunk = file.read(offset, CHUNK_BYTES).await.map_err(SendError::Unreadable)?;
        if chunk.is_empty() {
            return Err(SendError::Unreadable(std::io::ErrorKind::UnexpectedEof.into()));
        }
        offset += chunk.len() as u64;
        let request = pb::InstallSnapshotRequest { header: header.take(), chunk: chunk.into() };
        match tokio::time::timeout(CHUNK_TIMEOUT, chunks.send(request)).await {
            Ok(Ok(())) => {}
            // The peer ended the call, and its response has the reason.
            Ok(Err(_)) => return Ok(()),
            Err(_) => return Err(SendError::Stalled),
        }
    }
    Ok(())
}
