//! Damage costs only the restore points that need the damaged object, and wrong clocks prove nothing.

use super::carry_over::{COMPLETE_MS, MOMENT_MS, at, purchase, sale_entry};
use super::*;

/// Returns a backup with a third order in a chunk of its own, and that chunk's name.
fn with_a_late_order() -> (Place, String) {
    let place = Place::selling(Vec::new(), Vec::new());
    let late_ms = COMPLETE_MS + 500;
    let name = place.log_until(1, 7, late_ms, purchase(late_ms, 3).map(sale_entry));
    (place, name)
}

#[tokio::test]
async fn restore_point_before_the_damage_stays_usable() {
    for is_empty in [true, false] {
        let (place, late) = with_a_late_order();
        if is_empty {
            place.store.put(&late, Bytes::new()).unwrap();
        } else {
            place.flip(&late, 20);
        }
        let (backup, folder) = (place.backup(), place.folder.path().join("restored"));
        let refused = restore::restore(&backup, &Default::default(), &folder).await;
        let refused = refused.err().unwrap().to_string();
        assert!(
            refused.contains(&late) && refused.contains("With --at"),
            "{refused}"
        );
        let restored = restore::restore(&backup, &at(MOMENT_MS), &folder)
            .await
            .unwrap();
        assert!(restored.to_string().contains(&format!("skipped: {late}")));
        assert_eq!(restored.orders(), 1);
    }
}

#[tokio::test]
async fn latest_restore_needs_neither_heads_nor_the_claim() {
    let (place, _) = with_a_late_order();
    place.store.put("heads/1", Bytes::new()).unwrap();
    place.store.delete(layout::CLUSTER).unwrap();
    let options = restore::Options {
        fences: true,
        ..Default::default()
    };
    let folder = place.folder.path().join("restored");
    let restored = restore::restore(&place.backup(), &options, &folder)
        .await
        .unwrap();
    assert_eq!((restored.orders(), restored.gap.channels.len()), (3, 0));
    let said = restored.to_string();
    assert!(
        said.contains("heads/1 is damaged") && said.contains("node 1 cannot be fenced off"),
        "{said}"
    );
}

#[test]
fn drill_fails_above_its_loss_and_asks_for_a_repair() {
    let (place, late) = with_a_late_order();
    assert!(
        place
            .drill(60)
            .unwrap_err()
            .to_string()
            .contains("more than 60 s behind")
    );
    assert_eq!(place.store.list(layout::REPAIRS).unwrap(), []);
    place.flip(&late, 20);
    assert!(
        place
            .drill(u64::MAX)
            .unwrap_err()
            .to_string()
            .contains("has a hole")
    );
    assert_eq!(
        place.store.list(layout::REPAIRS).unwrap(),
        [("1".into(), 0)]
    );
    assert_eq!(place.store.get(layout::DRILL).unwrap(), None);
}

#[test]
fn clock_that_was_ahead_extends_no_span() {
    let place = Place::new();
    place.chunk(0, 1, 100, "a");
    place.chunk(2, 3, now_ms() + 7_200_000, "a");
    assert_eq!(place.spans(), [(0, 100)]);
    place.chunk(4, 5, 9_000, "a");
    place.chunk(6, 7, 300, "a");
    assert_eq!(place.spans(), [(0, 300)]);
}

#[test]
fn unfinished_restore_is_refused_by_nodes_and_restores() {
    let folder = tempfile::tempdir().unwrap();
    drop(target::Target::begin(folder.path()).unwrap());
    must_be_whole(folder.path()).unwrap();
    std::mem::forget(target::Target::begin(folder.path()).unwrap());
    assert!(
        must_be_whole(folder.path())
            .unwrap_err()
            .to_string()
            .contains("interrupted")
    );
    assert!(target::Target::begin(folder.path()).is_err());
}
