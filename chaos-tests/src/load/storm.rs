//! A retry storm: disturbs the cluster while clients retry within a budget, and measures how soon goodput recovers
//! after the disturbance ends.

use std::rc::Rc;
use std::time::Duration;

use serde::Serialize;
use tokio::time::sleep;

use super::arrivals::Step;
use super::connection::Retries;
use super::fixture::{Cluster, Target};
use super::run::{self, Load};
use super::tally::{Counts, SLOT_US};

/// What starts the storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// The leader is killed, and started again when the trigger ends.
    LeaderKilled,
    /// Ten times as many visitors arrive.
    Overload,
    /// A control run with the same load and duration, but no disturbance.
    Nothing,
}

/// The default load outside the disturbance, as a fraction of the capacity.
pub const BASE_LOAD: f64 = 0.5;
const OVERLOAD: f64 = 10.0;
/// The cluster has recovered when it serves this fraction of visitors within a second.
pub(crate) const RECOVERED: f64 = 0.95;
pub(crate) const RECOVERY_MAX: Duration = Duration::from_secs(10);
/// Before the trigger, goodput must be at least this fraction of the offered load.
const HEALTHY: f64 = 0.5;
/// The length of the sliding window over which goodput is measured.
const WINDOW_US: u64 = 10 * SLOT_US;

#[derive(Debug, Serialize)]
pub struct Storm {
    pub trigger: Trigger,
    pub seed: u64,
    pub offered_per_s: f64,
    pub before_per_s: f64,
    /// The worst second after the trigger began.
    pub worst_per_s: f64,
    /// The time from the end of the trigger until lasting recovery, or `None` if the cluster did not recover.
    pub recovered_s: Option<f64>,
    /// For each second after the trigger, the percentage of its visitors who were served within a second.
    pub at_once_percent: Vec<u64>,
    /// The time from the end of the trigger until the last second with low goodput. It is only reported, because even
    /// without a storm a brief pause, such as a slow sync, shifts responses into the next second.
    pub even_s: Option<f64>,
    /// The longest acceptable recovery time.
    pub within_s: f64,
    /// The goodput in each second of the run.
    pub each_s: Vec<u64>,
    pub visitors: Counts,
    pub accepted: bool,
}

/// The base load, as a fraction of the capacity, and the duration of each phase.
#[derive(Clone, Copy, Debug)]
pub struct Phases {
    pub base_load: f64,
    pub before: Duration,
    pub trigger: Duration,
    pub after: Duration,
}

pub async fn measure(
    cluster: &mut Cluster,
    target: &Rc<Target>,
    seed: u64,
    trigger: Trigger,
    phases: Phases,
    capacity_per_s: f64,
) -> anyhow::Result<Storm> {
    let offered_per_s = capacity_per_s * phases.base_load;
    let step = |time, factor: f64| Step { duration: time, per_s: offered_per_s * factor };
    let trigger_factor = match trigger {
        Trigger::LeaderKilled | Trigger::Nothing => 1.0,
        Trigger::Overload => OVERLOAD / phases.base_load,
    };
    let load = Load {
        seed,
        steps: vec![step(phases.before, 1.0), step(phases.trigger, trigger_factor), step(phases.after, 1.0)],
        closed: None,
        timeout: Duration::from_secs(10),
        retries: Some(Retries { budget: 1.0, patience: Duration::from_secs(5) }),
        warmup: phases.before / 3,
    };
    let leader = target.leader;
    let disturb = async {
        sleep(phases.before).await;
        if trigger == Trigger::LeaderKilled {
            cluster.local.kill(leader);
        }
        sleep(phases.trigger).await;
        if trigger == Trigger::LeaderKilled {
            cluster.restart(leader)?;
        }
        Ok(())
    };
    let (shared, ()) = run::run(target, &load, disturb).await?;

    // Evaluate the run in sliding windows of one second. All times are microseconds since its start.
    let us = |time: Duration| time.as_micros() as u64;
    let tally = &shared.tally;
    let (trigger_start, trigger_end) = (us(phases.before), us(phases.before + phases.trigger));
    let end = us(load.duration());
    let before_per_s = tally.goodput_per_s(us(load.warmup)..trigger_start);
    let windows = |from: u64| (from..end - WINDOW_US).step_by(SLOT_US as usize);
    let goodput = |from: u64| tally.goodput_per_s(from..from + WINDOW_US);
    let worst_per_s = windows(trigger_start).map(goodput).fold(f64::INFINITY, f64::min);
    let counts_at = |from: u64| tally.sum(from..from + WINDOW_US);
    // `at_once` counts the visitors who were served within a second.
    let is_slow = |from: &u64| {
        let counts = counts_at(*from);
        (counts.at_once as f64) < RECOVERED * counts.offered as f64
    };
    // Arrivals fluctuate, so a window need not serve more visitors than arrived in it.
    let has_low_goodput = |from: &u64| {
        let arrivals_per_s = counts_at(*from).offered as f64 * 1e6 / WINDOW_US as f64;
        goodput(*from) < RECOVERED * before_per_s.min(arrivals_per_s)
    };
    // Recovery proves nothing unless the cluster was healthy before, and killing the leader had an effect.
    let was_healthy = before_per_s >= HEALTHY * offered_per_s;
    let had_effect = trigger != Trigger::LeaderKilled || worst_per_s < before_per_s / 2.0;
    // Recovery counts from the last bad window, unless that is too close to the end of the run.
    let recovery_s = |last: Option<u64>| match last {
        None => Some(0.0),
        Some(from) if from + 2 * WINDOW_US >= end => None,
        Some(from) => Some((from + WINDOW_US - trigger_end) as f64 / 1e6),
    };
    let recovered_s = recovery_s(windows(trigger_end).filter(is_slow).last());
    let even_s = recovery_s(windows(trigger_end).filter(has_low_goodput).last());

    let seconds_from = |start: u64| (start..end).step_by(WINDOW_US as usize);
    let at_once_percent =
        seconds_from(trigger_end).map(counts_at).map(|counts| counts.at_once * 100 / counts.offered.max(1));
    Ok(Storm {
        trigger,
        seed,
        offered_per_s,
        before_per_s,
        worst_per_s,
        recovered_s,
        even_s,
        at_once_percent: at_once_percent.collect(),
        within_s: RECOVERY_MAX.as_secs_f64(),
        each_s: seconds_from(0).map(|from| goodput(from) as u64).collect(),
        visitors: tally.sum(0..end),
        accepted: was_healthy && had_effect && recovered_s.is_some_and(|seconds| seconds <= RECOVERY_MAX.as_secs_f64()),
    })
}
