//! How much memory a node takes: `cargo run --release -p onsale --example memory [idle events [program]]`
//! starts one real node (this very program, or the named one), puts an event of 100,000 seats on sale, sells it out
//! by the public gRPC, and does the same with 10,000 idle events of 500 seats on another node. The
//! figures are resident memory above the empty node's, as JSON on the standard output.

#[path = "measured/node.rs"]
mod node;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};
use tools::load::venue;
use tools::local::Local;
use tools::local::api::NewEvent;

/// For what is done in the background after a request: archives, snapshots, freed memory.
const SETTLE: Duration = Duration::from_secs(5);
const SEATS: u32 = 100_000;

fn main() -> anyhow::Result<ExitCode> {
    node::run(measure)
}

fn measure() -> anyhow::Result<Value> {
    let idle_events = match std::env::args().nth(1) {
        Some(text) => text.parse().context("how many idle events?")?,
        None => 10_000,
    };
    let (empty, on_sale, sold_out) = one_large_event()?;
    let (idle_empty, idle) = idle(idle_events)?;
    let above = |mb: f64, empty: f64| ((mb - empty).max(0.0) * 1e6).round() / 1e6;
    Ok(json!({
        "empty_node_mb": empty,
        "seats": SEATS,
        "on_sale_mb": above(on_sale, empty),
        "sold_out_mb": above(sold_out, empty),
        "idle_events": idle_events,
        "idle_events_mb": above(idle, idle_empty),
    }))
}

fn start() -> anyhow::Result<Local> {
    let mut settings = node::settings()?;
    if let Some(program) = std::env::args_os().nth(2) {
        settings.executable = program.into();
    }
    Local::start(settings)
}

fn resident(local: &Local) -> f64 {
    std::thread::sleep(SETTLE);
    node::resident_mb(local)
}

fn open(local: &Local, name: &str, plan: &[u8]) -> anyhow::Result<u64> {
    let event = NewEvent {
        name,
        venue: "Memory",
        test_mode: true,
        hold_ttl_s: 1800,
        plan,
        dedupe: false,
    };
    Ok(local.api().open_event(&event)?.event_id)
}

/// Resident memory of the empty node, with the event on sale, and with every seat an order.
fn one_large_event() -> anyhow::Result<(f64, f64, f64)> {
    let local = start()?;
    let empty = resident(&local);
    let event = open(&local, "Stadium", &venue::plan("Stadium", 100, 1000))?;
    let on_sale = resident(&local);
    node::sell_out(&local, &local.api().partner("memory")?.key, event, SEATS)?;
    Ok((empty, on_sale, resident(&local)))
}

/// Resident memory of an empty node and with so many events of 500 seats on sale.
fn idle(events: u32) -> anyhow::Result<(f64, f64)> {
    let local = start()?;
    let empty = resident(&local);
    let plan = venue::plan("Hall", 1, 500);
    for number in 0..events {
        open(&local, &format!("Hall {number}"), &plan)?;
    }
    Ok((empty, resident(&local)))
}
