//! Tests that damage affects only the restore points that need the damaged object, and that a wrong clock adds none.

use super::carry_over::{COMPLETE_MS, POINT_MS, purchase, restore_options_at, sale_entry};
use super::*;

/// Returns a backup with a third order in a chunk of its own, and that chunk's name.
fn with_a_late_order() -> (Fixture, String) {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let late_ms = COMPLETE_MS + 500;
    // Group 1's log continues at index 7.
    let name = fixture.log_until(1, 7, late_ms, purchase(late_ms, 3).map(sale_entry));
    (fixture, name)
}

#[tokio::test]
async fn restore_point_before_the_damage_stays_usable() {
    for is_empty in [true, false] {
        let (fixture, late) = with_a_late_order();
        if is_empty {
            fixture.store.put(&late, Bytes::new()).unwrap();
        } else {
            fixture.flip_bit(&late, 20);
        }
        let result = fixture.restore(&Default::default()).await;
        assert_fails(result.as_ref(), &late);
        assert_fails(result, "With --at");
        let options = restore_options_at(POINT_MS);
        let restored = fixture.restore(&options).await.unwrap();
        assert!(restored.to_string().contains(&format!("skipped: {late}")));
        assert_eq!(restored.orders(), 1);
    }
}

#[tokio::test]
async fn latest_restore_needs_neither_heads_nor_the_claim() {
    let (fixture, _) = with_a_late_order();
    fixture.store.put("heads/1", Bytes::new()).unwrap();
    fixture.store.delete(layout::CLUSTER).unwrap();
    let options = restore::Options { fences: true, ..Default::default() };
    let restored = fixture.restore(&options).await.unwrap();
    assert_eq!((restored.orders(), restored.gap.channels.len()), (3, 0));
    let output = restored.to_string();
    assert!(output.contains("heads/1 is damaged"), "{output}");
    assert!(output.contains("node 1 cannot be fenced off"), "{output}");
}

#[test]
fn drill_fails_above_the_loss_limit_and_requests_repairs() {
    let (fixture, late) = with_a_late_order();
    assert_fails(fixture.drill(60), "more than 60 s behind");
    assert_eq!(fixture.store.list(layout::REPAIRS).unwrap(), []);
    fixture.flip_bit(&late, 20);
    assert_fails(fixture.drill(u64::MAX), "has a hole");
    let repairs = fixture.store.list(layout::REPAIRS).unwrap();
    assert_eq!(repairs, [("1".into(), 0)]);
    assert_eq!(fixture.store.get(layout::DRILL).unwrap(), None);
}

#[test]
fn clock_that_was_ahead_extends_no_span() {
    let fixture = Fixture::new();
    // The arguments are a chunk's first and last index, and the time until which it claims to be complete. A time in
    // the future is ignored, and otherwise the last chunk's time counts, even if it is lower.
    fixture.put_chunk(0, 1, 100, "a");
    fixture.put_chunk(2, 3, now_ms() + 7_200_000, "a");
    assert_eq!(fixture.spans(), [(0, 100)]);
    fixture.put_chunk(4, 5, 9_000, "a");
    fixture.put_chunk(6, 7, 300, "a");
    assert_eq!(fixture.spans(), [(0, 300)]);
}

#[test]
fn unfinished_restore_is_refused_by_nodes_and_restores() {
    let dir = tempfile::tempdir().unwrap();
    // A restore that fails cleans up when it is dropped. `forget` simulates a crash, which leaves its marker behind.
    drop(target::Target::begin(dir.path()).unwrap());
    ensure_complete(dir.path()).unwrap();
    std::mem::forget(target::Target::begin(dir.path()).unwrap());
    assert_fails(ensure_complete(dir.path()), "interrupted");
    assert!(target::Target::begin(dir.path()).is_err());
}
