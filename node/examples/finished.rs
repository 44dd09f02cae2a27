//! How much memory finished events take: `cargo run --release -p onsale --example finished [events [seats]]` starts one
//! real node (this very program), sells so many events out by the public gRPC and closes them, once with
//! `sale.rest_after_s` and once without. The figures are resident memory above the empty node's, as JSON on the standard
//! output: when all are closed, and after snapshots and a restart.

#[path = "measured/node.rs"]
mod node;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tools::load::venue;
use tools::local::api::{self, NewEvent};
use tools::local::{Local, metrics};

use self::node::PATIENCE;

/// Memory is read when it has stayed within a megabyte for this long.
const SETTLE: Duration = Duration::from_secs(10);

fn main() -> anyhow::Result<ExitCode> {
    node::run(compare)
}

fn compare() -> anyhow::Result<Value> {
    let number = |at, default| {
        std::env::args()
            .nth(at)
            .map_or(Ok(default), |text| text.parse::<u32>())
    };
    let events = number(1, 10).context("how many events?")?;
    let sections = number(2, 20_000)
        .context("how many seats has each?")?
        .div_ceil(1_000);
    Ok(json!({
        "events": events,
        "seats_each": sections * 1_000,
        "resting": measure(events, sections, 1)?,
        "kept_in_memory": measure(events, sections, 0)?,
    }))
}

fn measure(events: u32, sections: u32, rest_after_s: u32) -> anyhow::Result<Value> {
    let mut settings = node::settings()?;
    settings.base.sale.rest_after_s = rest_after_s;
    // Caches fill up to their size whatever rests, and a restart is to begin from snapshots.
    (settings.base.log.cache_mib, settings.base.index.cache_mib) = (4, 16);
    settings.base.raft.snapshot_after_mib = 1;
    let mut local = Local::start(settings)?;
    let at_rest = if rest_after_s > 0 { events } else { 0 };
    let (api, empty_mb) = (local.api(), settled_mb(&local, 0)?);
    let (plan, key) = (
        venue::plan("Arena", sections, 1_000),
        api.partner("finished")?.key,
    );
    let mut last = 0;
    for number in 0..events {
        let event = NewEvent {
            name: &format!("Night {number}"),
            venue: "Arena",
            test_mode: false,
            hold_ttl_s: 1_800,
            plan: &plan,
            dedupe: false,
        };
        last = api.open_event(&event)?.event_id;
        node::sell_out(&local, &key, last, sections * 1_000)?;
        api.command(last, "close")?;
    }
    let closed_mb = settled_mb(&local, at_rest)? - empty_mb;
    local.kill(0);
    local.restart(0)?;
    local.wait_ready(0, PATIENCE)?;
    let restarted_mb = settled_mb(&local, at_rest)? - empty_mb;
    let begun = Instant::now();
    api.read(last, "seats")?;
    Ok(json!({
        "empty_node_mb": empty_mb,
        "all_closed_mb": closed_mb,
        "restarted_mb": restarted_mb,
        "events_at_rest": at_rest,
        "first_read_ms": begun.elapsed().as_millis() as u64,
    }))
}

/// Returns resident memory once so many events rest and it has stopped changing, or after `PATIENCE`.
///
/// The allocator gives freed pages back only when it frees another one, a second or more later. Reading the metrics makes it do so.
fn settled_mb(local: &Local, at_rest: u32) -> anyhow::Result<f64> {
    let latest = Instant::now() + PATIENCE;
    let mut steady = (Instant::now(), 0.0);
    loop {
        std::thread::sleep(Duration::from_secs(1));
        let text = api::metrics(&local.nodes()[0].http_address)?;
        let resting = metrics::sum(&text, "onsale_sale_resting") as u32;
        let (now, mb) = (Instant::now(), node::resident_mb(local));
        if resting != at_rest || (mb - steady.1).abs() > 1.0 {
            steady = (now, mb);
        }
        if now > latest || now >= steady.0 + SETTLE {
            ensure!(resting == at_rest, "{resting} events rest, not {at_rest}");
            return Ok(mb);
        }
    }
}
