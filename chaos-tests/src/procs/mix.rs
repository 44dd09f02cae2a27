//! The `mix` scenario: injects random faults for random durations, up to two at a time. A seed reproduces the choice of
//! faults, but not the timing of real processes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::BoxError;
use super::cluster::Plan;
use super::facility::{Facilities, Requirement};
use super::fault::{Kind, Mechanism};
use super::harness::{Harness, RunResult};
use super::nemesis::ActiveFault;
use super::scenario::Options;

const CONCURRENT_MAX: usize = 2;
/// In a smaller ring, every node would still reach every other.
const RING_NODES_MIN: usize = 4;
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(240);

/// Returns whether a fault must run alone, because it affects all nodes or needs all of them to be healthy.
fn is_exclusive(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::KillMajority
            | Kind::KillAll
            | Kind::PowerCutAll
            | Kind::PartitionHalves
            | Kind::PartitionRing
            | Kind::PartitionBridge
            | Kind::PacketLoss
            | Kind::RollingRestart
            | Kind::LeaderTransfer
            | Kind::TwoVersions
            | Kind::MemoryLimit
            | Kind::DiskFull
    )
}

fn can_overlap(a: Kind, b: Kind) -> bool {
    let any_exclusive = is_exclusive(a) || is_exclusive(b);
    // Healing either of two firewall faults would heal the other too.
    let both_filter = a.mechanism() == Mechanism::Filter && b.mechanism() == Mechanism::Filter;
    !any_exclusive && !both_filter
}

/// Returns the faults to choose from. Wrong clocks, membership changes and upgrades have their own scenarios.
fn kinds(facilities: &Facilities, nodes: usize) -> Vec<Kind> {
    let mut kinds = Kind::ALL.to_vec();
    kinds.retain(|kind| {
        facilities.unavailable_reason(kind.requirement()).is_none()
            && (*kind != Kind::PartitionRing || nodes >= RING_NODES_MIN)
            && kind.requirement() != Requirement::FakeTime
            && !matches!(kind, Kind::JoinDrain | Kind::LostDisk | Kind::Upgrade | Kind::Patching)
    });
    kinds
}

/// Shuffles the faults, so that each occurs once before any is repeated.
fn shuffled(kinds: &[Kind], rng: &mut StdRng) -> Vec<Kind> {
    let mut chosen = kinds.to_vec();
    chosen.shuffle(rng);
    chosen
}

pub fn run(plan: Plan, options: &Options, facilities: &Facilities) -> Result<RunResult, BoxError> {
    let kinds = kinds(facilities, plan.nodes);
    let mut rng = StdRng::seed_from_u64(options.seed);
    let mut queue = shuffled(&kinds, &mut rng);
    let limit = TIMEOUT + options.mix;
    let mut harness = Harness::start(plan, facilities, options.buyers, options.seed, limit)?;
    if let Err(error) = harness.run_current_version() {
        harness.abort(&error);
        return Ok(harness.finish(Vec::new()));
    }
    let (mut active, mut chosen) = (Vec::new(), BTreeSet::new());
    let deadline = Instant::now() + options.mix;
    while Instant::now() < deadline {
        if queue.is_empty() {
            queue = shuffled(&kinds, &mut rng);
        }
        if let Err(error) = step(&mut harness, &mut rng, &mut queue, &mut active, &mut chosen) {
            harness.abort(&error);
            break;
        }
    }
    let active = active.into_iter().map(|(fault, _)| fault).collect();
    let mut result = harness.finish(active);
    for kind in chosen {
        // A node may not notice a disk that was full only briefly.
        let is_excused = kind == Kind::DiskFull || result.was_aborted;
        if result.counts.get(&kind).copied().unwrap_or(0) == 0 && !is_excused {
            let text = format!("{} was drawn and never happened", kind.name());
            result.violations.push(text);
        }
    }
    Ok(result)
}

/// Heals the faults that have expired, injects the next one if possible, and waits for a random time.
fn step(
    harness: &mut Harness,
    rng: &mut StdRng,
    queue: &mut Vec<Kind>,
    active: &mut Vec<(ActiveFault, Duration)>,
    chosen: &mut BTreeSet<Kind>,
) -> Result<(), BoxError> {
    let is_over = |(fault, duration): &(ActiveFault, Duration)| fault.started.elapsed() >= *duration;
    while let Some(index) = active.iter().position(is_over) {
        let (fault, _) = active.swap_remove(index);
        harness.end_fault(fault)?;
    }
    let fits = |next: Kind| active.iter().all(|(fault, _)| can_overlap(fault.kind, next));
    if active.len() < CONCURRENT_MAX
        && let Some(kind) = queue.pop_if(|next| fits(*next))
    {
        chosen.insert(kind);
        let duration = Duration::from_millis(rng.random_range(200..3_000));
        match harness.begin_fault(kind)? {
            Some(fault) => {
                println!("      {} for {} ms", kind.name(), duration.as_millis());
                active.push((fault, duration));
            }
            // No suitable node is available, so try this fault again later.
            None => queue.insert(0, kind),
        }
    }
    harness.run_for(POLL_INTERVAL * rng.random_range(1..20))
}
