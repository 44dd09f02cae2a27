//! The worker that reads entries which are no longer cached. It reads a run of nearby entries with one call, and
//! verifies each entry against the in-memory index.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use onsale_map::GroupId;
use tokio::sync::mpsc;

use super::codec::decode_entry;
use super::format::{FRAME_HEADER, FrameHeader, SECTOR, copy_without_stamps, crc, end_of};
use super::request::{EntryRef, Read};
use super::state::Shared;
use crate::types::Entry;

/// The maximum size of one read, unless a single entry is larger.
const RUN_BYTES_MAX: u64 = 1 << 20;

pub struct Reader {
    pub shared: Arc<Shared>,
    pub queue: mpsc::Receiver<Read>,
}

impl Reader {
    /// Runs until all handles are gone or the log is closed.
    pub async fn run(mut self) {
        while let Some(Read::Entries { group, refs, reply }) = self.queue.recv().await {
            let entries = read(group, &refs).await;
            if let Err(error) = &entries {
                // A log that cannot be read must not vote or serve.
                let failure = self.shared.fail("reading", error);
                self.shared.halt.halt(&failure.reason);
            }
            // The caller may have stopped waiting.
            let _ = reply.send(entries);
        }
    }
}

async fn read(group: GroupId, mut refs: &[EntryRef]) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::with_capacity(refs.len());
    while !refs.is_empty() {
        let (run, rest) = refs.split_at(run_len(refs));
        read_run(group, run, &mut entries).await?;
        refs = rest;
    }
    Ok(entries)
}

fn end(entry: &EntryRef) -> u64 {
    let len = FRAME_HEADER + entry.location.len as usize;
    end_of(entry.location.offset, len)
}

/// Returns how many of the leading entries one call can read.
fn run_len(refs: &[EntryRef]) -> usize {
    let first = refs[0].location;
    let fits = |next: &&EntryRef| {
        next.location.segment == first.segment
            && next.location.offset >= first.offset
            && end(next) - first.offset <= RUN_BYTES_MAX
    };
    refs.iter().take_while(fits).count().max(1)
}

async fn read_run(group: GroupId, run: &[EntryRef], entries: &mut Vec<Entry>) -> io::Result<()> {
    // Start at a sector boundary, so that the stamp in each sector can be found and stripped.
    let from = run[0].location.offset / SECTOR as u64 * SECTOR as u64;
    let to = run.last().map_or(from, end);
    let raw = run[0].file.read_at(from, (to - from) as usize).await?;
    let mut data = Vec::with_capacity(raw.len());
    let mut bodies = Vec::with_capacity(run.len());
    for entry in run {
        let damaged = || {
            let (segment, offset) = (entry.location.segment, entry.location.offset);
            let reason = format!("segment {segment} is damaged at {offset}");
            io::Error::new(io::ErrorKind::InvalidData, reason)
        };
        if end(entry) - from > raw.len() as u64 {
            return Err(damaged());
        }
        let at = data.len();
        let len = FRAME_HEADER + entry.location.len as usize;
        let offset = (entry.location.offset - from) as usize;
        copy_without_stamps(&raw, offset, len, &mut data);
        let header = FrameHeader::decode(&data[at..]).ok_or_else(damaged)?;
        let is_valid = header.group == group
            && header.index == entry.index
            && header.term == entry.term
            && header.len == entry.location.len
            && header.body_crc == crc(0, &data[at + FRAME_HEADER..]);
        if !is_valid {
            return Err(damaged());
        }
        bodies.push((header, at + FRAME_HEADER..at + len));
    }
    let data = Bytes::from(data);
    for (header, body) in bodies {
        let body = data.slice(body);
        let entry = decode_entry(header.kind, header.term, header.index, body);
        entries.push(entry.ok_or(io::ErrorKind::InvalidData)?);
    }
    Ok(())
}
