//! Backup and restore tests, and their helpers.
//!
//! A restore to an earlier time writes a *gap* file, which lists what was acknowledged after that time, and reinstates
//! it. With `--review`, that is left to `onsale ctl orders reinstate`.

mod bucket;
mod conflicts;
mod console;
mod copy;
mod disaster;
mod exchanges;
mod feed;
mod fence;
mod health;
mod invoices;
mod latest;
mod majority;
mod million;
mod money;
mod outage;
mod protection;
mod reapply;
mod transfers;
mod uploads;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use onsale_api::timestamp;
use onsale_backup::{Backup, Store};
use onsale_cluster::components::WallClock as _;
use onsale_server::config::Config;
use onsale_tools::load::connect::MachineClock;
use onsale_tools::load::venue;
use onsale_tools::local::api::{self, NewEvent};
use onsale_tools::local::{LocalCluster, metrics};
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::support::nodes::new_event;
use crate::support::program::{ONSALE, as_operator, output_of};

fn backup_config(target: &Path) -> Config {
    let mut config = Config::default();
    config.cluster.sale_groups = 2;
    config.raft.digest_entries = 4;
    config.log.segment_mib = 4;
    config.backup.to = target.display().to_string();
    config.backup.every_ms = 200;
    // These tests read the backup without the nodes' files. `protection` and `latest` test encrypted ones.
    config.backup.encrypt = false;
    config
}

/// Runs the program. Returns what it printed, as an error if it failed.
fn onsale(args: &[&str]) -> Result<String, String> {
    output_of(Command::new(ONSALE).args(args))
}

fn ctl(local: &LocalCluster, args: &[&str]) -> Result<String, String> {
    output_of(as_operator(local, 0, "ctl").args(args))
}

#[track_caller]
fn assert_contains(text: &str, expected: &str) {
    assert!(text.contains(expected), "not {expected:?}: {text}");
}

#[track_caller]
fn assert_ok(result: Result<String, String>, expected: &str) {
    assert_contains(&result.unwrap(), expected);
}

#[track_caller]
fn assert_err(result: Result<String, String>, expected: &str) {
    assert_contains(&result.unwrap_err(), expected);
}

fn until_logged(local: &LocalCluster, node: usize, expected: &str) {
    until(expected, || {
        let log = std::fs::read_to_string(&local.nodes()[node].log).unwrap();
        log.contains(expected).then_some(())
    });
}

fn path_str(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn format_time(unix_ms: u64) -> String {
    timestamp::format(unix_ms as i64)
}

/// Returns a timestamp that separates earlier changes from later ones, even if the nodes' clocks differ slightly.
fn restore_point() -> u64 {
    std::thread::sleep(Duration::from_millis(500));
    let at_ms = MachineClock.now_ms();
    std::thread::sleep(Duration::from_millis(500));
    at_ms
}

/// Waits until the backup has everything that was acknowledged so far.
pub fn until_backed_up(config: &Config) {
    let now_ms = MachineClock.now_ms();
    let store = Store::open(&config.backup).unwrap();
    until("the backup covers the present", || {
        let backup = Backup::newest(&store).ok()?;
        let has_all = backup.groups().len() > config.cluster.sale_groups as usize;
        (has_all && backup.covered_until_ms()? > now_ms).then_some(())
    });
}

pub fn metric(local: &LocalCluster, node: usize, name: &str) -> f64 {
    let scrape = || api::metrics(&local.nodes()[node].http_address).ok();
    metrics::sum(&until("the node shows its metrics", scrape), name)
}

fn hall(plan: &[u8]) -> NewEvent<'_> {
    new_event("Night", "Hall", 1800, plan)
}

pub fn open_event(local: &LocalCluster) -> u64 {
    let plan = venue::plan("Hall", 1, 100);
    local.api().open_event(&hall(&plan)).unwrap().event_id
}

/// Calls the first running node, and retries with the same idempotency key until it succeeds.
#[track_caller]
fn call(local: &LocalCluster, method: &'static str, path: &str, body: Value) -> Value {
    static CALLS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
    let count = CALLS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    // A UUIDv7 from the time and a counter.
    let key = format!("{:012x}70008{count:09x}{count:06x}", MachineClock.now_ms());
    let node = (0..).find(|node| local.is_running(*node)).unwrap();
    until(path, || {
        let request = ApiCall::new(local, method, path).header("idempotency-key", &key);
        let request = request.body(&body.to_string());
        let response = request.send_to(&local.nodes()[node].http_address);
        if response.status >= 300 {
            println!("{path}: {}", response.text());
            return None;
        }
        Some(serde_json::from_slice(&response.body).unwrap_or_default())
    })
}

