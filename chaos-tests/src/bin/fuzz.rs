//! Runs the fuzz targets on stable Rust. `cargo fuzz` (see `chaos-tests/fuzz/`) runs the same functions with coverage
//! guidance.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use onsale_chaos_tests::fuzz::drive::{Until, catch_panic, drive, from_hex, regressions, to_hex};
use onsale_chaos_tests::fuzz::{TARGETS, Target, target};
use serde_json::json;

/// Fuzz the parsers of requests, files and stored data, without coverage guidance.
#[derive(Parser)]
struct Args {
    /// Run only this target. Defaults to all targets.
    #[arg(long, value_parser = parse_target)]
    target: Option<&'static str>,
    /// List the targets and exit.
    #[arg(long)]
    list: bool,
    /// Time to spend on each target, in seconds.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
    /// Seed for the input mutations.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Run only this input, given in hexadecimal.
    #[arg(long, requires = "target")]
    hex: Option<String>,
    /// Write a starting corpus for `cargo fuzz` to this directory and exit.
    #[arg(long, value_name = "DIR")]
    corpus: Option<PathBuf>,
    /// Write the report to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
}

fn parse_target(name: &str) -> Result<&'static str, String> {
    match target(name) {
        Some(target) => Ok(target.name),
        None => {
            let names: Vec<&str> = TARGETS.iter().map(|target| target.name).collect();
            Err(format!("the targets are {}", names.join(", ")))
        }
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    let targets: Vec<&Target> =
        TARGETS.iter().filter(|target| args.target.is_none_or(|name| name == target.name)).collect();
    if args.list {
        targets.iter().for_each(|target| println!("{}", target.name));
        return ExitCode::SUCCESS;
    }
    if let Some(dir) = &args.corpus {
        return match write_corpus(&targets, dir) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => fail(&format!("{}: {error}", dir.display())),
        };
    }
    if let Some(hex) = &args.hex {
        let Some(input) = from_hex(hex) else {
            return fail("--hex: pairs of hexadecimal digits");
        };
        return match catch_panic(targets[0], &input) {
            None => ExitCode::SUCCESS,
            Some(message) => fail(&message),
        };
    }
    // Panics are caught and reported with the input that caused them.
    std::panic::set_hook(Box::new(|_| {}));
    let mut reports = Vec::new();
    let (mut executions, mut crashes) = (0, 0);
    for target in targets {
        let started = Instant::now();
        let until = Until::Time(started + Duration::from_secs(args.seconds));
        let saved = match regressions(target.name) {
            Ok(saved) => saved,
            Err(error) => return fail(&error.to_string()),
        };
        let result = drive(target, &saved, args.seed, until);
        let count = result.as_ref().copied().unwrap_or(0);
        let crash = result.err().map(|crash| {
            eprintln!("{}: {}", target.name, crash.message);
            let hex = to_hex(&crash.input);
            eprintln!("repeat it: --target {} --hex {hex}", target.name);
            json!({ "why": crash.message, "hex": hex })
        });
        executions += count;
        crashes += u32::from(crash.is_some());
        eprintln!("{}: {count} inputs of {}", target.name, target.description);
        reports.push(json!({
            "target": target.name,
            "executions": count,
            "seconds": started.elapsed().as_secs_f64(),
            "crash": crash,
        }));
    }
    let report = json!({
        "targets": reports.len(),
        "executions": executions,
        "crashes": crashes,
        "each": reports,
    });
    println!("{report:#}");
    if let Some(path) = &args.json
        && let Err(error) = std::fs::write(path, format!("{report:#}\n"))
    {
        return fail(&format!("{}: {error}", path.display()));
    }
    match crashes {
        0 => ExitCode::SUCCESS,
        _ => ExitCode::FAILURE,
    }
}

fn fail(message: &str) -> ExitCode {
    eprintln!("{message}");
    ExitCode::FAILURE
}

fn write_corpus(targets: &[&Target], dir: &std::path::Path) -> std::io::Result<()> {
    for target in targets {
        let dir = dir.join(target.name);
        std::fs::create_dir_all(&dir)?;
        let saved = regressions(target.name)?;
        for (number, input) in (target.corpus)().iter().chain(&saved).enumerate() {
            std::fs::write(dir.join(format!("sample-{number}")), input)?;
        }
    }
    Ok(())
}
