//! `onsale verify-audit`, which verifies an export of the audit logs without access to the cluster.

use std::fs::File;
use std::io::{BufReader, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use crate::note::{Key, as_signed};
use crate::verify::{SavedCheckpoint, Verdict, verify};

/// Verify an audit log export. Fails and names the record if anything was changed.
#[derive(clap::Args, Debug)]
pub struct Args {
    /// The export, as written by `onsale ctl audit export`.
    pub export: PathBuf,
    /// A checkpoint that you saved earlier, which the export must extend. Can be repeated.
    #[arg(long, value_name = "FILE")]
    pub checkpoint: Vec<PathBuf>,
    /// The public key that must have signed the export, as printed by `onsale ctl audit checkpoint`.
    #[arg(long, value_name = "NAME+ID+KEY")]
    pub key: Option<String>,
    /// Print JSON instead of text.
    #[arg(long)]
    pub json: bool,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let verdict = check(&args.export, &args.checkpoint, args.key.as_deref())?;
    let text = if args.json { serde_json::to_string_pretty(&verdict)? } else { verdict.to_string() };
    match writeln!(std::io::stdout(), "{text}") {
        // The reader closed the pipe, as `head` does.
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
    }
}

/// Verifies an export file against saved checkpoint files, and against a public key if one is given.
pub fn check(export: &Path, checkpoints: &[PathBuf], key: Option<&str>) -> anyhow::Result<Verdict> {
    let unreadable = |file: &Path| format!("cannot read {}", file.display());
    let key = key.map(|key| key.trim().parse::<Key>());
    let key = key.transpose().context("--key")?;
    let checkpoints = checkpoints.iter().map(|file| {
        let text = onsale_units::file::read_to_string(file, onsale_units::file::SETTINGS_BYTES_MAX)
            .with_context(|| unreadable(file))?;
        let (name, note) = (file.display().to_string(), as_signed(&text));
        Ok(SavedCheckpoint { name, note })
    });
    let checkpoints = checkpoints.collect::<anyhow::Result<Vec<_>>>()?;
    let file = File::open(export).with_context(|| unreadable(export))?;
    Ok(verify(BufReader::new(file), &checkpoints, key.as_ref())?)
}
