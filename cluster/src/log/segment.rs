//! Names and creates the log's segment files.

use std::io;
use std::sync::Arc;

use super::format::{SECTOR, segment_header};
use crate::disk::{Disk, File, remove_if_exists};

const SUFFIX: &str = ".wal";
const PREPARING: &str = "preparing.tmp";

#[derive(Clone)]
pub struct Segment {
    pub number: u64,
    pub file: Arc<dyn File>,
    /// Length of the file, fixed when it is prepared.
    pub len: u64,
}

pub fn name(number: u64) -> String {
    format!("{number:016}{SUFFIX}")
}

pub fn number(name: &str) -> Option<u64> {
    name.strip_suffix(SUFFIX)?.parse().ok()
}

/// Durably creates an empty segment. The file gets its name only once it is complete, so a segment that is shorter than
/// its header states must have been truncated externally.
pub async fn prepare(disk: &dyn Disk, number: u64, len: u64) -> io::Result<Segment> {
    let len = len.next_multiple_of(SECTOR as u64);
    remove_unfinished(disk).await?;
    let file = disk.create(PREPARING).await?;
    file.preallocate(len).await?;
    file.write_at(0, &segment_header(number, len)).await?;
    file.sync().await?;
    disk.rename(PREPARING, &name(number)).await?;
    disk.sync_dir().await?;
    Ok(Segment { number, file, len })
}

/// Removes the temporary file of an interrupted `prepare`.
pub(crate) async fn remove_unfinished(disk: &dyn Disk) -> io::Result<()> {
    remove_if_exists(disk, PREPARING).await
}
