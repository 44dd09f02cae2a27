//! Uploads and profiles survive the loss of the cluster.

use super::*;

#[test]
fn uploads_and_profiles_are_restored() {
    let directory = tempfile::tempdir().unwrap();
    let [backup, logo, poster, copy] =
        ["backup", "logo.png", "poster.png", "copy"].map(|name| directory.path().join(name));
    let mut picture = onsale_tickets::png("logo").unwrap();
    std::fs::write(&logo, &picture).unwrap();
    // One more chunk of pixels, before the last chunk, makes it as large as an upload can be.
    let end = picture.split_off(picture.len() - 12);
    let length = onsale_map::Uploads::FILE_BYTES_MAX - picture.len() - 24;
    picture.extend([(length as u32).to_be_bytes().as_slice(), b"IDAT", &vec![7; length + 4], &end].concat());
    std::fs::write(&poster, &picture).unwrap();
    let config = backup_config(&backup);
    let mut local = crate::support::nodes::start(1, config.clone());

    let id = ctl(&local, &["uploads", "add", path_str(&poster)]).unwrap();
    let set_profile = |flags: &[&str]| ctl(&local, &[&["profile", "set"], flags].concat());
    let error = set_profile(&["--logo", path_str(&poster)]).unwrap_err();
    assert_contains(&error, "256 KiB");
    set_profile(&["--name", "City Opera", "--logo", path_str(&logo)]).unwrap();
    let profile = set_profile(&["--language", "ZH", "--message", "欢迎"]).unwrap();
    for expected in ["City Opera", "logo", "message (zh)"] {
        assert_contains(&profile, expected);
    }
    until_backed_up(&config);
    local.kill(0);

    let spare = SpareNode::replacing(&local);
    spare.restore(path_str(&backup), None).unwrap();
    let restored = spare.start();
    assert_eq!(ctl(&restored, &["profile", "show"]).unwrap(), profile);
    ctl(&restored, &["uploads", "download", id.trim(), path_str(&copy)]).unwrap();
    assert!(std::fs::read(&copy).unwrap() == picture);
    ctl(&restored, &["uploads", "remove", id.trim()]).unwrap();
    let list = ctl(&restored, &["uploads", "list"]).unwrap();
    assert!(list.contains("logo.png") && !list.contains("poster.png"), "{list}");
}

#[test]
fn encrypted_backup_repairs_pictures_and_restores_a_deleted_one() {
    let directory = tempfile::tempdir().unwrap();
    let [backup, key, logo, copy] = ["backup", "key", "logo.png", "copy"].map(|name| directory.path().join(name));
    let picture = onsale_tickets::png("logo").unwrap();
    std::fs::write(&logo, &picture).unwrap();
    std::fs::write(&key, "5a".repeat(32)).unwrap();
    let mut config = backup_config(&backup);
    (config.backup.key_file, config.backup.every_ms) = (key, 50);
    let mut local = crate::support::nodes::start(1, config.clone());
    let node_file = local.directory().join("node-1.toml");
    let check = |command| onsale(&[command, "--config", path_str(&node_file)]);
    ctl(&local, &["profile", "set", "--logo", path_str(&logo)]).unwrap();
    let id = onsale_map::pictures::id_of("", &picture);
    until_backed_up(&config);
    let object = backup.join("uploads").join(&id);
    assert!(!std::fs::read(&object).unwrap().windows(4).any(|it| it == b"IHDR"));

    // The only node gets its file back from the backup, and the backup from the node.
    let data_dir = Config::read(&node_file).unwrap().node.data_dir;
    std::fs::remove_dir_all(data_dir.join("uploads")).unwrap();
    let download = ["uploads", "download", &id, path_str(&copy)];
    until("the file is back", || ctl(&local, &download).ok());
    std::fs::write(&object, "damaged").unwrap();
    assert_err(check("verify-backup"), "damaged");
    assert_ok(check("backup-drill"), &id);
    until("the object is repaired", || check("verify-backup").ok());

    let at_ms = restore_point();
    ctl(&local, &["profile", "set", "--no-logo"]).unwrap();
    assert_eq!(get(&local, "/v1/unused-uploads")["uploads"][0]["upload_id"], id);
    ctl(&local, &["uploads", "remove", &id]).unwrap();
    ctl(&local, &["uploads", "settings", "--organiser-mib", "0"]).unwrap();
    assert_err(ctl(&local, &["uploads", "add", path_str(&logo)]), "quota");
    until_backed_up(&config);
    local.kill(0);

    let spare = SpareNode::replacing(&local);
    assert_ok(spare.restore(path_str(&backup), Some(at_ms)), "undone: deletion of upload");
    let restored = spare.start();
    ctl(&restored, &download).unwrap();
    assert!(std::fs::read(&copy).unwrap() == picture);
    assert_ok(ctl(&restored, &["uploads", "settings"]), "quota: 0 MiB");
    assert_eq!(get(&restored, "/v1/unused-uploads")["uploads"], json!([]));
    // No entry in the restored cluster's log mentions the picture.
    let object = Path::new(&spare.config.backup.to).join("uploads").join(&id);
    until("the new backup has it", || object.exists().then_some(()));
}
