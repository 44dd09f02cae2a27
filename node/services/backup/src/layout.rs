//! The names and bytes of a backup's objects.
//!
//! ```text
//! cluster                         the claim: start time, the nodes' incarnation IDs then, and the last forced takeover
//! nodes/NODE-INCARNATION          empty: a data directory that was added later
//! heads/NODE                      a BackupHead: the node's latest mark for each group; replaced in every round
//! drill                           a BackupDrill: the last one that succeeded
//! repairs/G                       empty: a drill has found damage that a new snapshot of the group would repair
//! repairs/ID                      empty: a drill has found this picture damaged or missing
//! uploads/ID                      an uploaded picture
//! checkpoints/SIZE                an audit checkpoint as plain text; never encrypted, replaced or deleted
//! keys/ID                         the retired keys, under the one that is derived from the master key with this ID
//! encrypted                       empty: a backup that began plain has no plain data any more
//! fences/NUMBER                   which data directories were replaced, as JSON; never encrypted, replaced or deleted
//! probes/ID                       written and deleted by a test of the store
//! diverged                        why nothing more is written here: the cluster went back to older data
//! group-G/log-FIRST-LAST-AS_OF    a BackupChunk; a merged one contains others for a while
//! group-G/snapshot-INDEX-AT       a node's snapshot file, which existed at that time
//! group-G/part-INDEX-AT.N         the rest of a large snapshot file, from log level 4 on
//! group-G/mark-INDEX-AS_OF        empty: the time up to which the log before a hole is complete
//! ```
//!
//! Times are Unix milliseconds. Everything that a group acknowledged before AS_OF is at or before the index, so a
//! listing alone determines the restore points. A message is preceded by `MAGIC` and its XXH3 checksum, which is seeded
//! with the object's name.

use std::fmt;

use bytes::Bytes;
use onsale_map::GroupId;
use prost::Message;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

pub const CLUSTER: &str = "cluster";
pub const NODES: &str = "nodes";
pub(crate) const HEADS: &str = "heads";
pub(crate) const DRILL: &str = "drill";
pub(crate) const REPAIRS: &str = "repairs";
pub(crate) const DIVERGED: &str = "diverged";
pub(crate) const UPLOADS: &str = "uploads";
pub(crate) const CHECKPOINTS: &str = "checkpoints";
pub(crate) const KEYS: &str = "keys";
pub(crate) const ENCRYPTED: &str = "encrypted";
pub(crate) const PROBES: &str = "probes";
pub(crate) const FENCES: &str = "fences";

const MAGIC: &[u8; 8] = b"ONSALEB1";
const HEADER_BYTES: usize = 16;

/// A piece of a group's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Chunk {
    pub first: u64,
    pub last: u64,
    /// 0 if the writer had not yet proved its leadership.
    pub as_of_ms: u64,
}

/// A snapshot, from which a replay can begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BaseSnapshot {
    pub index: u64,
    pub at_ms: u64,
}

impl BaseSnapshot {
    /// Returns the name in the store of a part of the file.
    pub(crate) fn part_name(self, group: GroupId, number: usize) -> String {
        let BaseSnapshot { index, at_ms } = self;
        match number {
            0 => Object::Base(self).name(group),
            _ => format!("{}/part-{index:020}-{at_ms}.{number}", group_dir(group)),
        }
    }

    /// Parses the name, in a group's directory, of any part but the first.
    pub(crate) fn parse_part(file_name: &str) -> Option<(BaseSnapshot, usize)> {
        let (index, rest) = file_name.strip_prefix("part-")?.split_once('-')?;
        let (at_ms, number) = rest.split_once('.')?;
        let (index, at_ms) = (index.parse().ok()?, at_ms.parse().ok()?);
        Some((BaseSnapshot { index, at_ms }, number.parse().ok()?))
    }
}

/// A time, and an index that covers everything acknowledged before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    pub index: u64,
    pub as_of_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Object {
    Chunk(Chunk),
    Base(BaseSnapshot),
    Mark(Mark),
}

impl Object {
    pub fn name(self, group: GroupId) -> String {
        format!("{}/{}", group_dir(group), self.file_name())
    }

    fn file_name(self) -> String {
        match self {
            Object::Chunk(Chunk { first, last, as_of_ms }) => format!("log-{first:020}-{last:020}-{as_of_ms}"),
            Object::Base(BaseSnapshot { index, at_ms }) => format!("snapshot-{index:020}-{at_ms}"),
            Object::Mark(Mark { index, as_of_ms }) => format!("mark-{index:020}-{as_of_ms}"),
        }
    }

    /// Parses a name in a group's directory. Only the exact form that `file_name` produces is accepted.
    pub fn parse(file_name: &str) -> Option<Object> {
        let (kind, numbers) = file_name.split_once('-')?;
        // Parsing as `i64` ensures that later additions cannot overflow.
        let number = |text: &str| u64::try_from(text.parse::<i64>().ok()?).ok();
        let numbers: Vec<u64> = numbers.split('-').map(number).collect::<Option<_>>()?;
        let object = match (kind, numbers.as_slice()) {
            ("log", &[first, last, as_of_ms]) if first <= last => Object::Chunk(Chunk { first, last, as_of_ms }),
            ("snapshot", &[index, at_ms]) => Object::Base(BaseSnapshot { index, at_ms }),
            ("mark", &[index, as_of_ms]) => Object::Mark(Mark { index, as_of_ms }),
            _ => return None,
        };
        (object.file_name() == file_name).then_some(object)
    }
}

/// Returns a name that sorts before the chunks from an index on, and before all marks and snapshots.
pub(crate) fn before_chunk(first: u64) -> String {
    format!("log-{first:020}")
}

pub(crate) fn group_dir(group: GroupId) -> String {
    format!("group-{group}")
}

pub fn group_of(dir: &str) -> Option<GroupId> {
    dir.strip_prefix("group-")?.parse().ok()
}

pub fn encode(name: &str, message: &impl Message) -> Bytes {
    let body = message.encode_to_vec();
    let checksum = checksum(name, &body).to_le_bytes();
    [MAGIC, &checksum, body.as_slice()].concat().into()
}

/// Checks the object `name` and returns its message.
pub fn decode<M: Message + Default>(name: &str, bytes: &Bytes) -> Result<M, Damage> {
    let damage = |reason| Damage::new(name, reason);
    let (header, body) = bytes.split_at_checked(HEADER_BYTES).ok_or_else(|| damage("it is truncated"))?;
    if !header.starts_with(MAGIC) {
        return Err(damage("its header is not recognised; a newer version of Onsale may have written it"));
    }
    if !header.ends_with(&checksum(name, body).to_le_bytes()) {
        return Err(damage("its checksum does not match"));
    }
    M::decode(bytes.slice(HEADER_BYTES..)).map_err(|error| Damage::new(name, error))
}

fn checksum(name: &str, body: &[u8]) -> u64 {
    xxh3_64_with_seed(body, xxh3_64(name.as_bytes()))
}

/// The error for an object that is permanently unusable, so that a retry would not help.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{name} is damaged: {reason}")]
pub(crate) struct Damage {
    pub name: String,
    pub reason: String,
}

impl Damage {
    pub fn new(name: &str, reason: impl fmt::Display) -> Damage {
        Damage { name: name.into(), reason: reason.to_string() }
    }
}
