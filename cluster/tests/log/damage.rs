//! Truncates a small log at every byte, and flips every bit. Recovery may discard only unacknowledged data; otherwise
//! it must reject the log and leave it untouched. One of the two acknowledgement mark files may be damaged, because a
//! power failure can damage the one that is being written.
//!
//! The *mark* records how much of the log has been synced. Closing the log writes it; killing the process does not.

use std::collections::BTreeMap;
use std::ops::Range;

use onsale_cluster::disk::memory::MemoryDisk;
use onsale_cluster::log::Log;
use onsale_cluster::types::Vote;
use onsale_map::GroupId;
use openraft::storage::RaftLogStorage;

use crate::log::support::{
    Content, Store, append, begin_append, contents, entries, entry, log_config, log_id, open, unmarked_config,
};

const SEGMENT: u64 = 3 * 1024;
const SECTOR: usize = 512;
const MARKS: [&str; 2] = ["acknowledged.mark", "acknowledged.twin"];

type Contents = BTreeMap<GroupId, Content>;

/// Writes a fully acknowledged log of two groups in three segments. `marked` says whether the mark covers it.
async fn write_log(marked: bool) -> (MemoryDisk, Contents) {
    let disk = MemoryDisk::new(1);
    let log = open(disk.attach(), unmarked_config(SEGMENT)).await.unwrap();
    let mut one: Store = log.group(1);
    let mut two: Store = log.group(2);
    one.save_vote(&Vote::new(1, 1)).await.unwrap();
    for index in 1..=4 {
        append(&mut one, entries(1, index, 1)).await.unwrap();
        append(&mut two, entries(2, index, 1)).await.unwrap();
    }
    one.truncate_after(Some(log_id(1, 3))).await.unwrap();
    one.purge(log_id(1, 1)).await.unwrap();
    // The payload is zeros, so only the stamp at the end of each sector distinguishes it from an unwritten one.
    append(&mut one, vec![entry(3, 4, vec![0; 1300])]).await.unwrap();
    let contents = contents(&log).await;
    assert!(log.segments() >= 3);
    if marked {
        log.close().await;
    } else {
        disk.kill();
    }
    (disk, contents)
}

fn segments(disk: &MemoryDisk) -> Vec<String> {
    let names = disk.names().into_iter();
    names.filter(|name| name.ends_with(".wal")).collect()
}

fn all_files(disk: &MemoryDisk) -> BTreeMap<String, Vec<u8>> {
    let names = disk.names().into_iter();
    let file = |name: String| (name.clone(), disk.bytes(&name).unwrap());
    names.map(file).collect()
}

