//! `onsale confirm-replacement`: lets a restored node fence off a cluster that may still be selling.

use std::path::PathBuf;

use anyhow::ensure;
use onsale_backup::fence::predecessor::confirm;

#[derive(clap::Args, Debug)]
pub struct Args {
    /// The restored data directory.
    #[arg(value_name = "DIR")]
    data_dir: PathBuf,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    ensure!(
        confirm(&args.data_dir)?,
        "there is nothing to confirm: {} was not restored, is a test copy, or has already replaced the old cluster",
        args.data_dir.display()
    );
    onsale_backup::print("confirmed. The next start of this node stops the old cluster for good")
}
