//! Measures the memory of finished events: `cargo run --release -p onsale --example finished [events [seats]]`.
//!
//! It starts one node, sells out the events through gRPC and closes them, once with offloading to disk
//! (`sale.archive_after_s`) and once without. It prints the growth in resident memory as JSON, before and after a
//! restart.

#[path = "measured/node.rs"]
mod node;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use onsale_tools::load::venue;
use onsale_tools::local::api::{self, NewEvent};
use onsale_tools::local::{LocalCluster, metrics};
use serde_json::{Value, json};

use self::node::TIMEOUT;

/// Memory is read when it has stayed within a megabyte for this long.
const SETTLE: Duration = Duration::from_secs(10);

fn main() -> anyhow::Result<ExitCode> {
    node::run(compare)
}

fn compare() -> anyhow::Result<Value> {
    let argument = |index, default| std::env::args().nth(index).map_or(Ok(default), |text| text.parse::<u32>());
    let events = argument(1, 10).context("how many events?")?;
    let sections = argument(2, 20_000).context("how many seats per event?")?.div_ceil(1_000);
    Ok(json!({
        "events": events,
        "seats_each": sections * 1_000,
        "resting": measure(events, sections, 1)?,
        "kept_in_memory": measure(events, sections, 0)?,
    }))
}

/// Runs one measurement. A closed event is offloaded after `archive_after_s` seconds, or never if that is 0.
fn measure(events: u32, sections: u32, archive_after_s: u32) -> anyhow::Result<Value> {
    let mut settings = node::settings()?;
    settings.base.sale.archive_after_s = archive_after_s;
    // Small caches keep their contents out of the measurement. Frequent snapshots let the restart begin from one.
    (settings.base.log.cache_mib, settings.base.index.cache_mib) = (4, 16);
    settings.base.raft.snapshot_after_mib = 1;
    let mut local = LocalCluster::start(settings)?;
    let offloaded = if archive_after_s > 0 { events } else { 0 };
    let (api, empty_mb) = (local.api(), settled_mb(&local, 0)?);
    let plan = venue::plan("Arena", sections, 1_000);
    let key = api.create_partner("finished")?.key;
    let mut event_id = 0;
    for number in 0..events {
        let event = NewEvent {
            name: &format!("Night {number}"),
            venue: "Arena",
            test_mode: false,
            hold_ttl_s: 1_800,
            plan: &plan,
            dedupe: false,
        };
        event_id = api.open_event(&event)?.event_id;
        node::sell_out(&local, &key, event_id, sections * 1_000)?;
        api.command(event_id, "close")?;
    }
    let closed_mb = settled_mb(&local, offloaded)? - empty_mb;
    local.kill(0);
    local.restart(0)?;
    local.wait_ready(0, TIMEOUT)?;
    let restarted_mb = settled_mb(&local, offloaded)? - empty_mb;
    let started = Instant::now();
    api.read(event_id, "seats")?;
    Ok(json!({
        "empty_node_mb": empty_mb,
        "all_closed_mb": closed_mb,
        "restarted_mb": restarted_mb,
        "events_at_rest": offloaded,
        "first_read_ms": started.elapsed().as_millis() as u64,
    }))
}

/// Returns resident memory once `expected` events are offloaded and it has stopped changing, or after `TIMEOUT`.
///
/// The allocator releases freed pages only when it frees another one at least a second later. Reading the metrics
/// triggers that.
fn settled_mb(local: &LocalCluster, expected: u32) -> anyhow::Result<f64> {
    let deadline = Instant::now() + TIMEOUT;
    let (mut stable_since, mut stable_mb) = (Instant::now(), 0.0);
    loop {
        std::thread::sleep(Duration::from_secs(1));
        let text = api::metrics(&local.nodes()[0].http_address)?;
        let offloaded = metrics::sum(&text, "onsale_sale_resting") as u32;
        let (now, mb) = (Instant::now(), node::resident_mb(local));
        if offloaded != expected || (mb - stable_mb).abs() > 1.0 {
            (stable_since, stable_mb) = (now, mb);
        }
        if now > deadline || now >= stable_since + SETTLE {
            ensure!(offloaded == expected, "offloaded {offloaded} of {expected}");
            return Ok(mb);
        }
    }
}