/// Opens a damaged log, and returns whether it was rejected. A rejected log must be untouched, and an accepted one
/// complete.
async fn is_rejected(disk: &MemoryDisk, expected: &Contents, case: &str) -> bool {
    let before = all_files(disk);
    match open(disk.attach(), log_config(SEGMENT)).await {
        Err(_) => {
            assert_eq!(all_files(disk), before, "{case}: refused and changed");
            true
        }
        Ok(log) => {
            assert_eq!(&contents(&log).await, expected, "{case}: entries are lost");
            false
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_flipped_bit_of_an_acknowledged_log_is_refused() {
    for marked in [true, false] {
        let (disk, expected) = write_log(marked).await;
        assert!(!is_rejected(&disk.fork(1), &expected, "intact").await);
        for name in disk.names() {
            let len = disk.bytes(&name).unwrap().len();
            for byte in 0..len {
                for bit in 0..8 {
                    let case = format!("marked {marked}, {name}, byte {byte}, bit {bit}");
                    disk.flip(&name, byte, bit);
                    let accepted = MARKS.contains(&name.as_str());
                    // Opening a log successfully writes to it, so use a copy.
                    let flipped = if accepted { disk.fork(1) } else { disk.clone() };
                    let rejected = is_rejected(&flipped, &expected, &case).await;
                    assert_eq!(rejected, !accepted, "{case}");
                    disk.flip(&name, byte, bit);
                }
            }
        }
    }
}

/// A disk with 4,096-byte sectors may garble the whole file that was being written.
#[tokio::test(start_paused = true)]
async fn one_destroyed_mark_file_is_tolerated_and_rewritten() {
    let (disk, expected) = write_log(true).await;
    let garbage = |name: &str| vec![0xa5; disk.bytes(name).unwrap().len()];
    for (at, name) in MARKS.into_iter().enumerate() {
        let fork = disk.fork(1);
        fork.put(name, garbage(name));
        assert!(!is_rejected(&fork, &expected, name).await);
        fork.kill();
        // The file was repaired, so now the other one may be lost.
        let other = MARKS[1 - at];
        fork.put(other, garbage(other));
        assert!(!is_rejected(&fork, &expected, other).await);
    }
    for name in MARKS {
        disk.put(name, garbage(name));
    }
    assert!(is_rejected(&disk, &expected, "both marks").await);
}

/// Data format 1 has one mark file, and alternates between its two sectors.
#[tokio::test(start_paused = true)]
async fn single_mark_file_tolerates_one_torn_sector() {
    let (disk, expected) = write_log(true).await;
    disk.delete(MARKS[1]);
    for sector in [0, SECTOR] {
        let fork = disk.fork(1);
        fork.flip(MARKS[0], sector + 20, 0);
        assert!(!is_rejected(&fork, &expected, "one sector").await);
        assert!(fork.bytes(MARKS[1]).is_some(), "the second file is made");
    }
    disk.flip(MARKS[0], 20, 0);
    disk.flip(MARKS[0], SECTOR + 20, 0);
    assert!(is_rejected(&disk, &expected, "both sectors").await);
}

#[tokio::test(start_paused = true)]
async fn truncated_file_is_rejected() {
    for marked in [true, false] {
        let (disk, expected) = write_log(marked).await;
        for name in disk.names() {
            let bytes = disk.bytes(&name).unwrap();
            for len in 0..bytes.len() {
                let case = format!("marked {marked}, {name} cut to {len}");
                disk.put(&name, bytes[..len].to_vec());
                assert!(is_rejected(&disk, &expected, &case).await, "{case}");
            }
            disk.put(&name, bytes);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn missing_file_is_detected() {
    let (disk, expected) = write_log(true).await;
    // A segment that was prepared and never used holds nothing.
    let used = segments(&disk).into_iter().filter(|name| {
        let bytes = disk.bytes(name).unwrap();
        bytes[SECTOR..].iter().any(|byte| *byte != 0)
    });
    for name in used.chain([MARKS[0].to_owned()]) {
        let fork = disk.fork(1);
        fork.delete(&name);
        assert!(is_rejected(&fork, &expected, &name).await, "{name}");
    }
    let fork = disk.fork(1);
    for name in segments(&disk) {
        fork.delete(&name);
    }
    assert!(is_rejected(&fork, &expected, "all segments").await);
}

#[tokio::test(start_paused = true)]
async fn lost_sectors_of_a_marked_log_are_refused() {
    let (disk, expected) = write_log(true).await;
    for name in segments(&disk) {
        let bytes = disk.bytes(&name).unwrap();
        for from in (SECTOR..bytes.len()).step_by(SECTOR) {
            for to in (from + SECTOR..=bytes.len()).step_by(SECTOR) {
                if bytes[from..to].iter().all(|byte| *byte == 0) {
                    continue;
                }
                let mut lost = bytes.clone();
                lost[from..to].fill(0);
                disk.put(&name, lost);
                let case = format!("{name}, lost {from}..{to}");
                assert!(is_rejected(&disk, &expected, &case).await, "{case}");
            }
        }
        disk.put(&name, bytes);
    }
}

/// A final write that the mark does not cover.
struct LastWrite {
    /// The log's contents without and with the write.
    before: Contents,
    after: Contents,
    segment: String,
    bytes: Range<usize>,
}

/// Writes a log that ends with an unmarked write of several sectors.
async fn unacknowledged() -> (MemoryDisk, LastWrite) {
    let (disk, before) = write_log(false).await;
    // Returns the last segment that contains data, and the end of its last written sector.
    let log_end = |disk: &MemoryDisk| {
        let used = |name: &String| disk.bytes(name).unwrap()[SECTOR..].iter().any(|b| *b != 0);
        let name = segments(disk).into_iter().rfind(used).unwrap();
        let bytes = disk.bytes(&name).unwrap();
        let last_byte = bytes.iter().rposition(|byte| *byte != 0).unwrap();
        (name, (last_byte / SECTOR + 1) * SECTOR)
    };
    let log: Log = open(disk.attach(), unmarked_config(SEGMENT)).await.unwrap();
    let (from_name, from) = log_end(&disk);
    let mut two: Store = log.group(2);
    let body = vec![entry(2, 5, vec![0; 900])];
    begin_append(&mut two, body).await.unwrap().await.unwrap();
    let after = contents(&log).await;
    disk.kill();
    let (to_name, to) = log_end(&disk);
    // If the write began a new segment, it starts after that segment's header sector.
    let from = if from_name == to_name { from } else { SECTOR };
    assert!(to - from >= 2 * SECTOR);
    let write = LastWrite { before, after, segment: to_name, bytes: from..to };
    (disk, write)
}

#[tokio::test(start_paused = true)]
async fn only_the_torn_write_is_discarded() {
    let (disk, write) = unacknowledged().await;
    let (name, from) = (write.segment, write.bytes.start);
    let bytes = disk.bytes(&name).unwrap();
    let sectors = write.bytes.len() / SECTOR;
    // Try every subset of the write's sectors. Each bit of `arrived` says whether one sector reached the disk.
    for arrived in 0..1u32 << sectors {
        let fork = disk.fork(1);
        let mut torn = bytes.clone();
        for at in 0..sectors {
            if arrived & 1 << at == 0 {
                torn[from + at * SECTOR..from + (at + 1) * SECTOR].fill(0);
            }
        }
        fork.put(&name, torn);
        let log = open(fork.attach(), log_config(SEGMENT)).await.unwrap();
        let intact = arrived + 1 == 1 << sectors;
        let expected = if intact { &write.after } else { &write.before };
        assert_eq!(&contents(&log).await, expected, "arrived {arrived:b}");
        // The torn write is gone for good, and a new write can take its place.
        let mut two: Store = log.group(2);
        let next = expected[&2].last.unwrap().index + 1;
        append(&mut two, entries(7, next, 1)).await.unwrap();
        let now = contents(&log).await;
        log.close().await;
        fork.crash();
        let log = open(fork.attach(), log_config(SEGMENT)).await.unwrap();
        assert_eq!(contents(&log).await, now, "arrived {arrived:b}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_flipped_bit_in_a_torn_log_never_loses_what_was_acknowledged() {
    let (disk, write) = unacknowledged().await;
    let (name, from, before) = (write.segment, write.bytes.start, write.before);
    let mut torn = disk.bytes(&name).unwrap();
    torn[write.bytes.end - SECTOR..write.bytes.end].fill(0);
    for byte in 0..torn.len() {
        for bit in 0..8 {
            torn[byte] ^= 1 << bit;
            let fork = disk.fork(1);
            fork.put(&name, torn.clone());
            if let Ok(log) = open(fork.attach(), log_config(SEGMENT)).await {
                assert_eq!(contents(&log).await, before, "byte {byte}, bit {bit}");
                assert!(byte >= from, "byte {byte}, bit {bit}: accepted");
            }
            torn[byte] ^= 1 << bit;
        }
    }
}
