//! What protects an installation by default: the encryption of its backup, and the check before its first real sale.

use std::os::unix::fs::MetadataExt as _;

use super::*;
use crate::admin::client::Reply;
use crate::support::nodes::{start, start_without_waiver};

/// With a public shop, opening an event that has no prices is an explicit choice.
const OPEN: &str = "open?without_prices=true";

fn send(local: &LocalCluster, method: &'static str, path: &str, body: &str) -> Reply {
    ApiCall::new(local, method, path).body(body).send_to(&local.nodes()[0].http_address)
}

fn unsafe_kinds(local: &LocalCluster) -> String {
    let listed = get(local, "/v1/unsafe-settings");
    listed["settings"].as_array().unwrap().iter().map(|it| it["kind"].to_string()).collect()
}

fn public_config(target: &Path) -> Config {
    let mut config = backup_config(target);
    (config.backup.encrypt, config.shop.enabled) = (true, false);
    config.shop.public_url = "https://tickets.invalid".into();
    config
}

/// Returns a directory that is not on the file system of the nodes' data.
fn other_disk() -> tempfile::TempDir {
    let device = |path: &Path| path.metadata().map(|it| it.dev()).ok();
    let mut places = ["/dev/shm", "/var/tmp"].into_iter();
    let place = places.find(|it| device(it.as_ref()) != device(&std::env::temp_dir()));
    tempfile::tempdir_in(place.expect("there are two file systems")).unwrap()
}

fn count_plain_objects(store: &Path) -> usize {
    let groups = store.read_dir().unwrap().flatten().filter(|it| path_str(&it.path()).contains("/group-"));
    let objects = groups.flat_map(|it| it.path().read_dir().unwrap().flatten());
    objects.filter(|it| std::fs::read(it.path()).is_ok_and(|bytes| !bytes.starts_with(b"ONSALEE"))).count()
}

#[test]
fn first_real_sale_needs_a_recovery_file_that_alone_opens_the_backup() {
    let (store, safe) = (other_disk(), tempfile::tempdir().unwrap());
    let (from, recovery) = (path_str(store.path()), safe.path().join("recovery.json"));
    let mut old = start_without_waiver(1, public_config(store.path()));
    let plan = venue::plan("Hall", 1, 100);
    let event = old.api().create_event(&hall(&plan)).unwrap().event_id;
    until("the backup works", || (get(&old, "/v1/backup")["state"] == "working").then_some(()));
    assert_contains(&send(&old, "POST", &format!("/v1/events/{event}/{OPEN}"), "").text(), "recovery file");
    assert_contains(&unsafe_kinds(&old), "no_recovery_file");

    ctl(&old, &["backup", "recovery-file", path_str(&recovery)]).unwrap();
    old.api().command(event, OPEN).unwrap();
    let order = confirm(&old, event, hold(&old, event, 0), "ada@buyer.example");
    let with_file = ["backup-drill", "--recovery-file", path_str(&recovery)];
    until("a drill finds the order", || onsale(&with_file).ok().filter(|it| it.contains("1 orders restored")));
    assert_err(onsale(&["verify-backup", "--from", from]), "encrypted under the master key");

    // After a rotation, the new key alone opens the whole backup, and the old one does not.
    std::fs::write(old.directory().join("master.key"), "5a".repeat(32)).unwrap();
    ctl(&old, &["master-key", "rotate"]).unwrap();
    until("the old file is refused", || onsale(&with_file).err().filter(|it| it.contains("under the master key")));
    assert_eq!(get(&old, "/v1/backup")["needs_recovery_file"], true);
    old.api().command(old.api().create_event(&hall(&plan)).unwrap().event_id, OPEN).unwrap();
    console::until_shipped(&old);
    old.terminate(0, Duration::from_secs(30)).unwrap();
    let spare = SpareNode::replacing(&old);
    assert_ok(spare.restore(from, None), "2 events, 1 orders");
    let new = spare.start();
    assert_eq!(tickets(&new, event, &order), order["tickets"]);
    console::until_shipped(&new);
    assert_eq!(count_plain_objects(store.path()) + count_plain_objects(spare.config.backup.to.as_ref()), 0);
}

