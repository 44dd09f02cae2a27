//! `onsale backup-drill`: restores a backup into a temporary directory, to prove that it can be restored.

use std::path::PathBuf;

use onsale_backup::drill::drill_with;

use super::backup_source::Source;
use crate::config::Config;

/// Restore a backup into a temporary directory, and report the orders, the time taken and the data loss.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    pub source: Source,
    /// Where to create the temporary directory [default: TMPDIR]
    #[arg(long = "in", value_name = "DIR")]
    pub scratch: Option<PathBuf>,
    /// Fail if a restore would lose more than this many seconds of data.
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    pub max_loss_s: u64,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let scratch = args.scratch.unwrap_or_else(std::env::temp_dir);
    let config = args.source.config.as_deref().map(Config::read).transpose()?;
    let recovery = args.source.recovery()?;
    drill_with(
        || Ok(args.source.open(recovery.as_ref())?.0),
        &scratch,
        args.max_loss_s,
        |data| args.source.master_key.test(config.as_ref(), recovery.as_ref(), data),
    )
}
