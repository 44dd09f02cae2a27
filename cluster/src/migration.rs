//! Finds out, without writing to it, whether a data directory is below [`level::SERVED`].
//!
//! The application copies such a directory, and starts the node with `Config::migrates`. `node::migration` then raises
//! the level.

use std::io;

use onsale_log::v1::MapEntry;
use onsale_log::v1::map_change::Change;
use onsale_map::level::Level;
use onsale_map::{ROOT_GROUP, level};
use prost::Message as _;

use crate::components::Components;
use crate::log::{self, OpenError};
use crate::snapshot;

/// A file in the snapshot directory that a start of this version keeps. Every earlier release deletes it as a temporary
/// file, so its absence shows that such a release may have run.
pub const MARKER_FILE: &str = "migrating.tmp";

/// Returns the cluster's level according to a data directory, if that is below [`level::SERVED`].
///
/// Returns `None` for a directory that holds no cluster yet, and for a damaged one, on which the node will not start.
pub async fn unserved_level(components: &Components) -> io::Result<Option<Level>> {
    let snapshot_level = match snapshot::stored_level(&components.snapshot_disk, ROOT_GROUP).await {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => return Ok(None),
        level => level?,
    };
    if snapshot_level >= Some(level::SERVED) {
        return Ok(None);
    }
    let payloads = match log::peek::payloads(&*components.log_disk, ROOT_GROUP).await {
        Ok(payloads) => payloads,
        Err(OpenError::Io(error)) => return Err(error),
        Err(OpenError::Corrupt { .. } | OpenError::Mark(_)) => return Ok(None),
    };
    let mut has_groups = snapshot_level.is_some();
    let mut stored = snapshot_level.unwrap_or(level::FIRST);
    for change in payloads.into_iter().flat_map(MapEntry::decode).flat_map(|entry| entry.changes) {
        match change.change {
            Some(Change::RaiseLevel(raise)) => stored = stored.max(raise.level),
            Some(Change::PutGroup(_)) => has_groups = true,
            _ => {}
        }
    }
    Ok((has_groups && stored < level::SERVED).then_some(stored))
}
