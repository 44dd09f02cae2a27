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
//!        compressed state: one or more zstd frames
//! ```
//! All numbers are little-endian.
//!
//! The first release rejects version 2, so it never starts on data that it cannot read. From version 2 on, the metadata
//! names the log level and the release that supports it. It keeps its position in all later versions, so an old release
//! can always say which release is needed.

use std::io;

use bytes::{Buf as _, Bytes};
use futures::TryStreamExt as _;
use onsale_log::peer::v1 as pb;
use onsale_map::level::{Level, UnsupportedLevel};
use onsale_map::{GroupId, level};
use prost::Message;
use xxhash_rust::xxh3::Xxh3;
use zstd::stream::raw::{self, InBuffer, Operation as _, OutBuffer};

use crate::machine::ByteStream;
use crate::piece::{COMPRESSION, Frame};
use crate::types::SnapshotMeta;
use crate::wire;

const MAGIC: &[u8; 8] = b"ONSALESN";
/// The version of files written at log level 1.
const FIRST_VERSION: u16 = 1;
const VERSION: u16 = 2;
const HEADER_BYTES: usize = 46;
/// Limits what a damaged length can make a reader buffer.
const META_BYTES_MAX: usize = 16 << 20;
/// The unit in which files and states are read and written.
pub(super) const CHUNK_BYTES: usize = 256 << 10;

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
    #[error("it contains the state at entry {0}, which does not match its name")]
    OtherIndex(u64),
    #[error("the header's checksum does not match")]
    Header,
    #[error("the state's checksum does not match")]
    State,
    #[error("its metadata cannot be read")]
    Meta,
}

impl From<DecodeError> for io::Error {
    fn from(damage: DecodeError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, damage)
    }
}

/// Compresses a state chunk by chunk. The file's *head*, its header and metadata, is known only at the end.
pub(super) struct Encoder {
    head: Vec<u8>,
    zstd: raw::Encoder<'static>,
    /// Whether `zstd` has a frame to finish. It has at the start, so that even an empty state has one.
    is_in_frame: bool,
    /// The compressed bytes that have not been returned yet.
    output: Vec<u8>,
    hash: Box<Xxh3>,
    compressed_len: u64,
    state_len: u64,
}

impl Encoder {
    pub(super) fn new(group: GroupId, meta: &SnapshotMeta, level: Level) -> io::Result<Encoder> {
        let meta = pb::SnapshotHeader {
            last_log_id: meta.last_log_id.as_ref().map(wire::encode_log_id),
            membership: Some(wire::encode_stored_membership(&meta.last_membership)),
            log_level: level::to_proto(level),
            ..Default::default()
        }
        .encode_to_vec();
        let mut head = MAGIC.to_vec();
        head.extend_from_slice(&version_at(level).to_le_bytes());
        head.extend_from_slice(&group.to_le_bytes());
        head.extend_from_slice(&(meta.len() as u32).to_le_bytes());
        head.resize(HEADER_BYTES, 0);
        head.extend_from_slice(&meta);
        Ok(Encoder {
            head,
            zstd: raw::Encoder::new(COMPRESSION)?,
            is_in_frame: true,
            output: Vec::new(),
            hash: Box::default(),
            compressed_len: 0,
            state_len: 0,
        })
    }

    /// Returns the offset in the file of the next compressed bytes.
    pub(super) fn offset(&self) -> u64 {
        self.head.len() as u64 + self.compressed_len
    }

    /// Adds a part of the state. Returns the compressed bytes once they fill a chunk.
    pub(super) fn push(&mut self, state: &[u8]) -> io::Result<Option<Vec<u8>>> {
        self.state_len += state.len() as u64;
        let mut input = InBuffer::around(state);
        while input.pos() < state.len() {
            self.is_in_frame = true;
            self.zstd.run(&mut input, &mut append_to(&mut self.output))?;
        }
        Ok(self.take_chunk())
    }

    /// Like `push`, for a part that is already compressed, which it copies.
    pub(super) fn push_frame(&mut self, frame: &Frame) -> io::Result<Option<Vec<u8>>> {
        self.finish_frame()?;
        self.state_len += frame.plain_len();
        self.output.extend_from_slice(frame.as_bytes());
        Ok(self.take_chunk())
    }

