//! `procs`: real nodes under real faults. `procs --list` names the scenarios; what this machine cannot
//! do is SKIPPED, with the reason.

use std::fs::File;
use std::io::BufWriter;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use chaos_tests::history::record;
use chaos_tests::procs::cluster::{self, Founded, Plan};
use chaos_tests::procs::facility::{Facilities, Need};
use chaos_tests::procs::scenario::{self, Scenario, Wishes};
use chaos_tests::procs::sum::{Outcome, Sum};
use chaos_tests::procs::{Trouble, leftovers, released, words};
use clap::Parser;

/// Inject faults into real nodes while buyers use the public API.
#[derive(Parser)]
#[command(
    after_help = "`procs serve --config FILE` runs a node, like `onsale serve`. Without --binary, \
                        that node is tested unless this tool's directory has an `onsale` that is at least as new."
)]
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
    /// Older program for `two_versions`, `upgrade` and `mix`. Defaults to the first release.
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
        return cli::Cli::run(std::env::args_os());
    }
    match act(&Args::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("procs: {}", words(&error));
            ExitCode::FAILURE
        }
    }
}

fn act(args: &Args) -> Result<bool, Trouble> {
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
    let chosen = choose(&args.scenario)?;
    let wishes = wishes(args)?;
    println!("procs: the node is {}", wishes.plan.binary.display());
    let facilities = Facilities::find(&wishes.plan.work, wishes.plan.second_binary.is_some())?;
    if let Some(lack) = facilities.lacks(Need::Namespaces) {
        println!("procs: {lack}: nodes stand on loopback, buyers come through a proxy");
    }
    let mut sum = Sum::default();
    for scenario in chosen {
        let mut report = scenario.run(&wishes, &facilities);
        println!("{report}");
        if let Some(folder) = &args.histories
            && !matches!(report.outcome, Outcome::Skipped(_))
        {
            std::fs::create_dir_all(folder)?;
            let file = File::create(folder.join(format!("{}.jsonl", report.name)))?;
            record::write(&report.records, BufWriter::new(file))?;
        }
        report.records = Vec::new();
        sum.reports.push(report);
        if let Some(file) = &args.json {
            std::fs::write(file, sum.json())?;
        }
    }
    println!("{sum}");
    Ok(sum.is_good())
}

fn choose(names: &[String]) -> Result<Vec<&'static Scenario>, Trouble> {
    let mut chosen = Vec::new();
    for name in names {
        match name.as_str() {
            "all" => chosen.extend(scenario::ALL),
            name => chosen.push(scenario::by_name(name).ok_or_else(|| {
                format!("there is no scenario {name}; `procs --list` names them")
            })?),
        }
    }
    Ok(chosen)
}

fn wishes(args: &Args) -> Result<Wishes, Trouble> {
    let plan = Plan {
        nodes: 3,
        binary: match &args.binary {
            Some(file) => file.canonicalize()?,
            None => beside()?,
        },
        second_binary: other_version(args)?,
        work: args.work.clone().unwrap_or_else(cluster::work),
        disk_mib: 192,
        wrong_clocks: false,
        fast: args.profile == "fast",
        sale_groups: 2,
        founded: Founded::Together,
    };
    Ok(Wishes {
        plan,
        seed: args.seed,
        buyers: args.buyers,
        rounds: args.rounds.max(1),
        kills: args.kills,
        mix: Duration::from_secs(args.seconds),
        nodes: args.nodes.map(usize::from),
    })
}

fn needs_other(name: &str) -> bool {
    let scenario = scenario::by_name(name);
    let mut strikes = scenario.iter().flat_map(|scenario| scenario.strikes);
    strikes.any(|(kind, _)| kind.need() == Need::SecondBinary)
}

/// Builds the released version only for a scenario that is asked for by its name: it takes some minutes.
fn other_version(args: &Args) -> Result<Option<PathBuf>, Trouble> {
    Ok(match &args.second_binary {
        Some(file) => Some(file.canonicalize()?),
        None if args.scenario.iter().any(|name| needs_other(name)) => released::build(),
        None => released::built(),
    })
}

/// `onsale` beside this program, or this program itself should it be newer: it is a node too.
fn beside() -> Result<PathBuf, Trouble> {
    let this = std::env::current_exe()?;
    let other = this.with_file_name("onsale");
    let made = |file: &PathBuf| std::fs::metadata(file).and_then(|data| data.modified());
    Ok(match (made(&other), made(&this)) {
        (Ok(theirs), Ok(ours)) if theirs >= ours => other,
        _ => this,
    })
}
