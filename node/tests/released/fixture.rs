//! Unpacks the data directories that were recorded from a release, and starts nodes on them.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::earlier_names;
use super::http::HttpClient;
use super::pack;
use super::player::{Player, TIMEOUT, back_off};
use super::release::Release;
use super::services::Services;
use super::step::Step;
use crate::support::program::ONSALE;

pub struct Fixture {
    /// Holds the nodes, and the variables and cookies of the script that created the data.
    pub player: Player,
    /// The keys, visitors and responses that were recorded with the data.
    pub recording: Value,
    files: Vec<PathBuf>,
    _guard: MutexGuard<'static, ()>,
}

impl Fixture {
    pub fn start(release: Release, name: &str) -> Fixture {
        Fixture::start_program(release, name, Path::new(ONSALE))
    }

    pub fn start_program(release: Release, name: &str, program: &Path) -> Fixture {
        let directory = unpack(&release.path(&format!("{name}.tar.zst")));
        let recording = release.json(&format!("{name}.json"));
        Fixture::start_in(release, directory, recording, program)
    }

    /// Returns when the nodes are ready, and so have migrated old data.
    pub fn start_in(release: Release, directory: TempDir, recording: Value, program: &Path) -> Fixture {
        Fixture::start_after(release, directory, recording, program, |_| ())
    }

    /// First calls `before` with the nodes' configuration files. It may run nodes on their ports.
    pub fn start_after(
        release: Release,
        directory: TempDir,
        mut recording: Value,
        program: &Path,
        before: impl FnOnce(&[PathBuf]),
    ) -> Fixture {
        earlier_names::replace_in_queries(&mut recording);
        // Run one cluster at a time, because several at once are slow to elect leaders on a small machine.
        static LOCK: Mutex<()> = Mutex::new(());
        let guard = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
        let mut files = Vec::new();
        for id in 1.. {
            let file = directory.path().join(format!("node-{id}.toml"));
            let Ok(text) = std::fs::read_to_string(&file) else {
                break;
            };
            let data = directory.path().join(format!("node-{id}"));
            // Run the search index at normal priority, because parallel tests leave no idle CPU time.
            let settings = format!("data_dir = {data:?}\nbackground_niceness = 0");
            let text = text.replace(&format!("data_dir = \"node-{id}\""), &settings);
            std::fs::write(&file, text).unwrap();
            files.push(file);
        }
        let services = Services::start(wait_for_ports(&files));
        before(&files);
        let local = LocalCluster::resume(program.into(), &files);
        let local = local.unwrap_or_else(|error| panic!("the data of release {release} does not open: {error:#}"));
        let mut player = Player::new(release, program, local, services, directory);
        player.recall(&recording);
        Fixture { player, recording, files, _guard: guard }
    }

    pub fn local(&self) -> &LocalCluster {
        &self.player.local
    }

    /// Confirms the time, as an operator would after a long stop. Unless the kernel reports a synchronised clock, a
    /// single node would otherwise continue from the time of the recording.
    pub fn confirm_clock(&mut self) {
        if self.files.len() == 1 {
            self.player.play(&Step {
                call: "POST /v1/nodes/1/clock/confirm".into(),
                body: json!({ "time": "{+0}" }),
                until: [("/state".into(), json!("confirmed"))].into(),
                ..Step::default()
            });
        }
    }

    /// Kills the nodes and starts them again.
    pub fn restart(&mut self) {
        for index in 0..self.files.len() {
            self.player.local.kill(index);
        }
        let local = LocalCluster::resume(self.player.program.clone(), &self.files);
        self.player.local = local.expect("the nodes restart");
    }

    /// Restarts a single node with notifications, and with the timer that finishes interrupted exchanges.
    pub fn resume_work(&mut self) {
        let changed = self.local().reconfigure(0, |config| {
            self.player.services.configure_notifications(config);
            config.privacy.retention_every_s = 1;
        });
        changed.unwrap();
        self.restart();
    }

