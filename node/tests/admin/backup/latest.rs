//! The documented restore: an encrypted backup, the latest state, and the old configuration files.

use super::*;

#[test]
fn latest_state_is_restored_without_manual_steps() {
    let store = tempfile::tempdir().unwrap();
    let target = store.path().join("backup");
    let (mut config, from) = (backup_config(&target), path_str(&target));
    config.backup.key_file = store.path().join("backup.key");
    std::fs::write(&config.backup.key_file, "5a".repeat(32)).unwrap();
    let mut old = crate::support::nodes::start(3, config.clone());
    let event = open_event(&old);
    let [refunded, valid] = [0, 1].map(|seat| sell(&old, event, seat));
    post(&old, &order_path(event, &refunded, "cancel"), json!({}));
    until_backed_up(&config);
    assert_err(onsale(&["verify-backup", "--from", from]), "is encrypted");
    assert_eq!(get(&old, "/v1/backup")["is_from_file"], true);
    assert_err(ctl(&old, &["backup", "stop"]), "the configuration file sets");

    // A restored node refuses to start while the old cluster runs, because it would stop that cluster for good.
    old.kill(0);
    let spare = SpareNode::replacing(&old);
    let output = spare.restore(from, None).unwrap();
    assert_contains(&output, "1 events, 2 orders");
    assert_contains(&output, "permanently stops these old nodes");
    assert!(!output.contains("reinstate"), "{output}");
    assert_err(onsale(&["serve", "--config", path_str(&spare.file)]), "still runs");
    sell(&old, event, 2);
    until_backed_up(&config);

    // Once the old cluster is down, the node still lacks its last order. Restored again, it starts, and the other two
    // rejoin with empty disks.
    (1..3).for_each(|node| old.kill(node));
    assert_err(onsale(&["serve", "--config", path_str(&spare.file)]), "restore again");
    std::fs::remove_dir_all(&spare.config.node.data_dir).unwrap();
    spare.restore(from, None).unwrap();
    let new = spare.start();
    assert_eq!(tickets(&new, event, &valid), valid["tickets"]);
    assert_eq!(sold(&new, event), 2);
    assert_ok(ctl(&new, &["nodes", "list"]), "Redundancy is reduced");
    for node in [1, 2] {
        std::fs::remove_dir_all(old.directory().join(format!("node-{}", node + 1))).unwrap();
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
    let config = backup_config(store.path());
    let mut local = crate::support::nodes::start(3, config.clone());
    let event = open_event(&local);
    let at = format_time(restore_point());
    sell(&local, event, 0);
    until_backed_up(&config);
    let dirs = [1, 2, 3].map(|id| local.directory().join(format!("node-{id}")));
    let restore = |dir: &Path, flags: &[&str]| {
        let file = dir.with_extension("toml");
        let command = ["restore", "--in-place", "--config", path_str(&file)];
        onsale(&[&command[..], &[path_str(dir)], flags].concat())
    };
    let flags = ["--at", &at];
    for dir in &dirs {
        assert_err(restore(dir, &flags), "Stop the node first");
    }
    (0..3).for_each(|node| local.kill(node));
    // The node through which this one once joined no longer exists.
    let joined_long_ago = |config: &mut Config| {
        config.cluster.founders.clear();
        config.cluster.join = "127.0.0.1:1".into();
    };
    local.reconfigure(2, joined_long_ago).unwrap();
    assert_err(restore(&dirs[0], &["--at", "2001-01-01T00:00Z"]), "the backup covers");
    for dir in &dirs {
        for item in std::fs::read_dir(dir).unwrap() {
            let name = item.unwrap().file_name().into_string().unwrap();
            let is_declared = onsale_backup::in_place::DATA_FILES.contains(&name.as_str());
            assert!(is_declared, "declare in DATA_FILES what a restore does with {name}");
        }
        assert_ok(restore(dir, &flags), "the old data is in");
    }

    (0..3).for_each(|node| local.restart(node).unwrap());
    local.wait_ready(0, Duration::from_secs(60)).unwrap();
    // The groups grow one after another, so each gets its own time limit.
    for count in 1..=3 {
        until(&format!("three nodes vote in {count} of the 3 groups"), || {
            let groups = local.api().groups().ok()?;
            (groups.len() == 3 && groups.iter().filter(|it| it.voters.len() == 3).count() >= count).then_some(())
        });
    }
    let report = ctl(&local, &["recovery", "show", "--wait"]).unwrap();
    assert_contains(&report, "orders reinstated from it: 1");
    assert_contains(&report, &format!("continues at: {}/generation-2", config.backup.to));
    sell(&local, event, 1);
    assert_eq!(sold(&local, event), 2);
    until_backed_up(&config);
    // Restoring the old generation again would lose the newer sales.
    assert_err(restore(&dirs[0], &["--generation", "1"]), "--accept-data-loss");
}
