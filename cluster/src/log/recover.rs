//! Recovers the log at startup. It validates everything before it changes anything, so a rejected log stays untouched.
//!
//! Only unacknowledged data is discarded: a final batch that lacks sectors, is followed by nothing, and is not covered
//! by the acknowledgement mark. Any other deviation is corruption. Batches after the mark are rewritten and synced
//! before they are trusted, because a failed sync in the previous process leaves pages that look clean but are not on
//! disk.
//!
//! The *mark* is a separate file that names the last batch known to be synced. `planted` enables a deliberate bug in
//! mutation tests, and is otherwise false.

use std::collections::BTreeMap;

use onsale_map::GroupId;

use super::format::{COUNT_MAX, SECTOR, is_zero};
use super::mark::{self, Mark, MarkFile};
use super::replay::Replay;
use super::scan::{Scanned, Scanner, Tail};
use super::segment::{self, Segment};
use super::state::{GroupState, SegmentUse};
use super::{OpenError, corrupt};
use crate::bugs::{Bug, planted};
use crate::disk::{Disk, File};

pub struct Recovered {
    pub groups: BTreeMap<GroupId, GroupState>,
    pub segments: BTreeMap<u64, SegmentUse>,
    pub position: Position,
    /// A segment that was prepared and not used.
    pub prepared: Option<Segment>,
    pub next_number: u64,
    pub mark_file: MarkFile,
}

/// Where the next batch goes.
pub struct Position {
    pub segment: Segment,
    pub offset: u64,
    /// The segment holds no batch yet: the next one begins with a checkpoint.
    pub is_unused: bool,
    pub last: Mark,
}

/// The byte range of a segment's batches that the acknowledgement mark does not cover.
struct Unmarked {
    number: u64,
    from: u64,
    to: u64,
}

/// The byte range that a torn write may have reached.
struct TornWrite {
    segment: Segment,
    from: u64,
    to: u64,
}

pub async fn recover(disk: &dyn Disk, segment_bytes: u64) -> Result<Recovered, OpenError> {
    let names = disk.list().await?;
    let mut numbers = Vec::from_iter(names.iter().filter_map(|name| segment::number(name)));
    numbers.sort_unstable();
    if let Some(last) = numbers.last().filter(|last| **last > COUNT_MAX) {
        return Err(corrupt(*last, 0, "the segment number is out of range"));
    }
    let has = |wanted| names.iter().any(|name| name == wanted);
    let has_secondary = has(mark::SECONDARY);
    if !has(mark::PRIMARY) {
        // The primary mark file is created before any other file.
        if has_secondary || !numbers.is_empty() {
            return Err(OpenError::Mark("the file is missing"));
        }
        let mark_file = MarkFile::create(disk).await?;
        return init(disk, segment_bytes, mark_file).await;
    }
    let opened = MarkFile::open(disk, has_secondary).await?;
    let (mut mark_file, mark) = opened.map_err(OpenError::Mark)?;
    if numbers.is_empty() {
        // Having no segments is valid only if no batch was ever acknowledged, as after a crash in the first start.
        if mark != Mark::default() {
            return Err(corrupt(1, 0, "the segments are missing"));
        }
        return init(disk, segment_bytes, mark_file).await;
    }
    let LogContents { mut used, mut unused, replay, unmarked, torn, last, tail } =
        read_segments(disk, &numbers, mark).await?;

    // The log is valid. Rewrite the batches after the mark, erase a torn write, and sync everything.
    segment::remove_unfinished(disk).await?;
    for range in unmarked {
        let file = &used[&range.number].segment.file;
        let bytes = file.read_at(range.from, (range.to - range.from) as usize).await?;
        file.write_at(range.from, &bytes).await?;
    }
    if let Some(TornWrite { segment, from, to }) = torn
        && !planted(Bug::TornTailKept)
    {
        tracing::warn!(segment = segment.number, from, to, "truncating a torn write at the end of the log");
        let zeros = vec![0; (to - from) as usize];
        segment.file.write_at(from, &zeros).await?;
        segment.file.sync().await?;
    }
    for used in used.values() {
        used.segment.file.sync().await?;
    }
    let mut next_number = numbers.last().map_or(1, |last| last + 1);
    // A power failure during rotation can leave two unused segments.
    while unused.len() > 1
        && let Some(segment) = unused.pop()
    {
        disk.remove(&segment::name(segment.number)).await?;
        disk.sync_dir().await?;
        next_number = segment.number;
    }
    // Bring the mark up to date, and find where the next batch goes.
    mark_file.resume(disk, mark, last).await?;
    let mut prepared = unused.pop();
    let position = match used.last_entry() {
        Some(active) => Position { segment: active.get().segment.clone(), offset: tail, is_unused: false, last },
        None => Position {
            // The first segment was prepared but never written.
            segment: prepared.take().ok_or(OpenError::Mark("no segment"))?,
            // The first sector holds the segment's header.
            offset: SECTOR as u64,
            is_unused: true,
            last,
        },
    };
    Ok(Recovered { groups: replay.groups(), segments: used, position, prepared, next_number, mark_file })
}

async fn init(disk: &dyn Disk, segment_bytes: u64, mut mark_file: MarkFile) -> Result<Recovered, OpenError> {
    mark_file.resume(disk, Mark::default(), Mark::default()).await?;
    let segment = segment::prepare(disk, 1, segment_bytes).await?;
    Ok(Recovered {
        groups: BTreeMap::new(),
        segments: BTreeMap::new(),
        position: Position { segment, offset: SECTOR as u64, is_unused: true, last: Mark::default() },
        prepared: None,
        next_number: 2,
        mark_file,
    })
}

