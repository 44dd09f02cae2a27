//! Checks that data below the served log level migrates by itself: across kills, without a lost node, and with a copy
//! that the old release can go back to.
//!
//! A node is killed as soon as it logs a step, so it may have gone a little further.

pub mod changes;

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Instant;

use onsale_backup::in_place::{MIGRATION_COPY, MIGRATION_RECORD};
use onsale_map::level;
use onsale_server::config::Config;
use serde_json::{Value, json};
use tempfile::TempDir;

use self::changes::recorded_level;
use super::data_dirs::{self, BACKED_UP, NOT_UPGRADED, assert_intact, assert_recorded_responses};
use super::fixture::{Fixture, unpack};
use super::http::HttpClient;
use super::pack;
use super::player::{TIMEOUT, back_off};
use super::release::{D47903F1, DE4AF26, F52B6D6E, Release, V0_4};
use super::step::Step;
use crate::support::program::ONSALE;

/// What a node logs as it goes through its migration.
const STEPS: [&str; 6] = [
    "migration: copying the data directory",
    "migration: the copy for going back is complete",
    "migration: this node is prepared",
    "migration: the log level has risen",
    "migration: the events are migrated",
    "migration: finished",
];

#[test]
fn data_of_f52b6d6e_migrates_across_repeated_kills() {
    assert_migrates(Data::unpack(F52B6D6E, "one-node"), |files| {
        (0..STEPS.len()).for_each(|step| kill_at(files, step));
    });
}

#[test]
fn three_nodes_of_d47903f1_migrate_across_repeated_kills() {
    assert_migrates(Data::unpack(D47903F1, "three-nodes-snapshots"), |files| {
        (0..STEPS.len()).for_each(|step| kill_at(files, step));
    });
}

#[test]
#[ignore = "slow: migrates each recording once for each step"]
fn data_and_backups_of_every_release_migrate_after_a_kill_at_each_step() {
    for (step, name) in STEPS.iter().enumerate() {
        for data in [
            Data::unpack(DE4AF26, "one-node-frozen"),
            Data::unpack(DE4AF26, "three-nodes"),
            Data::unpack(F52B6D6E, "three-nodes-snapshots"),
            Data::restore(F52B6D6E, "backup", BACKED_UP),
            Data::unpack(D47903F1, "one-node"),
            Data::restore(D47903F1, "backup", BACKED_UP),
            Data::unpack(V0_4, NOT_UPGRADED),
            Data::restore(V0_4, "not-upgraded-backup", NOT_UPGRADED),
        ] {
            println!("release {}, killed at {name:?}", data.release);
            assert_migrates(data, |files| kill_at(files, step));
        }
    }
}

#[test]
fn data_of_300094dd_needs_no_migration() {
    let fixture = Fixture::start(V0_4, "one-node");
    assert_eq!(read_upgrade(&fixture, 0)["migration"], Value::Null);
    assert!(!data_dir(&fixture).join(MIGRATION_COPY).exists());
}

/// Below level 5, the cluster map has no kinds. The leaders' sweep adds them, also for an archived sale.
#[test]
fn cards_of_300094dd_leave_the_list_of_events_after_the_upgrade() {
    let mut fixture = Fixture::start(V0_4, "one-node");
    fixture.local().reconfigure(0, |config| config.sale.archive_after_s = 1).unwrap();
    fixture.restart();
    fixture.confirm_clock();
    let play = |fixture: &mut Fixture, step: Value| {
        let outcome = fixture.player.play(&serde_json::from_value::<Step>(step).unwrap()).unwrap();
        assert!(outcome.status < 300, "{}", outcome.body);
    };
    let event = json!({ "name": "Former club", "organiser": "Circus", "time_zone": "Europe/Berlin" });
    let products = json!([{ "name": "Card", "capacity": 100, "prices": { "adult": "50" } }]);
    let edits = json!({ "currency": "EUR", "tax": "7", "types": [{ "id": "adult" }], "products": products });
    let terms = json!({ "class": "former", "months": 12, "tickets_per_event": 2 });
    let create = json!({ "event": event, "edits": edits });
    for step in [
        json!({ "call": "POST /v1/events-from-products", "body": create, "keep": { "former": "/event_id" } }),
        json!({ "call": "PUT /v1/events/{former}/policy", "body": "[returns]\n" }),
        json!({ "call": "PUT /v1/events/{former}/membership-plan", "body": terms }),
        json!({ "call": "POST /v1/events/{former}/open", "body": {} }),
    ] {
        play(&mut fixture, step);
    }
    let is_listed = |fixture: &Fixture, query: &str| {
        let (local, path) = (fixture.local(), format!("/v1/catalogue?page_size=1000{query}"));
        let page = HttpClient::new(&local.nodes()[0].http_address).read(local.operator_key(), &path);
        let events = page["events"].as_array().unwrap();
        ["cards", "club", "former"].map(|name| events.iter().any(|it| it["event_id"] == fixture.player.vars[name]))
    };
    assert_eq!(is_listed(&fixture, ""), [true; 3]);

    let archived = |fixture: &Fixture| {
        let value = |line: &str| line.strip_prefix("onsale_sale_resting")?.trim().parse::<usize>().ok();
        fixture.player.metrics().lines().find_map(value).unwrap()
    };
    // The recording has finished events too. They must not be mistaken for the membership.
    wait("the finished events are archived", || archived(&fixture) > 0);
    let before = archived(&fixture);
    play(&mut fixture, json!({ "call": "POST /v1/events/{former}/close", "body": {} }));
    wait("the closed membership is archived", || archived(&fixture) > before);

    fixture.finish_upgrade();
    wait("only events are listed", || is_listed(&fixture, "") == [false; 3]);
    assert_eq!(is_listed(&fixture, "&sale_kind=gift_cards"), [true, false, false]);
    assert_eq!(is_listed(&fixture, "&sale_kind=membership"), [false, true, true]);
}

