//! Backups in a folder, written object by object.

mod carry_over;
mod damage;
mod day;
mod halves;
mod latest;
mod merging;
pub mod mock_store;
mod premature;
mod rewind;

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;

use bytes::Bytes;
use cluster::map::{Map, NodeEntry, NodeState, Trail};
use cluster::restore::{Contents, make_folder};
use proto::log::v1::{BackupChunk, BackupEntry};
use tempfile::TempDir;

use super::*;
use crate::claim::{Claim, Takeover};
use crate::layout::{self, Base, Chunk, Object};

/// A claimed store with the root group only.
struct Place {
    folder: TempDir,
    store: Store,
}

impl Place {
    fn new() -> Place {
        let folder = tempfile::tempdir().unwrap();
        let config = BackupConfig {
            to: folder.path().join("backup").display().to_string(),
            ..BackupConfig::default()
        };
        let store = Store::open(&config).unwrap();
        Claim::take(&store, &[(1, 11), (2, 22)].into(), Takeover::default()).unwrap();
        Place { folder, store }
    }

    fn chunk(&self, first: u64, last: u64, as_of_ms: u64, text: &str) -> String {
        let entries = (first..=last).map(|index| BackupEntry {
            index,
            term: 1,
            payload: format!("{text}{index}").into(),
            written_ms: 0,
        });
        let chunk = BackupChunk {
            entries: entries.collect(),
            written_ms: as_of_ms,
            ..BackupChunk::default()
        };
        let name = Object::Chunk(Chunk {
            first,
            last,
            as_of_ms,
        })
        .name(0);
        self.store.put(&name, layout::seal(&name, &chunk)).unwrap();
        name
    }

    /// Stores the snapshot file of a real folder.
    async fn base(&self, index: u64, at_ms: u64) -> String {
        let data = self.folder.path().join(format!("data-{index}"));
        let contents = Contents {
            node: NodeEntry {
                id: 1,
                peer_address: "node:1".into(),
                partner_address: String::new(),
                http_address: String::new(),
                state: NodeState::Active,
            },
            map: Map::default(),
            trail: Trail::default(),
            states: Default::default(),
            index,
        };
        let log = cluster::log::Config {
            segment_bytes: 1 << 20,
            ..Default::default()
        };
        let components = cluster::production::production(&data).unwrap();
        make_folder(&components, log, contents).await.unwrap();
        let files = std::fs::read_dir(data.join("snapshots")).unwrap();
        let mut files = files.map(|file| file.unwrap().path());
        let file = files.find(|file| file.extension().is_some_and(|it| it == "snap"));
        let name = Object::Base(Base { index, at_ms }).name(0);
        let bytes = std::fs::read(file.unwrap()).unwrap();
        self.store.put(&name, bytes.into()).unwrap();
        name
    }

    fn backup(&self) -> Backup {
        Backup::of(self.store.clone()).unwrap()
    }

    fn indexes(&self) -> Result<Vec<u64>, String> {
        let entries = self.backup().entries(0).unwrap();
        let indexes = entries.map(|entry| entry.map(|entry| entry.index));
        indexes
            .collect::<Result<_, _>>()
            .map_err(|why| why.to_string())
    }

    fn spans(&self) -> Vec<(u64, u64)> {
        let spans = self.backup().spans().into_iter();
        spans.map(|span| (span.from_ms, span.until_ms)).collect()
    }

    fn flip(&self, name: &str, at: usize) {
        let mut bytes = self.store.read(name).unwrap().to_vec();
        bytes[at] ^= 1;
        self.store.put(name, bytes.into()).unwrap();
    }
}

#[test]
fn chunks_that_overlap_give_each_entry_once_unless_they_differ() {
    let place = Place::new();
    for (first, last) in [(0, 5), (3, 4), (3, 9), (6, 7), (10, 10)] {
        place.chunk(first, last, 100 + last, "a");
    }
    assert_eq!(place.indexes(), Ok((0..=10).collect()));
    assert_eq!(place.spans(), [(0, 110)]);
    place.chunk(8, 12, 0, "b");
    assert!(place.indexes().unwrap_err().contains("two clusters"));
}

