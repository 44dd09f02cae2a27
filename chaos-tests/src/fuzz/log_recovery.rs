//! Fuzzes recovery of the write-ahead log from arbitrary files.
//!
//! If the log refuses to open, the files must be unchanged. If it opens, every entry must be readable, both now and
//! after a restart, and the log must not halt the node.
//!
//! A segment file is a header sector followed by batches of frames. Their checksums form a chain, and each sector ends
//! with a *stamp* derived from its position. The *mark* file records the last batch that was synced.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_cluster::components::{Halt, WorkerSpawner};
use onsale_cluster::disk::memory::MemoryDisk;
use onsale_cluster::log::{Config, Log, LogMetrics};
use onsale_cluster::types::Entry;
use onsale_map::GroupId;

use super::drive::from_hex;
use super::reader::Reader;

const SECTOR: usize = 512;
/// The payload bytes of a sector. The remaining four hold its stamp.
const DATA: usize = 508;
const BATCH_HEADER: usize = 28;
const FRAME_HEADER: usize = 36;
const MARK: &str = "acknowledged.mark";
const FILE_MAX: u32 = 32 << 10;
const FILES_MAX: usize = 8;

/// If the lowest bit of the first byte is set, the checksums are repaired. Each file then has a number (0 for the
/// acknowledgement mark, otherwise a segment), a length and length-prefixed contents, which are padded with zeros.
pub fn run(data: &[u8]) {
    let mut reader = Reader::new(data);
    let repair = reader.u8() & 1 == 1;
    let mut files = BTreeMap::new();
    while !reader.is_empty() && files.len() < FILES_MAX {
        let (number, len) = (reader.u64(), reader.u32().min(FILE_MAX) as usize);
        let content_len = reader.u32().min(FILE_MAX) as usize;
        let mut bytes = reader.take(content_len).to_vec();
        bytes.resize(len, 0);
        files.insert(number, bytes);
    }
    if repair {
        repair_files(&mut files);
    }
    let disk = MemoryDisk::new(1);
    for (number, bytes) in files {
        disk.put(&file_name(number), bytes);
    }
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime");
    // Paused time advances only when every task is idle, so a hang is detected immediately.
    let recovery = async { tokio::time::timeout(Duration::from_secs(3600), recover(&disk)).await };
    runtime.block_on(recovery).expect("recovery must not hang");
}

fn file_name(number: u64) -> String {
    match number {
        0 => MARK.to_owned(),
        number => format!("{number:016}.wal"),
    }
}

async fn recover(disk: &MemoryDisk) {
    let before = all_bytes(disk);
    let Ok(first) = contents(disk).await else {
        assert_eq!(all_bytes(disk), before, "a failed open changed the files");
        return;
    };
    let second = contents(disk).await.expect("the log must reopen");
    assert_eq!(second, first);
}

fn all_bytes(disk: &MemoryDisk) -> BTreeMap<String, Vec<u8>> {
    let names = disk.names().into_iter();
    names.filter_map(|name| Some((name.clone(), disk.bytes(&name)?))).collect()
}

type Contents = BTreeMap<GroupId, Vec<Entry>>;

/// Opens the log, reads all of it and closes it.
async fn contents(disk: &MemoryDisk) -> Result<Contents, onsale_cluster::log::OpenError> {
    let config = Config { segment_bytes: 4096, cache_bytes: 1 << 16, mark_after_ms: 1 };
    let halted = Arc::new(Halted::default());
    let metrics = LogMetrics::unregistered().expect("fixed names");
    let spawner = Arc::new(TokioSpawner);
    let log = Log::open(disk.attach(), config, halted.clone(), spawner, metrics).await?;
    let mut groups = BTreeMap::new();
    for group in log.groups() {
        let entries = log.entries(group).await.expect("verified on opening");
        let indexes = entries.iter().map(|entry| entry.log_id.index);
        let first = entries.first().map_or(0, |entry| entry.log_id.index);
        assert!(indexes.eq((first..).take(entries.len())), "log has a gap");
        groups.insert(group, entries);
    }
    log.close().await;
    assert!(!halted.0.load(Ordering::SeqCst), "the log halted the node");
    Ok(groups)
}

