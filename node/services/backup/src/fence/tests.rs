//! Tests the chain of fences and a replacement's first start, on a directory.

use std::path::Path;

use bytes::Bytes;
use tempfile::TempDir;

use super::predecessor::{PREDECESSOR_FILE, Predecessor, Replacement, Unfenced, confirm};
use super::*;
use crate::BackupConfig;
use crate::claim::{Claim, Takeover};

const OLD: (NodeId, u64) = (1, 0xa);

fn open(location: &Path) -> Store {
    Store::open(&BackupConfig { to: location.display().to_string(), ..BackupConfig::default() }).unwrap()
}

/// Returns a store to which node 1 has shipped.
fn backup() -> (TempDir, Store) {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    Claim::acquire(&store, &[OLD].into(), Takeover::default()).unwrap();
    store.put("group-0/mark-00000000000000000001-1", Bytes::new()).unwrap();
    store.put("heads/1", "first".into()).unwrap();
    (dir, store)
}

fn restore(store: &Store) -> (TempDir, Unfenced) {
    let dir = tempfile::tempdir().unwrap();
    let note = serde_json::to_vec(&Predecessor::observe(store, false).unwrap()).unwrap();
    std::fs::write(dir.path().join(PREDECESSOR_FILE), note).unwrap();
    let config = BackupConfig { every_ms: 50, ..BackupConfig::default() };
    let unfenced = Unfenced::find(dir.path(), &config).unwrap().unwrap();
    (dir, unfenced)
}

fn succession(successor: (NodeId, u64), replaced: &[(NodeId, u64)]) -> Succession {
    Succession { successors: [successor].into(), replaced: replaced.iter().copied().collect() }
}

#[test]
fn only_one_of_two_writers_adds_the_next_fence() {
    let (_dir, store) = backup();
    let (chain, winner) = (Chain::read(&store).unwrap(), succession((2, 0xb), &[OLD]));
    assert!(chain.append(&store, &winner).unwrap());
    assert!(!chain.append(&store, &succession((3, 0xc), &[OLD])).unwrap());
    assert_eq!(Chain::read(&store).unwrap().newest, Some(winner));
}

#[tokio::test]
async fn witness_is_only_the_store_that_the_old_cluster_writes_to() {
    let unmounted = tempfile::tempdir().unwrap();
    assert!(witness(open(unmounted.path())).fence().await.is_err());
    let (_dir, store) = backup();
    let (witness, takeover) = (witness(store), succession((2, 0xb), &[OLD]));
    assert_eq!(witness.add_fence(takeover.clone(), [3].into()).await, Ok(false));
    assert_eq!(witness.add_fence(succession((2, 0xb), &[(1, 0xf)]), [1].into()).await, Ok(false));
    assert_eq!(witness.fence().await, Ok(None));
    assert_eq!(witness.add_fence(takeover.clone(), [1].into()).await, Ok(true));
    assert_eq!(witness.fence().await, Ok(Some(takeover)));
}

#[tokio::test]
async fn replacement_asks_if_the_old_cluster_has_written_or_was_replaced() {
    let (_dir, store) = backup();
    let asks = |result: anyhow::Result<Replacement>, reason: &str| matches!(result, Ok(Replacement::NeedsConfirmation(text)) if text.contains(reason));
    let (first_dir, first) = restore(&store);
    store.put("heads/1", "second".into()).unwrap();
    assert!(asks(first.clone().replace((1, 0xb)).await, "has written"));
    assert_eq!(Chain::read(&store).unwrap().length, 0);

    let (second_dir, second) = restore(&store);
    assert_eq!(second.replace((1, 0xc)).await.unwrap(), Replacement::Quiet);
    assert!(!confirm(second_dir.path()).unwrap(), "only the first start writes the fence");

    assert!(asks(first.clone().replace((1, 0xb)).await, "already replaced"));
    assert!(confirm(first_dir.path()).unwrap());
    assert_eq!(first.replace((1, 0xb)).await.unwrap(), Replacement::Confirmed);
    assert_eq!(Chain::read(&store).unwrap().newest, Some(succession((1, 0xb), &[OLD, (1, 0xc)])));
}

#[tokio::test]
async fn replacement_that_has_started_without_the_store_writes_the_fence_later() {
    let (dir, store) = backup();
    let (_data, unfenced) = restore(&store);
    store.put("heads/1", "second".into()).unwrap();
    let away = tempfile::tempdir().unwrap();
    std::fs::rename(dir.path(), away.path()).unwrap();
    assert!(unfenced.clone().replace((1, 0xb)).await.is_err());
    unfenced.start_anyway().unwrap();
    std::fs::rename(away.path(), dir.path()).unwrap();
    assert_eq!(unfenced.replace((1, 0xb)).await.unwrap(), Replacement::Quiet);
    assert_eq!(Chain::read(&store).unwrap().newest, Some(succession((1, 0xb), &[OLD])));
}