#[test]
fn without_a_backup_nothing_opens_a_real_sale_until_a_waiver() {
    let local = start_without_waiver(1, public_config("".as_ref()));
    let plan = venue::plan("Hall", 1, 100);
    let real = local.api().create_event(&hall(&plan)).unwrap().event_id;
    let practice = local.api().open_event(&NewEvent { test_mode: true, ..hall(&plan) }).unwrap().event_id;
    let opens = "2099-01-01T10:00:00Z";
    // A fair room would first ask for a mail server.
    let room = r#"{"lobby_at": "2099-01-01", "opens_at": "2099-01-02", "fair": false}"#;
    let refusal = || send(&local, "POST", &format!("/v1/events/{real}/{OPEN}"), "").text();
    assert_contains(&refusal(), "needs a backup");
    for (method, path, body) in [
        ("POST", format!("/v1/events/{real}/queue"), room.to_owned()),
        ("PATCH", format!("/v1/events/{real}"), json!({ "sale_opens_at": opens }).to_string()),
        ("POST", format!("/v1/events?name=Later&sale_opens_at={opens}"), String::from_utf8(plan.clone()).unwrap()),
        ("POST", format!("/v1/events/{practice}/leave-test-mode"), String::new()),
    ] {
        assert_contains(&send(&local, method, &path, &body).text(), "needs a backup");
    }
    assert_eq!(get(&local, &format!("/v1/events/{real}/checklist"))["awaits_backup"], true);

    ctl(&local, &["backup", "set", path_str(&local.directory().join("backup"))]).unwrap();
    ctl(&local, &["backup", "recovery-file", path_str(&local.directory().join("recovery.json"))]).unwrap();
    assert_contains(&refusal(), "same disk");
    ctl(&local, &["backup", "waive"]).unwrap();
    local.api().command(real, OPEN).unwrap();
    assert_contains(&send(&local, "GET", "/v1/audit/lines", "").text(), "real sales without a backup");
    assert_contains(&unsafe_kinds(&local), "no_backup_elsewhere");
}

#[test]
fn plain_backup_continues_with_an_alert_until_its_key_is_saved() {
    let (store, safe) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut config = backup_config(store.path());
    config.backup.every_ms = 50;
    let mut local = start(1, config.clone());
    let event = open_event(&local);
    until_backed_up(&config);
    // From here on, the node finds what an earlier release has left: a plain backup, and no setting.
    local.kill(0);
    local.reconfigure(0, |config| config.backup.encrypt = true).unwrap();
    local.restart(0).unwrap();
    local.wait_ready(0, Duration::from_secs(60)).unwrap();
    sell(&local, event, 0);
    until_backed_up(&config);
    until("the alert's metric rises", || (metric(&local, 0, "onsale_backup_unencrypted") > 0.0).then_some(()));
    assert_contains(&unsafe_kinds(&local), "plain_backup");

    let recovery = safe.path().join("recovery.json");
    ctl(&local, &["backup", "recovery-file", path_str(&recovery)]).unwrap();
    assert!(!unsafe_kinds(&local).contains("plain_backup"));
    sell(&local, event, 1);
    until("the old objects are encrypted", || store.path().join("encrypted").exists().then_some(()));
    console::until_shipped(&local);
    assert_eq!(count_plain_objects(store.path()), 0);

    // A new server has a master key of its own, which the recovery file replaces.
    local.kill(0);
    let file = local.directory().join("node-1.toml");
    std::fs::write(local.directory().join("master.key"), "7c".repeat(32)).unwrap();
    let restore = ["restore", "--in-place", "--config", path_str(&file), "--recovery-file", path_str(&recovery)];
    let data = local.directory().join("node-1");
    // Its configuration must name the backup again, or that would end unnoticed.
    let complete = std::fs::read_to_string(&file).unwrap();
    let mut fresh: toml::Table = complete.parse().unwrap();
    fresh.remove("backup").unwrap();
    std::fs::write(&file, fresh.to_string()).unwrap();
    assert_err(onsale(&[&restore[..], &[path_str(&data)]].concat()), "would sell without a backup");
    std::fs::write(&file, complete).unwrap();
    assert_ok(onsale(&[&restore[..], &[path_str(&data)]].concat()), "wrote the master key");
    let new = LocalCluster::resume(ONSALE.into(), std::slice::from_ref(&file)).unwrap();
    assert_eq!(sold(&new, event), 2);
    console::until_shipped(&new);
    assert_eq!(count_plain_objects(&store.path().join("generation-2")), 0);
}
