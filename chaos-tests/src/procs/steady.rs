//! The `steady` scenarios, which fail if a busy machine or a slow link makes any node ask for an election.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use onsale_tools::local::metrics;

use super::cluster::Plan;
use super::facility::Facilities;
use super::fault::Kind;
use super::harness::{Harness, RunResult};
use super::relay::Impairment;
use super::scenario::Options;
use super::{BoxError, box_error};

const ROUND_TIMEOUT: Duration = Duration::from_secs(300);
const SPINNERS_PER_CORE: usize = 4;
const STALLS: u32 = 4;
const BETWEEN_STALLS: Duration = Duration::from_millis(1_500);
/// Longer than a peer may be silent.
const MACHINE_STALL: Duration = Duration::from_millis(1_200);
/// The delay in each direction.
const DELAY: Duration = Duration::from_millis(30);

pub(super) fn run(
    (kind, ms): (Kind, u64),
    plan: Plan,
    options: &Options,
    facilities: &Facilities,
) -> Result<RunResult, BoxError> {
    // The promise is about the default timers.
    let plan = Plan { fast: false, ..plan };
    let limit = ROUND_TIMEOUT * options.rounds;
    let mut harness = Harness::start(plan, facilities, options.buyers, options.seed, limit)?;
    let result = (0..options.rounds).try_for_each(|_| round(&mut harness, kind, Duration::from_millis(ms)));
    if let Err(error) = result {
        harness.abort(&error);
    }
    Ok(harness.finish(Vec::new()))
}

fn round(harness: &mut Harness, kind: Kind, time: Duration) -> Result<(), BoxError> {
    harness.wait_until_selling()?;
    harness.shop.set_has_faults(true);
    let before = pre_votes(harness)?;
    if kind == Kind::Delay {
        slow_link(harness, time)?;
    } else {
        busy_machine(harness, time)?;
    }
    let count = pre_votes(harness)? - before;
    if count > 0.0 {
        return Err(box_error(format!("healthy nodes asked for {count} pre-votes")));
    }
    Ok(())
}

/// Every election begins with a pre-vote, but a transfer that balances the leaders does not.
fn pre_votes(harness: &Harness) -> Result<f64, BoxError> {
    let mut sum = 0.0;
    for node in &harness.cluster.nodes {
        sum += metrics::sum(&harness.cluster.api().metrics_of(&node.http_address)?, "onsale_raft_pre_votes_total");
    }
    Ok(sum)
}

fn slow_link(harness: &mut Harness, time: Duration) -> Result<(), BoxError> {
    let leader = harness.leader()?;
    let impairment = Impairment { delay: DELAY, jitter: DELAY / 3, ..Impairment::default() };
    harness.cluster.network()?.start_relay(leader, impairment, 0)?;
    harness.run_for(time)?;
    let stats = harness.cluster.network()?.stop_relay(leader)?;
    harness.count_fault(Kind::Delay, stats.delayed.min(1));
    Ok(())
}

/// Keeps every core busy, and meanwhile stalls the leader and the whole cluster in turn.
fn busy_machine(harness: &mut Harness, leader_stall: Duration) -> Result<(), BoxError> {
    let is_over = AtomicBool::new(false);
    let cores = std::thread::available_parallelism()?.get();
    std::thread::scope(|scope| {
        for _ in 0..cores * SPINNERS_PER_CORE {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let result = (0..STALLS).try_for_each(|_| {
            harness.inject(Kind::PauseLeaderShort, leader_stall)?;
            harness.run_for(BETWEEN_STALLS)?;
            for (signal, time) in [(libc::SIGSTOP, MACHINE_STALL), (libc::SIGCONT, BETWEEN_STALLS)] {
                for index in harness.cluster.running() {
                    harness.cluster.signal(index, signal);
                }
                std::thread::sleep(time);
            }
            harness.wait_until_selling()
        });
        is_over.store(true, Ordering::Relaxed);
        result
    })
}
