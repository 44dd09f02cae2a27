//! Tests that the in-memory disk behaves like a real directory.

use std::io;
use std::sync::Arc;

use onsale_cluster::disk::Disk;
use onsale_cluster::disk::directory::DirectoryDisk;
use onsale_cluster::disk::memory::MemoryDisk;
use openraft::storage::RaftLogStorage;

use crate::log::support::{Content, Store, append, content, entries, log_config, log_id, open};

/// Calls every disk operation, and returns the formatted results.
async fn script(disk: Arc<dyn Disk>) -> Vec<String> {
    fn show<T: std::fmt::Debug>(result: io::Result<T>) -> String {
        format!("{:?}", result.map_err(|error| error.kind()))
    }
    let mut results = Vec::new();
    let file = disk.create("a").await.unwrap();
    results.push(show(disk.create("a").await.map(|_| ())));
    results.push(show(disk.open("b").await.map(|_| ())));
    results.push(show(disk.remove("b").await));
    results.push(show(disk.rename("b", "c").await));
    results.push(show(file.preallocate(1000).await));
    results.push(show(file.preallocate(10).await));
    results.push(show(file.len().await));
    results.push(show(file.write_at(990, &[7; 20]).await));
    results.push(show(file.read_at(985, 100).await));
    results.push(show(file.read_at(5000, 10).await));
    results.push(show(file.sync().await));
    results.push(show(file.truncate(995).await));
    results.push(show(file.len().await));
    results.push(show(file.truncate(1200).await));
    results.push(show(file.read_at(988, 500).await));
    disk.create("b").await.unwrap();
    results.push(show(disk.rename("a", "b").await));
    results.push(show(disk.list().await));
    results.push(show(file.read_at(988, 3).await));
    let reopened = disk.open("b").await.unwrap();
    results.push(show(reopened.len().await));
    results.push(show(disk.remove("b").await));
    results.push(show(reopened.read_at(988, 3).await));
    results.push(show(disk.sync_dir().await));
    results.push(show(disk.list().await));
    results
}

#[tokio::test]
async fn both_disks_return_the_same_results() {
    let dir = tempfile::tempdir().unwrap();
    let real = DirectoryDisk::open(dir.path()).unwrap();
    let in_memory = script(MemoryDisk::new(1).attach()).await;
    assert_eq!(script(Arc::new(real)).await, in_memory);
}

#[tokio::test]
async fn directory_is_locked_exclusively() {
    let dir = tempfile::tempdir().unwrap();
    let first = DirectoryDisk::open(dir.path()).unwrap();
    let second = DirectoryDisk::open(dir.path()).map(|_| ());
    assert_eq!(second.unwrap_err().kind(), io::ErrorKind::WouldBlock);
    drop(first);
    DirectoryDisk::open(dir.path()).unwrap();
}

#[test]
fn directory_is_created_with_its_ancestors() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("new/data/log");
    DirectoryDisk::open(&path).unwrap();
    assert!(path.is_dir());
    DirectoryDisk::open(&path).expect("an existing directory should open");
}

/// Writes a log, and returns its content before and after reopening it.
async fn round_trip(disk: impl Fn() -> Arc<dyn Disk>) -> (Content, Content) {
    let log = open(disk(), log_config(8 * 1024)).await.unwrap();
    let mut store: Store = log.group(1);
    for index in 1..=60 {
        append(&mut store, entries(1, index, 1)).await.unwrap();
    }
    store.truncate_after(Some(log_id(1, 50))).await.unwrap();
    store.purge(log_id(1, 40)).await.unwrap();
    append(&mut store, entries(2, 51, 5)).await.unwrap();
    let before = content(&log, 1).await;
    log.close().await;
    let log = open(disk(), log_config(8 * 1024)).await.unwrap();
    let after = content(&log, 1).await;
    log.close().await;
    (before, after)
}

#[tokio::test]
async fn log_is_identical_on_both_disks() {
    let dir = tempfile::tempdir().unwrap();
    let (before, after) = round_trip(|| Arc::new(DirectoryDisk::open(dir.path()).unwrap())).await;
    assert_eq!(before, after);
    let disk = MemoryDisk::new(1);
    assert_eq!(round_trip(|| disk.attach()).await, (before, after));
    for name in disk.names().iter().filter(|name| name.ends_with(".wal")) {
        let real = std::fs::read(dir.path().join(name)).unwrap();
        assert_eq!(disk.bytes(name).unwrap(), real, "{name}");
    }
}
