//! Merging small chunks changes nothing that a reader sees.

use super::*;

fn merge_all(place: &Place) -> usize {
    let runs = compaction::runs(place.backup().history(0).unwrap());
    for run in &runs {
        let (name, bytes) = compaction::merge(&place.store, 0, run.clone()).unwrap();
        place.store.put(&name, bytes).unwrap();
    }
    runs.len()
}

fn entries(place: &Place) -> Vec<String> {
    let items = place.backup().items(0, 0..1_000).unwrap();
    items.map(|item| format!("{:?}", item.unwrap())).collect()
}

#[tokio::test]
async fn merged_chunks_have_the_same_entries_and_times() {
    let place = Place::new();
    let names: Vec<String> = (0..500)
        .map(|n| place.chunk(2 * n, 2 * n + 1, 100 + n, "a"))
        .collect();
    // A second leader has repeated some entries.
    place.chunk(11, 14, 106, "a");
    place.base(99, 150).await;
    let (before, spans) = (entries(&place), place.spans());

    assert_eq!(merge_all(&place), 2);
    assert_eq!(merge_all(&place), 0);
    let outer = place.backup().history(0).unwrap().outer_chunks();
    let ranges: Vec<_> = outer
        .iter()
        .map(|(chunk, _)| (chunk.first, chunk.last))
        .collect();
    assert_eq!(ranges[..3], [(0, 99), (100, 399), (400, 401)]);
    place.store.delete_all(&names[..200]).unwrap();
    assert_eq!((entries(&place), place.spans()), (before, spans));
}

#[test]
fn originals_stand_in_for_a_damaged_merged_chunk() {
    let place = Place::new();
    (0..400).for_each(|n| drop(place.chunk(n, n, 100 + n, "a")));
    merge_all(&place);
    let mut backup = place.backup();
    let (merged, _) = backup.history(0).unwrap().outer_chunks()[0];
    place.flip(&Object::Chunk(merged).name(0), 40);
    let error = backup.entries(0).unwrap().find_map(Result::err).unwrap();
    assert!(backup.set_aside(&error));
    assert_eq!(backup.entries(0).unwrap().map(Result::unwrap).count(), 400);
    assert!(!backup.history(0).unwrap().needs_snapshot());
}
