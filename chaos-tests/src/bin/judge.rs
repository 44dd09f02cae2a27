//! Checks a history file for linearizability, or writes a legal history with `--generate`.

use std::fs::File;
use std::io::{BufReader, BufWriter};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use onsale_chaos_tests::history::check::{Verdict, check};
use onsale_chaos_tests::history::generate::{Options, generate};
use onsale_chaos_tests::history::record::{read, write};
use serde_json::json;

/// Check that a history of client calls is linearizable.
#[derive(Parser)]
struct Args {
    /// History file, with one JSON record per line.
    history: PathBuf,
    /// Overwrite the file with a legal history of about this many operations, instead of checking it.
    #[arg(long)]
    generate: Option<usize>,
    /// Seed for --generate.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Write the report to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let result = match args.generate {
        Some(ops) => write_history(&args.history, ops, args.seed),
        None => check_file(&args),
    };
    result.unwrap_or_else(|error| {
        eprintln!("{}: {error}", args.history.display());
        ExitCode::FAILURE
    })
}

fn write_history(path: &Path, ops: usize, seed: u64) -> std::io::Result<ExitCode> {
    let records = generate(&Options {
        seed,
        ops,
        clients: 64,
        rows: 100,
        seats_in_row: 50,
        hold_ttl_ms: 60_000,
        lost: 20,     // Per 1,000 calls.
        retried: 100, // Percent of the lost calls.
        reads: 5,     // Per 1,000 calls.
        finals: 3,    // Final replica states.
    });
    write(&records, BufWriter::new(File::create(path)?))?;
    Ok(ExitCode::SUCCESS)
}

fn check_file(args: &Args) -> std::io::Result<ExitCode> {
    let started = Instant::now();
    let records = read(BufReader::new(File::open(&args.history)?))?;
    let read_s = started.elapsed().as_secs_f64();
    let (verdict, tally) = check(&records);
    if tally.ops == 0 {
        return Err(std::io::Error::other("there is no call to judge"));
    }
    let (name, reason) = match &verdict {
        Verdict::Legal => ("legal", None),
        Verdict::Illegal(reason) => ("illegal", Some(reason)),
        Verdict::Undecided(reason) => ("undecided", Some(reason)),
    };
    let report = json!({
        "verdict": name,
        "why": reason,
        "sales": tally.sales,
        "operations": tally.ops,
        "unanswered": tally.unknown,
        "finals": tally.finals,
        "read_s": read_s,
        "seconds": started.elapsed().as_secs_f64(),
    });
    println!("{report:#}");
    if let Some(path) = &args.json {
        std::fs::write(path, format!("{report:#}\n"))?;
    }
    Ok(match verdict {
        Verdict::Legal => ExitCode::SUCCESS,
        _ => ExitCode::FAILURE,
    })
}