    /// Returns the head, and the last compressed bytes.
    pub(super) fn finish(mut self) -> io::Result<(Vec<u8>, Vec<u8>)> {
        self.finish_frame()?;
        let tail = self.take();
        let mut head = self.head;
        head[18..26].copy_from_slice(&self.compressed_len.to_le_bytes());
        head[26..34].copy_from_slice(&self.state_len.to_le_bytes());
        head[34..42].copy_from_slice(&self.hash.digest().to_le_bytes());
        let checksum = header_checksum(&head[..42], &head[HEADER_BYTES..]);
        head[42..HEADER_BYTES].copy_from_slice(&checksum.to_le_bytes());
        Ok((head, tail))
    }

    fn finish_frame(&mut self) -> io::Result<()> {
        while self.is_in_frame {
            // Only a decoder uses the second argument.
            let remaining = self.zstd.finish(&mut append_to(&mut self.output), true)?;
            self.is_in_frame = remaining > 0;
        }
        Ok(())
    }

    fn take_chunk(&mut self) -> Option<Vec<u8>> {
        (self.output.len() >= CHUNK_BYTES).then(|| self.take())
    }

    fn take(&mut self) -> Vec<u8> {
        let compressed = std::mem::take(&mut self.output);
        self.hash.update(&compressed);
        self.compressed_len += compressed.len() as u64;
        compressed
    }
}

fn append_to(output: &mut Vec<u8>) -> OutBuffer<'_, Vec<u8>> {
    output.reserve(CHUNK_BYTES);
    let len = output.len();
    OutBuffer::around_pos(output, len)
}

#[derive(Debug, PartialEq)]
pub(crate) struct Head {
    pub(crate) meta: SnapshotMeta,
    pub(crate) level: Level,
    len: usize,
    compressed_len: u64,
    state_len: u64,
    hash: u64,
}

/// Verifies a file chunk by chunk, without decompressing it.
#[derive(Default)]
pub(super) struct Verifier {
    group: GroupId,
    /// The first bytes, until they contain the head.
    start: Vec<u8>,
    head: Option<Head>,
    /// The number of compressed bytes that are still to come.
    remaining: u64,
    hash: Box<Xxh3>,
}

impl Verifier {
    pub(super) fn new(group: GroupId) -> Verifier {
        Verifier { group, ..Verifier::default() }
    }

    /// Takes the file's next bytes, and returns those that belong to the compressed state.
    pub(super) fn push(&mut self, mut chunk: Bytes) -> Result<Bytes, DecodeError> {
        if self.head.is_none() {
            if !self.start.is_empty() {
                self.start.extend_from_slice(&chunk);
                chunk = std::mem::take(&mut self.start).into();
            }
            let head = match parse(self.group, &chunk) {
                Err(DecodeError::Short) => {
                    self.start = chunk.into();
                    return Ok(Bytes::new());
                }
                head => head?,
            };
            chunk.advance(head.len);
            self.remaining = head.compressed_len;
            self.head = Some(head);
        }
        chunk.truncate(usize::try_from(self.remaining).unwrap_or(usize::MAX));
        self.remaining -= chunk.len() as u64;
        self.hash.update(&chunk);
        Ok(chunk)
    }

    fn is_complete(&self) -> bool {
        self.head.is_some() && self.remaining == 0
    }

    pub(super) fn finish(self) -> Result<Head, DecodeError> {
        let head = self.head.filter(|_| self.remaining == 0).ok_or(DecodeError::Short)?;
        if head.hash != self.hash.digest() {
            return Err(DecodeError::State);
        }
        Ok(head)
    }
}

/// Verifies and decompresses a file chunk by chunk.
struct Decoder {
    verifier: Verifier,
    zstd: raw::Decoder<'static>,
    input: Bytes,
    /// Whether zstd may have more output without more input.
    has_output: bool,
    state_len: u64,
}

impl Decoder {
    fn new(group: GroupId) -> io::Result<Decoder> {
        Ok(Decoder {
            verifier: Verifier::new(group),
            zstd: raw::Decoder::new()?,
            input: Bytes::new(),
            has_output: false,
            state_len: 0,
        })
    }

    /// Takes the file's next bytes, after `pull` has returned `None`.
    fn push(&mut self, chunk: Bytes) -> Result<(), DecodeError> {
        self.input = self.verifier.push(chunk)?;
        Ok(())
    }

