//! `onsale serve`: reads the configuration, and starts the logs, the runtime and the node.

use std::path::PathBuf;

use anyhow::Context as _;
use onsale_admin::logging::Logs;

use crate::config::Config;

/// Arguments of the subcommand.
#[derive(clap::Args, Debug)]
pub struct Args {
    /// The TOML configuration file. Without it, a single-node cluster runs in ./data.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let mut config = match &args.config {
        Some(file) => Config::read(file)?,
        None => Config::default(),
    };
    onsale_shop::install_translations(&super::languages::load(&config.notifications.languages_dir)?);
    // The metrics include sales, and the built-in HTTPS makes them reachable by everyone.
    config.http.metrics_need_key |= config.https.enabled;
    let logs = Logs::start(&config.node.log_settings())?;
    crate::allocator::disable_huge_pages();
    onsale_connections::raise_file_limit();
    let threads = config.node.runtime_threads(crate::config::cores());
    // The single-threaded runtime needs no cross-thread wake-ups and runs tasks in order, so responses are batched.
    let mut builder = if threads == 1 {
        tokio::runtime::Builder::new_current_thread()
    } else {
        tokio::runtime::Builder::new_multi_thread()
    };
    let runtime = builder.worker_threads(threads).enable_all().build().context("cannot start the runtime")?;
    let result = runtime.block_on(crate::startup::run(config, logs));
    // Other threads still use the runtime's timers, and would panic if it were dropped. The process exits next anyway.
    std::mem::forget(runtime);
    result
}
