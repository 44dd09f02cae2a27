//! Tests of the snapshot format and store, on an in-memory disk.

use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::BoxFuture;
use onsale_map::level;

use super::format::{self, CHUNK_BYTES, DecodeError, Head, Verifier};
use super::*;
use crate::components::{Components, Halt, WorkerSpawner};
use crate::disk::memory::MemoryDisk;
use crate::machine::{Captured, MachineError, in_one_piece, read_to_end};
use crate::piece::{Frame, Piece, Segment};
use crate::production::{NoScope, SystemWallClock, Tcp};
use crate::shared_level::SharedLevel;
use crate::types::{CommittedLeaderId, LogId, Membership, Peer, SnapshotMeta, StoredMembership};

const GROUP: u32 = 3;

fn meta(term: u64, index: u64) -> SnapshotMeta {
    let log_id = LogId::new(CommittedLeaderId::new(term), index);
    let peers = [1, 2, 3].map(|id| {
        let address = format!("node-{id}");
        (id, Peer { address, incarnation: 7 })
    });
    let voters = vec![[1, 2, 3].into_iter().collect()];
    let peers: std::collections::BTreeMap<_, _> = peers.into();
    let membership = Membership::new(voters, peers).expect("a membership");
    SnapshotMeta { last_log_id: Some(log_id), last_membership: StoredMembership::new(Some(log_id), membership) }
}

#[test]
fn corruption_and_truncation_are_detected() {
    let state = b"many seats, many seats, many seats".repeat(20);
    let meta = meta(2, 40);
    let file = format::encode(GROUP, &meta, &state, level::FIRST).expect("encoded");
    let (head, decoded) = format::decode(GROUP, &file).unwrap();
    assert_eq!((&head.meta, decoded), (&meta, state));
    assert_eq!(check(GROUP, &file), Ok(head));
    for at in 0..file.len() {
        let mut damaged = file.clone();
        damaged[at] ^= 1 << (at % 8);
        assert!(check(GROUP, &damaged).is_err(), "byte {at}");
        assert!(format::decode(GROUP, &damaged).is_err(), "byte {at}");
    }
    for len in 0..file.len() {
        assert!(check(GROUP, &file[..len]).is_err(), "cut at {len}");
    }
    assert_eq!(check(4, &file), Err(DecodeError::OtherGroup(GROUP)));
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
        let state = state_of(&format!("state at {index}"));
        store.save(GROUP, &meta(1, index), state).await.unwrap();
    }
    store.save(4, &meta(1, 5), state_of("")).await.unwrap();
    assert_eq!(disk.names().len(), 2);
    store.save_removal(5, 1).await.unwrap();
    assert_eq!(store.groups().await.expect("listed"), [GROUP, 4].into());
    disk.crash();

    let store = self::store(&disk).await;
    let (newest, file) = store.newest(GROUP).await.unwrap().unwrap();
    assert_eq!(newest, meta(1, 100));
    let state = load(&file, 100).await;
    assert_eq!(state, "state at 100");
}

/// A follower builds a snapshot of its own while the leader's is installed.
#[tokio::test]
async fn older_snapshot_replaces_a_newer_one_only_if_that_is_damaged() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let save = async |index| {
        let saved = store.save(GROUP, &meta(1, index), state_of("state")).await;
        saved.unwrap()
    };
    let newest = async || store.newest(GROUP).await.unwrap().unwrap().0;
    let newer = save(100).await;
    let older = save(9).await;
    assert_eq!(load(&older, 9).await, "state");
    assert_eq!((disk.names().len(), newest().await), (1, meta(1, 100)));

    disk.flip(newer.name(), 60, 1);
    save(10).await;
    assert_eq!((disk.names().len(), newest().await), (1, meta(1, 10)));
}

#[tokio::test]
async fn error_names_the_damaged_snapshot() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let saved = store.save(GROUP, &meta(1, 9), state_of("state")).await;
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
    let state = load(&file, 20).await;
    assert_eq!(state, "state");
    assert_eq!(disk.names(), [file.name()]);
}

/// Returns a chunk that cannot be compressed if the number is even, and many chunks of zeros otherwise.
fn piece(number: usize) -> Bytes {
    if number % 2 == 1 {
        return vec![0; 3 * CHUNK_BYTES].into();
    }
    let word = |at: usize| xxhash_rust::xxh3::xxh3_64_with_seed(&at.to_le_bytes(), number as u64);
    (0..CHUNK_BYTES / 8).flat_map(|at| word(at).to_le_bytes()).collect()
}

