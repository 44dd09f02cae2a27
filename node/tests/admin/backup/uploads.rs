//! Uploads and profiles survive the loss of the cluster.

use super::{Heir, backed_up_to, ctl, must_say, text, until_covered};

#[test]
fn uploads_and_profiles_are_restored() {
    let directory = tempfile::tempdir().unwrap();
    let [backup, logo, poster, copy] =
        ["backup", "logo.png", "poster.png", "copy"].map(|name| directory.path().join(name));
    let mut picture = tickets::png("logo").unwrap();
    std::fs::write(&logo, &picture).unwrap();
    picture.resize(cluster::map::Uploads::FILE_BYTES_MAX, 7);
    std::fs::write(&poster, &picture).unwrap();
    let config = backed_up_to(&backup);
    let mut local = crate::support::nodes::start(1, config.clone());

    let id = ctl(&local, &["uploads", "add", text(&poster)]).unwrap();
    must_say(
        &ctl(&local, &["profile", "set", "--logo", text(&poster)]).unwrap_err(),
        "256 KiB",
    );
    ctl(
        &local,
        &[
            "profile",
            "set",
            "--name",
            "City Opera",
            "--logo",
            text(&logo),
        ],
    )
    .unwrap();
    let profile = ctl(
        &local,
        &["profile", "set", "--language", "ZH", "--message", "欢迎"],
    )
    .unwrap();
    for kept in ["City Opera", "logo", "message (zh)"] {
        must_say(&profile, kept);
    }
    until_covered(&config);
    local.kill(0);

    let heir = Heir::of(&local);
    heir.restore(text(&backup), None).unwrap();
    let restored = heir.start();
    assert_eq!(ctl(&restored, &["profile", "show"]).unwrap(), profile);
    ctl(&restored, &["uploads", "download", id.trim(), text(&copy)]).unwrap();
    assert!(std::fs::read(&copy).unwrap() == picture);
    ctl(&restored, &["uploads", "remove", id.trim()]).unwrap();
    let list = ctl(&restored, &["uploads", "list"]).unwrap();
    assert!(
        list.contains("logo.png") && !list.contains("poster.png"),
        "{list}"
    );
}
