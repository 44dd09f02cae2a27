//! Identifies a node's data directory. The operator configures the node ID. The *incarnation ID* (`life` in the file)
//! is drawn at random when the directory is created. Votes and acknowledgements belong to an incarnation, so a wiped
//! directory cannot act in place of the lost one, whose promises it has forgotten.
//!
//! The text file `identity` in the log directory holds both IDs, and the snapshot directory repeats the incarnation ID.
//! A node checks them before it answers any request, and refuses to start if either directory is missing.

use std::{fmt, io};

use onsale_map::NodeId;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::bugs::{Bug, planted};
use crate::components::Components;
use crate::disk::{Disk, write_atomically};
use crate::log;

const IDENTITY_FILE: &str = "identity";
const INCARNATION_FILE: &str = "life";
const FORMAT: &str = "onsale folder 1";
/// The incarnation ID in memberships that were written before such IDs existed.
pub(crate) const NO_INCARNATION: u64 = 0;

/// Identifies one data directory of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Identity {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{:016x}", self.node, self.incarnation)
    }
}

impl Identity {
    pub(crate) fn parse(text: &str) -> Option<Identity> {
        let (node, incarnation) = text.split_once('/')?;
        Some(Identity { node: node.parse().ok()?, incarnation: u64::from_str_radix(incarnation, 16).ok()? })
    }
}

/// The data directory that this process runs on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DataDir {
    pub(crate) id: Identity,
    /// Whether the log was created before incarnation IDs existed, so that memberships may list it with ID 0.
    pub(crate) is_legacy: bool,
    /// The number of processes that have run on this directory, including this one.
    pub(crate) starts: u64,
    pub(crate) run_id: u64,
}

impl DataDir {
    /// Returns whether an incarnation ID in a membership refers to this directory.
    pub(crate) fn matches(&self, incarnation: u64) -> bool {
        incarnation == self.id.incarnation || (incarnation == NO_INCARNATION && self.is_legacy)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    #[error("disk error: {0}")]
    Io(#[from] io::Error),
    #[error(
        "this node's {missing} is missing, but its {present} still exists. If a volume is not \
         mounted, mount it and restart. If the data is lost, empty the whole data \
         directory, restart, and run `onsale ctl nodes replace {node}`"
    )]
    Incomplete { missing: &'static str, present: &'static str, node: NodeId },
    #[error(
        "the data directory belongs to node {found}, but node.id is {configured}. Correct \
         node.id or node.data_dir"
    )]
    OtherNode { found: NodeId, configured: NodeId },
    #[error(
        "the file `identity` in the log directory is damaged ({0}). Restore the file, or \
         empty the whole data directory and replace the node"
    )]
    Damaged(&'static str),
}

/// The state of a data directory before the log is opened, since opening creates a missing log.
pub(crate) struct Inspection {
    node: NodeId,
    identity: Option<DataDir>,
    snapshot_incarnation: Option<u64>,
}

impl Inspection {
    /// Inspects the data directory without changing it.
    pub(crate) async fn read(components: &Components, node: NodeId) -> Result<Inspection, DataDirError> {
        let logs = components.log_disk.list().await?;
        let snapshots = components.snapshot_disk.list().await?;
        let has_log = logs.iter().any(|name| log::is_segment_file(name));
        let has_snapshots = snapshots.iter().any(|name| name.ends_with(".snap"));
        let identity = match read(&*components.log_disk, IDENTITY_FILE).await? {
            Some(text) => Some(parse(&text).map_err(DataDirError::Damaged)?),
            None => None,
        };
        let incarnation = read(&*components.snapshot_disk, INCARNATION_FILE).await?;
        if !has_log && (identity.is_some() || incarnation.is_some() || has_snapshots) {
            let present = if identity.is_some() { "identity" } else { "snapshot directory" };
            return Err(DataDirError::Incomplete { missing: "log", present, node });
        }
        Ok(Inspection {
            node,
            identity,
            snapshot_incarnation: incarnation.and_then(|text| u64::from_str_radix(text.trim(), 16).ok()),
        })
    }

