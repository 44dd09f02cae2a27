//! After a restore, `orders reinstate` re-creates the lost orders that are listed in the *gap* file. Orders that are
//! linked by exchanges between events must be reinstated together.

use super::*;

#[test]
fn chain_of_exchanges_is_reinstated_in_all_events_or_none() {
    let store = tempfile::tempdir().unwrap();
    let config = backup_config(store.path());
    let mut old = crate::admin::start(1, config.clone());
    let events = [(); 3].map(|()| open_event(&old));
    let mut order = sell(&old, events[0], 0);
    let at_ms = restore_point();
    for (from, to) in events.into_iter().zip(&events[1..]) {
        let other = json!({ "event_id": to, "hold_id": hold(&old, *to, 0), "total": 0 });
        let body = json!({ "other_event": other, "method": "cash" });
        order = post(&old, &order_path(from, &order, "exchange"), body);
    }
    until_backed_up(&config);
    old.kill(0);

    let spare = SpareNode::replacing(&old);
    spare.restore(path_str(store.path()), Some(at_ms)).unwrap();
    let (new, full_gap) = (spare.start(), std::fs::read(spare.gap_file()).unwrap());
    let reinstate = || ctl(&new, &["orders", "reinstate", path_str(&spare.gap_file())]);
    // If any one event's line is deleted from the file, the other two are refused.
    for deleted in events {
        spare.edit_gap(|gap| {
            for channel in gap["channels"].as_array_mut().unwrap() {
                let lines = channel["lines"].as_array_mut().unwrap();
                lines.retain(|line| line["event_id"] != deleted);
            }
        });
        assert_err(
            reinstate(),
            "0 reinstated, 0 already applied, 2 in conflict",
        );
        assert_eq!(events.map(|event| sold(&new, event)), [1, 0, 0]);
        std::fs::write(spare.gap_file(), &full_gap).unwrap();
    }
    assert_ok(reinstate(), "3 reinstated");
    assert_eq!(events.map(|event| sold(&new, event)), [0, 0, 1]);
}
