//! Runs the domain simulation (`layer1`) over a range of seeds, and prints a JSON report.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use onsale_chaos_tests::layer1::faults::Counts;
use onsale_chaos_tests::layer1::run::{Failure, Successes, run};
use onsale_chaos_tests::layer1::shrink::{describe, shrink};
use serde_json::json;

/// Simulate replicas of one sale under faults, and compare them with a reference model.
#[derive(Parser)]
struct Args {
    /// Run only this seed.
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// Run the seeds in the range A..B, which excludes B.
    #[arg(long, value_parser = parse_range, default_value = "0..1000")]
    seeds: Range<u64>,
    /// Number of commands per seed.
    #[arg(long, default_value_t = 2_000)]
    commands: usize,
    /// Write the report to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
}

fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let parsed = text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    parsed.filter(|seeds: &Range<u64>| !seeds.is_empty()).ok_or_else(|| format!("{text} is not a range like 0..1000"))
}

/// The number of final events that are printed for a failure.
const TAIL: usize = 40;

/// A run with at least this many commands fails if a kind of fault never occurred or a kind of command never succeeded,
/// because it proves nothing about that kind.
const COVERAGE_THRESHOLD: u64 = 200_000;

fn main() -> ExitCode {
    let args = Args::parse();
    let seeds = match args.seed {
        Some(seed) => seed..seed + 1,
        None => args.seeds.clone(),
    };
    // Panics are caught and reported with their seed.
    std::panic::set_hook(Box::new(|_| {}));
    let started = Instant::now();
    let (mut commands, mut applied, mut done) = (0, 0, 0);
    let mut faults = Counts::default();
    let mut successes = Successes::default();
    let mut failures = Vec::new();
    for seed in seeds.clone() {
        match run(seed, args.commands) {
            Ok(report) => {
                commands += report.commands;
                applied += report.applied;
                done += report.done;
                faults.add(&report.faults);
                successes.add(&report.successes);
            }
            Err(failure) => {
                print_failure(&failure);
                failures.push(seed);
            }
        }
    }
    let seconds = started.elapsed().as_secs_f64();
    let cpu_seconds = cpu_seconds();
    let commands_per_s = (commands as f64 / cpu_seconds) as u64;
    let (missing_faults, missing_commands) =
        if commands >= COVERAGE_THRESHOLD { (faults.missing(), successes.missing()) } else { (Vec::new(), Vec::new()) };
    let by_kind = successes.iter().collect::<BTreeMap<_, _>>();
    let report = json!({
        "seeds": seeds.end - seeds.start,
        "violations": failures.len(),
        "failed_seeds": failures,
        "commands": commands,
        "done": done,
        "applied": applied,
        "seconds": seconds,
        "cpu_seconds": cpu_seconds,
        "commands_per_s": commands_per_s,
        "faults": faults.to_json(),
        "faults_that_never_happened": missing_faults,
        "carried_out": by_kind,
        "commands_never_carried_out": missing_commands,
    });
    println!("{report:#}");
    if let Some(path) = &args.json
        && let Err(error) = std::fs::write(path, format!("{report:#}\n"))
    {
        eprintln!("{}: {error}", path.display());
        return ExitCode::FAILURE;
    }
    if failures.is_empty() && missing_faults.is_empty() && missing_commands.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

/// Returns this process's CPU time, which unlike wall time does not depend on other load.
fn cpu_seconds() -> f64 {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    used.tv_sec as f64 + used.tv_nsec as f64 / 1e9
}

fn print_failure(failure: &Failure) {
    let (seed, commands) = (failure.plan.seed, failure.plan.commands);
    let command = format!("cargo run -p onsale-chaos-tests --release --bin domain -- --seed {seed}");
    eprintln!("seed {seed}: {}", failure.violation);
    eprintln!("repeat it: {command} --commands {commands}");
    let (events, violation) = shrink(failure, Duration::from_secs(5));
    eprintln!("{} events, shrunk to {}, after which: {violation}", failure.events.len(), events.len());
    eprintln!("{:?}", failure.plan.rules);
    let lines = describe(&events);
    for line in &lines[lines.len().saturating_sub(TAIL)..] {
        eprintln!("  {line}");
    }
}
