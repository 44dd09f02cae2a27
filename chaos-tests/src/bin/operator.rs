//! Runs seeds of the operator test in parallel, and prints totals of their actions and checks.

use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use clap::{Parser, ValueEnum as _};
use onsale_chaos_tests::operator::{self, Features, Programs, Routine, Tally};

/// Run the manual's operating procedures in random order, on real nodes that sell and crash.
#[derive(Parser)]
struct Args {
    /// Run the seeds in the range A..B, which excludes B.
    #[arg(long, value_name = "A..B", value_parser = parse_range, default_value = "0..20")]
    seeds: Range<u64>,
    /// Number of seeds to run in parallel. They mostly wait, so this can exceed the number of CPUs.
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: u16,
    /// Program under test.
    #[arg(long, value_name = "BIN", default_value = "target/debug/onsale")]
    onsale: PathBuf,
    /// Released program to upgrade from. `chaos-tests/released` builds one and prints its path.
    #[arg(long, value_name = "BIN")]
    released: Option<PathBuf>,
    /// Choose only from these routines, separated by commas.
    #[arg(long, value_delimiter = ',')]
    routines: Vec<Routine>,
}

fn parse_range(text: &str) -> Result<Range<u64>> {
    let (first, end) = text.split_once("..").context("expected A..B")?;
    let seeds = first.parse::<u64>()?..end.parse()?;
    ensure!(!seeds.is_empty(), "B must be greater than A");
    Ok(seeds)
}

fn main() -> Result<ExitCode> {
    let args = Args::parse();
    let find = |path: &PathBuf| path.canonicalize().with_context(|| format!("cannot find {}", path.display()));
    let programs = Programs { current: find(&args.onsale)?, released: args.released.as_ref().map(find).transpose()? };
    let features = Arc::new(Features::load()?);
    let next = AtomicU64::new(args.seeds.start);
    let (sender, outcomes) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..args.jobs {
            scope.spawn(|| {
                let seeds = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
                let mut seeds = seeds.take_while(|seed| args.seeds.contains(seed));
                seeds.try_for_each(|seed| sender.send((seed, run(&args, &programs, &features, seed))))
            });
        }
    });
    let (mut sum, mut passed, mut failed) = (Tally::new(), 0, Vec::new());
    for (seed, outcome) in outcomes.try_iter() {
        let Some(tally) = outcome? else {
            failed.push(seed);
            continue;
        };
        passed += 1;
        for (label, count) in tally {
            *sum.entry(label).or_default() += count;
        }
    }
    for (label, count) in sum {
        println!("{count:>7} {label}");
    }
    println!("{passed} seeds clean, {} failed {failed:?}", failed.len());
    Ok(ExitCode::from(u8::from(!failed.is_empty())))
}

/// Runs one seed and prints its outcome. Returns `None` if it failed.
fn run(args: &Args, programs: &Programs, features: &Arc<Features>, seed: u64) -> Result<Option<Tally>> {
    let mut flags = format!("--onsale {}", programs.current.display());
    if let Some(released) = &programs.released {
        flags += &format!(" --released {}", released.display());
    }
    let routines = if args.routines.is_empty() {
        operator::pick_routines(seed, Routine::value_variants())
    } else {
        flags += &format!(" --routines {}", list(&args.routines));
        operator::pick_routines(seed, &args.routines)
    };
    let started = Instant::now();
    let directory = tempfile::TempDir::with_prefix(format!("operator-{seed}-"))?;
    let outcome = operator::run(seed, &routines, programs, features, directory.path());
    let seconds = started.elapsed().as_secs();
    let title = format!("seed {seed} ({}; {seconds} s)", list(&routines));
    match &outcome {
        Ok(_) => println!("{title} ok"),
        Err(error) => println!(
            "{title} FAILED in {error:#}\n  logs and data: {}\n  repeat: operator --seeds {seed}..{} {flags}",
            directory.keep().display(),
            seed + 1
        ),
    }
    Ok(outcome.ok())
}

fn list(routines: &[Routine]) -> String {
    let names: Vec<String> = routines.iter().map(Routine::to_string).collect();
    names.join(",")
}
