//! The documented restore: an encrypted backup, the latest state, and the old configuration files.

use super::*;

#[test]
fn latest_state_comes_back_without_manual_steps() {
    let store = tempfile::tempdir().unwrap();
    let place = store.path().join("backup");
    let (mut config, from) = (backed_up_to(&place), text(&place));
    config.backup.key_file = store.path().join("backup.key");
    std::fs::write(&config.backup.key_file, "5a".repeat(32)).unwrap();
    let mut old = crate::nodes::start(3, config.clone());
    let event = open_event(&old);
    let [refunded, kept] = [0, 1].map(|seat| sell(&old, event, seat));
    call(
        &old,
        "POST",
        &order_path(event, &refunded, "cancel"),
        json!({}),
    );
    until_covered(&config);
    must_say(
        &onsale(&["verify-backup", "--from", from]).unwrap_err(),
        "is encrypted",
    );

    // A restored node does not start beside the cluster that it would stop.
    old.kill(0);
    let heir = Heir::of(&old);
    let said = heir.restore(from, None).unwrap();
    must_say(&said, "1 events, 2 orders");
    must_say(&said, "permanently stops these old nodes");
    assert!(!said.contains("reinstate"), "{said}");
    must_say(
        &onsale(&["serve", "--config", text(&heir.file)]).unwrap_err(),
        "still runs",
    );
    sell(&old, event, 2);

    (1..3).for_each(|node| old.kill(node));
    let new = heir.start();
    let tickets = call(&new, "GET", &order_path(event, &kept, "tickets"), json!({}));
    assert_eq!(
        (&tickets["tickets"], sold(&new, event)),
        (&kept["tickets"], 1)
    );
    must_say(
        &ctl(&new, &["nodes", "list"]).unwrap(),
        "Redundancy is reduced",
    );
    for node in [1, 2] {
        std::fs::remove_dir_all(old.folder().join(format!("node-{}", node + 1))).unwrap();
        old.restart(node).unwrap();
        old.wait_ready(node, Duration::from_secs(60)).unwrap();
        new.api().promote(node as u64 + 1).unwrap();
    }
    until("the cluster has its redundancy again", || {
        (!ctl(&new, &["nodes", "list"]).ok()?.contains("Redundancy")).then_some(())
    });
}
