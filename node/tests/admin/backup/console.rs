//! A backup that is set up through the API, and a restore from its recovery file.

use super::*;

pub(super) fn until_shipped(local: &LocalCluster) {
    let now_ms = MachineClock.now_ms() as i64;
    until("the backup covers the present", || {
        let status = get(local, "/v1/backup");
        (timestamp::parse(status["complete_until"].as_str()?)? > now_ms).then_some(())
    });
}

#[test]
fn lost_server_is_restored_from_the_recovery_file_alone() {
    let outside = tempfile::tempdir().unwrap();
    let path = |name: &str| path_str(&outside.path().join(name)).to_owned();
    let set = |local: &LocalCluster, to: &str| ctl(local, &["backup", "set", to]);
    let download = |local: &LocalCluster, name: &str| {
        assert_eq!(get(local, "/v1/backup")["needs_recovery_file"], true);
        ctl(local, &["backup", "recovery-file", &path(name)]).unwrap();
        assert_eq!(get(local, "/v1/backup")["needs_recovery_file"], false);
    };
    let mut old = crate::support::nodes::start(1, backup_config("".as_ref()));
    let event = open_event(&old);
    confirm(&old, event, hold(&old, event, 0), "ada@buyer.example");
    assert_err(set(&old, path_str(&old.directory().join("node-1/a"))), "inside the data directory");
    set(&old, &path("first")).unwrap();
    download(&old, "first.json");
    ctl(&old, &["backup", "test"]).unwrap();

    // A new location and a new master key each need a new recovery file.
    set(&old, &path("second")).unwrap();
    download(&old, "old-key.json");
    std::fs::write(old.directory().join("master.key"), "5a".repeat(32)).unwrap();
    ctl(&old, &["master-key", "rotate"]).unwrap();
    download(&old, "current.json");
    old.kill(0);
    old.restart(0).unwrap();
    old.wait_ready(0, Duration::from_secs(60)).unwrap();
    let order = sell(&old, event, 1);
    until_shipped(&old);
    let old_file = old.directory().join("node-1.toml");
    assert_ok(onsale(&["backup-drill", "--config", path_str(&old_file)]), "2 orders restored");
    assert_err(onsale(&["backup-drill", "--recovery-file", &path("old-key.json")]), "the recovery file lacks");
    old.kill(0);

    // The new server has its own master key and cluster secret.
    let mut config = Config::read(&old_file).unwrap();
    let (file, dir) = (path("onsale.toml"), path("data"));
    config.node.data_dir = dir.clone().into();
    config.cluster.secret = "6b".repeat(16);
    config.privacy.master_key = path("master.key").into();
    std::fs::write(&config.privacy.master_key, "7c".repeat(32)).unwrap();
    std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
    let restore =
        |name: &str| onsale(&["restore", "--in-place", "--config", &file, "--recovery-file", &path(name), &dir]);
    assert_err(restore("onsale.toml"), "not a valid recovery file");
    assert_err(restore("first.json"), "out of date");
    assert_ok(restore("current.json"), "wrote the master key");
    let new = LocalCluster::resume(ONSALE.into(), &[PathBuf::from(&file)]).unwrap();
    assert_eq!(tickets(&new, event, &order), order["tickets"]);
    assert_contains(&get(&new, "/v1/reports/orders").to_string(), "ada@buyer.example");

    // The backup has continued by itself, and the same file opens it.
    sell(&new, event, 2);
    until_shipped(&new);
    assert_ok(onsale(&["backup-drill", "--recovery-file", &path("current.json")]), "3 orders restored");
    set(&new, &path("second")).unwrap();
    set(&new, &path("third")).unwrap();
    until_shipped(&new);
    std::fs::rename(path("third"), path("unmounted")).unwrap();
    assert_err(ctl(&new, &["backup", "test"]), "emptied or unmounted");
}
