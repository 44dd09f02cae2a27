//! Runs the load tests against real nodes, and prints a JSON report.
//!
//! The *curve* measures goodput and latency at multiples of the cluster's capacity. A *storm* checks that the cluster
//! recovers from retries after a trigger, such as a killed leader. The *soak* test runs a steady load for a long time.
//!
//! When its first argument is `serve`, this program runs as a node.

use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Parser, ValueEnum};
use onsale_chaos_tests::load::curve::{self, Curve, FACTORS};
use onsale_chaos_tests::load::fixture::{Cluster, Target};
use onsale_chaos_tests::load::run::capacity;
use onsale_chaos_tests::load::soak::{self, Soak};
use onsale_chaos_tests::load::storm::{self, Phases, Storm, Trigger};
use serde::Serialize;

/// Measure real nodes under overload, retry storms and sustained load.
#[derive(Parser)]
struct Args {
    /// Load test to run.
    #[arg(long, value_enum, default_value_t = Shape::All)]
    shape: Shape,
    /// Measured time of each point of the curve, in seconds. It also scales the phases of a storm.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Run only the storm with this trigger.
    #[arg(long, value_enum)]
    trigger: Option<Trigger>,
    /// Load before and after a storm, as a fraction of capacity.
    #[arg(long, default_value_t = storm::BASE_LOAD)]
    calm: f64,
    /// Duration of the soak test, in seconds.
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u64).range(2..=86_400))]
    soak_seconds: u64,
    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=7))]
    nodes: u64,
    /// Seed for the arrival times.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Program under test. Defaults to the node built into this tool.
    #[arg(long)]
    onsale: Option<PathBuf>,
    /// Write the report to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Shape {
    Curve,
    Storm,
    Soak,
    All,
}

#[derive(Default, Serialize)]
struct Report {
    cores: usize,
    curve: Option<Curve>,
    storms: Vec<Storm>,
    soak: Option<Soak>,
    accepted: bool,
}

fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|it| it == "serve") {
        return onsale::Cli::run(std::env::args_os());
    }
    let args = Args::parse();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result = runtime.context("cannot start a runtime").and_then(|runtime| runtime.block_on(measure(&args)));
    let report = match result {
        Ok(report) => report,
        Err(error) => {
            eprintln!("{error:#}");
            return ExitCode::FAILURE;
        }
    };
    let text = serde_json::to_string_pretty(&report).unwrap_or_default();
    println!("{text}");
    if let Some(file) = &args.json
        && let Err(error) = std::fs::write(file, text + "\n")
    {
        eprintln!("{}: {error}", file.display());
        return ExitCode::FAILURE;
    }
    if report.accepted { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

async fn measure(args: &Args) -> anyhow::Result<Report> {
    let seconds = Duration::from_secs(args.seconds);
    let mut report = Report { cores: std::thread::available_parallelism().map_or(0, usize::from), ..Report::default() };
    let is_selected = |shape| args.shape == shape || args.shape == Shape::All;
    if is_selected(Shape::Curve) {
        let (cluster, target) = start(args).await?;
        let mut print = |point: &curve::Point| {
            eprintln!(
                "{:>6} x: {:>9.0}/s offered, {:>9.0}/s sent, {:>8.0}/s served; p50 {:.1} ms, p99 {:.1} ms, \
                 p99.9 {:.1} ms; {} refused, {} not taken, {} late",
                point.times,
                point.offered_per_s,
                point.sent_per_s,
                point.goodput_per_s,
                point.p50_ms,
                point.p99_ms,
                point.p999_ms,
                point.visitors.refused,
                point.visitors.not_taken,
                point.visitors.late,
            );
            if let Some(shortfall) = &point.shortfall {
                eprintln!("          {shortfall}");
            }
        };
        report.curve = Some(curve::measure(&cluster, &target, args.seed, seconds, &FACTORS, &mut print).await?);
    }
    if is_selected(Shape::Storm) {
        let all = [Trigger::Nothing, Trigger::LeaderKilled, Trigger::Overload];
        let triggers = args.trigger.as_ref().map_or(&all[..], std::slice::from_ref);
        for &trigger in triggers {
            let (mut cluster, target) = start(args).await?;
            let per_s = capacity(&target, args.seed, seconds / 2).await?;
            let phases = Phases { base_load: args.calm, before: seconds, trigger: seconds / 2, after: 3 * seconds };
            let storm = storm::measure(&mut cluster, &target, args.seed, trigger, phases, per_s).await?;
            eprintln!("{storm:?}");
            report.storms.push(storm);
        }
    }
    if is_selected(Shape::Soak) {
        let (cluster, target) = start(args).await?;
        let per_s = capacity(&target, args.seed, seconds / 2).await?;
        let duration = Duration::from_secs(args.soak_seconds);
        let soak = soak::measure(&cluster, &target, args.seed, duration, per_s).await?;
        eprintln!("{soak:?}");
        report.soak = Some(soak);
    }
    report.accepted =
        report.curve.as_ref().is_none_or(|curve| curve.accepted) && report.storms.iter().all(|storm| storm.accepted);
    Ok(report)
}

async fn start(args: &Args) -> anyhow::Result<(Cluster, Rc<Target>)> {
    let this = std::env::current_exe().context("cannot tell where this program's file is")?;
    let executable = args.onsale.clone().unwrap_or(this);
    let (cluster, target) = Cluster::start(&executable, args.nodes as usize).await?;
    Ok((cluster, Rc::new(target)))
}