#[track_caller]
fn get(local: &LocalCluster, path: &str) -> Value {
    call(local, "GET", path, json!({}))
}

#[track_caller]
fn post(local: &LocalCluster, path: &str, body: Value) -> Value {
    call(local, "POST", path, body)
}

/// Holds one seat at the box office. Returns the hold's ID.
pub fn hold(local: &LocalCluster, event: u64, seat: u32) -> Value {
    let cart = json!({ "lines": [{ "seats": [{ "section": 0, "seat": seat }] }] });
    post(local, &format!("/v1/events/{event}/counter/holds"), cart)["hold_id"].take()
}

/// Returns the order with its tickets.
pub fn confirm(local: &LocalCluster, event: u64, hold: Value, email: &str) -> Value {
    let order = json!({ "hold_id": hold, "payment_reference": "cash", "email": email });
    post(local, &format!("/v1/events/{event}/counter/orders"), order)
}

fn sell(local: &LocalCluster, event: u64, seat: u32) -> Value {
    confirm(local, event, hold(local, event, seat), "")
}

fn order_path(event: u64, order: &Value, rest: &str) -> String {
    let id = order["order_id"].as_str().unwrap();
    format!("/v1/events/{event}/orders/{id}/{rest}")
}

fn tickets(local: &LocalCluster, event: u64, order: &Value) -> Value {
    get(local, &order_path(event, order, "tickets"))["tickets"].take()
}

/// Returns the number of seats sold, from a linearizable read.
fn sold(local: &LocalCluster, event: u64) -> u64 {
    local.api().event_linearizable(event).unwrap().seats.sold
}

/// Opens an event after `restore --review`, although its later orders are not reinstated.
fn open_without_reinstating(local: &LocalCluster, event: u64) {
    post(local, &format!("/v1/events/{event}/resume"), json!({}));
    assert_ok(ctl(local, &["recovery", "continue"]), "Sales have resumed");
}

/// The node onto which a lost cluster is restored. It has node 1's configuration, with a new data directory and backup
/// target.
struct SpareNode {
    file: PathBuf,
    config: Config,
}

impl SpareNode {
    fn replacing(lost: &LocalCluster) -> SpareNode {
        let mut config = Config::read(&lost.directory().join("node-1.toml")).unwrap();
        // Next to the old data directories, so that it uses the same master key file.
        config.node.data_dir = lost.directory().join("heir");
        config.backup.to = path_str(&lost.directory().join("heir-backup")).into();
        let file = lost.directory().join("heir.toml");
        std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
        SpareNode { file, config }
    }

    fn restore(&self, from: &str, at_ms: Option<u64>) -> Result<String, String> {
        self.restore_with(from, at_ms, &[])
    }

    fn restore_for_review(&self, from: &str, at_ms: u64) -> Result<String, String> {
        self.restore_with(from, Some(at_ms), &["--review"])
    }

    fn restore_with(&self, from: &str, at_ms: Option<u64>, flags: &[&str]) -> Result<String, String> {
        let (file, dir) = (path_str(&self.file), path_str(&self.config.node.data_dir));
        let mut args = vec!["restore", "--from", from, "--config", file, dir];
        args.extend(flags);
        let at = at_ms.map(format_time);
        args.extend(at.iter().flat_map(|at| ["--at", at]));
        onsale(&args)
    }

    fn confirm(&self) {
        onsale(&["confirm-replacement", path_str(&self.config.node.data_dir)]).unwrap();
    }

    fn start(&self) -> LocalCluster {
        LocalCluster::resume(ONSALE.into(), std::slice::from_ref(&self.file)).unwrap()
    }

    fn edit_gap(&self, edit: impl FnOnce(&mut Value)) {
        let mut gap = serde_json::from_slice(&std::fs::read(self.gap_file()).unwrap()).unwrap();
        edit(&mut gap);
        std::fs::write(self.gap_file(), gap.to_string()).unwrap();
    }

    fn gap_file(&self) -> PathBuf {
        self.config.node.data_dir.join("gap.json")
    }
}
