//! Mutation testing: enables each deliberate bug in turn, and prints how many seeds a simulation needs to detect it.
//!
//! The bugs are compiled only with the `bugs` feature. Without it, this program runs itself again through Cargo, with
//! the feature enabled.

use std::process::ExitCode;

#[cfg(not(feature = "bugs"))]
fn main() -> ExitCode {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let status = std::process::Command::new(cargo)
        .args(["run", "--quiet", "--release", "--manifest-path"])
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml"))
        .args(["--features", "bugs", "--bin", "bugs", "--"])
        .args(std::env::args_os().skip(1))
        .status();
    match status {
        Ok(status) if status.success() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("the bugs are behind a feature, and cargo does not start: {error}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(feature = "bugs")]
fn main() -> ExitCode {
    search::main()
}

#[cfg(feature = "bugs")]
mod search {
    use std::ops::Range;
    use std::path::PathBuf;
    use std::process::ExitCode;
    use std::sync::Mutex;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use clap::Parser;
    use onsale_chaos_tests::bugs::{Case, Detection, layer1_cases, layer2_cases, median, protocol_cases, simulate_bug};
    use serde_json::json;

    /// Enable each deliberate bug in turn, and count the seeds needed to detect it.
    #[derive(Parser)]
    struct Args {
        /// Number of searches for each domain bug, each with different seeds.
        #[arg(long, default_value_t = 9)]
        rounds: u64,
        /// Number of searches for each bug that needs a simulated cluster.
        #[arg(long, default_value_t = 3)]
        cluster_rounds: u64,
        /// Maximum number of seeds in one search.
        #[arg(long, default_value_t = 200)]
        seeds_max: u64,
        /// Search only for bugs whose name contains this text.
        #[arg(long)]
        only: Option<String>,
        /// Number of parallel searches. Defaults to the number of CPUs.
        #[arg(long)]
        jobs: Option<usize>,
        /// Write the report to this file as JSON.
        #[arg(long)]
        json: Option<PathBuf>,
        /// Simulate one cluster with this bug enabled, and print any violation.
        #[arg(long, requires = "seed", value_name = "NAME")]
        hunt: Option<String>,
        /// Seed for --hunt.
        #[arg(long)]
        seed: Option<u64>,
        /// Write the trace of --hunt to this file.
        #[arg(long, requires = "hunt")]
        trace: Option<PathBuf>,
    }

    pub fn main() -> ExitCode {
        let args = Args::parse();
        if let (Some(name), Some(seed)) = (&args.hunt, args.seed) {
            return run_one(&args, name, seed);
        }
        // A bug may make the domain panic. That is reported as a detection, so the panic need not be printed.
        std::panic::set_hook(Box::new(|_| {}));
        let executable = match std::env::current_exe() {
            Ok(executable) => executable,
            Err(error) => {
                eprintln!("this program does not know where it is: {error}");
                return ExitCode::FAILURE;
            }
        };
        let domain = layer1_cases().into_iter().chain(protocol_cases()).map(|case| (case, args.rounds));
        let cluster = layer2_cases(&executable).into_iter();
        let cluster = cluster.map(|case| (case, args.cluster_rounds));
        let is_selected = |case: &Case| args.only.as_ref().is_none_or(|only| case.name.contains(only));
        let cases: Vec<_> = domain.chain(cluster).filter(|(case, _)| is_selected(case)).collect();
        let results = search_all(&args, &cases);
        if report(&args, &cases, &results) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }

    fn run_one(args: &Args, name: &str, seed: u64) -> ExitCode {
        match simulate_bug(name, seed, args.trace.as_deref()) {
            Ok(violation) => {
                println!("{}", violation.unwrap_or_default());
                ExitCode::SUCCESS
            }
            Err(error) => {
                eprintln!("{name}: {error}");
                ExitCode::FAILURE
            }
        }
    }

    fn search_all(args: &Args, cases: &[(Case, u64)]) -> Vec<Option<Detection>> {
        let next = AtomicUsize::new(0);
        let results = Mutex::new((0..cases.len()).map(|_| None).collect::<Vec<_>>());
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let work = || {
            while let Some((case, rounds)) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                let rounds: Vec<Range<u64>> =
                    (1..=*rounds).map(|round| round * 1_000_000..round * 1_000_000 + args.seeds_max).collect();
                let result = case.search(&rounds);
                eprintln!("{}: {:?}", case.name, result.seeds_needed);
                // Compare addresses, because two layers may have a case with the same name.
                let is_this = |(other, _): &(Case, u64)| std::ptr::eq(other, case);
                let at = cases.iter().position(is_this);
                if let (Some(at), Ok(mut results)) = (at, results.lock()) {
                    results[at] = Some(result);
                }
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..args.jobs.unwrap_or(processors).max(1) {
                scope.spawn(work);
            }
        });
        results.into_inner().unwrap_or_default()
    }

    /// Prints the results. Returns whether every bug was detected without a false positive.
    fn report(args: &Args, cases: &[(Case, u64)], results: &[Option<Detection>]) -> bool {
        let (mut rows, mut medians) = (Vec::new(), Vec::new());
        let mut false_positives = 0;
        println!("| bug | layer | seeds needed (median of rounds) |");
        println!("|---|---|---|");
        for ((case, rounds), result) in cases.iter().zip(results) {
            let median = result.as_ref().and_then(Detection::median);
            medians.extend(median);
            let needed = median.map_or("not found".to_owned(), |seeds| seeds.to_string());
            println!("| {} | {} | {needed} ({rounds} rounds) |", case.name, case.layer);
            let spurious = result.as_ref().map(|it| &it.false_positives);
            for (seed, violation) in spurious.into_iter().flatten() {
                false_positives += 1;
                eprintln!("seed {seed} without \"{}\": {violation}", case.name);
            }
            rows.push(json!({
                "bug": case.name,
                "layer": case.layer,
                "seeds_needed": result.as_ref().map(|it| &it.seeds_needed),
                "median_seeds": median,
                "wrong": result.as_ref().and_then(|it| it.violation.as_ref()),
                "false_alarms": spurious,
            }));
        }
        let (bugs, found) = (cases.len(), medians.len());
        let report = json!({
            "bugs": bugs,
            "found": found,
            "median_seeds": median(medians),
            "false_alarms": false_positives,
            "table": rows,
        });
        println!("{found} of {bugs} found, median {} seeds, {false_positives} false positives", report["median_seeds"]);
        if let Some(path) = &args.json
            && let Err(error) = std::fs::write(path, format!("{report:#}\n"))
        {
            eprintln!("{}: {error}", path.display());
            return false;
        }
        found == bugs && false_positives == 0
    }
}
