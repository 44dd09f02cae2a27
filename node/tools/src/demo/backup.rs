//! `--backup`: the nodes back the night up, and stay until all of it is there.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use cluster::components::WallClock as _;
use onsale_backup::Backup;
use tokio::time::{Instant, sleep};

use super::Args;
use crate::load::connect::MachineClock;
use crate::local::{Settings, api};

const PATIENCE: Duration = Duration::from_secs(100);
const LOOK_EVERY: Duration = Duration::from_millis(500);

pub fn configure(args: &Args, settings: &mut Settings) -> anyhow::Result<()> {
    let Some(folder) = &args.backup else {
        return Ok(());
    };
    let shown = folder.display();
    std::fs::create_dir_all(folder).with_context(|| format!("--backup: cannot create {shown}"))?;
    let is_empty = folder.read_dir()?.next().is_none();
    ensure!(
        is_empty,
        "--backup: the directory {shown} is not empty. Choose a new or empty directory."
    );
    settings.base.backup.to = folder.canonicalize()?.display().to_string();
    Ok(())
}

/// Waits until the backup covers this moment, and suggests a replay with these flags.
pub async fn catch_up(args: &Args, flags: &str) -> anyhow::Result<()> {
    let Some(folder) = &args.backup else {
        return Ok(());
    };
    eprintln!("  Waiting for the backup ...");
    let (over_ms, until) = (MachineClock.now_ms(), Instant::now() + PATIENCE);
    loop {
        let from = folder.display().to_string();
        match api::off(move || Ok(Backup::open(&from)?.covered_until_ms())).await {
            Ok(covered_ms) if covered_ms >= Some(over_ms) => break,
            _ if Instant::now() < until => sleep(LOOK_EVERY).await,
            Ok(_) => bail!("timed out waiting for the backup to catch up"),
            Err(error) => return Err(error),
        }
    }
    let folder = folder.display();
    eprintln!("    To replay this sale: onsale replay --from {folder} {flags}");
    Ok(())
}