/// The missing node returns after all, with its old data.
#[test]
fn migration_waits_for_every_node_unless_one_is_declared_lost() {
    assert_migrates(Data::unpack(DE4AF26, "three-nodes"), |files| {
        let (_nodes, config) = (Nodes::start(&files[..2]), Config::read(&files[0]).unwrap());
        let http = HttpClient::new(&config.node.http_address);
        let call = |method, path| http.call(&config.http.operator_key, method, path, b"{}");
        wait("the node listens", || TcpStream::connect(&config.node.http_address).is_ok());
        wait("only node 3 is awaited", || {
            let detail = call("GET", "/readyz").json()["detail"].to_string();
            detail.contains("every node: node 3 does not answer")
        });
        let refused = call("GET", "/v1/events");
        assert_eq!((refused.status, &refused.json()["reason"]), (503, &json!("NOT_READY")));
        assert_eq!(call("GET", "/metrics").status, 200);
        for path in ["/v1/upgrade/finish", "/v1/upgrade/finish?without=2"] {
            assert_eq!(call("POST", path).status, 409, "{path}");
        }
        assert_eq!(call("POST", "/v1/upgrade/finish?without=three").status, 400);
        assert_eq!(call("POST", "/v1/upgrade/finish?without=9").status, 404);
        assert_eq!(call("GET", "/v1/upgrade").json()["log_level"], level::FIRST);

        wait("the level rises", || call("POST", "/v1/upgrade/finish?without=3").status == 200);
        wait("the node serves", || call("GET", "/v1/events").status == 200);
    });
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn d47903f1_opens_the_copy() {
    assert_goes_back(D47903F1, "three-nodes-snapshots");
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn release_300094dd_opens_the_copy() {
    assert_goes_back(V0_4, NOT_UPGRADED);
}

/// Migrates, goes back as the manual describes, and migrates again.
fn assert_goes_back(release: Release, name: &str) {
    let mut fixture = Fixture::start(release, name);
    for index in 0..fixture.local().nodes().len() {
        fixture.player.local.kill(index);
        let directory = fixture.local().directory().join(format!("node-{}", index + 1));
        let manual = include_str!("../../../docs/operator/upgrade.md");
        let (_, script) = manual.split_once("# node.data_dir").unwrap();
        let (script, _) = script.split_once("```").unwrap();
        let status = Command::new("sh").args(["-ec", script]).current_dir(directory).status();
        assert!(status.unwrap().success());
    }
    fixture.player.program = release.program();
    fixture.restart();
    assert_eq!(read_upgrade(&fixture, 0)["log_level"], recorded_level(&fixture.recording));
    // The fixture's recording has today's names for routes and policy keys.
    let renamed = std::mem::replace(&mut fixture.recording, release.json(&format!("{name}.json")));
    assert_recorded_responses(&fixture);
    fixture.recording = renamed;

    fixture.player.program = ONSALE.into();
    fixture.restart();
    assert!(data_dir(&fixture).join(MIGRATION_COPY).exists());
    assert_intact(fixture);
}

/// Data directories that no node of this version has opened yet.
struct Data {
    release: Release,
    directory: TempDir,
    recording: Value,
}

impl Data {
    fn unpack(release: Release, name: &str) -> Data {
        Data {
            release,
            directory: unpack(&release.path(&format!("{name}.tar.zst"))),
            recording: release.json(&format!("{name}.json")),
        }
    }

    fn restore(release: Release, backup: &str, recording: &str) -> Data {
        let (directory, recording) = data_dirs::restore(release, backup, recording);
        Data { release, directory, recording }
    }
}

/// Calls `interrupt` with the configuration files, and then lets the migration end. Checks the copies, the report, the
/// snapshots and the data.
fn assert_migrates(data: Data, interrupt: impl FnOnce(&[PathBuf])) {
    let (from_level, mut originals) = (recorded_level(&data.recording), Vec::new());
    let before = |files: &[PathBuf]| {
        for directory in files.iter().map(|file| file.with_extension("")) {
            originals.push((stored_files(&directory), directory));
        }
        interrupt(files);
    };
    let program = Path::new(ONSALE);
    let fixture = Fixture::start_after(data.release, data.directory, data.recording, program, before);
    for (index, (original, directory)) in originals.iter().enumerate() {
        wait("the migration is finished", || read_upgrade(&fixture, index)["migration"]["finished"] == true);
        let upgrade = read_upgrade(&fixture, index);
        assert_eq!(upgrade["log_level"], level::SERVED);
        assert_eq!(upgrade["migration"]["from_log_level"], from_level);
        // From level 3, only some events change.
        let has_events = upgrade["migration"]["events"][0].is_object();
        assert!(has_events || from_level + 1 == level::SERVED, "{upgrade}");

        let is_exact = stored_files(&directory.join(MIGRATION_COPY)) == *original;
        assert!(is_exact, "the copy in {directory:?} differs from the old data");
        let names = Vec::from_iter(stored_files(directory).into_keys());
        for group in fixture.local().api().groups().unwrap() {
            let prefix = format!("snapshots/g{:010}-", group.group_id);
            let is_new = |name: &String| name.starts_with(&prefix) && name.ends_with("needs-onsale-0.4.0.snap");
            assert!(names.iter().any(is_new), "{prefix} in {names:?}");
        }
    }
    assert_intact(fixture);
}

/// Returns the contents of the log and the snapshots in a data directory, by relative path.
fn stored_files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let paths = ["log", "snapshots"].map(|part| pack::entries(&directory.join(part)));
    // A running node may delete a file at any time.
    let read = |path: PathBuf| {
        let name = path.strip_prefix(directory).unwrap().display().to_string();
        Some((name, fs::read(&path).ok()?))
    };
    let files = paths.concat().into_iter().filter(|path| !path.ends_with("lock"));
    files.filter_map(read).collect()
}

/// Starts the nodes, and kills all of them when one logs a step or a later one.
fn kill_at(files: &[PathBuf], step: usize) {
    let is_finished = |file: &PathBuf| {
        let record = fs::read(file.with_extension("").join(MIGRATION_RECORD)).unwrap_or_default();
        serde_json::from_slice::<Value>(&record).is_ok_and(|it| it["is_finished"] == true)
    };
    if files.iter().all(is_finished) {
        return;
    }
    let (nodes, mut log) = (Nodes::start(files), String::new());
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let line = nodes.lines.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        let line = line.unwrap_or_else(|_| panic!("no node has logged {:?}:\n{log}", STEPS[step]));
        if STEPS[step..].iter().any(|text| line.contains(text)) {
            return;
        }
        log += &(line + "\n");
    }
}

