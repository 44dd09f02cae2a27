//! A backup store that becomes unavailable, is shared with another cluster, or loses and corrupts objects.

use super::*;

fn snapshot_and_purge(local: &LocalCluster, event: u64) {
    // The scrub that follows an erasure snapshots every group and purges its log.
    let subject = json!({ "email": "ada@example.org" });
    post(local, "/v1/subjects/erase", subject);
    until_logged(local, 0, "erased data is scrubbed");
    sell(local, event, 3);
}

#[test]
fn sales_continue_during_backup_outage_and_gap_is_reported() {
    // `next` is a temporary link, which replaces `link` atomically.
    let dir = tempfile::tempdir().unwrap();
    // The store is a symlink. Pointing it at a regular file simulates an outage.
    let [link, real, broken, next] = ["place", "real", "broken", "next"].map(|name| dir.path().join(name));
    let point_at = |target: &Path| {
        std::os::unix::fs::symlink(target, &next).unwrap();
        std::fs::rename(&next, &link).unwrap();
    };
    std::fs::create_dir(&real).unwrap();
    std::fs::write(&broken, "").unwrap();
    point_at(&real);
    let (mut config, store) = (backup_config(&link), path_str(&link));
    // How long the log keeps entries for a backup that has fallen behind.
    config.backup.patience_s = 1;
    let mut old = crate::admin::start(1, config.clone());
    let event = open_event(&old);
    confirm(&old, event, hold(&old, event, 0), "ada@example.org");
    let before_ms = restore_point();
    until_backed_up(&config);

    // Another cluster must not write to the same store.
    let other = crate::admin::start(1, config.clone());
    until_logged(&other, 0, "the backup of another cluster");
    assert_eq!(metric(&other, 0, "onsale_backup_written_bytes_total"), 0.0);
    drop(other);

    // The log is purged during the outage, which leaves a hole in the backup. Only times in it cannot be restored.
    point_at(&broken);
    sell(&old, event, 1);
    let during_outage_ms = restore_point();
    sell(&old, event, 2);
    snapshot_and_purge(&old, event);
    until("the lag shows", || (metric(&old, 0, "onsale_backup_lag_seconds") > 1.0).then_some(()));
    point_at(&real);
    until_backed_up(&config);
    assert!(metric(&old, 0, "onsale_backup_holes_total") >= 1.0);
    sell(&old, event, 4);
    until_backed_up(&config);
    let master_key = old.directory().join("master.key");
    let drill = onsale(&["backup-drill", "--from", store, "--master-key", path_str(&master_key)]);
    assert_ok(drill, "5 orders restored");
    old.kill(0);

    let verification = onsale(&["verify-backup", "--from", store]);
    assert_err(verification, "was unavailable for too long");
    let spare = SpareNode::replacing(&old);
    assert_err(spare.restore(store, Some(during_outage_ms)), "cannot be restored");

    // A truncated or missing log file is detected.
    let group = Backup::open(store).unwrap().map().unwrap().sales[&event].group;
    let files = real.join(format!("group-{group}")).read_dir().unwrap();
    let files = files.map(|file| file.unwrap().path());
    let newest = files.filter(|file| path_str(file).contains("/log-")).max().unwrap();
    let bytes = std::fs::read(&newest).unwrap();
    std::fs::write(&newest, &bytes[..bytes.len() - 1]).unwrap();
    assert_err(spare.restore(store, None), "is damaged");
    std::fs::remove_file(&newest).unwrap();
    assert_err(spare.restore(store, None), "are missing");
    std::fs::write(&newest, bytes).unwrap();

    // Restoring to before the outage repeats the later erasure, and reports the four later orders.
    let output = spare.restore(store, Some(before_ms)).unwrap();
    assert_contains(&output, "1 personal data entries erased");
    assert_contains(&output, "4 orders confirmed");
}
