//! Writes and verifies a snapshot file one chunk at a time. Both block, so they run on the snapshot thread.

use std::io;

use onsale_map::GroupId;

use super::format::{CHUNK_BYTES, DecodeError, Encoder, Head, Verifier};
use crate::bugs::{Bug, planted};
use crate::disk::File;
use crate::machine::Captured;
use crate::piece::{Piece, Segment};

/// A large file is synced in steps, because the log's syncs would wait behind one long flush.
const SYNC_BYTES: u64 = 16 << 20;

/// Writes and syncs a file, and returns its length and CRC-32.
pub(super) async fn write(file: &dyn File, mut encoder: Encoder, state: Captured) -> io::Result<(u64, u32)> {
    let (mut body_checksum, mut piece_number) = (crc32fast::Hasher::new(), 0);
    while let Some(piece) = state(piece_number) {
        piece_number += 1;
        let piece = piece.map_err(io::Error::other)?;
        for segment in split(piece) {
            let offset = encoder.offset();
            let compressed = match &segment {
                Segment::Plain(chunk) => encoder.push(chunk)?,
                Segment::Compressed(frame) => encoder.push_frame(frame)?,
            };
            let Some(compressed) = compressed else {
                continue;
            };
            body_checksum.update(&compressed);
            file.write_at(offset, &compressed).await?;
            if offset / SYNC_BYTES < encoder.offset() / SYNC_BYTES {
                file.sync().await?;
            }
        }
    }
    // The header comes first in the file, but is known only now.
    let offset = encoder.offset();
    let (mut head, tail) = encoder.finish()?;
    body_checksum.update(&tail);
    let mut checksum = crc32fast::Hasher::new();
    checksum.update(&head);
    checksum.combine(&body_checksum);
    if offset == head.len() as u64 {
        // Nothing has been written yet, so one write is enough.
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

/// Returns a piece's segments, with the plain ones split into chunks.
fn split(piece: Piece) -> Vec<Segment> {
    let mut segments = Vec::new();
    for segment in piece.0 {
        match segment {
            Segment::Plain(bytes) => {
                segments.extend(bytes.chunks(CHUNK_BYTES).map(|chunk| Segment::Plain(bytes.slice_ref(chunk))));
            }
            Segment::Compressed(frame) => segments.push(Segment::Compressed(frame)),
        }
    }
    segments
}

pub(super) struct Verified {
    pub(super) head: Head,
    pub(super) length: u64,
    pub(super) checksum: u32,
}

/// The inner error means that the file's content is damaged.
pub(super) async fn verify(group: GroupId, file: &dyn File) -> io::Result<Result<Verified, DecodeError>> {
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
    Ok(verifier.finish().map(|head| Verified { head, length, checksum: checksum.finalize() }))
}