/// Nodes that need not become ready. They are killed when this is dropped.
struct Nodes {
    processes: Vec<Child>,
    /// The log lines of all nodes.
    lines: Receiver<String>,
}

impl Nodes {
    fn start(files: &[PathBuf]) -> Nodes {
        let (sender, lines) = mpsc::channel();
        let mut nodes = Nodes { processes: Vec::new(), lines };
        for file in files {
            let mut command = Command::new(ONSALE);
            command.args(["serve", "--config"]).arg(file);
            command.stdout(Stdio::null()).stderr(Stdio::piped());
            let mut process = command.spawn().expect("the program starts");
            let (log, sender) = (BufReader::new(process.stderr.take().unwrap()), sender.clone());
            nodes.processes.push(process);
            std::thread::spawn(move || log.lines().map_while(Result::ok).try_for_each(|it| sender.send(it)));
        }
        nodes
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        // A node that has already exited has nothing to kill.
        for process in &mut self.processes {
            process.kill().ok();
        }
        for process in &mut self.processes {
            process.wait().ok();
        }
    }
}

fn data_dir(fixture: &Fixture) -> PathBuf {
    fixture.local().directory().join("node-1")
}

fn read_upgrade(fixture: &Fixture, index: usize) -> Value {
    let local = fixture.local();
    HttpClient::new(&local.nodes()[index].http_address).read(local.operator_key(), "/v1/upgrade")
}

#[track_caller]
fn wait(what: &str, is_met: impl Fn() -> bool) {
    let started = Instant::now();
    while !is_met() {
        assert!(started.elapsed() < TIMEOUT, "timed out until {what}");
        back_off(started);
    }
}
