//! `--backup`: backs up the demo's sale, and keeps the nodes running until the backup is complete.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use onsale_backup::Backup;
use onsale_cluster::components::WallClock as _;
use tokio::time::{Instant, sleep};

use super::Args;
use crate::load::connect::MachineClock;
use crate::local::{Settings, api};

const TIMEOUT: Duration = Duration::from_secs(100);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub fn configure(args: &Args, settings: &mut Settings) -> anyhow::Result<()> {
    let Some(dir) = &args.backup else {
        return Ok(());
    };
    let path = dir.display();
    std::fs::create_dir_all(dir).with_context(|| format!("--backup: cannot create {path}"))?;
    let is_empty = dir.read_dir()?.next().is_none();
    ensure!(is_empty, "--backup: the directory {path} is not empty. Choose a new or empty directory.");
    settings.base.backup.to = dir.canonicalize()?.display().to_string();
    // The sale is made up, and the demo's master key is deleted with its nodes.
    settings.base.backup.encrypt = false;
    Ok(())
}

/// Waits until the backup covers the current time, and suggests a replay with `flags`.
pub async fn catch_up(args: &Args, flags: &str) -> anyhow::Result<()> {
    let Some(dir) = &args.backup else {
        return Ok(());
    };
    eprintln!("  Waiting for the backup ...");
    let (end_ms, deadline) = (MachineClock.now_ms(), Instant::now() + TIMEOUT);
    loop {
        let from = dir.display().to_string();
        match api::run_blocking(move || Ok(Backup::open(&from)?.covered_until_ms())).await {
            Ok(covered_ms) if covered_ms >= Some(end_ms) => break,
            _ if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            Ok(_) => bail!("timed out waiting for the backup to catch up"),
            Err(error) => return Err(error),
        }
    }
    let dir = dir.display();
    eprintln!("    To replay this sale: onsale replay --from {dir} {flags}");
    Ok(())
}