    /// Raises the cluster's log level (the version of its replicated commands) to this program's highest, and takes
    /// snapshots so that the state is stored in the new format.
    pub fn finish_upgrade(&mut self) {
        self.player.play(&Step {
            call: "POST /v1/upgrade/finish".into(),
            body: json!({}),
            until: [("/finished".into(), json!(true))].into(),
            ..Step::default()
        });
        take_snapshots(self.local());
    }

    /// Checks that each event's ledger still begins with the recorded postings. A posting may gain fields.
    pub fn assert_postings_unchanged(&self) {
        let answers = self.recording["answers"].as_object().unwrap();
        let http = HttpClient::new(&self.local().nodes()[0].http_address);
        let mut compared = 0;
        for (path, recorded) in answers.iter().filter(|(path, _)| path.ends_with("/postings")) {
            let started = Instant::now();
            let current = loop {
                let answer = http.call(self.local().operator_key(), "GET", path, &[]);
                if answer.status == 200 {
                    break answer.json();
                }
                assert!(started.elapsed() < TIMEOUT, "{path}: {}", answer.json());
                back_off(started);
            };
            let postings = recorded["postings"].as_array().unwrap();
            for (i, posting) in postings.iter().enumerate() {
                let (release, current) = (self.player.release, &current["postings"][i]);
                assert!(
                    is_subset(posting, current),
                    "{path}: release {release} posted {posting}, which is now {current}"
                );
                compared += 1;
            }
        }
        assert!(compared > 0, "the recording has no postings");
    }
}

/// Unpacks recorded data or a backup, and updates the keys of its configuration files.
pub fn unpack(archive: &Path) -> TempDir {
    let directory = pack::unpack_temp(archive);
    for entry in directory.path().read_dir().unwrap() {
        let file = entry.unwrap().path();
        if file.extension().is_some_and(|it| it == "toml") {
            let text = std::fs::read_to_string(&file).unwrap();
            std::fs::write(file, earlier_names::replace(&text)).unwrap();
        }
    }
    directory
}

fn is_subset(recorded: &Value, current: &Value) -> bool {
    match (recorded, current) {
        (Value::Object(fields), _) => fields.iter().all(|(name, value)| is_subset(value, &current[name])),
        (Value::Array(recorded), Value::Array(current)) if recorded.len() == current.len() => {
            recorded.iter().zip(current).all(|(recorded, current)| is_subset(recorded, current))
        }
        _ => recorded == current,
    }
}

/// Takes a snapshot of every group on every node.
pub fn take_snapshots(local: &LocalCluster) {
    let groups = local.api().groups().unwrap();
    for node in local.nodes() {
        let http = HttpClient::new(&node.http_address);
        for group in &groups {
            let path = format!("/v1/groups/{}/snapshot", group.group_id);
            let answer = http.call(local.operator_key(), "POST", &path, b"{}");
            assert!(answer.status < 300, "{path}: {}", answer.json());
        }
    }
}

/// Waits until no other test run has nodes on these ports. Returns a listener on the port just below them, which serves
/// as the lock, and is also the mock servers' address in the recorded data.
pub fn wait_for_ports(files: &[PathBuf]) -> TcpListener {
    let mut ports = BTreeSet::new();
    for file in files {
        let Config { node, shop, .. } = Config::read(file).unwrap();
        // A node starts even if the shop's default port is taken.
        let shop = Some(shop.address).filter(|address| *address != Config::default().shop.address);
        for address in [node.peer_address, node.partner_address, node.http_address].into_iter().chain(shop) {
            let (host, port) = address.rsplit_once(':').unwrap();
            assert_eq!(host, "127.0.0.1");
            ports.insert(port.parse::<u16>().unwrap());
        }
    }
    let bind = |port: u16| TcpListener::bind(("127.0.0.1", port));
    let deadline = Instant::now() + TIMEOUT;
    let first = ports.first().expect("a node has ports");
    loop {
        if let Ok(lock) = bind(first - 1)
            && ports.iter().all(|port| bind(*port).is_ok())
        {
            return lock;
        }
        assert!(Instant::now() < deadline, "some of {ports:?} are in use");
        std::thread::sleep(Duration::from_millis(100));
    }
}