#[derive(Default)]
struct Halted(AtomicBool);

impl Halt for Halted {
    fn halt(&self, _reason: &str) {
        self.0.store(true, Ordering::SeqCst);
    }
}

struct TokioSpawner;

impl WorkerSpawner for TokioSpawner {
    fn run(&self, _name: &str, future: BoxFuture<'static, ()>) {
        tokio::spawn(future);
    }
}

/// Repairs sector stamps and checksums, as far as the length fields allow. This is an independent implementation of the
/// format that `onsale_cluster::log::format` describes.
fn repair_files(files: &mut BTreeMap<u64, Vec<u8>>) {
    let mut chain = 0;
    let mut sequence = None;
    // The chained checksum after each batch, by sequence number. The mark must repeat one of them.
    let mut chains = BTreeMap::new();
    for (number, bytes) in files.range_mut(1..) {
        if bytes.len() < SECTOR {
            continue;
        }
        // The segment header has the segment's number, its length and a checksum.
        let len = bytes.len() as u64;
        bytes[8..16].copy_from_slice(&number.to_le_bytes());
        bytes[16..24].copy_from_slice(&len.to_le_bytes());
        put_crc(bytes, 24, 0);
        let mut at = SECTOR;
        while let Some(sectors) = repair_batch(*number, &mut bytes[at..], &mut chain, &mut sequence) {
            chains.insert(sequence, chain);
            at += sectors * SECTOR;
        }
    }
    // A mark has a batch's chained checksum at byte 4, its sequence number at 16, and its own checksum at 28.
    let mark = files.get_mut(&0).map_or(&mut [][..], Vec::as_mut_slice);
    for sector in mark.as_chunks_mut::<SECTOR>().0 {
        if sector.starts_with(b"MARK") {
            if let Some(chain) = chains.get(&Some(u64_at(sector, 16))) {
                sector[4..8].copy_from_slice(&chain.to_le_bytes());
            }
            put_crc(sector, 28, 0);
        }
    }
}

/// Repairs one batch and returns its length in sectors, or `None` if no batch starts here. The first batch keeps its
/// sequence number, and later ones are renumbered to follow it.
fn repair_batch(segment: u64, bytes: &mut [u8], chain: &mut u32, sequence: &mut Option<u64>) -> Option<usize> {
    if !bytes.get(..SECTOR)?.starts_with(b"BTSH") {
        return None;
    }
    // The batch header has the sequence number at byte 8, the length at 16, and the previous checksum at 20.
    let len = u32_at(bytes, 16) as usize;
    let sectors = (BATCH_HEADER + len).div_ceil(DATA);
    let raw = bytes.get_mut(..sectors * SECTOR)?;
    let payloads = raw.as_chunks::<SECTOR>().0.iter().flat_map(|sector| &sector[..DATA]);
    let mut data: Vec<u8> = payloads.copied().collect();
    let current = match *sequence {
        Some(last) => u64::wrapping_add(last, 1),
        None => u64_at(&data, 8),
    };
    *sequence = Some(current);
    data[8..16].copy_from_slice(&current.to_le_bytes());
    data[20..24].copy_from_slice(&chain.to_le_bytes());
    *chain = put_crc(&mut data, BATCH_HEADER - 4, 0);
    // Each frame header has its body's length at byte 0 and checksum at 12, and ends with the chained checksum.
    let end = BATCH_HEADER + len;
    let mut at = BATCH_HEADER;
    while at + FRAME_HEADER <= end {
        let body = at + FRAME_HEADER;
        let body_end = body.saturating_add(u32_at(&data, at) as usize).min(end);
        let body_crc = crc(0, &data[body..body_end]);
        data[at + 12..at + 16].copy_from_slice(&body_crc.to_le_bytes());
        *chain = put_crc(&mut data[at..], FRAME_HEADER - 4, *chain);
        at = body_end;
    }
    // Write the data back into its sectors, each with its stamp.
    let pairs = raw.as_chunks_mut::<SECTOR>().0.iter_mut().zip(data.as_chunks::<DATA>().0);
    for (at, (sector, data)) in pairs.enumerate() {
        sector[..DATA].copy_from_slice(data);
        sector[DATA..].copy_from_slice(&stamp(segment, current, at as u64).to_le_bytes());
    }
    Some(sectors)
}

