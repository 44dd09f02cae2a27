//! `onsale restore`: makes one node's data directory from a backup.

use std::path::PathBuf;
use std::time::Instant;

use cluster::map::{NodeEntry, NodeState};
use onsale_backup::playback::block_on;
use onsale_backup::restore::{Options, restore};
use onsale_backup::{now_ms, print, restore_point};

use super::backup_source::Source;
use crate::config::Config;

/// Restore one node's data directory from a backup. Start that node, then let the others join with empty directories.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    pub source: Source,
    /// The restore point, such as 2026-09-01T10:15:00+02:00 or "10 minutes ago". A timestamp without an offset is in
    /// UTC [default: the end of the backup]
    #[arg(long, value_name = "T", value_parser = read_moment)]
    pub at: Option<u64>,
    /// Restore a copy for testing and leave the original cluster running. Never sell from such a copy.
    #[arg(long)]
    pub no_fence: bool,
    /// The data directory to create, which must be empty or absent. It is for the node in --config, or by default for
    /// the original cluster's first node.
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
}

fn read_moment(text: &str) -> Result<u64, &'static str> {
    restore_point::read(text, now_ms())
        .ok_or("expected a timestamp such as 2026-09-01T10:15:00+02:00 or \"10 minutes ago\"")
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let begun = Instant::now();
    let (backup, config) = args.source.open()?;
    let options = Options {
        at_ms: args.at,
        node: config.as_ref().map(|Config { node, .. }| NodeEntry {
            id: node.id,
            peer_address: node.peer_address.clone(),
            partner_address: node.partner_address.clone(),
            http_address: node.http_address.clone(),
            state: NodeState::Active,
        }),
        segment_mib: config.unwrap_or_default().log.segment_mib,
        fences: !args.no_fence,
    };
    print(block_on(restore(&backup, &options, &args.folder))?)?;
    print(format_args!("took {:.1} s", begun.elapsed().as_secs_f64()))
}
