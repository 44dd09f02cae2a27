//! `onsale serve`: reads the configuration, and starts the logs, the runtime and the node.

use std::path::PathBuf;

use anyhow::Context as _;
use onsale_admin::logging::{self, Logs};

use crate::config::Config;

/// Arguments of the subcommand.
#[derive(clap::Args, Debug)]
pub struct Args {
    /// The TOML configuration file. Without it, a single-node cluster runs in ./data.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let config = match &args.config {
        Some(file) => Config::read(file)?,
        None => Config::default(),
    };
    let logs = Logs::start(&logging::Settings {
        filter: config.node.log_filter.clone(),
        format: config.node.log_format.clone(),
        lines_per_s: config.node.log_lines_per_s,
    })?;
    keep_memory_small();
    // One thread has nobody to wake, and takes its tasks in turn: answers leave together.
    let mut builder = if config.node.threads == 1 {
        tokio::runtime::Builder::new_current_thread()
    } else {
        tokio::runtime::Builder::new_multi_thread()
    };
    let runtime = builder
        .worker_threads(config.node.threads)
        .enable_all()
        .build()
        .context("cannot start the runtime")?;
    let served = runtime.block_on(crate::startup::run(config, logs));
    // The lanes' threads sleep by its timers, and would panic once they are gone. The process ends now.
    std::mem::forget(runtime);
    served
}

/// Goes without pages of 2 MiB: a thousand sales' small blocks would fill little of each.
pub(super) fn keep_memory_small() {
    // SAFETY: takes integers only. Where it is refused the node merely takes more memory.
    let _refused = unsafe { libc::prctl(libc::PR_SET_THP_DISABLE, 1, 0, 0, 0) };
}
