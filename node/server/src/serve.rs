//! `onsale serve`: wires one node together out of production components, runs it, and takes it down
//! in good order. Decides nothing about sales.
//!
//! ```text
//! serve ── node ──┬── engine     the part that sells, on injected components
//!                 ├── place      where sales live: for gateway, partners' services, access
//!                 ├── admin      the node behind the HTTP API
//!                 ├── logs       what is told, changed while it runs
//!                 ├── outcomes   what became of holds, for who judges those that join
//!                 ├── time       the disciplined clock follows the peers' wall clocks
//!                 ├── welcome    joining a cluster; the first operator's key
//!                 └── departure  signals, and the sequence of leaving
//! ```

pub mod admin;
mod departure;
pub mod engine;
mod logs;
mod node;
pub mod other_events;
pub mod outcomes;
pub mod place;
mod road;
mod time;
mod welcome;

use std::path::PathBuf;

use anyhow::Context as _;

use crate::config::Config;
use logs::Logs;

/// Arguments of the subcommand.
#[derive(clap::Args, Debug)]
pub struct Args {
    /// Configuration in TOML; without it a cluster of one node in ./data.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let config = match &args.config {
        Some(file) => Config::read(file)?,
        None => Config::default(),
    };
    let logs = Logs::start(&config.node)?;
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
    let served = runtime.block_on(node::run(config, logs));
    // The lanes' threads sleep by its timers, and would panic once they are gone. The process ends now.
    std::mem::forget(runtime);
    served
}

/// Goes without pages of 2 MiB: a thousand sales' small blocks would fill little of each.
fn keep_memory_small() {
    // SAFETY: takes integers only. Where it is refused the node merely takes more memory.
    let _refused = unsafe { libc::prctl(libc::PR_SET_THP_DISABLE, 1, 0, 0, 0) };
}