    /// Validates the directory once the log is open, and records this start.
    pub(crate) async fn claim(self, components: &Components, has_groups: bool) -> Result<DataDir, DataDirError> {
        let node = self.node;
        let random_id = |purpose: &[u8]| xxh3_64_with_seed(purpose, components.seed).max(1);
        let run_id = random_id(b"run");
        let dir = match self.identity {
            Some(stored) => {
                // A directory with an empty log has made no promises, so it may be reused. `planted` enables a
                // deliberate bug in mutation tests.
                let is_foreign = stored.id.node != node;
                if has_groups && is_foreign && !planted(Bug::ForeignDataDirAccepted) {
                    return Err(DataDirError::OtherNode { found: stored.id.node, configured: node });
                }
                let is_incomplete = self.snapshot_incarnation != Some(stored.id.incarnation);
                if has_groups && is_incomplete && !planted(Bug::PartialDataDirAccepted) {
                    return Err(DataDirError::Incomplete { missing: "snapshot directory", present: "log", node });
                }
                let incarnation = stored.id.incarnation;
                DataDir {
                    id: Identity { node, incarnation },
                    starts: stored.starts.saturating_add(1),
                    run_id,
                    ..stored
                }
            }
            None => DataDir {
                id: Identity { node, incarnation: random_id(b"life") },
                is_legacy: has_groups,
                starts: 1,
                run_id,
            },
        };
        let incarnation = dir.id.incarnation;
        if self.snapshot_incarnation != Some(incarnation) {
            let text = format!("{incarnation:016x}\n");
            write(&*components.snapshot_disk, INCARNATION_FILE, &text).await?;
        }
        write(&*components.log_disk, IDENTITY_FILE, &encode(&dir)).await?;
        Ok(dir)
    }
}

fn encode(dir: &DataDir) -> String {
    let DataDir { id: Identity { node, incarnation }, is_legacy, starts, run_id: _ } = dir;
    let text = format!("{FORMAT}\nnode {node}\nlife {incarnation:016x}\nbefore_lives {is_legacy}\nstarts {starts}\n");
    let checksum = crc32fast::hash(text.as_bytes());
    format!("{text}checksum {checksum:08x}\n")
}

fn parse(text: &str) -> Result<DataDir, &'static str> {
    let (body, checksum) = text.rsplit_once("checksum ").ok_or("it has no checksum")?;
    let checksum = u32::from_str_radix(checksum.trim(), 16).map_err(|_| "its checksum is not a valid number")?;
    if checksum != crc32fast::hash(body.as_bytes()) {
        return Err("its checksum does not match");
    }
    let mut lines = body.lines();
    if lines.next() != Some(FORMAT) {
        return Err("this version does not support its format");
    }
    let mut value = |name: &str| {
        let line = lines.next()?.strip_prefix(name)?;
        line.strip_prefix(' ')
    };
    let node = value("node").and_then(|value| value.parse().ok());
    let incarnation = value("life").and_then(|value| u64::from_str_radix(value, 16).ok());
    let is_legacy = value("before_lives").and_then(|value| value.parse().ok());
    let starts = value("starts").and_then(|value| value.parse().ok());
    let (Some(node), Some(incarnation), Some(is_legacy), Some(starts)) = (node, incarnation, is_legacy, starts) else {
        return Err("a line is missing");
    };
    Ok(DataDir { id: Identity { node, incarnation }, is_legacy, starts, run_id: 0 })
}

async fn read(disk: &dyn Disk, name: &str) -> io::Result<Option<String>> {
    let file = match disk.open(name).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let bytes = file.read_at(0, 4_096).await?;
    Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
}

async fn write(disk: &dyn Disk, name: &str, text: &str) -> io::Result<()> {
    write_atomically(disk, &format!("{name}.tmp"), name, text.as_bytes()).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_file_round_trips_and_detects_corruption() {
        let dir = DataDir { id: Identity { node: 3, incarnation: 0x41d0 }, is_legacy: true, starts: 7, run_id: 0 };
        let text = encode(&dir);
        assert_eq!(parse(&text), Ok(dir));
        for at in 0..text.len() - 1 {
            let mut changed = text.clone().into_bytes();
            changed[at] ^= 1;
            let changed = String::from_utf8(changed).expect("still ASCII");
            assert!(parse(&changed).is_err(), "{changed}");
        }
    }

    #[test]
    fn identity_round_trips_as_text() {
        let name = Identity { node: 12, incarnation: 9 };
        assert_eq!(Identity::parse(&name.to_string()), Some(name));
        assert_eq!(Identity::parse("3"), None);
    }
}