/// Writes the checksum of the first `at` bytes directly after them.
fn put_crc(bytes: &mut [u8], at: usize, seed: u32) -> u32 {
    let crc = crc(seed, &bytes[..at]);
    bytes[at..at + 4].copy_from_slice(&crc.to_le_bytes());
    crc
}

fn crc(seed: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(seed);
    hasher.update(bytes);
    hasher.finalize()
}

fn stamp(segment: u64, sequence: u64, sector: u64) -> u32 {
    let mix = |value: u64| {
        let mut z = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    };
    (mix(mix(mix(segment) ^ sequence) ^ sector) >> 32) as u32 | 0x8000_0001
}

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(std::array::from_fn(|offset| bytes[at + offset]))
}

fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from(u32_at(bytes, at)) | u64::from(u32_at(bytes, at + 4)) << 32
}

/// Returns the golden log, both unchanged and with counters near their maximum.
pub fn corpus() -> Vec<Vec<u8>> {
    let golden = golden();
    let input = |repair: u8, files: &BTreeMap<u64, Vec<u8>>| {
        let mut input = vec![repair];
        for (number, bytes) in files {
            let end = bytes.iter().rposition(|it| *it != 0).map_or(0, |at| at + 1);
            input.extend(number.to_le_bytes());
            input.extend((bytes.len() as u32).to_le_bytes());
            input.extend((end as u32).to_le_bytes());
            input.extend_from_slice(&bytes[..end]);
        }
        input
    };
    let mut inputs = vec![input(0, &golden), input(1, &golden)];
    // High segment numbers, as after years of use.
    for last in [1000, u64::MAX - 1, u64::MAX] {
        let shift = last - golden.keys().last().copied().unwrap_or(0);
        let moved = golden.iter().map(|(number, bytes)| match number {
            0 => (0, bytes.clone()),
            number => (number + shift, bytes.clone()),
        });
        inputs.push(input(1, &moved.collect()));
    }
    // Provoke overflows: write the highest values at the byte offsets of counters in the first batch, then in the mark.
    let first = golden.keys().copied().find(|it| *it > 0).unwrap_or(1);
    for at in [8, BATCH_HEADER + 16, BATCH_HEADER + 24, 52, 100] {
        for value in [u64::MAX, u64::MAX - 1] {
            let mut altered = golden.clone();
            if let Some(bytes) = altered.get_mut(&first) {
                bytes[SECTOR + at..SECTOR + at + 8].copy_from_slice(&value.to_le_bytes());
            }
            inputs.push(input(1, &altered));
        }
    }
    for at in [8, 16] {
        let mut altered = golden.clone();
        if let Some(mark) = altered.get_mut(&0) {
            mark[at..at + 8].fill(0xff);
            mark[SECTOR + at..SECTOR + at + 8].fill(0xff);
        }
        inputs.push(input(1, &altered));
    }
    inputs
}

/// Loads the golden log of `cluster/tests/log`. Each line has a file's name, length and hexadecimal contents.
fn golden() -> BTreeMap<u64, Vec<u8>> {
    let text = include_str!("../../../cluster/tests/log/golden.hex");
    text.lines()
        .filter_map(|line| {
            let mut parts = line.split(' ');
            let (name, len, hex) = (parts.next()?, parts.next()?, parts.next()?);
            let number = match name.strip_suffix(".wal") {
                Some(number) => number.parse().ok()?,
                None if name == MARK => 0,
                None => return None,
            };
            let mut bytes = from_hex(hex)?;
            bytes.resize(len.parse().ok()?, 0);
            Some((number, bytes))
        })
        .collect()
}
