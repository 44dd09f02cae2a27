//! Runs one load over several connections, and measures the cluster's capacity.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use onsale_tools::load::keys::IdGenerator;
use rand::SeedableRng as _;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::Instant;

use super::arrivals::{Arrivals, Step};
use super::connection::{Connection, Pace, Retries, Shared};
use super::fixture::Target;
use super::tally::Tally;
use crate::layer1::Rng;

pub(crate) const CONNECTIONS: usize = 4;

/// The arrival pattern and the behaviour of visitors.
#[derive(Clone, Debug)]
pub struct Load {
    pub seed: u64,
    pub steps: Vec<Step>,
    /// If set, ignores the steps' rates and keeps this many calls in flight.
    pub closed: Option<usize>,
    /// A visitor whose response takes longer counts as late, not as served.
    pub timeout: Duration,
    pub retries: Option<Retries>,
    /// Visitors who arrive during this initial period are left out of the latency.
    pub warmup: Duration,
}

impl Load {
    pub fn duration(&self) -> Duration {
        self.steps.iter().map(|step| step.duration).sum()
    }
}

/// Runs the load concurrently with `task`, which may observe or disturb the nodes. Returns when both have finished.
pub async fn run<T>(
    target: &Rc<Target>,
    load: &Load,
    task: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<(Rc<Shared>, T)> {
    let started = Instant::now();
    let us = |time: Duration| time.as_micros() as u64;
    let shared = Rc::new(Shared {
        tally: Tally::new(us(load.warmup)..us(load.duration()))?,
        started,
        timeout: load.timeout,
        retries: load.retries,
        end: started + load.duration(),
    });
    let set = LocalSet::new();
    let mut tasks = JoinSet::new();
    for number in 0..CONNECTIONS {
        let base = load.seed.wrapping_mul(CONNECTIONS as u64);
        let seed = base.wrapping_add(number as u64);
        let rng = Rng::seed_from_u64(seed);
        let pace = match load.closed {
            Some(max) => Pace::Closed(max / CONNECTIONS),
            None => Pace::Open(Arrivals::new(rng.clone(), &load.steps, 1.0 / CONNECTIONS as f64)),
        };
        // Idempotency keys must differ between runs and connections.
        let keys = IdGenerator::new(seed ^ target.wall.now_ms() << 16, &target.wall);
        let client = Connection::new(Rc::clone(target), Rc::clone(&shared), pace, keys, rng);
        tasks.spawn_local_on(client.run(), &set);
    }
    let all = async {
        while let Some(result) = tasks.join_next().await {
            match result {
                Ok(result) => result.context("a connection of the load failed")?,
                Err(panic) => bail!("a connection of the load failed: {panic}"),
            }
        }
        anyhow::Ok(())
    };
    let (result, output) = set.run_until(async { tokio::join!(all, task) }).await;
    result?;
    Ok((shared, output?))
}

/// Measures closed-loop throughput for `time`, after a warm-up of twice as long. A new cluster would be misleadingly
/// fast, because its sale has little state and its nodes are not taking snapshots yet.
pub async fn capacity(target: &Rc<Target>, seed: u64, time: Duration) -> anyhow::Result<f64> {
    let warmup = 2 * time;
    let load = Load {
        seed,
        steps: vec![Step { duration: warmup + time, per_s: 0.0 }],
        closed: Some(OUTSTANDING),
        timeout: Duration::from_secs(60),
        retries: None,
        warmup,
    };
    let (shared, ()) = run(target, &load, async { Ok(()) }).await?;
    let us = |time: Duration| time.as_micros() as u64;
    Ok(shared.tally.goodput_per_s(us(warmup)..us(load.duration())))
}

/// Enough calls in flight to saturate three nodes.
const OUTSTANDING: usize = 8_192;
