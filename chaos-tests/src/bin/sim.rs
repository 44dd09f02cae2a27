//! Runs the cluster simulation over a range of seeds. Prints each seed's plan and, for a failure, the command that
//! reproduces it and the end of its trace.

use std::io::Read;
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use clap::Parser;
use onsale_chaos_tests::product::memory;
use onsale_chaos_tests::sim::fault::Kind;
use onsale_chaos_tests::sim::plan::Plan;
use onsale_chaos_tests::sim::run::{RunResult, run};
use onsale_chaos_tests::sim::summary::Summary;
use onsale_chaos_tests::watchdog::{self, Ending};

/// Simulate whole clusters deterministically, with network, disk, process and clock faults.
#[derive(Parser)]
struct Args {
    /// Run only this seed.
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// Run the seeds in the range A..B, which excludes B.
    #[arg(long, value_parser = parse_range, default_value = "0..20")]
    seeds: Range<u64>,
    /// Write the report to this file as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the full trace of --seed to this file.
    #[arg(long, value_name = "FILE", requires = "seed")]
    trace: Option<PathBuf>,
    /// Inject these faults, separated by commas, instead of random ones.
    #[arg(long, value_parser = parse_fault, value_delimiter = ',')]
    faults: Option<Vec<Kind>>,
    /// Cut the power of all nodes at once during slow syncs, instead of using a random plan.
    #[arg(long)]
    power_cuts: bool,
    /// Start every run with one node, and grow the cluster.
    #[arg(long, conflicts_with = "power_cuts")]
    grown: bool,
    /// Grow every cluster from one node to five, and then raise the number of replicas from three to five.
    #[arg(long, conflicts_with_all = ["power_cuts", "rush", "repairs", "product", "loss", "large", "takeovers"])]
    raised_replicas: bool,
    /// Give every sale a waiting room.
    #[arg(long)]
    rooms: bool,
    /// Give every sale a price list, and have buyers pay through a provider.
    #[arg(long, conflicts_with = "rooms")]
    prices: bool,
    /// Have buyers on five nodes compete for one promo code's budget, without faults.
    #[arg(long, conflicts_with_all = ["rooms", "grown", "power_cuts"])]
    rush: bool,
    /// Run five nodes in three zones under kills and partitions, with automatic repair after one second.
    #[arg(long, conflicts_with_all = ["rush", "grown", "power_cuts"])]
    repairs: bool,
    /// Make every run a short one of the product workload: all commands, on a series and its organiser.
    #[arg(long, conflicts_with_all = ["power_cuts", "rush", "repairs"])]
    product: bool,
    /// Lose the end of the log in a forced takeover, while payments, refunds and disputes are in flight.
    #[arg(long, conflicts_with_all = ["power_cuts", "rush", "repairs", "product", "grown", "rooms", "takeovers", "faults"])]
    loss: bool,
    /// Run the product workload on actors in memory, without a cluster. Options that change the plan do not apply.
    #[arg(long, conflicts_with_all = ["json", "trace", "twice"])]
    in_memory: bool,
    /// Move sales between groups repeatedly during the other faults.
    #[arg(long)]
    moves: bool,
    /// Add a sale of festival passes, trips and time slots.
    #[arg(long)]
    inventory: bool,
    /// Add takeovers by a standby site: planned in even seeds, forced in odd ones.
    #[arg(long, conflicts_with_all = ["grown", "large", "rush", "repairs"])]
    takeovers: bool,
    /// Do not add workloads or takeovers at random. Every option that changes the plan implies this.
    #[arg(long)]
    plain: bool,
    /// Simulate twelve nodes, twelve sale groups and twelve sales.
    #[arg(long, conflicts_with_all = ["grown", "power_cuts", "rush"])]
    large: bool,
    /// Send no operator commands to waiting rooms during faults.
    #[arg(long)]
    no_operators: bool,
    /// Run each seed in two processes, and fail if their traces differ.
    #[arg(long, conflicts_with = "trace")]
    twice: bool,
    /// Number of seeds to run in parallel. Defaults to the number of CPUs.
    #[arg(long)]
    jobs: Option<usize>,
    /// Print the nodes' logs that match this filter, such as `info`. Use it with --seed.
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
    /// Report the statistics of one seed to the parent process.
    #[arg(long, hide = true, requires = "seed")]
    child: bool,
}

/// The CPU time after which a seed counts as an endless loop. A seed normally takes a few seconds.
const SEED_CPU_MAX: Duration = Duration::from_secs(900);
/// Precedes the statistics in a child's output.
const STATS_PREFIX: &str = "figures ";
/// Precedes the trace hash in a child's output.
const TRACE_PREFIX: &str = "trace of all ";

fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let parts = text.split_once("..").ok_or("not A..B")?;
    let number = |text: &str| text.parse::<u64>().map_err(|error| error.to_string());
    Ok(number(parts.0)?..number(parts.1)?)
}

fn parse_fault(name: &str) -> Result<Kind, String> {
    let unknown = || {
        let names: Vec<_> = Kind::ALL.iter().map(|kind| kind.name()).collect();
        format!("no such fault; there are {}", names.join(", "))
    };
    Kind::by_name(name).ok_or_else(unknown)
}