    /// Returns the next chunk of the state, which may be empty, or `None` if it needs more of the file.
    fn pull(&mut self) -> Result<Option<Bytes>, DecodeError> {
        if self.input.is_empty() && !self.has_output {
            return Ok(None);
        }
        let mut state = Vec::<u8>::with_capacity(CHUNK_BYTES);
        let mut input = InBuffer::around(&self.input);
        let result = self.zstd.run(&mut input, &mut OutBuffer::around(&mut state));
        let read = input.pos();
        self.input.advance(read);
        self.has_output = state.len() == state.capacity();
        self.state_len += state.len() as u64;
        let declared = self.verifier.head.as_ref().map_or(0, |it| it.state_len);
        if result.is_err() || self.state_len > declared {
            return Err(DecodeError::State);
        }
        Ok(Some(state.into()))
    }

    fn finish(self) -> Result<Head, DecodeError> {
        let head = self.verifier.finish()?;
        if head.state_len != self.state_len {
            return Err(DecodeError::State);
        }
        Ok(head)
    }
}

/// Returns the state in a file, whose last entry must be `index`. Damage ends it with an error of the kind
/// `InvalidData`, at the latest after the last chunk. `file` is not read beyond the length that its header declares.
pub fn unpack(group: GroupId, index: u64, file: ByteStream) -> io::Result<ByteStream> {
    let next = move |(mut decoder, mut file): (Decoder, ByteStream)| async move {
        loop {
            if let Some(state) = decoder.pull()? {
                return Ok(Some((state, (decoder, file))));
            }
            if decoder.verifier.is_complete() {
                break;
            }
            let chunk = file.try_next().await?;
            decoder.push(chunk.ok_or(DecodeError::Short)?)?;
        }
        let actual = decoder.finish()?.meta.last_log_id.map_or(0, |it| it.index);
        if actual != index {
            return Err(io::Error::from(DecodeError::OtherIndex(actual)));
        }
        Ok(None)
    };
    Ok(Box::pin(futures::stream::try_unfold((Decoder::new(group)?, file), next)))
}

pub(crate) fn encode(group: GroupId, meta: &SnapshotMeta, state: &[u8], level: Level) -> io::Result<Vec<u8>> {
    let mut encoder = Encoder::new(group, meta, level)?;
    let compressed = encoder.push(state)?.unwrap_or_default();
    let (head, tail) = encoder.finish()?;
    Ok([head, compressed, tail].concat())
}

/// Verifies a file in memory, and returns its head and its decompressed state.
pub(crate) fn decode(group: GroupId, file: &[u8]) -> io::Result<(Head, Vec<u8>)> {
    let (mut decoder, mut state) = (Decoder::new(group)?, Vec::new());
    decoder.push(Bytes::copy_from_slice(file))?;
    while let Some(chunk) = decoder.pull()? {
        state.extend_from_slice(&chunk);
    }
    Ok((decoder.finish()?, state))
}

fn parse(group: GroupId, file: &[u8]) -> Result<Head, DecodeError> {
    let header = file.get(..HEADER_BYTES).ok_or(DecodeError::Short)?;
    if &header[..8] != MAGIC {
        return Err(DecodeError::NotASnapshot);
    }
    let version = u16::from_le_bytes(field(header, 8));
    if version < FIRST_VERSION {
        return Err(DecodeError::UnknownVersion(version));
    }
    let meta_len = u32::from_le_bytes(field(header, 14)) as usize;
    if meta_len > META_BYTES_MAX {
        return Err(DecodeError::Header);
    }
    let len = HEADER_BYTES + meta_len;
    let meta = file.get(HEADER_BYTES..len).ok_or(DecodeError::Short)?;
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
    let membership = meta.membership.ok_or(DecodeError::Meta)?;
    let meta = SnapshotMeta {
        last_log_id: meta.last_log_id.map(wire::decode_log_id),
        last_membership: wire::decode_membership(membership).map_err(|_| DecodeError::Meta)?,
    };
    Ok(Head {
        meta,
        level,
        len,
        compressed_len: u64::from_le_bytes(field(header, 18)),
        state_len: u64::from_le_bytes(field(header, 26)),
        hash: u64::from_le_bytes(field(header, 34)),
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
