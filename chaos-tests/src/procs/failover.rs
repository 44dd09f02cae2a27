//! Measures failover time: repeatedly takes the leader away, and records the longest gap between two acknowledged
//! writes.
//!
//! The load is open-loop: a new hold is requested every 10 ms, from each node in turn, whether or not earlier calls
//! have returned. Every tenth hold is confirmed, so that there are orders that could be lost. Most orders are cancelled
//! again, so that the event does not sell out.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use onsale_tools::buyer::{Buyer, Outcome, Submits};
use onsale_tools::load::Line;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::cluster::Plan;
use super::facility::Facilities;
use super::fault::Kind;
use super::harness::{Harness, RunResult};
use super::scenario::Options;
use super::shop::ShopContext;
use super::shop::buyer::{SEATED, unique_ids};
use super::shop::call::{RecordingShop, RetryPolicy};
use super::summary::Report;
use super::{BoxError, box_error};

const INTERVAL: Duration = Duration::from_millis(10);
const HOLD_S: u32 = 3;
/// One hold in this many is confirmed.
const PAY_EVERY: u32 = 10;
/// One order in this many is not cancelled.
const KEEP_EVERY: u32 = 10;
const RETRIES: RetryPolicy = RetryPolicy { timeout: Duration::from_millis(300), pause_max: Duration::from_millis(20) };
/// Gaps within this time after a fault are attributed to it.
const WINDOW: Duration = Duration::from_millis(1_500);
/// The duration of a fault other than a kill. It exceeds any acceptable gap.
const FAULT_DURATION: Duration = Duration::from_millis(3_000);
const TIMEOUT: Duration = Duration::from_secs(20);
/// The number of writes that must succeed before each fault.
const WARMUP_WRITES: u64 = 50;
/// A pause after all nodes are ready again, in which leadership can rebalance.
const COOLDOWN: Duration = Duration::from_millis(300);

pub fn run(
    kind: Kind,
    plan: Plan,
    options: &Options,
    facilities: &Facilities,
    report: &mut Report,
) -> Result<RunResult, BoxError> {
    let plan = Plan { sale_groups: 8, ..plan };
    let limit = Duration::from_secs(60) + Duration::from_secs(20) * options.kills;
    let mut harness = Harness::start(plan, facilities, 0, options.seed, limit)?;
    let context = Arc::clone(harness.shop.context());
    let closing = Arc::new(AtomicBool::new(false));
    let sale = harness.events[0];
    let writers = run_purchases(context, sale, options.seed, Arc::clone(&closing));
    harness.shop.spawn(writers);
    for _ in 0..options.kills {
        match measure_once(&mut harness, kind) {
            Ok(gap) => report.outages_ms.push(gap.as_secs_f64() * 1e3),
            Err(error) => {
                harness.abort(&error);
                break;
            }
        }
    }
    let result = harness.finish(Vec::new());
    closing.store(true, Ordering::Relaxed);
    Ok(result)
}

fn measure_once(harness: &mut Harness, kind: Kind) -> Result<Duration, BoxError> {
    harness.shop.wait_for_writes(WARMUP_WRITES, TIMEOUT)?;
    let gap = lose_leader(harness, kind)?;
    harness.run_for(COOLDOWN)?;
    Ok(gap)
}

fn lose_leader(harness: &mut Harness, kind: Kind) -> Result<Duration, BoxError> {
    let started = Instant::now();
    let fault = harness.begin_fault(kind)?;
    let fault = fault.ok_or_else(|| box_error("there is no leader to lose"))?;
    // Measure from the fault itself, which excludes the time taken to find the leader.
    let from = harness.shop.recorder().ns_of(fault.started);
    let to = from + WINDOW.as_nanos() as u64;
    let gap = loop {
        if let Some(gap) = harness.shop.recorder().longest_gap_ns(from, to) {
            break Duration::from_nanos(gap);
        }
        if started.elapsed() > TIMEOUT {
            harness.end_fault(fault)?;
            return Err(box_error("no write is acknowledged any more"));
        }
        harness.run_for(Duration::from_millis(20))?;
    };
    if kind != Kind::KillLeader {
        let remaining = FAULT_DURATION.saturating_sub(fault.started.elapsed());
        harness.run_for(remaining)?;
    }
    harness.end_fault(fault)?;
    harness.shop.recorder().forget_before(to);
    Ok(gap)
}

/// Starts a purchase on every tick until the run ends, and then waits for the outstanding ones.
async fn run_purchases(context: Arc<ShopContext>, sale: u64, seed: u64, closing: Arc<AtomicBool>) {
    let ids = unique_ids();
    let mut rng = StdRng::seed_from_u64(seed);
    let mut ticker = tokio::time::interval(INTERVAL);
    let mut writes = tokio::task::JoinSet::new();
    let mut number = 0;
    while !context.is_closing() && !closing.load(Ordering::Relaxed) {
        ticker.tick().await;
        number += 1;
        let shop = RecordingShop::new(&context, number, RETRIES, rng.random());
        writes.spawn(purchase(Buyer::new(shop, ids.clone()), sale, number));
        while writes.try_join_next().is_some() {}
    }
    while writes.join_next().await.is_some() {}
}

/// A failure ends the purchase. It is in the history, which is checked later.
async fn purchase(mut buyer: Buyer<RecordingShop>, sale: u64, number: u32) -> Outcome<()> {
    let held = buyer.hold(sale, vec![Line::best_in(SEATED, 1)], HOLD_S).await?;
    if number.is_multiple_of(PAY_EVERY) {
        let order = buyer.new_id();
        buyer.confirm(&held, order, Submits::Once).await?;
        if !number.is_multiple_of(PAY_EVERY * KEEP_EVERY) {
            buyer.cancel(sale, order).await?;
        }
    }
    Ok(())
}
