//! A store that goes away, is shared with another cluster, or loses and damages objects.

use super::*;

fn snapshot_and_purge(local: &Local, event: u64) {
    // The scrub that follows an erasure snapshots every group and purges its log.
    call(
        local,
        "POST",
        "/v1/subjects/erase",
        json!({ "mail": "ada@example.org" }),
    );
    until("the node has scrubbed", || {
        let log = std::fs::read_to_string(&local.nodes()[0].log).unwrap();
        log.contains("erased data is scrubbed").then_some(())
    });
    sell(local, event, 3);
}

#[test]
fn selling_goes_on_while_the_store_is_away_and_the_hole_is_told() {
    let folder = tempfile::tempdir().unwrap();
    // A link that points at a file is a store that fails.
    let [place, real, broken, next] =
        ["place", "real", "broken", "next"].map(|name| folder.path().join(name));
    let point_at = |target: &Path| {
        std::os::unix::fs::symlink(target, &next).unwrap();
        std::fs::rename(&next, &place).unwrap();
    };
    std::fs::create_dir(&real).unwrap();
    std::fs::write(&broken, "").unwrap();
    point_at(&real);
    let (mut config, from) = (backed_up_to(&place), text(&place));
    config.backup.patience_s = 1;
    let mut old = crate::admin::start(1, config.clone());
    let event = open_event(&old);
    confirm(&old, event, hold(&old, event, 0), "ada@example.org");
    let before_ms = moment_between();
    until_covered(&config);

    let other = crate::admin::start(1, config.clone());
    until("the second cluster is refused", || {
        let log = std::fs::read_to_string(&other.nodes()[0].log).unwrap();
        log.contains("the backup of another cluster").then_some(())
    });
    assert_eq!(metric(&other, 0, "onsale_backup_written_bytes_total"), 0.0);
    drop(other);

    point_at(&broken);
    sell(&old, event, 1);
    let within_ms = moment_between();
    sell(&old, event, 2);
    snapshot_and_purge(&old, event);
    until("the lag shows", || {
        (metric(&old, 0, "onsale_backup_lag_seconds") > 1.0).then_some(())
    });
    point_at(&real);
    until_covered(&config);
    assert!(metric(&old, 0, "onsale_backup_holes_total") >= 1.0);
    sell(&old, event, 4);
    until_covered(&config);
    must_say(
        &onsale(&["backup-drill", "--from", from]).unwrap(),
        "5 orders restored",
    );
    old.kill(0);

    must_say(
        &onsale(&["verify-backup", "--from", from]).unwrap_err(),
        "was unavailable for too long",
    );
    let heir = Heir::of(&old);
    must_say(
        &heir.restore(from, Some(within_ms)).unwrap_err(),
        "cannot be restored",
    );

    let group = real.join(format!(
        "group-{}",
        Backup::open(from).unwrap().map().unwrap().sales[&event].group
    ));
    let files = std::fs::read_dir(group)
        .unwrap()
        .map(|file| file.unwrap().path());
    let newest = files
        .filter(|file| text(file).contains("/log-"))
        .max()
        .unwrap();
    let bytes = std::fs::read(&newest).unwrap();
    std::fs::write(&newest, &bytes[..bytes.len() - 1]).unwrap();
    must_say(&heir.restore(from, None).unwrap_err(), "is damaged");
    std::fs::remove_file(&newest).unwrap();
    must_say(&heir.restore(from, None).unwrap_err(), "are missing");
    std::fs::write(&newest, bytes).unwrap();

    // The erasure and two of the orders fell into the hole.
    let said = heir.restore(from, Some(before_ms)).unwrap();
    must_say(&said, "1 personal data entries erased");
    must_say(&said, "4 orders confirmed");
}
