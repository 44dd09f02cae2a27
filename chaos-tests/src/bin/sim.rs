//! `sim`: whole clusters by seed. Prints what each seed does before it runs, and for a failure one
//! command that repeats it and the end of its trace.

use std::io::Read;
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use chaos_tests::sim::fault::Kind;
use chaos_tests::sim::plan::Plan;
use chaos_tests::sim::run::{Outcome, run};
use chaos_tests::sim::sum::Sum;
use clap::Parser;

/// Simulate whole clusters deterministically, with network, disk, process and clock faults.
#[derive(Parser)]
struct Args {
    /// Run only this seed.
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// Run the seeds in the range A..B, which excludes B.
    #[arg(long, value_parser = range, default_value = "0..20")]
    seeds: Range<u64>,
    /// Write the report to this file as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the full trace of --seed to this file.
    #[arg(long, value_name = "FILE", requires = "seed")]
    trace: Option<PathBuf>,
    /// Inject these faults, separated by commas, instead of random ones.
    #[arg(long, value_parser = kind, value_delimiter = ',')]
    faults: Option<Vec<Kind>>,
    /// Cut the power of all nodes at once during slow syncs, instead of using a random plan.
    #[arg(long)]
    power_cuts: bool,
    /// Start every run with one node, and grow the cluster.
    #[arg(long, conflicts_with = "power_cuts")]
    grown: bool,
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
    /// Move sales between groups repeatedly during the other faults.
    #[arg(long)]
    moves: bool,
    /// Add a sale of festival passes, trips and time slots.
    #[arg(long)]
    inventory: bool,
    /// Add takeovers by a standby site: planned in even seeds, forced in odd ones.
    #[arg(long, conflicts_with_all = ["grown", "large", "rush", "repairs"])]
    takeovers: bool,
    /// Do not add --inventory or --takeovers at random. Every option that changes the plan implies this.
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

/// One seed may take so long; they take seconds.
const SEED_LIMIT: Duration = Duration::from_secs(900);
/// Between two looks whether one has ended.
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// Before the figures that a child tells.
const FIGURES: &str = "figures ";
/// Before the hash of its trace.
const TRACE: &str = "trace of all ";

fn range(text: &str) -> Result<Range<u64>, String> {
    let parts = text.split_once("..").ok_or("not A..B")?;
    let number = |text: &str| text.parse::<u64>().map_err(|error| error.to_string());
    Ok(number(parts.0)?..number(parts.1)?)
}

fn kind(name: &str) -> Result<Kind, String> {
    let known = || {
        let names: Vec<_> = Kind::ALL.iter().map(|kind| kind.name()).collect();
        format!("no such fault; there are {}", names.join(", "))
    };
    Kind::by_name(name).ok_or_else(known)
}

fn main() -> ExitCode {
    let args = Args::parse();
    match listen(&args).and_then(|()| simulate(&args)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("sim: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Somebody always listens, if only to say no: spans that nobody was ever asked about would be offered to
/// the `log` crate, one by one, a fourteenth of a run.
fn listen(args: &Args) -> std::io::Result<()> {
    let Some(filter) = &args.log else {
        let nobody = tracing::subscriber::NoSubscriber::new();
        return tracing::subscriber::set_global_default(nobody).map_err(std::io::Error::other);
    };
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .without_time()
        .init();
    Ok(())
}

fn simulate(args: &Args) -> std::io::Result<bool> {
    let sum = match args.seed {
        Some(seed) if args.twice => many(args, seed..seed + 1)?,
        Some(seed) => one(args, seed)?,
        None => many(args, args.seeds.clone())?,
    };
    if args.child {
        println!("{FIGURES}{}", sum.figures());
    } else {
        println!("{sum}");
    }
    if let Some(file) = &args.json {
        std::fs::write(file, sum.json())?;
    }
    Ok(sum.is_good())
}

fn one(args: &Args, seed: u64) -> std::io::Result<Sum> {
    let plan = plan(args, seed);
    let began = Instant::now();
    let outcome = run(plan.clone(), args.trace.as_deref())?;
    tell(args, &plan, &outcome, began.elapsed());
    if args.child {
        println!("{TRACE}{:016x} {}", outcome.hash, outcome.events);
    }
    let mut sum = Sum::default();
    sum.add(&plan, &outcome, began.elapsed());
    Ok(sum)
}

/// Each seed in a process of its own: libraries keep counters for the whole process, and a seed that
/// failed must fail again when it is run alone.
fn many(args: &Args, seeds: Range<u64>) -> std::io::Result<Sum> {
    let next = AtomicU64::new(seeds.start);
    let sum = Mutex::new(Sum::default());
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let jobs = args.jobs.unwrap_or(processors).max(1);
    let work = || -> std::io::Result<()> {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end {
                return Ok(());
            }
            let told = child(args, seed)?;
            print!("{}", told.text);
            let is_same = match args.twice {
                true => Some(is_told_again(args, seed, &told)?),
                false => None,
            };
            let mut sum = sum.lock().unwrap_or_else(PoisonError::into_inner);
            match told.sum {
                Some(told) => sum.merge(&told),
                None => sum.add_lost(seed),
            }
            if let Some(is_same) = is_same {
                sum.add_twin(seed, is_same);
            }
        }
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        let ended = workers.into_iter().map(|worker| worker.join());
        ended
            .map(|ended| ended.unwrap_or_else(|_| Err(std::io::Error::other("a worker panicked"))))
            .collect::<std::io::Result<Vec<()>>>()
    })?;
    Ok(sum.into_inner().unwrap_or_else(PoisonError::into_inner))
}

/// What a process told of its seed.
struct Child {
    text: String,
    /// Hash and length.
    trace: Option<String>,
    /// `None` of one that ended, or had to be ended, before it told what it came to.
    sum: Option<Sum>,
}

fn child(args: &Args, seed: u64) -> std::io::Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--child", "--seed", &seed.to_string()]);
    command.args(choices(args));
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let (said, complained) = (child.stdout.take(), child.stderr.take());
    let (said, complained) = (read_aside(said), read_aside(complained));
    let began = Instant::now();
    let status = loop {
        match child.try_wait()? {
            Some(status) => break status,
            None if began.elapsed() > SEED_LIMIT => child.kill()?,
            None => {}
        }
        std::thread::sleep(LOOK_EVERY);
    };
    let said = said.join().unwrap_or_default();
    let (said, figures) = said.rsplit_once(FIGURES).unwrap_or((&said, ""));
    let (text, trace) = match said.rsplit_once(TRACE) {
        Some((text, trace)) => (text, Some(trace.trim().to_owned())),
        None => (said, None),
    };
    let mut text = text.to_owned();
    let sum = Sum::read(figures);
    if sum.is_none() {
        let why = complained.join().unwrap_or_default();
        text.push_str(&format!(
            "--- seed {seed} FAILED: {status}, it told no figures: {why}\n"
        ));
    }
    Ok(Child { text, trace, sum })
}

/// Whether another process leaves the same trace of this seed.
fn is_told_again(args: &Args, seed: u64, first: &Child) -> std::io::Result<bool> {
    let second = child(args, seed)?;
    let is_same = first.trace.is_some() && first.trace == second.trace;
    if !is_same {
        let (one, other) = (&first.trace, &second.trace);
        let choices = choices(args).join(" ");
        println!(
            "--- seed {seed} FAILED: two processes leave two traces, {one:?} and {other:?}\n    \
             again, each to a file: sim --seed {seed} {choices} --trace FILE"
        );
    }
    Ok(is_same)
}

/// All that comes through a pipe, read beside whatever else goes on.
fn read_aside(pipe: Option<impl Read + Send + 'static>) -> JoinHandle<String> {
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut pipe) = pipe {
            // What came until then is told.
            let _ = pipe.read_to_end(&mut bytes);
        }
        String::from_utf8_lossy(&bytes).into_owned()
    })
}