#[test]
fn every_flipped_byte_and_a_renamed_chunk_are_found() {
    let place = Place::new();
    let name = place.chunk(0, 2, 100, "a");
    let bytes = place.store.read(&name).unwrap();
    for at in 0..bytes.len() {
        let mut damaged = bytes.to_vec();
        damaged[at] ^= 1;
        assert!(layout::unseal::<BackupChunk>(&name, &damaged.into()).is_err());
    }
    place
        .store
        .put(&name.replace("-100", "-900"), bytes)
        .unwrap();
    assert!(place.indexes().unwrap_err().contains("-900 is damaged"));
}

#[tokio::test]
async fn a_hole_is_named_and_covers_no_moment() {
    let place = Place::new();
    place.chunk(0, 5, 100, "a");
    place.chunk(21, 25, 400, "a");
    assert!(place.indexes().unwrap_err().contains("6 to 20 are missing"));
    assert_eq!(place.spans(), [(0, 100)]);
    assert!(place.backup().history(0).unwrap().missing(0).is_some());
    place.base(20, 300).await;
    assert_eq!(place.spans(), [(0, 100), (300, 400)]);
    assert_eq!(place.backup().history(0).unwrap().missing(0), None);
}

#[tokio::test]
async fn retention_keeps_every_moment_from_its_horizon_on_and_the_newest() {
    let place = Place::new();
    for step in 0..6 {
        place.chunk(step * 10, step * 10 + 9, (step + 1) * 100, "a");
    }
    place.base(15, 190).await;
    let second = place.base(35, 390).await;
    // Nothing says that this one is complete as of any moment.
    place.base(70, 700).await;
    let enforce = |keep_from_ms| retention::enforce(&place.backup(), keep_from_ms);

    assert_eq!(enforce(189).unwrap(), 0);
    assert_eq!(enforce(389).unwrap(), 1);
    assert_eq!(place.spans(), [(190, 600)]);
    place.flip(&second, 60);
    assert!(
        enforce(u64::MAX)
            .unwrap_err()
            .to_string()
            .contains("damaged")
    );
    assert_eq!(place.spans(), [(190, 600)]);
    place.flip(&second, 60);
    assert_eq!(enforce(u64::MAX).unwrap(), 3);
    assert_eq!(place.spans(), [(390, 600)]);
    assert_eq!(enforce(u64::MAX).unwrap(), 0);
    assert_eq!(
        place.backup().oldest_snapshot(0).unwrap().unwrap().index,
        35
    );
}

#[test]
fn a_place_follows_its_cluster_through_new_nodes_and_refuses_another() {
    let place = Place::new();
    let take = |folders: &[(u64, u64)]| {
        Claim::take(
            &place.store,
            &BTreeSet::from_iter(folders.iter().copied()),
            Takeover::default(),
        )
    };
    let refused = take(&[(1, 12), (3, 33)]).unwrap_err();
    assert!(refused.to_string().contains("another cluster"));
    take(&[(2, 22), (3, 33)]).unwrap();
    let claim = take(&[(3, 33), (4, 44)]).unwrap();

    place.chunk(0, 1, 1, "a");
    place.store.delete(layout::CLUSTER).unwrap();
    assert!(claim.find(&place.store).unwrap().is_none());
    assert!(
        take(&[(5, 55)])
            .unwrap_err()
            .to_string()
            .contains("parts of a backup")
    );
}

#[test]
fn a_place_follows_a_forced_takeover_only_while_it_holds_nothing() {
    let place = Place::new();
    let take = |term, is_unfinished| {
        let takeover = Takeover {
            term,
            is_unfinished,
        };
        Claim::take(&place.store, &[(2, 22), (term, 33)].into(), takeover)
            .map_err(|why| why.to_string())
    };
    let first = take(0, false).unwrap();
    assert!(take(1_000, true).unwrap_err().contains("is finished"));
    let renewed = take(2_000, false).unwrap();
    assert_eq!(
        (renewed.term(), renewed.begun_ms()),
        (2_000, first.begun_ms())
    );
    assert_eq!(first.find(&place.store).unwrap().unwrap().term(), 2_000);

    place.chunk(0, 1, 1, "a");
    let written = || {
        (
            place.store.read(layout::CLUSTER).unwrap(),
            place.store.list(layout::NODES).unwrap().len(),
        )
    };
    let before = written();
    // After a restart the map may be older than the fence.
    take(2_000, true).unwrap();
    assert!(take(0, false).unwrap_err().contains("does not know"));
    for is_unfinished in [true, false] {
        assert!(
            take(3_000, is_unfinished)
                .unwrap_err()
                .contains("Set backup.to to an empty location on every node")
        );
    }
    assert_eq!(written(), before);
}