fn main() -> ExitCode {
    let args = Args::parse();
    match init_logging(&args).and_then(|()| simulate(&args)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("sim: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Always installs a subscriber, even if it discards everything. Without one, `tracing` offers every span to the `log`
/// crate, which takes about 7% of a run.
fn init_logging(args: &Args) -> std::io::Result<()> {
    let Some(filter) = &args.log else {
        let discard = tracing::subscriber::NoSubscriber::new();
        return tracing::subscriber::set_global_default(discard).map_err(std::io::Error::other);
    };
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).without_time().init();
    Ok(())
}

fn simulate(args: &Args) -> std::io::Result<bool> {
    if args.in_memory {
        return Ok(run_in_memory(args));
    }
    let summary = match args.seed {
        Some(seed) if args.twice => run_seeds(args, seed..seed + 1)?,
        Some(seed) => run_seed(args, seed)?,
        None => run_seeds(args, args.seeds.clone())?,
    };
    if args.child {
        println!("{STATS_PREFIX}{}", summary.encode());
    } else {
        println!("{summary}");
    }
    if let Some(file) = &args.json {
        std::fs::write(file, summary.json())?;
    }
    Ok(summary.is_success())
}

fn run_in_memory(args: &Args) -> bool {
    let seeds = args.seed.map_or(args.seeds.clone(), |seed| seed..seed + 1);
    let (mut total, mut failures) = (memory::Report::new(), 0);
    for seed in seeds.clone() {
        match memory::run(seed) {
            Ok(report) => {
                for (name, count) in report {
                    *total.entry(name).or_default() += count;
                }
            }
            Err(error) => {
                failures += 1;
                println!("--- seed {seed} FAILED: {error}");
            }
        }
    }
    println!("{total:?}\n{} seeds, {failures} violations", seeds.count());
    failures == 0
}

fn run_seed(args: &Args, seed: u64) -> std::io::Result<Summary> {
    let plan = build_plan(args, seed);
    let started = Instant::now();
    let outcome = run(plan.clone(), args.trace.as_deref())?;
    print_outcome(args, &plan, &outcome, started.elapsed());
    if args.child {
        println!("{TRACE_PREFIX}{:016x} {}", outcome.hash, outcome.events);
    }
    let mut summary = Summary::default();
    summary.add(&plan, &outcome, started.elapsed());
    Ok(summary)
}

/// Runs each seed in its own process. Some libraries keep process-wide counters, and a failing seed must fail again
/// when it runs alone.
fn run_seeds(args: &Args, seeds: Range<u64>) -> std::io::Result<Summary> {
    let next = AtomicU64::new(seeds.start);
    let summary = Mutex::new(Summary::default());
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let jobs = args.jobs.unwrap_or(processors).max(1);
    let work = || -> std::io::Result<()> {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end {
                return Ok(());
            }
            let output = run_child(args, seed)?;
            print!("{}", output.text);
            let is_same = if args.twice { Some(is_deterministic(args, seed, &output)?) } else { None };
            let mut summary = summary.lock().unwrap_or_else(PoisonError::into_inner);
            match output.summary {
                Some(part) => summary.merge(&part),
                None => summary.add_crashed(seed),
            }
            if let Some(is_same) = is_same {
                summary.add_rerun(seed, is_same);
            }
        }
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        let panicked = || Err(std::io::Error::other("a worker panicked"));
        let results = workers.into_iter().map(|it| it.join().unwrap_or_else(|_| panicked()));
        results.collect::<std::io::Result<Vec<()>>>()
    })?;
    Ok(summary.into_inner().unwrap_or_else(PoisonError::into_inner))
}

/// The output of the child process that ran one seed.
struct ChildOutput {
    text: String,
    /// The trace's hash and length.
    trace: Option<String>,
    /// `None` if the process exited or was killed before it printed its statistics.
    summary: Option<Summary>,
}

fn run_child(args: &Args, seed: u64) -> std::io::Result<ChildOutput> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--child", "--seed", &seed.to_string()]);
    command.args(plan_arguments(args));
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    // Drain both pipes while waiting, or the child would block once one is full.
    let stdout = spawn_reader(child.stdout.take());
    let stderr = spawn_reader(child.stderr.take());
    let outcome = match watchdog::wait(&mut child, SEED_CPU_MAX)? {
        Ending::Exited(status) => status.to_string(),
        Ending::Looped => "it used up its CPU time".to_owned(),
        Ending::Blocked => "its process is blocked".to_owned(),
    };
    let stdout = stdout.join().unwrap_or_default();
    // The child prints its report, its trace hash and its statistics in that order. Split them off from the end.
    let (stdout, stats) = stdout.rsplit_once(STATS_PREFIX).unwrap_or((&stdout, ""));
    let (text, trace) = match stdout.rsplit_once(TRACE_PREFIX) {
        Some((text, trace)) => (text, Some(trace.trim().to_owned())),
        None => (stdout, None),
    };
    let mut text = text.to_owned();
    let summary = Summary::decode(stats);
    if summary.is_none() {
        let reason = stderr.join().unwrap_or_default();
        text.push_str(&format!("--- seed {seed} FAILED: {outcome}, without statistics: {reason}\n"));
    }
    Ok(ChildOutput { text, trace, summary })
}