#[derive(Default)]
struct LogContents {
    used: BTreeMap<u64, SegmentUse>,
    unused: Vec<Segment>,
    replay: Replay,
    unmarked: Vec<Unmarked>,
    torn: Option<TornWrite>,
    last: Mark,
    /// Where the next batch goes in the last used segment.
    tail: u64,
}

/// Reads and validates all segments without changing them.
async fn read_segments(disk: &dyn Disk, numbers: &[u64], mark: Mark) -> Result<LogContents, OpenError> {
    let mut log = LogContents::default();
    let oldest = numbers[0];
    for (at, &number) in numbers.iter().enumerate() {
        if number != oldest + at as u64 {
            return Err(corrupt(oldest + at as u64, 0, "the segment is missing"));
        }
        let is_oldest = at == 0;
        let file = disk.open(&segment::name(number)).await?;
        let len = file.len().await?;
        let bytes = read_written(&*file, len, file.data_end()).await?;
        let mut scan = Scanner::new(number, &bytes, len)?;
        let segment = Segment { number, file, len };
        // Each batch's checksum chains from its predecessor's. If earlier segments were removed, the first remaining
        // batch supplies the start of that chain.
        if is_oldest && number > 1 {
            log.last = scan.before_first()?;
        }
        // Each Raft group's highest entry index in this segment, which decides when the segment can be deleted.
        let mut highest = BTreeMap::new();
        loop {
            let from = scan.offset();
            let scanned = match scan.next(log.last) {
                Err(OpenError::Corrupt { .. }) if planted(Bug::TruncatedAtDamage) => {
                    Scanned::End(Tail::Torn { to: len })
                }
                scanned => scanned?,
            };
            match scanned {
                Scanned::Batch { mark: batch, frames } => {
                    if planted(Bug::TruncatedAtDamage) && log.torn.is_some() {
                        break;
                    }
                    // A write starts only after the previous one is synced, so a crash cannot leave a valid batch after
                    // a gap.
                    if log.torn.is_some() || !log.unused.is_empty() {
                        return Err(corrupt(number, from, "a batch follows a torn batch"));
                    }
                    log.replay.apply_batch(number, from, &frames, &mut highest, is_oldest)?;
                    if batch.sequence == mark.sequence && batch.chain != mark.chain {
                        let reason = "the batch does not match the acknowledgement mark";
                        return Err(corrupt(number, from, reason));
                    }
                    if batch.sequence > mark.sequence {
                        add_unmarked(&mut log.unmarked, number, from, scan.offset());
                    }
                    log.last = batch;
                    log.tail = scan.offset();
                }
                Scanned::End(tail) => {
                    if let Tail::Torn { to } = tail {
                        if log.torn.is_some() && !planted(Bug::TruncatedAtDamage) {
                            return Err(corrupt(number, from, "two batches are torn"));
                        }
                        let segment = segment.clone();
                        log.torn = Some(TornWrite { segment, from, to });
                    }
                    break;
                }
            }
        }
        if scan.batches() == 0 {
            if is_oldest && number > 1 {
                return Err(corrupt(number, 0, "the oldest segment is empty"));
            }
            log.unused.push(segment);
        } else {
            log.used.insert(number, SegmentUse { segment, highest });
            log.replay.trim(&mut log.used);
        }
    }
    // Finally, check the log as a whole.
    let number = log.used.keys().last().copied().unwrap_or(oldest);
    if log.last.sequence < mark.sequence && !planted(Bug::TruncatedAtDamage) {
        let reason = "acknowledged batches are missing at the end";
        return Err(corrupt(number, log.tail, reason));
    }
    if log.unused.len() > 2 {
        return Err(corrupt(number, log.tail, "too many unused segments follow"));
    }
    log.replay.finish(number, log.tail)?;
    Ok(log)
}

/// Reads a segment up to one sector after its data. No written sector is empty, so a file system that reports the end
/// too early cannot hide a batch.
pub(super) async fn read_written(file: &dyn File, len: u64, data_end: Option<u64>) -> std::io::Result<Vec<u8>> {
    let end = data_end.unwrap_or(len).next_multiple_of(SECTOR as u64) as usize;
    if end + SECTOR < len as usize {
        let bytes = file.read_at(0, end + SECTOR).await?;
        if bytes.len() == end + SECTOR && is_zero(&bytes[end..]) {
            return Ok(bytes);
        }
    }
    file.read_at(0, len as usize).await
}

fn add_unmarked(ranges: &mut Vec<Unmarked>, number: u64, from: u64, to: u64) {
    match ranges.last_mut() {
        Some(last) if last.number == number => last.to = to,
        _ => ranges.push(Unmarked { number, from, to }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::directory::DirectoryDisk;

    #[tokio::test]
    async fn reserved_space_is_skipped_and_data_never_is() {
        let dir = tempfile::tempdir().unwrap();
        let disk = DirectoryDisk::open(dir.path()).unwrap();
        let (file, len) = (disk.create("segment").await.unwrap(), 1 << 20);
        file.preallocate(len).await.unwrap();
        file.write_at(0, &[1; 8_192]).await.unwrap();
        file.write_at(len / 2, &[1; 512]).await.unwrap();
        assert!(file.data_end().is_none_or(|end| end >= len / 2 + 512));
        for (end, expected) in [(Some(len / 2 + 512), len / 2 + 1_024), (Some(4_096), len), (None, len)] {
            let bytes = read_written(&*file, len, end).await.unwrap();
            assert_eq!(bytes.len() as u64, expected);
        }
    }
}