#[test]
fn only_its_owner_may_read_a_backup() {
    let place = Place::new();
    let chunk = place.chunk(0, 1, 1, "a");
    place.store.put_if_absent(&chunk, Bytes::new()).unwrap();
    assert_eq!(place.indexes(), Ok(vec![0, 1]));
    for name in ["", "cluster", "group-0", &chunk] {
        let about = std::fs::metadata(place.folder.path().join("backup").join(name));
        assert_eq!(about.unwrap().permissions().mode() & 0o077, 0, "{name}");
    }
}

#[test]
fn moments_are_read_as_people_spell_them() {
    let at_ms = 1_788_250_500_000;
    for text in [
        "2026-09-01T08:15:00Z",
        "2026-09-01 08:15",
        " 2026-09-01 08:15:00 UTC",
        "2026-09-01T10:15+02:00",
        "2026-09-01 10:15:00 +02:00",
        "10 minutes ago",
        "600s ago",
        "10 mins ago",
    ] {
        assert_eq!(
            restore_point::read(text, at_ms + 600_000),
            Some(at_ms),
            "{text}"
        );
    }
    for text in [
        "",
        "10:15",
        "ago",
        "2026-09-01 10:15 CEST",
        "99999999 days ago",
    ] {
        assert_eq!(restore_point::read(text, at_ms), None, "{text}");
    }
}

#[test]
fn a_damaged_head_is_left_out() {
    let place = Place::new();
    place.chunk(0, 1, 100, "a");
    place.store.put("heads/7", "half".into()).unwrap();
    assert_eq!(place.spans(), [(0, 100)]);
    assert_eq!(
        place.backup().damaged_heads,
        ["heads/7 is damaged: it is truncated"]
    );
    let later = place.chunk(2, 3, 200, "a");
    let listed = place
        .store
        .list_after("group-0", &layout::before_chunk(2))
        .unwrap();
    assert!(listed.len() == 1 && later.ends_with(&listed[0].0));
}

#[test]
fn encrypted_backup_opens_only_with_its_key() {
    let folder = tempfile::tempdir().unwrap();
    let open = |place: &str, digit: &str| {
        let mut config = BackupConfig {
            to: folder.path().join(place).display().to_string(),
            ..BackupConfig::default()
        };
        if !digit.is_empty() {
            config.key_file = folder.path().join(digit);
            std::fs::write(&config.key_file, digit.repeat(64) + "\r\n").unwrap();
        }
        Store::open(&config).unwrap()
    };
    let refusal = |store| Backup::of(store).err().unwrap().to_string();
    let store = open("encrypted", "a");
    Claim::take(&store, &[(1, 11)].into(), Takeover::default()).unwrap();
    store.put("drill", "a ticket secret".into()).unwrap();
    assert_eq!(store.read("drill").unwrap(), "a ticket secret");
    let file = folder.path().join("encrypted/drill");
    assert!(!String::from_utf8_lossy(&std::fs::read(&file).unwrap()).contains("secret"));
    std::fs::rename(&file, file.with_file_name("other")).unwrap();
    assert!(
        store
            .read("other")
            .unwrap_err()
            .is::<crate::layout::Damage>()
    );

    assert!(refusal(open("encrypted", "b")).contains("another key"));
    assert!(refusal(open("encrypted", "")).contains("is encrypted"));
    Claim::take(&open("plain", ""), &[(1, 11)].into(), Takeover::default()).unwrap();
    assert!(refusal(open("plain", "a")).contains("is not encrypted"));
}

#[test]
fn unusable_key_file_is_reported_under_its_own_key() {
    let empty = tempfile::NamedTempFile::new().unwrap();
    let config = BackupConfig {
        to: "backup".into(),
        key_file: empty.path().into(),
        ..BackupConfig::default()
    };
    assert_eq!(
        Store::configured(&config).err().unwrap().to_string(),
        "backup.key_file"
    );
}
