//! Tests of process management, which run shell scripts in place of real nodes.

use std::os::unix::fs::PermissionsExt as _;

use super::*;

fn script(dir: &Path, text: &str) -> PathBuf {
    let path = dir.join("program");
    // Let a child write the file. If this process did, another test's fork could inherit the descriptor, and executing
    // the file would fail with ETXTBSY.
    let status = std::process::Command::new("sh")
        .args(["-c", "printf '#!/bin/sh\\n%s\\n' \"$1\" >\"$0\""])
        .arg(&path)
        .arg(text)
        .status();
    assert!(status.unwrap().success());
    let mut permissions = std::fs::metadata(&path).unwrap().permissions();
    permissions.set_mode(0o755);
    std::fs::set_permissions(&path, permissions).unwrap();
    path
}

fn settings(executable: PathBuf) -> Settings {
    Settings { executable, nodes: 3, profile: Profile::Fast, data: None, base: Config::default() }
}

#[test]
fn early_exit_is_reported_with_the_log_tail() {
    let dir = tempfile::tempdir().unwrap();
    // Only node 2 exits. The other founders would wait for it forever.
    let text = "case $3 in *node-2.toml) echo disk on fire >&2; exit 3;; esac; exec sleep 600";
    let program = script(dir.path(), text);
    let Err(error) = LocalCluster::start(settings(program)) else {
        panic!("it started");
    };
    let text = format!("{error:#}");
    assert!(text.contains("node 2 exited with exit status: 3"), "{text}");
    assert!(text.contains("disk on fire"), "{text}");
}

#[test]
fn configurations_name_all_founders_and_read_back() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let mut settings = settings(script(dir.path(), "exit 3"));
    settings.data = Some(data.clone());
    assert!(LocalCluster::start(settings.clone()).is_err());
    let config = Config::read(&data.join("node-2.toml")).unwrap();
    assert_eq!(config.node.id, 2);
    assert_eq!(config.raft.election_max_ms, 250);
    assert_eq!(config.cluster.founders.len(), 3);
    assert_eq!(config.cluster.founders[1].peer_address, config.node.peer_address);
    assert_eq!(config.http.operator_key.len(), 32);
    // A directory that is already in use is rejected.
    let Err(error) = LocalCluster::start(settings) else {
        panic!("it started");
    };
    assert!(error.to_string().contains("is not empty"), "{error}");
}

#[test]
fn process_can_be_measured_killed_and_terminated() {
    let dir = tempfile::tempdir().unwrap();
    let program = script(dir.path(), "trap 'exit 0' TERM; echo up; while :; do sleep 0.01; done");
    let log = dir.path().join("log");
    // Says "up" once the trap is set.
    let start = || {
        std::fs::write(&log, "").unwrap();
        let process = Process::start(&program, Path::new("none"), &log).unwrap();
        while std::fs::read_to_string(&log).unwrap() != "up\n" {
            std::thread::yield_now();
        }
        process
    };
    let mut process = start();
    assert!(process.usage().unwrap().resident_bytes > 0);
    assert!(process.try_wait().unwrap().is_none());
    process.kill();
    let process = start();
    let status = process.terminate(Duration::from_secs(10)).unwrap();
    assert!(status.is_some_and(|status| status.success()));
}

#[test]
fn process_outlives_the_thread_that_started_it() {
    let dir = tempfile::tempdir().unwrap();
    let program = script(dir.path(), "while :; do sleep 0.01; done");
    let log = dir.path().join("log");
    let thread = std::thread::spawn(move || Process::start(&program, Path::new("none"), &log).unwrap());
    let mut process = thread.join().unwrap();
    // A parent-death signal would be sent when the thread exits, so give it time to arrive.
    std::thread::sleep(Duration::from_millis(100));
    assert!(process.try_wait().unwrap().is_none());
    process.kill();
}
