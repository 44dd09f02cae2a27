//! Tests reading, retention, claims and encryption on backups that are written object by object.
//!
//! A *chunk* is a range of log entries, a *base* is a snapshot, and a *span* is a range of restore points. The *claim*
//! names the cluster that owns a store by its data directories, as pairs of node ID and incarnation ID. Group 0 is the
//! root group.

mod carry_over;
mod consents;
mod cross_event;
mod damage;
mod day;
mod hall_move;
mod latest;
mod merging;
pub(crate) mod mock_store;
mod premature;
mod probe;
mod recovery;
mod resolver;
mod rewind;
mod uploads;

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;

use bytes::Bytes;
use onsale_cluster::restore::{Contents, write_data_dir};
use onsale_log::v1::{BackupChunk, BackupEntry};
use onsale_map::{Map, NodeEntry, NodeState, RootAuditLog};
use tempfile::TempDir;

use super::*;
use crate::claim::{Claim, Takeover};
use crate::layout::{self, BaseSnapshot, Chunk, Object};

/// A claimed store with the root group only.
struct Fixture {
    dir: TempDir,
    store: Store,
}

impl Fixture {
    fn new() -> Fixture {
        let dir = tempfile::tempdir().unwrap();
        let config = BackupConfig { to: dir.path().join("backup").display().to_string(), ..BackupConfig::default() };
        let store = Store::open(&config).unwrap();
        Claim::acquire(&store, &[(1, 11), (2, 22)].into(), Takeover::default()).unwrap();
        Fixture { dir, store }
    }

    /// Stores the entries `first..=last` as a chunk that is complete until `as_of_ms`, and returns its name. Each
    /// payload begins with `text`.
    fn put_chunk(&self, first: u64, last: u64, as_of_ms: u64, text: &str) -> String {
        let entries = (first..=last).map(|index| BackupEntry {
            index,
            term: 1,
            payload: format!("{text}{index}").into(),
            written_ms: 0,
        });
        let chunk = BackupChunk { entries: entries.collect(), written_ms: as_of_ms, ..BackupChunk::default() };
        let name = Object::Chunk(Chunk { first, last, as_of_ms }).name(0);
        self.store.put(&name, layout::encode(&name, &chunk)).unwrap();
        name
    }

    /// Stores a snapshot file that is taken from a real data directory.
    async fn put_snapshot(&self, index: u64, at_ms: u64) -> String {
        let data = self.dir.path().join(format!("data-{index}"));
        let contents = Contents {
            node: NodeEntry {
                id: 1,
                peer_address: "node:1".into(),
                partner_address: String::new(),
                http_address: String::new(),
                state: NodeState::Active,
            },
            map: Map::default(),
            audit_log: RootAuditLog::default(),
            states: Default::default(),
            index,
        };
        let log = onsale_cluster::log::Config { segment_bytes: 1 << 20, ..Default::default() };
        let components = onsale_cluster::production::production(&data).unwrap();
        write_data_dir(&components, log, contents).await.unwrap();
        let files = std::fs::read_dir(data.join("snapshots")).unwrap();
        let mut files = files.map(|file| file.unwrap().path());
        let file = files.find(|file| file.extension().is_some_and(|it| it == "snap"));
        let name = Object::Base(BaseSnapshot { index, at_ms }).name(0);
        let bytes = std::fs::read(file.unwrap()).unwrap();
        self.store.put(&name, bytes.into()).unwrap();
        name
    }

    fn backup(&self) -> Backup {
        Backup::of(self.store.clone()).unwrap()
    }

    async fn restore(&self, options: &restore::Options) -> anyhow::Result<restore::Restored> {
        let dir = self.dir.path().join("restored");
        restore::restore(&self.backup(), options, &dir).await
    }

    fn indexes(&self) -> Result<Vec<u64>, String> {
        let entries = self.backup().entries(0).unwrap();
        let indexes = entries.map(|entry| entry.map(|entry| entry.index));
        indexes.collect::<Result<_, _>>().map_err(|reason| reason.to_string())
    }

    fn spans(&self) -> Vec<(u64, u64)> {
        let spans = self.backup().spans().into_iter();
        spans.map(|span| (span.from_ms, span.until_ms)).collect()
    }

    fn flip_bit(&self, name: &str, at: usize) {
        let mut bytes = self.store.read(name).unwrap().to_vec();
        bytes[at] ^= 1;
        self.store.put(name, bytes.into()).unwrap();
    }
}

