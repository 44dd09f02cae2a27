//! A running cluster detects damage to its backup, and repairs it where possible.
//!
//! A *chunk* is a backed-up part of a Raft group's log. The *claim* is the file `cluster`, which says whose backup it
//! is.

use super::*;

fn start(target: &Path, nodes: usize) -> (LocalCluster, Config) {
    let mut config = backup_config(target);
    (config.backup.every_ms, config.backup.patience_s) = (50, 0);
    (crate::support::nodes::start(nodes, config.clone()), config)
}

/// Returns the chunks of an event's group, oldest first.
fn chunks(target: &Path, local: &LocalCluster, event: u64) -> Vec<PathBuf> {
    let group = local.api().event_linearizable(event).unwrap().group;
    let files = target.join(format!("group-{group}")).read_dir().unwrap();
    let files = files.map(|file| file.unwrap().path());
    let mut chunks: Vec<PathBuf> = files.filter(|file| path_str(file).contains("/log-")).collect();
    chunks.sort();
    chunks
}

#[test]
fn lost_chunk_and_lost_claim_are_repaired() {
    let store = tempfile::tempdir().unwrap();
    let (local, config) = start(store.path(), 1);
    let event = open_event(&local);
    for seat in 0..3 {
        sell(&local, event, seat);
        until_backed_up(&config);
    }
    let chunks = chunks(store.path(), &local, event);
    std::fs::remove_file(&chunks[chunks.len() - 2]).unwrap();
    std::fs::remove_file(store.path().join("cluster")).unwrap();
    sell(&local, event, 3);
    until_backed_up(&config);
    let output = onsale(&["backup-drill", "--from", path_str(store.path())]).unwrap();
    assert_contains(&output, "4 orders restored");
    assert_contains(&output, "objects are missing or damaged");
    assert!(store.path().join("cluster").exists());
}

#[test]
fn audit_checkpoints_reach_the_backup_and_verify_an_export() {
    let store = tempfile::tempdir().unwrap();
    let mut config = backup_config(store.path());
    config.backup.checkpoint_every_s = 1;
    let local = crate::support::nodes::start(1, config);
    let event = open_event(&local);
    sell(&local, event, 0);
    let export = local.directory().join("all.audit");
    // The export would record tree heads itself, so wait until the node has recorded the event's.
    let size = until("the event has a tree head", || {
        let lines = ApiCall::new(&local, "GET", "/v1/audit/lines").send_to(&local.nodes()[0].http_address).text();
        lines.contains(&format!("event/{event}/changes")).then(|| lines.lines().count())
    });
    let checkpoint = until("a checkpoint covers it", || {
        let files = store.path().join("checkpoints").read_dir().ok()?.flatten();
        files.map(|it| it.path()).max().filter(|it| it.file_name() >= Some(format!("{size:020}").as_ref()))
    });
    ctl(&local, &["audit", "export", path_str(&export)]).unwrap();
    let verdict = onsale(&["verify-audit", path_str(&export), "--checkpoint", path_str(&checkpoint)]).unwrap();
    assert_contains(&verdict, "verified");
}

#[test]
fn leader_without_a_backup_shows_in_the_lag_of_other_nodes() {
    let store = tempfile::tempdir().unwrap();
    let (mut local, _) = start(store.path(), 3);
    let file = local.directory().join("node-3.toml");
    let mut config = Config::read(&file).unwrap();
    config.backup.to.clear();
    local.kill(2);
    std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
    local.restart(2).unwrap();
    local.wait_ready(2, Duration::from_secs(60)).unwrap();
    until("node 1 reports the lag", || {
        // Make node 3, which has no backup target, the leader of group 0.
        ctl(&local, &["groups", "transfer", "0", "3"]).ok();
        (metric(&local, 0, "onsale_backup_lag_seconds") > 5.0).then_some(())
    });
}

#[test]
fn older_copy_of_a_node_never_writes_into_its_backup() {
    let store = tempfile::tempdir().unwrap();
    let (mut local, config) = start(store.path(), 1);
    let event = open_event(&local);
    // Copy the node's data, back up one order, and then roll the node back to the copy.
    let (data, copy) = (local.directory().join("node-1"), local.directory().join("copy"));
    local.kill(0);
    for part in ["log", "snapshots"] {
        std::fs::create_dir_all(copy.join(part)).unwrap();
        for file in data.join(part).read_dir().unwrap().map(Result::unwrap) {
            std::fs::copy(file.path(), copy.join(part).join(file.file_name())).unwrap();
        }
    }
    let restart = |local: &mut LocalCluster| {
        local.restart(0).unwrap();
        local.wait_ready(0, Duration::from_secs(60)).unwrap();
    };
    restart(&mut local);
    sell(&local, event, 0);
    until_backed_up(&config);
    local.kill(0);
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(copy, data).unwrap();

    restart(&mut local);
    until("the backup is marked as diverged", || store.path().join("diverged").exists().then_some(()));
    // An erasure purges the log, including the entry that revealed the divergence.
    confirm(&local, event, hold(&local, event, 1), "ada@example.org");
    (2..5).for_each(|seat| drop(sell(&local, event, seat)));
    let person = json!({ "email": "ada@example.org" });
    post(&local, "/v1/subjects/erase", person);
    until_logged(&local, 0, "erased data is scrubbed");
    local.kill(0);
    restart(&mut local);
    until("the lag rises", || (metric(&local, 0, "onsale_backup_lag_seconds") > 2.0).then_some(()));
    // The backup still has only the original history.
    assert_ok(SpareNode::replacing(&local).restore(path_str(store.path()), None), "1 events, 1 orders");
}

#[test]
#[ignore = "slow: waits for 1,800 rounds of the backup"]
fn merged_chunks_replace_their_originals() {
    let store = tempfile::tempdir().unwrap();
    let (local, config) = start(store.path(), 1);
    let plan = venue::plan("Hall", 1, 1_000);
    let event = local.api().open_event(&hall(&plan)).unwrap().event_id;
    for seat in 0..420 {
        sell(&local, event, seat);
        until_backed_up(&config);
    }
    let original = chunks(store.path(), &local, event).remove(10);
    let is_deleted = (0..600).any(|_| {
        std::thread::sleep(Duration::from_secs(1));
        !original.exists()
    });
    assert!(is_deleted);
    let output = until("the deletions end", || onsale(&["backup-drill", "--from", path_str(store.path())]).ok());
    assert_contains(&output, "420 orders restored");
    onsale(&["verify-backup", "--from", path_str(store.path())]).unwrap();
}
