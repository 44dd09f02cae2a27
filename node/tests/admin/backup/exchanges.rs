//! After a restore, `orders reinstate` re-creates the lost orders that are listed in the *gap* file. Orders that are
//! linked by exchanges between events must be reinstated together.

use super::*;

#[test]
fn half_an_exchange_is_completed_and_listed_until_dismissed() {
    let store = tempfile::tempdir().unwrap();
    let (config, from) = (backup_config(store.path()), path_str(store.path()));
    let mut old = crate::admin::start(1, config.clone());
    let events = [(); 2].map(|()| open_event(&old));
    let order = confirm(&old, events[0], hold(&old, events[0], 0), "ada@example.org");
    until_backed_up(&config);
    let group = get(&old, &format!("/v1/events/{}", events[1]))["group"].take();
    let chunks = || {
        let files = std::fs::read_dir(store.path().join(format!("group-{group}")));
        Vec::from_iter(files.unwrap().map(|file| file.unwrap().path()))
    };
    let earlier = chunks();
    let other = json!({ "event_id": events[1], "hold_id": hold(&old, events[1], 0), "total": 0 });
    let body = json!({ "other_event": other, "method": "cash" });
    let order = post(&old, &order_path(events[0], &order, "exchange"), body);
    until_backed_up(&config);
    old.kill(0);
    // The new event's group has shipped nothing of the exchange.
    let later = chunks().into_iter().filter(|it| !earlier.contains(it));
    for file in later.chain([store.path().join("heads/1")]) {
        std::fs::remove_file(file).unwrap();
    }

    let id = order["order_id"].as_str().unwrap();
    assert_ok(onsale(&["verify-backup", "--from", from]), id);
    let spare = SpareNode::replacing(&old);
    assert_ok(spare.restore(from, None), id);
    let new = spare.start();
    assert_eq!(events.map(|event| sold(&new, event)), [0, 1]);
    assert_ok(ctl(&new, &["transactions", "list"]), id);
    until("the new order has the buyer's contact", || {
        let found = post(&new, "/v1/subjects/search", json!({ "email": "ada@example.org" }));
        (found["entries"].as_array()?.len() == 2).then_some(())
    });
    let until_counted = |count: f64| {
        until("the metric follows", || (metric(&new, 0, "onsale_protocol_discrepancies") == count).then_some(()))
    };
    until_counted(1.0);
    let found = get(&new, "/v1/transactions")["discrepancies"][0].take();
    let id = found["discrepancy_id"].as_str().unwrap();
    assert_err(ctl(&new, &["transactions", "dismiss", "1"]), "not valid");
    assert_ok(ctl(&new, &["transactions", "dismiss", id]), "dismissed");
    assert_ok(ctl(&new, &["transactions", "resolve"]), "has started");
    until_counted(0.0);
}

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
    spare.restore_for_review(path_str(store.path()), at_ms).unwrap();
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
        assert_err(reinstate(), "0 reinstated, 0 already applied, 2 in conflict");
        assert_eq!(events.map(|event| sold(&new, event)), [1, 0, 0]);
        std::fs::write(spare.gap_file(), &full_gap).unwrap();
    }
    assert_ok(reinstate(), "3 reinstated");
    assert_eq!(events.map(|event| sold(&new, event)), [0, 0, 1]);
    until("the resolver has run and found nothing", || {
        let list = ctl(&new, &["transactions", "list"]).ok()?;
        (list.trim() == "nothing is pending").then_some(())
    });
}
