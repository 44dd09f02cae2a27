//! `onsale replay`: plays a finished on-sale again from a backup, and tells what other settings would have changed.
//!
//! ```text
//! source ─ witness   reads the backup; a replica compares the digests that the cluster recorded
//!   └► log ─► real ─► intentions ─► what_if   the real night, what people meant, and other nights
//!               └────────► tally ◄─────┘      one way to count all of them
//!                            └► study ─► sentences, assumptions, table ─► text, page
//! ```
//!
//! It needs no node and writes nothing to the backup. `docs/operator/replay.md` is its manual.

mod assumptions;
mod ids;
mod intentions;
mod log;
mod page;
mod real;
mod sentences;
mod settings;
mod source;
mod study;
mod table;
mod tally;
mod text;
mod what_if;
mod witness;
mod words;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};

use self::settings::{NIGHTS_MAX, Wish};
use self::study::Study;

#[derive(clap::Args, Debug)]
#[command(after_help = format!(
    "Each --set simulates one scenario. Use commas to combine settings in a scenario.\n\n{}",
    settings::help()
))]
pub struct Args {
    /// Backup location: a directory or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "BACKUP")]
    from: String,
    /// Event ID. Optional if the backup contains only one event.
    #[arg(long, value_name = "ID")]
    event: Option<u64>,
    /// Also simulate the sale with these settings, such as `hold_ttl=600` or `pace=3000,prices=dearer.toml`.
    #[arg(long = "set", value_name = "KEY=VALUE", num_args = 1..)]
    wishes: Vec<String>,
    /// Write the results to this file as JSON. Use `-` for standard output.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write a self-contained HTML report with charts to this file.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    ensure!(
        args.wishes.len() <= NIGHTS_MAX,
        "--set: at most {NIGHTS_MAX} scenarios can be compared at a time"
    );
    let wishes = args.wishes.iter().map(|typed| Wish::read(typed));
    let wishes = wishes.collect::<anyhow::Result<Vec<_>>>()?;
    let source = source::read(&args.from, args.event)?;
    let study = Study::of(&source, &wishes)?;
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
        write(file, page::write(&study, source.log.start.venue()))?;
    }
    Ok(())
}

fn print(text: &str) -> anyhow::Result<()> {
    match std::io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        written => Ok(written?),
    }
}

#[cfg(test)]
mod tests;
