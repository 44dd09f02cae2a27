//! Measures the restore of a million orders. The goal is to take at most two minutes and lose at most ten seconds.
//!
//! `ONSALE=target/release/onsale cargo test --test integration a_million_orders -- --ignored --nocapture`; `ORDERS` sets another number.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use onsale_cluster::components::Net;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::{Answer, Client, Line};

use super::*;
use crate::support::nodes::start_program;
use crate::support::partner::{confirm_call, hold_call, new_keys};

const BUYERS: u64 = 2_000;
const EVENTS: u64 = 16;
const TIMEOUT: Duration = Duration::from_secs(120);

/// Buys single seats until the event is sold out.
async fn buy(client: Arc<Client>, event: u64, seed: u64, orders: Arc<AtomicU64>) {
    let mut keys = new_keys(seed);
    loop {
        keys.tick(tokio::time::Instant::now());
        let (hold, order) = (keys.next_id(), keys.next_id());
        let place_hold = hold_call(hold, 0, vec![Line::best(1)]);
        let payment = "paid".into();
        for (key, call) in [(hold, place_hold), (order, confirm_call(hold, order, payment))] {
            let Ok(Answer::Done { .. }) = client.call(event, key, call, TIMEOUT).await else {
                return;
            };
        }
        orders.fetch_add(1, Ordering::Relaxed);
    }
}

#[test]
#[ignore = "slow: sells a million seats"]
fn a_million_orders_are_restored() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let program = root.join(std::env::var("ONSALE").unwrap_or(ONSALE.into()));
    let target: u64 = std::env::var("ORDERS").map_or(1_000_000, |orders| orders.parse().unwrap());
    let store = tempfile::tempdir().unwrap();
    let mut base = Config::default();
    (base.backup.to, base.backup.encrypt) = (path_str(store.path()).into(), false);
    // One partner sells every seat.
    base.partner.calls_per_s = 0;
    let mut old = start_program(&program, 3, base);
    // Twice the seats, so that the cluster is lost in the middle of the rush.
    let plan = venue::plan("Arena", (2 * target).div_ceil(EVENTS * 2_500) as u32, 2_500);
    let events = (0..EVENTS).map(|_| old.api().open_event(&hall(&plan)).unwrap().event_id);
    let events: Vec<u64> = events.collect();
    let key = Bearer::new(&old.api().create_partner("Shop").unwrap().key).unwrap();

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let orders = Arc::new(AtomicU64::new(0));
    let buyers: Vec<_> = runtime.block_on(async {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let client = Arc::new(Client::session(net, old.partner_addresses(), key));
        let buyers = (0..BUYERS).zip(events.iter().cycle());
        let buyers = buyers.map(|(seed, event)| buy(Arc::clone(&client), *event, seed, Arc::clone(&orders)));
        buyers.map(tokio::spawn).collect()
    });
    let sale_start = Instant::now();
    while orders.load(Ordering::Relaxed) < target {
        assert!(!buyers.iter().all(|buyer| buyer.is_finished()), "the buyers have given up");
        std::thread::sleep(Duration::from_millis(10));
    }
    // Sales continue until the backup contains the target number of orders.
    let (sold_s, reached_ms) = (sale_start.elapsed().as_secs_f64(), MachineClock.now_ms());
    let covered_ms = || Backup::open(path_str(store.path())).ok()?.covered_until_ms();
    until("the backup has the orders", || covered_ms().filter(|at_ms| *at_ms > reached_ms));
    // A crash just before the next upload loses the most.
    std::thread::sleep(Duration::from_millis(Config::default().backup.every_ms * 3 / 4));
    let (lost_ms, crashed_at) = (MachineClock.now_ms(), Instant::now());
    (0..3).for_each(|node| old.kill(node));
    drop(runtime);

    let spare = SpareNode::replacing(&old);
    let restore = Command::new(&program)
        .args(["restore", "--from", path_str(store.path())])
        .args(["--config", path_str(&spare.file)])
        .arg(&spare.config.node.data_dir)
        .status();
    assert!(restore.unwrap().success());
    let new = LocalCluster::resume(program, std::slice::from_ref(&spare.file)).unwrap();
    let restored: u64 = events.iter().map(|event| sold(&new, *event)).sum();
    let elapsed_s = crashed_at.elapsed().as_secs_f64();
    let acknowledged = orders.load(Ordering::Relaxed);
    let lost_s = lost_ms.saturating_sub(covered_ms().unwrap()) as f64 / 1e3;
    println!("{target} orders were sold in {sold_s:.1} s, and {acknowledged} by the time that all nodes were killed");
    println!("{restored} orders are back on a ready node {elapsed_s:.1} s later; {lost_s:.1} s are lost");
    assert!(restored >= target);
}