/// Runs the seed again in another process, and returns whether the traces match.
fn is_deterministic(args: &Args, seed: u64, first: &ChildOutput) -> std::io::Result<bool> {
    let second = run_child(args, seed)?;
    let is_same = first.trace.is_some() && first.trace == second.trace;
    if !is_same {
        let (one, other) = (&first.trace, &second.trace);
        let arguments = plan_arguments(args).join(" ");
        println!(
            "--- seed {seed} FAILED: two processes leave two traces, {one:?} and {other:?}\n    \
             again, each to a file: sim --seed {seed} {arguments} --trace FILE"
        );
    }
    Ok(is_same)
}

/// Reads a pipe to its end on a background thread.
fn spawn_reader(pipe: Option<impl Read + Send + 'static>) -> JoinHandle<String> {
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut pipe) = pipe {
            // On an error, return what has been read so far.
            let _ = pipe.read_to_end(&mut bytes);
        }
        String::from_utf8_lossy(&bytes).into_owned()
    })
}

/// Returns the command-line arguments that affect the plan.
fn plan_arguments(args: &Args) -> Vec<String> {
    let flags = [
        (args.power_cuts, "--power-cuts"),
        (args.grown, "--grown"),
        (args.raised_replicas, "--raised-replicas"),
        (args.rooms, "--rooms"),
        (args.prices, "--prices"),
        (args.rush, "--rush"),
        (args.repairs, "--repairs"),
        (args.product, "--product"),
        (args.loss, "--loss"),
        (args.moves, "--moves"),
        (args.inventory, "--inventory"),
        (args.takeovers, "--takeovers"),
        (args.plain, "--plain"),
        (args.large, "--large"),
        (args.no_operators, "--no-operators"),
    ];
    let set = flags.into_iter().filter(|(is_set, _)| *is_set);
    let mut arguments: Vec<String> = set.map(|(_, flag)| flag.to_owned()).collect();
    if let Some(faults) = &args.faults {
        let names: Vec<_> = faults.iter().map(|kind| kind.name()).collect();
        arguments.extend(["--faults".to_owned(), names.join(",")]);
    }
    arguments
}

fn build_plan(args: &Args, seed: u64) -> Plan {
    let mut plan = if args.power_cuts {
        Plan::power_cuts(seed)
    } else if args.rush {
        Plan::coupon_race(seed)
    } else if args.repairs {
        Plan::repairs(seed)
    } else if args.product {
        Plan::product(seed)
    } else if args.loss {
        Plan::loss(seed)
    } else if plan_arguments(args).is_empty() {
        Plan::from_seed(seed).with_drawn_extras()
    } else {
        Plan::from_seed(seed)
    };
    if args.grown {
        plan = plan.grown();
    }
    if args.raised_replicas {
        plan = plan.with_raised_replicas();
    }
    if args.large {
        plan = plan.large();
    }
    if args.rooms {
        plan = plan.with_rooms();
    }
    if args.prices {
        plan = plan.with_prices();
    }
    if args.no_operators {
        plan = plan.without_operators();
    }
    if let Some(faults) = &args.faults {
        plan.faults = faults.clone();
    }
    if args.moves {
        plan.faults.push(Kind::MoveSale);
    }
    if plan.faults.contains(&Kind::MoveSale) {
        // A move needs a second group as its target.
        plan.sale_groups = plan.sale_groups.max(2);
    }
    if args.takeovers {
        let kinds = [Kind::PlannedTakeover, Kind::ForcedTakeover];
        plan.faults.push(kinds[seed as usize % 2]);
    }
    plan.has_inventory |= args.inventory;
    plan.fitted_to_takeovers()
}

/// Prints everything in one call, so that the output of parallel seeds does not interleave.
fn print_outcome(args: &Args, plan: &Plan, outcome: &RunResult, elapsed: Duration) {
    let RunResult { seed, violations, simulated, commands, hash, trace_tail: last, .. } = outcome;
    let mut text = format!(
        "{plan}\n    {:.1} s simulated in {:.1} s, {commands} calls, trace {hash:016x}",
        simulated.as_secs_f64(),
        elapsed.as_secs_f64()
    );
    if !violations.is_empty() {
        text.push_str(&format!("\n--- seed {seed} FAILED:"));
        for violation in violations {
            text.push_str("\n    ");
            text.push_str(violation);
        }
        let mut command = format!("cargo run -p onsale-chaos-tests --release --bin sim -- --seed {seed} --trace t.txt");
        for argument in plan_arguments(args) {
            command.push(' ');
            command.push_str(&argument);
        }
        text.push_str(&format!("\n    again: {command}"));
        // The trace comes last, because CI systems cut long output.
        text.push_str("\n--- the end of its trace:\n");
        text.push_str(&last.join("\n"));
    }
    println!("{text}");
}
