//! Tests of the snapshot format and store, on an in-memory disk.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;

use super::format::{self, DecodeError};
use super::*;
use crate::components::{Components, Halt, WorkerSpawner};
use crate::disk::memory::MemoryDisk;
use crate::level::{self, SharedLevel};
use crate::production::{NoScope, SystemWallClock, Tcp};
use crate::types::{CommittedLeaderId, LogId, Membership, Peer, SnapshotMeta, StoredMembership};

const GROUP: u32 = 3;

fn meta(term: u64, index: u64) -> SnapshotMeta {
    let log_id = LogId::new(CommittedLeaderId::new(term), index);
    let peers = [1, 2, 3].map(|id| {
        let address = format!("node-{id}");
        (id, Peer { address, life: 7 })
    });
    let voters = vec![[1, 2, 3].into_iter().collect()];
    let peers: std::collections::BTreeMap<_, _> = peers.into();
    let membership = Membership::new(voters, peers).expect("a membership");
    SnapshotMeta {
        last_log_id: Some(log_id),
        last_membership: StoredMembership::new(Some(log_id), membership),
    }
}

#[test]
fn corruption_and_truncation_are_detected() {
    let state = b"many seats, many seats, many seats".repeat(20);
    let meta = meta(2, 40);
    let file = format::encode(GROUP, &meta, &state, level::FIRST).expect("encoded");
    assert_eq!(format::decode(GROUP, &file), Ok((meta, state)));
    for at in 0..file.len() {
        let mut damaged = file.clone();
        damaged[at] ^= 1 << (at % 8);
        assert!(format::check(GROUP, &damaged).is_err(), "byte {at}");
    }
    for len in 0..file.len() {
        assert!(format::check(GROUP, &file[..len]).is_err(), "cut at {len}");
    }
    assert_eq!(format::check(4, &file), Err(DecodeError::OtherGroup(GROUP)));
}

#[test]
fn header_layout_is_stable() {
    let file = format::encode(GROUP, &SnapshotMeta::default(), b"", level::FIRST).expect("encoded");
    assert_eq!(&file[..14], b"ONSALESN\x01\x00\x03\x00\x00\x00");
}

#[tokio::test]
async fn only_the_newest_snapshot_is_kept_and_it_survives_a_crash() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    for index in [9, 10, 100] {
        let state = Bytes::from(format!("state at {index}"));
        store.save(GROUP, &meta(1, index), state).await.unwrap();
    }
    store.save(4, &meta(1, 5), Bytes::new()).await.unwrap();
    assert_eq!(disk.names().len(), 2);
    store.save_removal(5, 1).await.unwrap();
    assert_eq!(store.groups().await.expect("listed"), [GROUP, 4].into());
    disk.crash();

    let store = self::store(&disk).await;
    let (newest, file) = store.newest(GROUP).await.unwrap().unwrap();
    assert_eq!(newest, meta(1, 100));
    let state = store.load(GROUP, &file).await.expect("loaded");
    assert_eq!(state, "state at 100");
}

/// A follower builds a snapshot of its own while the leader's is installed.
#[tokio::test]
async fn older_snapshot_replaces_a_newer_one_only_if_that_is_damaged() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let save = async |index| {
        let saved = store.save(GROUP, &meta(1, index), "state".into()).await;
        saved.unwrap()
    };
    let newest = async || store.newest(GROUP).await.unwrap().unwrap().0;
    let newer = save(100).await;
    let older = save(9).await;
    assert_eq!(store.load(GROUP, &older).await.expect("loaded"), "state");
    assert_eq!((disk.names().len(), newest().await), (1, meta(1, 100)));

    disk.flip(newer.name(), 60, 1);
    save(10).await;
    assert_eq!((disk.names().len(), newest().await), (1, meta(1, 10)));
}

#[tokio::test]
async fn error_names_the_damaged_snapshot() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let saved = store.save(GROUP, &meta(1, 9), "state".into()).await;
    let name = saved.expect("saved").name().to_owned();
    disk.flip(&name, 60, 1);
    let error = store.newest(GROUP).await.err().unwrap().to_string();
    assert!(error.contains(&name), "{error}");
}

#[tokio::test]
async fn received_snapshot_is_adopted_or_deleted() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let bytes = format::encode(GROUP, &meta(2, 20), b"state", level::FIRST).expect("encoded");
    let checksum = crc32fast::hash(&bytes);
    let receive = async || {
        let mut writer = store.receive(GROUP).await.unwrap();
        for chunk in bytes.chunks(7) {
            writer.write(Bytes::copy_from_slice(chunk)).await.unwrap();
        }
        writer
    };
    let broken = receive().await.finish(bytes.len() as u64, !checksum).await;
    assert!(broken.is_err());
    drop(receive().await);

    let writer = receive().await;
    let file = writer.finish(bytes.len() as u64, checksum).await.unwrap();
    let file = store.adopt(GROUP, &meta(2, 20), file).await.unwrap();
    let state = store.load(GROUP, &file).await.expect("loaded");
    assert_eq!(state, "state");
    assert_eq!(disk.names(), [file.name()]);
}

async fn store(disk: &MemoryDisk) -> SnapshotStore {
    let components = Components {
        log_disk: disk.attach(),
        snapshot_disk: disk.attach(),
        net: Arc::new(Tcp),
        wall: Arc::new(SystemWallClock),
        halt: Arc::new(Stub),
        lanes: Arc::new(Stub),
        scope: Arc::new(NoScope),
        seed: 1,
    };
    SnapshotStore::open(&components, SharedLevel::default())
        .await
        .expect("opened")
}

/// The store uses only its disk and a worker, which runs as a task here.
struct Stub;

impl WorkerSpawner for Stub {
    fn run(&self, _name: &str, future: BoxFuture<'static, ()>) {
        tokio::spawn(future);
    }
}

impl Halt for Stub {
    fn halt(&self, reason: &str) {
        panic!("{reason}");
    }
}