#[tokio::test]
async fn large_snapshot_is_read_in_chunks_and_keeps_the_released_format() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let pieces = Vec::from_iter((0..6).map(piece));
    let expected = pieces.concat();
    let state: Captured = Arc::new(move |number| pieces.get(number).map(|it| Ok(Piece::from(it.clone()))));
    let saved = store.save(GROUP, &meta(1, 9), state).await.unwrap();
    let bytes = read_to_end(saved.clone().stream(usize::MAX)).await.unwrap();
    assert_eq!(saved.checksum(), crc32fast::hash(&bytes));
    let compressed = &bytes[46 + usize::from(bytes[14])..];
    assert_eq!(bytes[34..42], xxhash_rust::xxh3::xxh3_64(compressed).to_le_bytes());
    assert!(zstd::decode_all(compressed).unwrap() == expected);

    let (meta, file) = store.newest(GROUP).await.unwrap().unwrap();
    assert_eq!((file.length(), file.checksum()), (saved.length(), saved.checksum()));
    let chunks: Vec<Bytes> = file.state(GROUP, &meta).unwrap().try_collect().await.unwrap();
    assert!(chunks.iter().all(|it| it.len() <= CHUNK_BYTES) && chunks.concat() == expected);

    // This damage appears after the file was verified, and zstd does not notice it.
    disk.flip(file.name(), 1_000, 1);
    let error = read_to_end(file.state(GROUP, &meta).unwrap()).await.err().unwrap();
    assert!(error.to_string().contains(file.name()), "{error}");
}

#[tokio::test]
async fn compressed_segments_are_copied_and_read_as_any_release_does() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    // The frames are smaller than a chunk, as large as one and larger. Some are adjacent, and one comes last.
    let frames = [Bytes::from("seats"), piece(0), piece(1), piece(2)].map(|it| Frame::compress(&it).unwrap());
    let [small, noise, zeros, last] = frames.clone().map(Segment::Compressed);
    let plain = |text: &'static str| Segment::Plain(Bytes::from(text));
    let pieces = [
        Piece(vec![plain("head"), small, plain("tail")]),
        Piece(vec![plain("head"), noise, plain(""), zeros]),
        Piece::from(piece(4)),
        Piece(vec![last]),
    ];
    let expected = [Bytes::from("headseatstailhead"), piece(0), piece(1), piece(4), piece(2)].concat();
    assert!(pieces.clone().map(|it| it.into_bytes().unwrap()).concat() == expected);
    let state: Captured = Arc::new(move |number| pieces.get(number).cloned().map(Ok));
    store.save(GROUP, &meta(1, 9), state).await.unwrap();

    let (_, file) = store.newest(GROUP).await.unwrap().unwrap();
    assert!(load(&file, 9).await == expected);
    let bytes = read_to_end(file.stream(usize::MAX)).await.unwrap();
    assert!(format::decode(GROUP, &bytes).unwrap().1 == expected);
    let mut compressed = &bytes[46 + usize::from(bytes[14])..];
    assert!(zstd::decode_all(compressed).unwrap() == expected);
    let mut stored = Vec::new();
    while !compressed.is_empty() {
        let (frame, rest) = compressed.split_at(zstd::zstd_safe::find_frame_compressed_size(compressed).unwrap());
        stored.push(frame);
        compressed = rest;
    }
    assert_eq!(stored.len(), 7);
    assert!([1, 3, 4, 6].map(|at: usize| stored[at]) == frames.each_ref().map(Frame::as_bytes));
}

#[tokio::test]
async fn failure_in_the_middle_of_a_snapshot_keeps_the_previous_one() {
    let disk = MemoryDisk::new(1);
    let store = store(&disk).await;
    let previous = store.save(GROUP, &meta(1, 9), state_of("state")).await.unwrap();
    let state: Captured =
        Arc::new(|number| Some((number < 3).then(|| Piece::from(piece(number))).ok_or(MachineError::Stopped)));
    let error = store.save(GROUP, &meta(1, 10), state).await.err().unwrap();
    assert!(error.downcast::<MachineError>().is_ok());
    assert_eq!(disk.names(), [previous.name()]);
}

fn check(group: u32, file: &[u8]) -> Result<Head, DecodeError> {
    let mut verifier = Verifier::new(group);
    for chunk in file.chunks(7) {
        verifier.push(Bytes::copy_from_slice(chunk))?;
    }
    verifier.finish()
}

fn state_of(text: &str) -> Captured {
    let state = Bytes::from(text.to_owned());
    in_one_piece(|| state)
}

async fn load(file: &SnapshotFile, index: u64) -> Bytes {
    let state = file.state(GROUP, &meta(1, index)).unwrap();
    read_to_end(state).await.unwrap().into()
}

async fn store(disk: &MemoryDisk) -> SnapshotStore {
    let components = Components {
        log_disk: disk.attach(),
        snapshot_disk: disk.attach(),
        net: Arc::new(Tcp),
        wall: Arc::new(SystemWallClock),
        halt: Arc::new(Stub),
        workers: Arc::new(Stub),
        scope: Arc::new(NoScope),
        seed: 1,
    };
    SnapshotStore::open(&components, SharedLevel::default()).await.expect("opened")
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
