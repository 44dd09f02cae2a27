//! The format of a snapshot file: a fixed header, Raft metadata, and the compressed state.
//!
//! ```text
//!  0  8  magic "ONSALESN"
//!  8  2  version: 1, or from log level 2 on 2
//! 10  4  group
//! 14  4  length of the meta part
//! 18  8  length of the compressed state
//! 26  8  length of the state
//! 34  8  XXH3-64 of the compressed state
//! 42  4  CRC-32 of all above and of the meta part
//! 46     meta part: onsale.cluster.v1.SnapshotHeader (last log id, membership, log level)
//!        compressed state (zstd)
//! ```
//! All numbers are little-endian.
//!
//! The first release rejects version 2, so it never starts on data that it cannot read. From version 2 on, the metadata
//! names the log level and the release that supports it. It keeps its position in all later versions, so an old release
//! can always say which release is needed.

use std::io::Read as _;

use prost::Message;
use proto::cluster::v1 as pb;
use xxhash_rust::xxh3::xxh3_64;

use crate::level::{self, Level, UnsupportedLevel};
use crate::types::{GroupId, SnapshotMeta};
use crate::wire;

const MAGIC: &[u8; 8] = b"ONSALESN";
/// The version of files written at log level 1.
const FIRST_VERSION: u16 = 1;
const VERSION: u16 = 2;
const HEADER_BYTES: usize = 46;
/// The zstd level. It is fast, and halving the size is enough.
const COMPRESSION: i32 = 1;
/// A compression ratio that states rarely exceed.
const RATIO_MAX: usize = 16;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DecodeError {
    #[error("the file is truncated")]
    Short,
    #[error("not a snapshot")]
    NotASnapshot,
    #[error("format version {0} is not supported")]
    UnknownVersion(u16),
    /// The file is intact, but needs a newer version.
    #[error(transparent)]
    Later(#[from] UnsupportedLevel),
    #[error("it belongs to group {0}")]
    OtherGroup(GroupId),
    #[error("the header's checksum does not match")]
    Header,
    #[error("the state's checksum does not match")]
    State,
    #[error("its metadata cannot be read")]
    Meta,
}

pub(crate) fn encode(
    group: GroupId,
    meta: &SnapshotMeta,
    state: &[u8],
    level: Level,
) -> std::io::Result<Vec<u8>> {
    let version = version_at(level);
    let compressed = zstd::bulk::compress(state, COMPRESSION)?;
    let meta = pb::SnapshotHeader {
        last_log_id: meta.last_log_id.as_ref().map(wire::encode_log_id),
        membership: Some(wire::encode_membership(
            meta.last_membership.log_id().as_ref(),
            meta.last_membership.membership(),
        )),
        log_level: level::to_proto(level),
        ..Default::default()
    }
    .encode_to_vec();
    let mut file = Vec::with_capacity(HEADER_BYTES + meta.len() + compressed.len());
    file.extend_from_slice(MAGIC);
    file.extend_from_slice(&version.to_le_bytes());
    file.extend_from_slice(&group.to_le_bytes());
    file.extend_from_slice(&(meta.len() as u32).to_le_bytes());
    file.extend_from_slice(&(compressed.len() as u64).to_le_bytes());
    file.extend_from_slice(&(state.len() as u64).to_le_bytes());
    file.extend_from_slice(&xxh3_64(&compressed).to_le_bytes());
    let checksum = header_checksum(&file, &meta);
    file.extend_from_slice(&checksum.to_le_bytes());
    file.extend_from_slice(&meta);
    file.extend_from_slice(&compressed);
    Ok(file)
}

/// Verifies a file, and returns its metadata and decompressed state.
pub(crate) fn decode(group: GroupId, file: &[u8]) -> Result<(SnapshotMeta, Vec<u8>), DecodeError> {
    let Parsed {
        meta,
        level: _,
        state_len,
        compressed,
    } = parse(group, file)?;
    // The declared lengths are untrusted, so bound the allocation by the actual input.
    let mut state = Vec::with_capacity(state_len.min(compressed.len().saturating_mul(RATIO_MAX)));
    zstd::stream::read::Decoder::with_buffer(compressed)
        .and_then(|decoder| {
            let limit = (state_len as u64).saturating_add(1);
            decoder.take(limit).read_to_end(&mut state)
        })
        .map_err(|_| DecodeError::State)?;
    if state.len() != state_len {
        return Err(DecodeError::State);
    }
    Ok((meta, state))
}

/// Verifies a file without decompressing it.
pub(crate) fn check(group: GroupId, file: &[u8]) -> Result<SnapshotMeta, DecodeError> {
    parse(group, file).map(|parsed| parsed.meta)
}

/// Returns the log level at which a file was written.
pub(crate) fn level(group: GroupId, file: &[u8]) -> Result<Level, DecodeError> {
    parse(group, file).map(|parsed| parsed.level)
}

struct Parsed<'a> {
    meta: SnapshotMeta,
    level: Level,
    state_len: usize,
    compressed: &'a [u8],
}

