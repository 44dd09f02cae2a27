//! Writes and verifies a snapshot file one chunk at a time. Both block, so they run on the snapshot thread.

use std::io;

use onsale_map::GroupId;

use super::format::{CHUNK_BYTES, DecodeError, Encoder, Head, Verifier};
use crate::bugs::{Bug, planted};
use crate::disk::File;
use crate::machine::Captured;

/// A large file is synced in steps, because the log's syncs would wait behind one long flush.
const SYNC_BYTES: u64 = 16 << 20;

/// Writes and syncs a file, and returns its length and CRC-32.
pub(super) async fn write(file: &dyn File, mut encoder: Encoder, state: Captured) -> io::Result<(u64, u32)> {
    let (mut body_checksum, mut number) = (crc32fast::Hasher::new(), 0);
    while let Some(piece) = state(number) {
        number += 1;
        let piece = piece.map_err(io::Error::other)?;
        for chunk in piece.chunks(CHUNK_BYTES) {
            let offset = encoder.offset();
            let Some(compressed) = encoder.push(chunk)? else {
                continue;
            };
            body_checksum.update(&compressed);
            file.write_at(offset, &compressed).await?;
            if offset / SYNC_BYTES < encoder.offset() / SYNC_BYTES {
                file.sync().await?;
            }
        }
    }
    let offset = encoder.offset();
    let (mut head, tail) = encoder.finish()?;
    body_checksum.update(&tail);
    let mut checksum = crc32fast::Hasher::new();
    checksum.update(&head);
    checksum.combine(&body_checksum);
    if offset == head.len() as u64 {
        head.extend_from_slice(&tail);
    } else {
        file.write_at(offset, &tail).await?;
    }
    file.write_at(0, &head).await?;
    // Mutation tests can enable a deliberate bug that skips the sync.
    if !planted(Bug::SnapshotUnsynced) {
        file.sync().await?;
    }
    Ok((offset + tail.len() as u64, checksum.finalize()))
}

/// Returns a file's head, length and CRC-32, or its damage.
pub(super) async fn verify(group: GroupId, file: &dyn File) -> io::Result<Result<(Head, u64, u32), DecodeError>> {
    let length = file.len().await?;
    let (mut verifier, mut checksum) = (Verifier::new(group), crc32fast::Hasher::new());
    for offset in (0..length).step_by(CHUNK_BYTES) {
        let len = (length - offset).min(CHUNK_BYTES as u64);
        let chunk = file.read_at(offset, len as usize).await?;
        checksum.update(&chunk);
        if let Err(damage) = verifier.push(chunk.into()) {
            return Ok(Err(damage));
        }
    }
    Ok(verifier.finish().map(|head| (head, length, checksum.finalize())))
}
