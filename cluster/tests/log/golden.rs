//! Golden files for the log's byte format, which must stay readable forever.

use std::collections::BTreeMap;

use futures::FutureExt;
use onsale_cluster::disk::memory::MemoryDisk;
use onsale_cluster::log::LogMetrics;
use onsale_cluster::types::{Entry, EntryPayload, Peer, Vote};
use openraft::Membership;
use openraft::storage::RaftLogStorage;

use crate::log::support::{Store, append, contents, entries, entry, log_id, open, unmarked_config};

const SEGMENT: u64 = 4096;
/// A log of data format 1: segments, and the mark in one file.
const GOLDEN: &str = include_str!("golden.hex");
/// The mark files of the same log in the current format.
const MARKS: &str = include_str!("marks.hex");

async fn write(disk: &MemoryDisk) {
    let log = open(disk.attach(), unmarked_config(SEGMENT)).await.unwrap();
    let mut one: Store = log.group(1);
    let mut two: Store = log.group(2);
    let mut vote = Vote::new(3, 7);
    vote.committed = true;
    one.save_vote(&vote).await.unwrap();
    let peer = |address: &str| Peer { address: address.to_owned(), incarnation: 0 };
    let peers = BTreeMap::from([(7, peer("a:1")), (8, peer("b:2"))]);
    let membership = Membership::new(vec![[7].into(), [7, 8].into()], peers).unwrap();
    let change = Entry { log_id: log_id(3, 0), payload: EntryPayload::Membership(membership) };
    let blank = Entry { log_id: log_id(3, 1), payload: EntryPayload::Blank };
    append(&mut one, vec![change, blank, entry(3, 2, "hold")]).await.unwrap();
    one.save_committed(Some(log_id(3, 1))).await.unwrap();
    append(&mut two, entries(5, 1, 2)).await.unwrap();
    // Do not await this, so that the next append shares its batch.
    let queued = two.truncate_after(Some(log_id(5, 1))).now_or_never();
    assert!(queued.is_none());
    append(&mut two, entries(6, 2, 1)).await.unwrap();
    assert!(two.truncate_after(None).now_or_never().is_none());
    one.purge(log_id(3, 0)).await.unwrap();
    append(&mut two, vec![entry(6, 4, vec![9; 600])]).await.unwrap();
    // The next segment begins with a checkpoint.
    append(&mut one, vec![entry(6, 3, vec![8; 900])]).await.unwrap();
    log.close().await;
}

/// Formats each file as a line with its name, its length, and its bytes in hex without trailing zeros.
fn dump(disk: &MemoryDisk) -> String {
    let mut lines = String::new();
    for name in disk.names() {
        let bytes = disk.bytes(&name).unwrap();
        let last = bytes.iter().rposition(|byte| *byte != 0);
        let used = &bytes[..last.map_or(0, |at| at + 1)];
        let hex: String = used.iter().map(|byte| format!("{byte:02x}")).collect();
        lines += &format!("{name} {} {hex}\n", bytes.len());
    }
    lines
}

fn load(dump: &str) -> MemoryDisk {
    let disk = MemoryDisk::new(1);
    for line in dump.lines() {
        let mut parts = line.split(' ');
        let (name, len, hex) = (parts.next(), parts.next(), parts.next());
        let digits = hex.unwrap().as_bytes().chunks(2);
        let byte = |pair: &[u8]| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
        let mut bytes: Vec<u8> = digits.map(byte).collect();
        bytes.resize(len.unwrap().parse().unwrap(), 0);
        disk.put(name.unwrap(), bytes);
    }
    disk
}

#[tokio::test(start_paused = true)]
async fn written_bytes_match_the_golden_files() {
    let disk = MemoryDisk::new(1);
    write(&disk).await;
    let dump = dump(&disk);
    let segments = GOLDEN.lines().filter(|line| !line.starts_with("ack"));
    let expected = segments.chain(MARKS.lines());
    assert!(dump.lines().eq(expected), "found:\n{dump}");
}

#[tokio::test(start_paused = true)]
async fn log_of_data_format_1_is_readable() {
    let current = MemoryDisk::new(1);
    write(&current).await;
    let current = open(current.attach(), unmarked_config(SEGMENT)).await.unwrap();
    let old = open(load(GOLDEN).attach(), unmarked_config(SEGMENT)).await.unwrap();
    let old_contents = contents(&old).await;
    assert_eq!(old_contents, contents(&current).await);
    assert_eq!(old_contents[&1].entries.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn metric_names_are_stable() {
    let registry = prometheus::Registry::new();
    LogMetrics::new(&registry).unwrap();
    let families = registry.gather();
    let names: Vec<&str> = families.iter().map(|it| it.name()).collect();
    assert_eq!(
        names,
        [
            "onsale_log_batch_frames",
            "onsale_log_cache_bytes",
            "onsale_log_disk_full",
            "onsale_log_fsync_seconds",
            "onsale_log_fsyncs_total",
            "onsale_log_mark_fsyncs_total",
            "onsale_log_segments",
            "onsale_log_write_under_way_seconds",
            "onsale_log_written_bytes_total",
        ]
    );
}
