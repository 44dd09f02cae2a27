//! Runs fault scenarios against real node processes. `procs --list` prints their names. A scenario that this machine
//! cannot run is reported as SKIPPED, with the reason.

use std::fs::File;
use std::io::BufWriter;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use onsale_chaos_tests::history::record;
use onsale_chaos_tests::procs::cluster::{self, Bootstrap, Plan};
use onsale_chaos_tests::procs::facility::{Facilities, Requirement};
use onsale_chaos_tests::procs::scenario::{self, Options, Scenario};
use onsale_chaos_tests::procs::summary::{Outcome, Summary};
use onsale_chaos_tests::procs::{BoxError, error_chain, leftovers, released};

/// Inject faults into real nodes while buyers use the public API.
#[derive(Parser)]
#[command(after_help = "`procs serve --config FILE` runs a node, like `onsale serve`. Without --binary, \
                        that node is tested unless this tool's directory has an `onsale` that is at least as new.")]
struct Args {
    /// Scenarios to run, separated by commas, or `all`.
    #[arg(long, value_delimiter = ',', default_value = "all")]
    scenario: Vec<String>,
    /// List the scenarios and exit.
    #[arg(long)]
    list: bool,
    /// Remove the processes, mounts and other resources that killed runs left behind, and exit.
    #[arg(long)]
    cleanup: bool,
    /// Seed for random choices. It does not reproduce timing.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of nodes, from 3 to 5. Defaults to the scenario's own number.
    #[arg(long, value_parser = clap::value_parser!(u8).range(3..=5))]
    nodes: Option<u8>,
    /// Number of leader failures in each failover scenario.
    #[arg(long, default_value_t = 20)]
    kills: u32,
    /// Number of times to inject each scenario's faults.
    #[arg(long, default_value_t = 1)]
    rounds: u32,
    /// Duration of the `mix` scenario, in seconds.
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Number of concurrent buyers.
    #[arg(long, default_value_t = 8)]
    buyers: u32,
    /// Timeout profile of the nodes.
    #[arg(long, default_value = "fast", value_parser = ["fast", "default"])]
    profile: String,
    /// Program under test.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Older program for `two_versions`, `upgrade` and `mix`. Defaults to the latest release.
    #[arg(long, value_name = "FILE")]
    second_binary: Option<PathBuf>,
    /// Keep the nodes' disks in this directory instead of in memory. A busy disk adds faults of its own.
    #[arg(long, value_name = "DIR")]
    work: Option<PathBuf>,
    /// Write the report to this file as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write each scenario's history to this directory, in the format that `judge` reads.
    #[arg(long, value_name = "DIR")]
    histories: Option<PathBuf>,
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("serve") {
        return onsale::Cli::run(std::env::args_os());
    }
    match run(&Args::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("procs: {}", error_chain(&error));
            ExitCode::FAILURE
        }
    }
}

/// Returns whether the run passed.
fn run(args: &Args) -> Result<bool, BoxError> {
    if args.list {
        for scenario in scenario::ALL {
            println!("{:22} {}", scenario.name, scenario.about);
        }
        return Ok(true);
    }
    for line in leftovers::sweep()? {
        println!("procs: a run was killed before: {line}");
    }
    if args.cleanup {
        return Ok(true);
    }
    let scenarios = choose(&args.scenario)?;
    let options = options(args)?;
    println!("procs: the node is {}", options.plan.binary.display());
    let facilities = Facilities::probe(&options.plan.work_dir, options.plan.second_binary.is_some())?;
    if let Some(reason) = facilities.unavailable_reason(Requirement::Namespaces) {
        println!("procs: {reason}: nodes stand on loopback, buyers come through a proxy");
    }
    let mut summary = Summary::default();
    for scenario in scenarios {
        let mut report = scenario.run(&options, &facilities);
        println!("{report}");
        if let Some(dir) = &args.histories
            && !matches!(report.outcome, Outcome::Skipped(_))
        {
            std::fs::create_dir_all(dir)?;
            let file = File::create(dir.join(format!("{}.jsonl", report.name)))?;
            record::write(&report.records, BufWriter::new(file))?;
        }
        report.records = Vec::new();
        summary.reports.push(report);
        if let Some(file) = &args.json {
            std::fs::write(file, summary.json())?;
        }
    }
    println!("{summary}");
    Ok(summary.is_success())
}

fn choose(names: &[String]) -> Result<Vec<&'static Scenario>, BoxError> {
    let mut scenarios = Vec::new();
    for name in names {
        match name.as_str() {
            "all" => scenarios.extend(scenario::ALL),
            name => scenarios.push(
                scenario::by_name(name)
                    .ok_or_else(|| format!("there is no scenario {name}; `procs --list` names them"))?,
            ),
        }
    }
    Ok(scenarios)
}

fn options(args: &Args) -> Result<Options, BoxError> {
    let plan = Plan {
        nodes: 3,
        binary: match &args.binary {
            Some(file) => file.canonicalize()?,
            None => default_binary()?,
        },
        second_binary: old_binary(args)?,
        work_dir: args.work.clone().unwrap_or_else(cluster::default_work_dir),
        disk_mib: 192,
        fake_clocks: false,
        fast: args.profile == "fast",
        sale_groups: 2,
        bootstrap: Bootstrap::Together,
    };
    Ok(Options {
        plan,
        seed: args.seed,
        buyers: args.buyers,
        rounds: args.rounds.max(1),
        kills: args.kills,
        mix: Duration::from_secs(args.seconds),
        nodes: args.nodes.map(usize::from),
    })
}

fn needs_old_binary(name: &str) -> bool {
    let scenario = scenario::by_name(name);
    let mut faults = scenario.iter().flat_map(|scenario| scenario.faults);
    faults.any(|(kind, _)| kind.requirement() == Requirement::SecondBinary)
}

/// Returns the older binary. Building it takes minutes, so it is built only if an explicitly named scenario needs it.
fn old_binary(args: &Args) -> Result<Option<PathBuf>, BoxError> {
    Ok(match &args.second_binary {
        Some(file) => Some(file.canonicalize()?),
        None if args.scenario.iter().any(|name| needs_old_binary(name)) => released::build(),
        None => released::find(),
    })
}

/// Returns the `onsale` in this program's directory. If that is missing or older, returns this program, which can also
/// run as a node.
fn default_binary() -> Result<PathBuf, BoxError> {
    let this = std::env::current_exe()?;
    let other = this.with_file_name("onsale");
    let modified = |file: &PathBuf| std::fs::metadata(file).and_then(|data| data.modified());
    Ok(match (modified(&other), modified(&this)) {
        (Ok(other_time), Ok(this_time)) if other_time >= this_time => other,
        _ => this,
    })
}
