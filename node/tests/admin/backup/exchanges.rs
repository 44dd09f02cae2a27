//! `orders reinstate` keeps the orders of exchanges between events together.

use super::*;

#[test]
fn chain_of_exchanges_is_reinstated_in_all_events_or_none() {
    let store = tempfile::tempdir().unwrap();
    let config = backed_up_to(store.path());
    let mut old = crate::admin::start(1, config.clone());
    let events = [(); 3].map(|()| open_event(&old));
    let mut order = sell(&old, events[0], 0);
    let at_ms = moment_between();
    for (from, to) in events.into_iter().zip(&events[1..]) {
        let other = json!({ "event_id": to, "hold_id": hold(&old, *to, 0), "total": 0 });
        let ask = json!({ "other_event": other, "method": "cash" });
        order = call(&old, "POST", &order_path(from, &order, "exchange"), ask);
    }
    until_covered(&config);
    old.kill(0);

    let heir = Heir::of(&old);
    heir.restore(text(store.path()), Some(at_ms)).unwrap();
    let (new, whole) = (heir.start(), std::fs::read(heir.gap()).unwrap());
    let reinstate = || ctl(&new, &["orders", "reinstate", text(&heir.gap())]);
    for deleted in events {
        heir.edit_gap(|gap| {
            for channel in gap["channels"].as_array_mut().unwrap() {
                let lines = channel["lines"].as_array_mut().unwrap();
                lines.retain(|line| line["event_id"] != deleted);
            }
        });
        must_say(
            &reinstate().unwrap_err(),
            "0 reinstated, 0 already applied, 2 in conflict",
        );
        assert_eq!(events.map(|event| sold(&new, event)), [1, 0, 0]);
        std::fs::write(heir.gap(), &whole).unwrap();
    }
    must_say(&reinstate().unwrap(), "3 reinstated");
    assert_eq!(events.map(|event| sold(&new, event)), [0, 0, 1]);
}
