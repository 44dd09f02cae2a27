//! `onsale replay`: replays a finished on-sale from a backup, and simulates *scenarios* that show what other settings
//! would have changed.
//!
//! ```text
//! source ─ shadow_replica   reads the backup, and verifies the digests that the cluster recorded
//!   └► log ─► real ─► intentions ─► what_if   the real sale, the buyers' behaviour, and the scenarios
//!               └────────► tally ◄─────┘      measures the real sale and the scenarios alike
//!                            └► study ─► sentences, assumptions, table ─► text, page
//! ```
//!
//! It needs no node and writes nothing to the backup. `docs/operator/on-sale-day.md` is its manual.

mod assumptions;
mod formatting;
mod ids;
mod intentions;
mod log;
mod page;
mod real;
mod sentences;
mod settings;
mod shadow_replica;
mod source;
mod study;
mod table;
mod tally;
mod text;
mod what_if;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};

use self::settings::{SCENARIOS_MAX, ScenarioSpec};
use self::study::Study;
use crate::print;

#[derive(clap::Args, Debug)]
#[command(after_help = format!(
    "Each --set simulates one scenario. Use commas to combine settings in a scenario.\n\n{}",
    settings::help()
))]
pub struct Args {
    /// Backup location: a directory or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "BACKUP")]
    from: String,
    /// The master key file, if the backup is encrypted under that key.
    #[arg(long, value_name = "FILE", env = "ONSALE_MASTER_KEY_FILE")]
    master_key: Option<PathBuf>,
    /// Event ID. Optional if the backup contains only one event.
    #[arg(long, value_name = "ID")]
    event: Option<u64>,
    /// Also simulate the sale with these settings, such as `hold_ttl=600` or `pace=3000,prices=dearer.toml`.
    #[arg(long = "set", value_name = "KEY=VALUE", num_args = 1..)]
    scenarios: Vec<String>,
    /// Write the results to this file as JSON. Use `-` for standard output.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write a self-contained HTML report with charts to this file.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    ensure!(
        args.scenarios.len() <= SCENARIOS_MAX,
        "--set: at most {SCENARIOS_MAX} scenarios can be compared at a time"
    );
    let specs = args.scenarios.iter().map(|text| ScenarioSpec::parse(text));
    let specs = specs.collect::<anyhow::Result<Vec<_>>>()?;
    let source = source::read(&args.from, args.master_key.as_deref(), args.event)?;
    let study = Study::run(&source, &specs)?;
    let is_piped = |file: &Path| file.as_os_str() == "-";
    let files = [&args.json, &args.html];
    if files.into_iter().flatten().any(|file| is_piped(file)) {
        eprint!("{}", text::write(&study));
    } else {
        print(&text::write(&study))?;
    }
    let write = |file: &Path, content: String| {
        if is_piped(file) {
            return print(&content);
        }
        std::fs::write(file, content).with_context(|| format!("cannot write {}", file.display()))
    };
    if let Some(file) = &args.json {
        write(file, serde_json::to_string_pretty(&study)? + "\n")?;
    }
    if let Some(file) = &args.html {
        write(file, page::write(&study, &source.log.last_plan().venue))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
