//! Tests that merging small chunks is invisible to readers.

use super::*;

fn merge_all(fixture: &Fixture) -> usize {
    let runs = compaction::runs(fixture.backup().history(0).unwrap());
    for run in &runs {
        let (name, bytes) = compaction::merge(&fixture.store, 0, run.clone()).unwrap();
        fixture.store.put(&name, bytes).unwrap();
    }
    runs.len()
}

fn entries(fixture: &Fixture) -> Vec<String> {
    let items = fixture.backup().items(0, 0..1_000).unwrap();
    items.map(|item| format!("{:?}", item.unwrap())).collect()
}

#[tokio::test]
async fn bucket_with_object_lock_is_probed_merged_and_pruned() {
    let (port, mock) = mock_store::Mock::start();
    mock.lock().unwrap().has_object_lock = true;
    let config = BackupConfig { to: "s3://tickets/onsale".into(), ..mock_store::config("127.0.0.1", port) };
    let fixture = Fixture { dir: tempfile::tempdir().unwrap(), store: Store::open(&config).unwrap() };
    let incarnations = std::collections::BTreeSet::from([(1, 11)]);
    Claim::acquire(&fixture.store, &incarnations, Takeover::default()).unwrap();
    crate::probe::Probe { store: fixture.store.clone(), incarnations, takeover_term: 0, is_in_use: false }
        .run()
        .unwrap();
    for n in 0..305 {
        fixture.put_chunk(n, n, 100 + n, "a");
    }
    fixture.put_snapshot(2, 103).await;
    assert_eq!(merge_all(&fixture), 1);
    assert_eq!(retention::enforce(&fixture.backup(), 200).unwrap(), 4);
    assert_eq!(fixture.spans(), [(103, 404)]);
}

#[tokio::test]
async fn merged_chunks_have_the_same_entries_and_times() {
    let fixture = Fixture::new();
    // Each chunk has two entries, and is dated one millisecond after the previous one.
    let names: Vec<String> = (0..500).map(|n| fixture.put_chunk(2 * n, 2 * n + 1, 100 + n, "a")).collect();
    // A second leader has repeated some entries.
    fixture.put_chunk(11, 14, 106, "a");
    fixture.put_snapshot(99, 150).await;
    let (before, spans) = (entries(&fixture), fixture.spans());

    assert_eq!(merge_all(&fixture), 2);
    assert_eq!(merge_all(&fixture), 0);
    let outer = fixture.backup().history(0).unwrap().outer_chunks();
    let ranges = Vec::from_iter(outer.iter().map(|(chunk, _)| (chunk.first, chunk.last)));
    // The first merged chunk ends at the snapshot, and the newest chunks stay unmerged.
    assert_eq!(ranges[..3], [(0, 99), (100, 399), (400, 401)]);
    fixture.store.delete_all(&names[..200]).unwrap();
    assert_eq!((entries(&fixture), fixture.spans()), (before, spans));
}

#[test]
fn originals_stand_in_for_a_damaged_merged_chunk() {
    let fixture = Fixture::new();
    (0..400).for_each(|n| drop(fixture.put_chunk(n, n, 100 + n, "a")));
    merge_all(&fixture);
    let mut backup = fixture.backup();
    let (merged, _) = backup.history(0).unwrap().outer_chunks()[0];
    fixture.flip_bit(&Object::Chunk(merged).name(0), 40);
    let error = backup.entries(0).unwrap().find_map(Result::err).unwrap();
    assert!(backup.exclude(&error));
    assert_eq!(backup.entries(0).unwrap().map(Result::unwrap).count(), 400);
    assert!(!backup.history(0).unwrap().needs_snapshot());
}
