//! The documented restore: an encrypted backup, the latest state, and the old configuration files.

use super::*;

#[test]
fn latest_state_comes_back_without_manual_steps() {
    let store = tempfile::tempdir().unwrap();
    let place = store.path().join("backup");
    let (mut config, from) = (backed_up_to(&place), text(&place));
    config.backup.key_file = store.path().join("backup.key");
    std::fs::write(&config.backup.key_file, "5a".repeat(32)).unwrap();
    let mut old = crate::support::nodes::start(3, config.clone());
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

#[test]
fn restore_in_place_needs_one_command_on_each_node() {
    let store = tempfile::tempdir().unwrap();
    let [before, after] = ["before", "after"].map(|name| store.path().join(name));
    let config = backed_up_to(&before);
    let mut local = crate::support::nodes::start(3, config.clone());
    let event = open_event(&local);
    let at = show(moment_between());
    sell(&local, event, 0);
    until_covered(&config);
    let folders = [1, 2, 3].map(|id| local.folder().join(format!("node-{id}")));
    let restore = |folder: &Path, flags: &[&str]| {
        let file = folder.with_extension("toml");
        onsale(
            &[
                &[
                    "restore",
                    "--in-place",
                    "--config",
                    text(&file),
                    text(folder),
                ],
                flags,
            ]
            .concat(),
        )
    };
    let flags = ["--backup-to", text(&after), "--at", &at];
    for folder in &folders {
        must_say(&restore(folder, &flags).unwrap_err(), "Stop the node first");
    }
    (0..3).for_each(|node| local.kill(node));
    must_say(&restore(&folders[0], &[]).unwrap_err(), "--backup-to");
    let too_early = [&flags[..2], &["--at", "2001-01-01T00:00Z"]].concat();
    must_say(
        &restore(&folders[0], &too_early).unwrap_err(),
        "the backup covers",
    );
    for folder in &folders {
        for item in std::fs::read_dir(folder).unwrap() {
            let name = item.unwrap().file_name().into_string().unwrap();
            let is_declared = onsale_backup::in_place::DATA_FILES.contains(&name.as_str());
            assert!(
                is_declared,
                "declare in DATA_FILES what a restore does with {name}"
            );
        }
        must_say(&restore(folder, &flags).unwrap(), "the old data is in");
    }

    (0..3).for_each(|node| local.restart(node).unwrap());
    until("three nodes vote in every group", || {
        let groups = local.api().groups().ok()?;
        (groups.len() == 3 && groups.iter().all(|it| it.voters.len() == 3)).then_some(())
    });
    assert_eq!(
        call(&local, "GET", &format!("/v1/events/{event}"), json!({}))["phase"],
        "paused"
    );
    ctl(
        &local,
        &["orders", "reinstate", text(&folders[0].join("gap.json"))],
    )
    .unwrap();
    sell(&local, event, 1);
    assert_eq!(sold(&local, event), 2);
    until_covered(&backed_up_to(&after));
    let third = store.path().join("third");
    let stale = ["--from", text(&before), "--backup-to", text(&third)];
    must_say(
        &restore(&folders[0], &stale).unwrap_err(),
        "--accept-data-loss",
    );
}
