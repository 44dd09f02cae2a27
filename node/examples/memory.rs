//! Measures a node's memory: `cargo run --release -p onsale --example memory [idle events [program]]`.
//!
//! One node sells out an event of 100,000 seats through gRPC, and another hosts 10,000 idle events of 500 seats. The
//! nodes run `program`, or else this executable. The growth in resident memory is printed as JSON.

#[path = "measured/node.rs"]
mod node;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use onsale_tools::load::venue;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::NewEvent;
use serde_json::{Value, json};

/// The time allowed for background work after a request: archiving, snapshots and releasing memory.
const SETTLE: Duration = Duration::from_secs(5);
const SEATS: u32 = 100_000;

fn main() -> anyhow::Result<ExitCode> {
    node::run(measure)
}

fn measure() -> anyhow::Result<Value> {
    let idle_events: u32 = match std::env::args().nth(1) {
        Some(text) => text.parse().context("how many idle events?")?,
        None => 10_000,
    };
    let local = start()?;
    let empty = settled_mb(&local);
    let event = open_event(&local, "Stadium", &venue::plan("Stadium", 100, 1000))?;
    let on_sale = settled_mb(&local);
    let api_key = local.api().create_partner("memory")?.key;
    node::sell_out(&local, &api_key, event, SEATS)?;
    let sold_out = settled_mb(&local);
    drop(local);

    let local = start()?;
    let idle_empty = settled_mb(&local);
    let plan = venue::plan("Hall", 1, 500);
    for number in 0..idle_events {
        open_event(&local, &format!("Hall {number}"), &plan)?;
    }
    let idle = settled_mb(&local);
    let growth = |mb: f64, empty: f64| ((mb - empty).max(0.0) * 1e6).round() / 1e6;
    Ok(json!({
        "empty_node_mb": empty,
        "seats": SEATS,
        "on_sale_mb": growth(on_sale, empty),
        "sold_out_mb": growth(sold_out, empty),
        "idle_events": idle_events,
        "idle_events_mb": growth(idle, idle_empty),
    }))
}

fn start() -> anyhow::Result<LocalCluster> {
    let mut settings = node::settings()?;
    if let Some(program) = std::env::args_os().nth(2) {
        settings.executable = program.into();
    }
    LocalCluster::start(settings)
}

fn settled_mb(local: &LocalCluster) -> f64 {
    std::thread::sleep(SETTLE);
    node::resident_mb(local)
}

fn open_event(local: &LocalCluster, name: &str, plan: &[u8]) -> anyhow::Result<u64> {
    let event = NewEvent { name, venue: "Memory", test_mode: true, hold_ttl_s: 1800, plan, dedupe: false };
    Ok(local.api().open_event(&event)?.event_id)
}