#[track_caller]
fn assert_fails<T>(result: Result<T, impl ToString>, expected: &str) {
    let error = result.err().expect("the call should fail").to_string();
    assert!(error.contains(expected), "{error}");
}

#[test]
fn overlapping_chunks_are_deduplicated_and_must_agree() {
    let fixture = Fixture::new();
    for (first, last) in [(0, 5), (3, 4), (3, 9), (6, 7), (10, 10)] {
        fixture.put_chunk(first, last, 100 + last, "a");
    }
    assert_eq!(fixture.indexes(), Ok((0..=10).collect()));
    assert_eq!(fixture.spans(), [(0, 110)]);
    fixture.put_chunk(8, 12, 0, "b");
    assert_fails(fixture.indexes(), "two clusters");
}

#[test]
fn corrupted_or_renamed_chunk_is_detected() {
    let fixture = Fixture::new();
    let name = fixture.put_chunk(0, 2, 100, "a");
    let bytes = fixture.store.read(&name).unwrap();
    for at in 0..bytes.len() {
        let mut damaged = bytes.to_vec();
        damaged[at] ^= 1;
        assert!(layout::decode::<BackupChunk>(&name, &damaged.into()).is_err());
    }
    let renamed = name.replace("-100", "-900");
    fixture.store.put(&renamed, bytes).unwrap();
    assert_fails(fixture.indexes(), "-900 is damaged");
}

#[tokio::test]
async fn hole_is_reported_and_has_no_restore_points() {
    let fixture = Fixture::new();
    fixture.put_chunk(0, 5, 100, "a");
    fixture.put_chunk(21, 25, 400, "a");
    assert_fails(fixture.indexes(), "6 to 20 are missing");
    assert_eq!(fixture.spans(), [(0, 100)]);
    let hole = fixture.backup().history(0).unwrap().describe_hole(0);
    assert!(hole.is_some());
    fixture.put_snapshot(20, 300).await;
    assert_eq!(fixture.spans(), [(0, 100), (300, 400)]);
    assert_eq!(fixture.backup().history(0).unwrap().describe_hole(0), None);
}

#[tokio::test]
async fn retention_keeps_recent_restore_points_and_always_the_newest() {
    let fixture = Fixture::new();
    for step in 0..6 {
        fixture.put_chunk(step * 10, step * 10 + 9, (step + 1) * 100, "a");
    }
    fixture.put_snapshot(15, 190).await;
    let second = fixture.put_snapshot(35, 390).await;
    // The stored log ends before this snapshot, so it provides no restore point.
    fixture.put_snapshot(70, 700).await;
    let count_deleted = |keep_from_ms| retention::enforce(&fixture.backup(), keep_from_ms);

    assert_eq!(count_deleted(189).unwrap(), 0);
    assert_eq!(count_deleted(389).unwrap(), 1);
    assert_eq!(fixture.spans(), [(190, 600)]);
    fixture.flip_bit(&second, 60);
    assert_fails(count_deleted(u64::MAX), "damaged");
    assert_eq!(fixture.spans(), [(190, 600)]);
    fixture.flip_bit(&second, 60);
    assert_eq!(count_deleted(u64::MAX).unwrap(), 3);
    assert_eq!(fixture.spans(), [(390, 600)]);
    assert_eq!(count_deleted(u64::MAX).unwrap(), 0);
    let oldest = fixture.backup().oldest_snapshot(0).unwrap();
    assert_eq!(oldest.unwrap().index, 35);
}

#[tokio::test]
async fn snapshot_in_parts_is_written_atomically_verified_and_deleted() {
    let fixture = Fixture::new();
    let store = &fixture.store;
    fixture.put_chunk(0, 40, 500, "a");
    let base = BaseSnapshot { index: 15, at_ms: 190 };
    let name = fixture.put_snapshot(base.index, base.at_ms).await;
    let (file, state) = (store.read(&name).unwrap(), base::read(store, 0, base).unwrap());
    store.delete(&name).unwrap();
    let upload = |refused: &str| {
        let parts = file.chunks(20).map(|it| Ok(Bytes::copy_from_slice(it)));
        base::write(store, 0, base, parts, |name, part| {
            anyhow::ensure!(name != refused, "the store is unavailable");
            store.put(name, part)
        })
    };
    let count_objects = || store.list(&layout::group_dir(0)).unwrap().len();
    let part = base.part_name(0, 3);
    assert_fails(upload(&part), "unavailable");
    assert_eq!(count_objects(), 1);
    assert_eq!(upload("").unwrap(), file.len() as u64);
    assert_eq!(base::read(store, 0, base).unwrap(), state);
    assert_eq!(retention::enforce(&fixture.backup(), u64::MAX).unwrap(), 0);

    let is_skipped = || fixture.backup().exclude(&base::verify(store, 0, base).unwrap_err());
    fixture.flip_bit(&part, 0);
    assert!(is_skipped());
    store.delete(&part).unwrap();
    assert!(is_skipped());

    fixture.put_snapshot(35, 390).await;
    retention::enforce(&fixture.backup(), u64::MAX).unwrap();
    assert_eq!(count_objects(), 2, "the chunk and the newer snapshot");
}

