//! Nodes that run on the data directories of a release.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use onsale::config::Config;
use serde::Deserialize;
use serde_json::{Value, json};
use tempfile::TempDir;
use tools::local::Local;

use super::ask::Caller;
use super::pack;
use super::player::{LIMIT, Player, back_off};
use super::release::Release;
use super::services::Services;
use super::step::Step;
use crate::support::program::ONSALE;

pub struct Opened {
    /// Has the nodes, and the names and cookies of the script that made the data.
    pub player: Player,
    /// What the release returned when the data was recorded.
    pub figures: Value,
    files: Vec<PathBuf>,
    _turn: MutexGuard<'static, ()>,
}

impl Opened {
    pub fn start(release: Release, name: &str) -> Opened {
        Opened::start_program(release, name, Path::new(ONSALE))
    }

    pub fn start_program(release: Release, name: &str, program: &Path) -> Opened {
        let directory = pack::unpacked(&release.path(&format!("{name}.tar.zst")));
        Opened::start_in(
            release,
            directory,
            release.json(&format!("{name}.json")),
            program,
        )
    }

    pub fn start_in(
        release: Release,
        directory: TempDir,
        figures: Value,
        program: &Path,
    ) -> Opened {
        // One after the other: three clusters at once are slow to elect leaders on a small machine.
        static TURN: Mutex<()> = Mutex::new(());
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let mut files = Vec::new();
        for id in 1.. {
            let file = directory.path().join(format!("node-{id}.toml"));
            let Ok(text) = std::fs::read_to_string(&file) else {
                break;
            };
            let data = directory.path().join(format!("node-{id}"));
            // Other tests leave no idle CPU time for the index.
            let there = format!("data_dir = {data:?}\nbackground_niceness = 0");
            let text = text.replace(&format!("data_dir = \"node-{id}\""), &there);
            std::fs::write(&file, text).expect("can be written");
            files.push(file);
        }
        let services = Services::start(wait_for_ports(&files));
        let local = Local::resume(program.into(), &files);
        let local = local.unwrap_or_else(|error| {
            panic!("the data of release {release} does not open: {error:#}")
        });
        let mut player = Player::new(release, program, local, services, directory);
        if let Some(known) = figures.get("known") {
            player.known = Deserialize::deserialize(known).expect("has names");
            player.browsers = Deserialize::deserialize(&figures["browsers"]).expect("has cookies");
        }
        Opened {
            player,
            figures,
            files,
            _turn: turn,
        }
    }

    pub fn local(&self) -> &Local {
        &self.player.local
    }

    /// Kills the nodes and starts them again.
    pub fn restart(&mut self) {
        for index in 0..self.files.len() {
            self.player.local.kill(index);
        }
        let local = Local::resume(self.player.program.clone(), &self.files);
        self.player.local = local.expect("opens what it wrote itself");
    }

    /// Restarts a single node with notifications, and with the timer that finishes interrupted exchanges.
    pub fn resume_work(&mut self) {
        let changed = self.local().reconfigure(0, |config| {
            self.player.services.configure_notifications(config);
            config.privacy.retention_every_s = 1;
        });
        changed.expect("can be written");
        self.restart();
    }

    /// Raises the log level to this version's, and stores the state in its format.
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
        let answers = self.figures["answers"].as_object().expect("has answers");
        let caller = Caller::new(&self.local().nodes()[0].http_address);
        let mut compared = 0;
        for (path, recorded) in answers
            .iter()
            .filter(|(path, _)| path.ends_with("/postings"))
        {
            let started = Instant::now();
            let today = loop {
                let answer = caller.ask(self.local().operator_key(), "GET", path, &[]);
                if answer.status == 200 {
                    break answer.json();
                }
                assert!(started.elapsed() < LIMIT, "{path}: {}", answer.json());
                back_off(started);
            };
            for (at, posting) in recorded["postings"]
                .as_array()
                .expect("is a list")
                .iter()
                .enumerate()
            {
                let (release, today) = (self.player.release, &today["postings"][at]);
                assert!(
                    is_kept(posting, today),
                    "{path}: release {release} posted {posting}, which is now {today}"
                );
                compared += 1;
            }
        }
        assert!(compared > 0, "the recording has no postings");
    }
}

fn is_kept(recorded: &Value, today: &Value) -> bool {
    match (recorded, today) {
        (Value::Object(fields), _) => fields
            .iter()
            .all(|(name, value)| is_kept(value, &today[name])),
        (Value::Array(recorded), Value::Array(today)) if recorded.len() == today.len() => recorded
            .iter()
            .zip(today)
            .all(|(recorded, today)| is_kept(recorded, today)),
        _ => recorded == today,
    }
}

/// Takes a snapshot of every group on every node.
pub fn take_snapshots(local: &Local) {
    let groups = local.api().groups().expect("are listed");
    for node in local.nodes() {
        let caller = Caller::new(&node.http_address);
        for group in &groups {
            let path = format!("/v1/groups/{}/snapshot", group.group_id);
            let answer = caller.ask(local.operator_key(), "POST", &path, b"{}");
            assert!(answer.status < 300, "{path}: {}", answer.json());
        }
    }
}

/// Returns when no other test run has nodes on these ports. The port below them all is the lock, and the address
/// of the mock servers in the recorded data.
pub fn wait_for_ports(files: &[PathBuf]) -> TcpListener {
    let mut ports = BTreeSet::new();
    for file in files {
        let Config { node, shop, .. } = Config::read(file).expect("is read");
        // A node does not insist on the shop's default port.
        let shop = Some(shop.address).filter(|address| *address != Config::default().shop.address);
        for address in [node.peer_address, node.partner_address, node.http_address]
            .into_iter()
            .chain(shop)
        {
            let (host, port) = address.rsplit_once(':').expect("has a port");
            assert_eq!(host, "127.0.0.1");
            ports.insert(port.parse::<u16>().expect("is a number"));
        }
    }
    let bind = |port: u16| TcpListener::bind(("127.0.0.1", port));
    let until = Instant::now() + LIMIT;
    let first = ports.first().expect("a node has ports");
    loop {
        if let Ok(lock) = bind(first - 1)
            && ports.iter().all(|port| bind(*port).is_ok())
        {
            return lock;
        }
        assert!(
            Instant::now() < until,
            "other programs use ports of {ports:?}"
        );
        std::thread::sleep(Duration::from_millis(100));
    }
}