fn parse(group: GroupId, file: &[u8]) -> Result<Parsed<'_>, DecodeError> {
    let header = file.get(..HEADER_BYTES).ok_or(DecodeError::Short)?;
    if &header[..8] != MAGIC {
        return Err(DecodeError::NotASnapshot);
    }
    let version = u16::from_le_bytes(field(header, 8));
    if version < FIRST_VERSION {
        return Err(DecodeError::UnknownVersion(version));
    }
    let meta_len = u32::from_le_bytes(field(header, 14)) as usize;
    let compressed_len =
        usize::try_from(u64::from_le_bytes(field(header, 18))).map_err(|_| DecodeError::Short)?;
    let state_len =
        usize::try_from(u64::from_le_bytes(field(header, 26))).map_err(|_| DecodeError::Short)?;
    let meta_end = HEADER_BYTES
        .checked_add(meta_len)
        .ok_or(DecodeError::Short)?;
    let end = meta_end
        .checked_add(compressed_len)
        .ok_or(DecodeError::Short)?;
    let meta = file.get(HEADER_BYTES..meta_end).ok_or(DecodeError::Short)?;
    if u32::from_le_bytes(field(header, 42)) != header_checksum(&header[..42], meta) {
        return Err(DecodeError::Header);
    }
    let owner = GroupId::from_le_bytes(field(header, 10));
    if owner != group {
        return Err(DecodeError::OtherGroup(owner));
    }
    let meta = pb::SnapshotHeader::decode(meta).map_err(|_| DecodeError::Meta)?;
    let level = level::from_proto(meta.log_level.as_ref())?;
    if version > VERSION {
        return Err(DecodeError::UnknownVersion(version));
    }
    if version != version_at(level) {
        return Err(DecodeError::Meta);
    }
    let compressed = file.get(meta_end..end).ok_or(DecodeError::Short)?;
    if u64::from_le_bytes(field(header, 34)) != xxh3_64(compressed) {
        return Err(DecodeError::State);
    }
    let membership = meta.membership.ok_or(DecodeError::Meta)?;
    let meta = SnapshotMeta {
        last_log_id: meta.last_log_id.map(wire::decode_log_id),
        last_membership: wire::decode_membership(membership).map_err(|_| DecodeError::Meta)?,
    };
    Ok(Parsed {
        meta,
        level,
        state_len,
        compressed,
    })
}

fn version_at(level: Level) -> u16 {
    match level {
        ..=level::FIRST => FIRST_VERSION,
        _ => VERSION,
    }
}

fn field<const N: usize>(header: &[u8], at: usize) -> [u8; N] {
    let mut bytes = [0; N];
    bytes.copy_from_slice(&header[at..at + N]);
    bytes
}

fn header_checksum(fixed: &[u8], meta: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(fixed);
    hasher.update(meta);
    hasher.finalize()
}