#[test]
fn scratch_files_return_their_contents_and_have_no_name() {
    let dir = tempfile::tempdir().unwrap();
    for scratch in [None, Some(dir.path().to_owned())].map(scratch::Scratch) {
        let archive = scratch.archive().unwrap();
        let summary = onsale_actors::archive::CachedSummary { content: Box::new(()), until_ms: u64::MAX };
        let stored = ["one", "three"].map(|it| archive.put(it.into(), &[], &summary).unwrap());
        let pieces = stored.iter().map(|it| Ok(it.read()?.into()));
        assert_eq!(scratch.concat(pieces).unwrap(), "onethree");
        assert_eq!(scratch.encode(Default::default()).unwrap(), "");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}

#[test]
fn scratch_archive_offers_only_decoded_states_that_the_last_snapshot_had() {
    let dir = tempfile::tempdir().unwrap();
    for scratch in [None, Some(dir.path().to_owned())].map(scratch::Scratch) {
        let archive = scratch.archive().unwrap();
        let summary = onsale_actors::archive::CachedSummary { content: Box::new(()), until_ms: u64::MAX };
        // Reads a snapshot as a group does, and returns the states that have to be decoded.
        let read = |states: &[&'static str]| {
            let mut decoded = Vec::new();
            for &state in states {
                let resident = state.to_uppercase().into_bytes();
                if let Some(found) = archive.reopen(state.as_bytes()) {
                    assert_eq!((found.stored.read().unwrap(), found.resident), (Vec::from(state), resident));
                } else {
                    archive.put(state.into(), &resident, &summary).unwrap();
                    decoded.push(state);
                }
            }
            archive.prune();
            decoded
        };
        assert_eq!(read(&["unchanged", "changed"]), ["unchanged", "changed"]);
        archive.put("replayed".into(), &[], &summary).unwrap();
        assert_eq!(read(&["unchanged", "replayed"]), ["replayed"]);
        assert_eq!(read(&["unchanged", "replayed", "changed"]), ["changed"]);
    }
}

#[test]
fn claim_survives_node_replacement_and_refuses_another_cluster() {
    let fixture = Fixture::new();
    let acquire = |incarnations: &[(u64, u64)]| {
        let incarnations = BTreeSet::from_iter(incarnations.iter().copied());
        Claim::acquire(&fixture.store, &incarnations, Takeover::default())
    };
    // A cluster is recognised if it has at least one data directory that the claim knows.
    assert_fails(acquire(&[(1, 12), (3, 33)]), "another cluster");
    acquire(&[(2, 22), (3, 33)]).unwrap();
    let claim = acquire(&[(3, 33), (4, 44)]).unwrap();

    fixture.put_chunk(0, 1, 1, "a");
    fixture.store.delete(layout::CLUSTER).unwrap();
    assert!(claim.reload(&fixture.store).unwrap().is_none());
    assert_fails(acquire(&[(5, 55)]), "parts of a backup");
}

#[test]
fn claim_accepts_a_forced_takeover_only_while_the_store_is_empty() {
    let fixture = Fixture::new();
    let acquire = |term, is_unfinished| {
        let takeover = Takeover { term, is_unfinished };
        Claim::acquire(&fixture.store, &[(2, 22), (term, 33)].into(), takeover)
    };
    let first = acquire(0, false).unwrap();
    assert_fails(acquire(1_000, true), "is finished");
    let renewed = acquire(2_000, false).unwrap();
    assert_eq!(renewed.term(), 2_000);
    assert_eq!(renewed.started_ms(), first.started_ms());
    assert_eq!(first.reload(&fixture.store).unwrap().unwrap().term(), 2_000);

    fixture.put_chunk(0, 1, 1, "a");
    let contents = || {
        let claim = fixture.store.read(layout::CLUSTER).unwrap();
        (claim, fixture.store.list(layout::NODES).unwrap().len())
    };
    let before = contents();
    // After a restart, the cluster map may still show the same takeover as unfinished.
    acquire(2_000, true).unwrap();
    assert_fails(acquire(0, false), "does not know");
    for is_unfinished in [true, false] {
        let advice = "continues in a new generation";
        assert_fails(acquire(3_000, is_unfinished), advice);
    }
    assert_eq!(contents(), before);
}

#[test]
fn backup_is_readable_only_by_its_owner() {
    let fixture = Fixture::new();
    let chunk = fixture.put_chunk(0, 1, 1, "a");
    fixture.store.put_if_absent(&chunk, Bytes::new()).unwrap();
    assert_eq!(fixture.indexes(), Ok(vec![0, 1]));
    for name in ["", "cluster", "group-0", &chunk] {
        let metadata = std::fs::metadata(fixture.dir.path().join("backup").join(name));
        assert_eq!(metadata.unwrap().permissions().mode() & 0o077, 0, "{name}");
    }
}

#[test]
fn restore_point_accepts_common_formats() {
    let at_ms = 1_788_250_500_000;
    for text in [
        "2026-09-01T08:15:00Z",
        "2026-09-01 08:15Z",
        " 2026-09-01 08:15:00 UTC",
        "2026-09-01T10:15+02:00",
        "2026-09-01 10:15:00 +02:00",
        "10 minutes ago",
        "600s ago",
        "10 mins ago",
    ] {
        let parsed = restore_point::parse(text, at_ms + 600_000);
        assert_eq!(parsed, Some(at_ms), "{text}");
    }
    for text in ["", "10:15", "2026-09-01", "2026-09-01T08:15", "ago", "2026-09-01 10:15 CEST", "99999999 days ago"] {
        assert_eq!(restore_point::parse(text, at_ms), None, "{text}");
    }
}

#[test]
fn damaged_head_is_skipped() {
    let fixture = Fixture::new();
    fixture.put_chunk(0, 1, 100, "a");
    fixture.store.put("heads/7", "half".into()).unwrap();
    assert_eq!(fixture.spans(), [(0, 100)]);
    assert_eq!(fixture.backup().damaged_heads, ["heads/7 is damaged: it is truncated"]);
    let later = fixture.put_chunk(2, 3, 200, "a");
    let listing = fixture.store.list_after("group-0", &layout::before_chunk(2)).unwrap();
    assert!(listing.len() == 1 && later.ends_with(&listing[0].0));
}

#[test]
fn encrypted_backup_opens_only_with_its_key() {
    let dir = tempfile::tempdir().unwrap();
    // The key consists of one repeated hex digit. An empty `digit` means no key.
    let open = |name: &str, digit: &str| {
        let mut config = BackupConfig { to: dir.path().join(name).display().to_string(), ..BackupConfig::default() };
        if !digit.is_empty() {
            config.key_file = dir.path().join(digit);
            std::fs::write(&config.key_file, digit.repeat(64) + "\r\n").unwrap();
        }
        Store::open(&config).unwrap()
    };
    let refusal = |store| Backup::of(store).err().unwrap().to_string();
    let store = open("encrypted", "a");
    Claim::acquire(&store, &[(1, 11)].into(), Takeover::default()).unwrap();
    store.put("drill", "a ticket secret".into()).unwrap();
    assert_eq!(store.read("drill").unwrap(), "a ticket secret");
    let file = dir.path().join("encrypted/drill");
    assert!(!String::from_utf8_lossy(&std::fs::read(&file).unwrap()).contains("secret"));
    std::fs::rename(&file, file.with_file_name("other")).unwrap();
    assert!(store.read("other").unwrap_err().is::<layout::Damage>());

    assert!(refusal(open("encrypted", "b")).contains("another key"));
    assert!(refusal(open("encrypted", "")).contains("is encrypted"));
    Claim::acquire(&open("plain", ""), &[(1, 11)].into(), Takeover::default()).unwrap();
    assert!(refusal(open("plain", "a")).contains("is not encrypted"));
}

#[test]
fn invalid_key_file_error_names_its_setting() {
    let empty = tempfile::NamedTempFile::new().unwrap();
    let config = BackupConfig { to: "backup".into(), key_file: empty.path().into(), ..BackupConfig::default() };
    let error = Store::configured(&config).err().unwrap();
    assert_eq!(error.to_string(), "backup.key_file");
}
