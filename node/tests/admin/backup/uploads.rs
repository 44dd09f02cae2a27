//! Uploads and profiles survive the loss of the cluster.

use super::{SpareNode, assert_contains, backup_config, ctl, path_str, until_backed_up};

#[test]
fn uploads_and_profiles_are_restored() {
    let directory = tempfile::tempdir().unwrap();
    let [backup, logo, poster, copy] =
        ["backup", "logo.png", "poster.png", "copy"].map(|name| directory.path().join(name));
    let mut picture = tickets::png("logo").unwrap();
    std::fs::write(&logo, &picture).unwrap();
    picture.resize(cluster::map::Uploads::FILE_BYTES_MAX, 7);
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
    ctl(
        &restored,
        &["uploads", "download", id.trim(), path_str(&copy)],
    )
    .unwrap();
    assert!(std::fs::read(&copy).unwrap() == picture);
    ctl(&restored, &["uploads", "remove", id.trim()]).unwrap();
    let list = ctl(&restored, &["uploads", "list"]).unwrap();
    assert!(
        list.contains("logo.png") && !list.contains("poster.png"),
        "{list}"
    );
}
