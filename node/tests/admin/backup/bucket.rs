//! Backup to a real S3 server: MinIO on loopback.

use std::process::{Child, Stdio};

use onsale_tools::local::ports;

use super::*;

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
#[ignore = "s3: needs MinIO"]
fn cluster_is_restored_from_a_bucket() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("tickets")).unwrap();
    let [address, console, _] = ports::reserve(|_| false).unwrap().map(|port| format!("127.0.0.1:{port}"));
    let from = "s3://tickets/on sale/1";
    let mut config = backup_config(from.as_ref());
    config.backup.endpoint = format!("http://{address}");
    config.backup.access_key_id = "the-test".into();
    config.backup.secret_access_key = "the-secret-of-this-test".into();
    let started = Command::new("minio")
        .args(["server", "--address", &address])
        .args(["--console-address", &console])
        .args(["--certs-dir", path_str(&dir.path().join(".certs"))])
        .arg(dir.path())
        .env("MINIO_ROOT_USER", &config.backup.access_key_id)
        .env("MINIO_ROOT_PASSWORD", &config.backup.secret_access_key)
        .envs([("MINIO_UPDATE", "off"), ("MINIO_BROWSER", "off")])
        .stdout(Stdio::null())
        .spawn();
    let _server = Server(started.expect("minio is installed"));

    let mut old = crate::admin::start(1, config.clone());
    let event = open_event(&old);
    sell(&old, event, 0);
    until_backed_up(&config);
    let file = old.directory().join("node-1.toml");
    assert_ok(onsale(&["backup-drill", "--config", path_str(&file)]), "1 orders restored");
    sell(&old, event, 1);
    until_backed_up(&config);
    old.kill(0);

    let mut spare = SpareNode::replacing(&old);
    spare.config.backup.to.clear();
    spare.config.backup.allow_private = vec!["127.0.0.1".into()];
    std::fs::write(&spare.file, toml::to_string(&spare.config).unwrap()).unwrap();
    spare.restore(from, None).unwrap();
    let new = spare.start();
    assert_eq!(sold(&new, event), 2);

    // The restored node gets its backup through the API.
    let set = |location: &str, secret: &str| {
        let file = old.directory().join("secret");
        std::fs::write(&file, secret).unwrap();
        let mut args = vec!["backup", "set", location, "--access-key-id", "the-test"];
        args.extend(["--endpoint", &config.backup.endpoint]);
        args.extend(["--secret-file", path_str(&file)]);
        ctl(&new, &args)
    };
    let secret = &config.backup.secret_access_key;
    assert_err(set("s3://tickets/2", "wrong"), "does not accept");
    assert_err(set("s3://missing/2", secret), "does not exist");
    assert_err(set(from, secret), "Choose an empty location");
    set("s3://tickets/2", secret).unwrap();
    ctl(&new, &["backup", "test"]).unwrap();
    until("the new location has a restore point", || onsale(&["backup-drill", "--config", path_str(&spare.file)]).ok());
    let recovery = old.directory().join("recovery.json");
    ctl(&new, &["backup", "recovery-file", path_str(&recovery)]).unwrap();
    for (flag, file) in [("--recovery-file", &recovery), ("--config", &spare.file)] {
        assert_ok(onsale(&["backup-drill", flag, path_str(file)]), "2 orders restored");
    }
    config.backup.secret_access_key = "another".into();
    assert!(Backup::of(Store::open(&config.backup).unwrap()).is_err());
}
