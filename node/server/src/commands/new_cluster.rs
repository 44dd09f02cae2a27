//! `onsale new-cluster`: lets the next start on an empty data directory found a cluster.

use std::path::PathBuf;

use anyhow::ensure;

use crate::founding::{has_data, request};

#[derive(clap::Args, Debug)]
pub struct Args {
    /// The node's empty data directory.
    #[arg(value_name = "DIR")]
    data_dir: PathBuf,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    ensure!(!has_data(&args.data_dir), "{} already has a node's data. Nothing was changed", args.data_dir.display());
    request(&args.data_dir)?;
    onsale_backup::print("the next start on this directory creates a new cluster")
}
