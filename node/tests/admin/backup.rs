//! Real nodes that are backed up, lost and restored.

mod bucket;
mod disaster;
mod exchanges;
mod health;
mod kept;
mod latest;
mod majority;
mod million;
mod money;
mod outage;
mod reapply;
mod uploads;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use cluster::components::WallClock as _;
use onsale::config::Config;
use onsale_api::timestamp;
use onsale_backup::{Backup, Store};
use serde_json::{Value, json};
use tools::load::connect::MachineClock;
use tools::load::venue;
use tools::local::api::{self, NewEvent};
use tools::local::{Local, metrics};

use crate::admin::ask::{Asked, until};
use crate::support::nodes::new_event;
use crate::support::program::{ONSALE, as_operator, output_of};

fn backed_up_to(place: &Path) -> Config {
    let mut config = Config::default();
    config.cluster.sale_groups = 2;
    config.raft.digest_entries = 4;
    config.log.segment_mib = 4;
    config.backup.to = place.display().to_string();
    config.backup.every_ms = 200;
    config
}

/// Runs the program. Returns what it printed, as an error if it failed.
fn onsale(words: &[&str]) -> Result<String, String> {
    output_of(Command::new(ONSALE).args(words))
}

fn ctl(local: &Local, words: &[&str]) -> Result<String, String> {
    output_of(as_operator(local, 0, "ctl").args(words))
}

#[track_caller]
fn must_say(text: &str, words: &str) {
    assert!(text.contains(words), "not {words:?}: {text}");
}

fn until_logged(local: &Local, node: usize, words: &str) {
    until(words, || {
        let log = std::fs::read_to_string(&local.nodes()[node].log).unwrap();
        log.contains(words).then_some(())
    });
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn show(unix_ms: u64) -> String {
    timestamp::show(unix_ms as i64)
}

/// Returns a moment that parts what came before from what comes after, although the nodes' clocks differ a little.
fn moment_between() -> u64 {
    std::thread::sleep(Duration::from_millis(500));
    let at_ms = MachineClock.now_ms();
    std::thread::sleep(Duration::from_millis(500));
    at_ms
}

/// Waits until the backup has everything that was acknowledged so far.
pub fn until_covered(config: &Config) {
    let now_ms = MachineClock.now_ms();
    let store = Store::open(&config.backup).unwrap();
    until("the backup covers the present", || {
        let backup = Backup::of(store.clone()).ok()?;
        let has_all = backup.groups().len() > config.cluster.sale_groups as usize;
        (has_all && backup.covered_until_ms()? > now_ms).then_some(())
    });
}

pub fn metric(local: &Local, node: usize, name: &str) -> f64 {
    let scrape = || api::metrics(&local.nodes()[node].http_address).ok();
    metrics::sum(&until("the node shows its metrics", scrape), name)
}

fn hall(plan: &[u8]) -> NewEvent<'_> {
    new_event("Night", "Hall", 1800, plan)
}

pub fn open_event(local: &Local) -> u64 {
    let plan = venue::plan("Hall", 1, 100);
    local.api().open_event(&hall(&plan)).unwrap().event_id
}

/// Calls a node that runs until it succeeds, under one key.
#[track_caller]
fn call(local: &Local, method: &'static str, path: &str, body: Value) -> Value {
    static CALLS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
    let count = CALLS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    let key = format!("{:012x}70008{count:09x}{count:06x}", MachineClock.now_ms());
    let node = (0..).find(|node| local.is_running(*node)).unwrap();
    until(path, || {
        let asked = Asked::by(local, method, path).header("idempotency-key", &key);
        let asked = asked.body(&body.to_string());
        let replied = asked.send_to(&local.nodes()[node].http_address);
        if replied.status >= 300 {
            println!("{path}: {}", replied.text());
            return None;
        }
        Some(serde_json::from_slice(&replied.body).unwrap_or_default())
    })
}

/// Holds one seat at the counter. Returns the hold's id.
pub fn hold(local: &Local, event: u64, seat: u32) -> Value {
    let cart = json!({ "lines": [{ "seats": [{ "section": 0, "seat": seat }] }] });
    call(
        local,
        "POST",
        &format!("/v1/events/{event}/counter/holds"),
        cart,
    )["hold_id"]
        .take()
}

/// Returns the order with its tickets.
pub fn confirm(local: &Local, event: u64, hold: Value, mail: &str) -> Value {
    let order = json!({ "hold_id": hold, "payment_reference": "cash", "mail": mail });
    call(
        local,
        "POST",
        &format!("/v1/events/{event}/counter/orders"),
        order,
    )
}

fn sell(local: &Local, event: u64, seat: u32) -> Value {
    confirm(local, event, hold(local, event, seat), "")
}

fn order_path(event: u64, order: &Value, rest: &str) -> String {
    let id = order["order_id"].as_str().unwrap();
    format!("/v1/events/{event}/orders/{id}/{rest}")
}

fn sold(local: &Local, event: u64) -> u64 {
    local.api().event_proved(event).unwrap().seats.sold
}

/// The first node of a lost cluster, configured as before but for its folder and the place of its backup.
struct Heir {
    file: PathBuf,
    config: Config,
}

impl Heir {
    fn of(lost: &Local) -> Heir {
        let mut config = Config::read(&lost.folder().join("node-1.toml")).unwrap();
        // Beside the old folders, so that it has their master key.
        config.node.data_dir = lost.folder().join("heir");
        config.backup.to = text(&lost.folder().join("heir-backup")).into();
        let file = lost.folder().join("heir.toml");
        std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
        Heir { file, config }
    }

    fn restore(&self, from: &str, at_ms: Option<u64>) -> Result<String, String> {
        let (file, folder) = (text(&self.file), text(&self.config.node.data_dir));
        let mut words = vec!["restore", "--from", from, "--config", file, folder];
        let at = at_ms.map(show);
        words.extend(at.iter().flat_map(|at| ["--at", at]));
        onsale(&words)
    }

    fn start(&self) -> Local {
        Local::resume(ONSALE.into(), std::slice::from_ref(&self.file)).unwrap()
    }

    fn edit_gap(&self, edit: impl FnOnce(&mut Value)) {
        let mut gap = serde_json::from_slice(&std::fs::read(self.gap()).unwrap()).unwrap();
        edit(&mut gap);
        std::fs::write(self.gap(), gap.to_string()).unwrap();
    }

    fn gap(&self) -> PathBuf {
        self.config.node.data_dir.join("gap.json")
    }
}