/// What changes the plan, as arguments.
fn choices(args: &Args) -> Vec<String> {
    let flags = [
        (args.power_cuts, "--power-cuts"),
        (args.grown, "--grown"),
        (args.rooms, "--rooms"),
        (args.prices, "--prices"),
        (args.rush, "--rush"),
        (args.repairs, "--repairs"),
        (args.moves, "--moves"),
        (args.inventory, "--inventory"),
        (args.takeovers, "--takeovers"),
        (args.plain, "--plain"),
        (args.large, "--large"),
        (args.no_operators, "--no-operators"),
    ];
    let set = flags.into_iter().filter(|(is_set, _)| *is_set);
    let mut choices: Vec<String> = set.map(|(_, flag)| flag.to_owned()).collect();
    if let Some(faults) = &args.faults {
        let names: Vec<_> = faults.iter().map(|kind| kind.name()).collect();
        choices.extend(["--faults".to_owned(), names.join(",")]);
    }
    choices
}

fn plan(args: &Args, seed: u64) -> Plan {
    let mut plan = if args.power_cuts {
        Plan::power_cuts(seed)
    } else if args.rush {
        Plan::rush(seed)
    } else if args.repairs {
        Plan::repairs(seed)
    } else if choices(args).is_empty() {
        Plan::draw(seed).with_drawn_extras()
    } else {
        Plan::draw(seed)
    };
    if args.grown {
        plan = plan.grown();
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
        plan.sale_groups = plan.sale_groups.max(2);
    }
    if args.takeovers {
        let kinds = [Kind::PlannedTakeover, Kind::ForcedTakeover];
        plan.faults.push(kinds[seed as usize % 2]);
    }
    plan.has_inventory |= args.inventory;
    plan.fitted_to_takeovers()
}

/// One piece, so that seeds that run at once do not mix.
fn tell(args: &Args, plan: &Plan, outcome: &Outcome, took: Duration) {
    let Outcome {
        seed,
        violations,
        simulated,
        commands,
        hash,
        last,
        ..
    } = outcome;
    let mut text = format!(
        "{plan}\n    {:.1} s simulated in {:.1} s, {commands} calls, trace {hash:016x}",
        simulated.as_secs_f64(),
        took.as_secs_f64()
    );
    if !violations.is_empty() {
        text.push_str("\n--- seed ");
        text.push_str(&seed.to_string());
        text.push_str(" FAILED:");
        for violation in violations {
            text.push_str("\n    ");
            text.push_str(violation);
        }
        let mut again =
            format!("cargo run -p chaos-tests --release --bin sim -- --seed {seed} --trace t.txt");
        for choice in choices(args) {
            again.push(' ');
            again.push_str(&choice);
        }
        text.push_str(&format!("\n    again: {again}"));
        // The trace comes last, because CI systems cut long output.
        text.push_str("\n--- the end of its trace:\n");
        text.push_str(&last.join("\n"));
    }
    println!("{text}");
}
