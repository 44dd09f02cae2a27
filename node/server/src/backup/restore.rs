//! `onsale restore`: makes the folder of one node out of a backup, offline. The backup is only read.

use std::fmt;
use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, bail, ensure};
use cluster::map::{NodeEntry, NodeState};
use cluster::restore::{Contents, make_folder};
use prost::Message as _;

use super::cut::Cut;
use super::gap::Gap;
use super::mend::{Mended, mend};
use super::playback::block_on;
use super::source::{Source, print};
use super::{Backup, moment, now_ms, when};
use crate::config::Config;
use crate::http::bodies::Told;

/// The list of what partners were told later, in the restored folder.
pub const GAP_FILE: &str = "gap.json";
/// The folder is made in here and moved up when it is whole.
const UNFINISHED: &str = "restoring";

/// Make one node's data folder from a backup. Start that node; the others join it with empty folders.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    pub source: Source,
    /// The moment, like 2026-09-01T10:15:00+02:00 or "10 minutes ago". Without an offset it is UTC [default: the latest]
    #[arg(long, value_name = "T", value_parser = read_moment)]
    pub at: Option<u64>,
    /// The folder to make, for the node of --config, or else for the lost cluster's first node. It must be empty or absent.
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
}

fn read_moment(text: &str) -> Result<u64, &'static str> {
    when::read(text, now_ms())
        .ok_or("it is no moment like 2026-09-01T10:15:00+02:00 or \"10 minutes ago\"")
}

/// A folder that was made.
pub struct Restored {
    pub folder: PathBuf,
    pub node: NodeEntry,
    pub at_ms: u64,
    pub mended: Mended,
    pub gap: Gap,
    pub digests: u64,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let begun = Instant::now();
    let (backup, config) = args.source.open()?;
    let restored = block_on(restore(&backup, args.at, config.as_ref(), &args.folder))?;
    print(&restored)?;
    print(format_args!("took {:.1} s", begun.elapsed().as_secs_f64()))
}

/// Restores the moment `at_ms`, or the latest, into an empty folder.
pub async fn restore(
    backup: &Backup,
    at_ms: Option<u64>,
    config: Option<&Config>,
    folder: &Path,
) -> anyhow::Result<Restored> {
    must_be_empty(folder)?;
    let (at_ms, complete_ms) = choose(backup, at_ms)?;
    let mut cut = Cut::at(backup, at_ms).await?;
    cut.find_moved(backup, complete_ms).await?;
    let node = match config.map(|config| &config.node) {
        Some(node) => NodeEntry {
            id: node.id,
            peer_address: node.peer_address.clone(),
            partner_address: node.partner_address.clone(),
            http_address: node.http_address.clone(),
            state: NodeState::Active,
        },
        None => {
            let mut nodes = cut.later_map.nodes.values();
            let first = nodes.find(|node| node.state == NodeState::Active);
            first
                .context("the backup names no node: give --config")?
                .clone()
        }
    };
    let mut mended = mend(&mut cut)?;
    let gap = Gap::new(
        std::mem::take(&mut mended.gap),
        &cut.map,
        at_ms,
        complete_ms,
    );
    let ends = backup.groups.values().map(|history| history.end());
    let states = cut.groups.into_iter();
    let contents = Contents {
        node: node.clone(),
        map: cut.map,
        trail: cut.trail,
        states: states
            .map(|(group, state)| (group, state.encode_to_vec().into()))
            .collect(),
        index: ends.max().unwrap_or(0) + 1,
    };
    let segment_mib = config.cloned().unwrap_or_default().log.segment_mib;
    let written = write(folder, contents, segment_mib, &gap).await;
    written.with_context(|| format!("cannot make {}", folder.display()))?;
    Ok(Restored {
        folder: folder.to_owned(),
        node,
        at_ms,
        mended,
        gap,
        digests: cut.digests,
    })
}

fn must_be_empty(folder: &Path) -> anyhow::Result<()> {
    let items = match fs::read_dir(folder) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        items => items.with_context(|| format!("cannot use {}", folder.display()))?,
    };
    for item in items {
        let name = item?.file_name();
        // A new volume has that one.
        ensure!(
            name == "lost+found",
            "{} is not empty: it has {name:?}. Nothing was changed",
            folder.display()
        );
    }
    Ok(())
}

/// Returns the moment to restore, and the latest that could be.
fn choose(backup: &Backup, asked_ms: Option<u64>) -> anyhow::Result<(u64, u64)> {
    let spans = backup.moments()?;
    let latest_ms = spans.last().map_or(0, |span| span.until_ms);
    let covered = spans
        .iter()
        .map(|span| format!("{} to {}", moment(span.from_ms), moment(span.until_ms)));
    let covered = covered.collect::<Vec<_>>().join(", and ");
    let Some(at_ms) = asked_ms else {
        let mut groups = backup.groups.iter();
        if let Some(missing) = groups.find_map(|(group, history)| history.missing(*group)) {
            bail!("{missing}. With --at you can restore {covered}");
        }
        return Ok((latest_ms, latest_ms));
    };
    ensure!(
        spans.iter().any(|span| span.contains(at_ms)),
        "{} cannot be restored: the backup covers {covered}",
        moment(at_ms)
    );
    Ok((at_ms, latest_ms))
}

async fn write(
    folder: &Path,
    contents: Contents,
    segment_mib: u64,
    gap: &Gap,
) -> anyhow::Result<()> {
    let mut private = fs::DirBuilder::new();
    private.mode(0o700).recursive(true).create(folder)?;
    let unfinished = folder.join(UNFINISHED);
    // Fails if another restore is at work here.
    private.recursive(false).create(&unfinished)?;
    let log = cluster::log::Config {
        segment_bytes: segment_mib << 20,
        ..Default::default()
    };
    let components = cluster::production::production(&unfinished)?;
    make_folder(&components, log, contents).await?;

    let mut options = fs::OpenOptions::new();
    options.write(true).create_new(true).mode(0o600);
    let mut file = options.open(folder.join(GAP_FILE))?;
    file.write_all(&serde_json::to_vec_pretty(gap)?)?;
    file.sync_all()?;
    // A node refuses snapshots without a log, so the log comes last.
    for part in ["snapshots", "log"] {
        fs::rename(unfinished.join(part), folder.join(part))?;
        fs::File::open(folder)?.sync_all()?;
    }
    fs::remove_dir(&unfinished)?;
    Ok(fs::File::open(folder.join(".."))?.sync_all()?)
}

impl Restored {
    pub fn orders(&self) -> usize {
        self.mended.orders.values().sum()
    }
}

impl fmt::Display for Restored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mended, node, folder) = (&self.mended, &self.node, self.folder.display());
        let at = crate::moment::repeated(&moment(self.at_ms));
        let (events, orders) = (mended.orders.len(), self.orders());
        writeln!(
            f,
            "restored to {at}: {events} events, {orders} orders; {} digests were equal",
            self.digests
        )?;
        writeln!(
            f,
            "repeated from later: {} entries of personal data erased, {} keys revoked",
            mended.erased, mended.revoked
        )?;
        for note in &mended.notes {
            writeln!(f, "{note}")?;
        }
        for channel in &self.gap.channels {
            let count = |kinds: &[Told]| {
                let lines = channel.lines.iter();
                lines.filter(|line| kinds.contains(&line.what.told)).count()
            };
            writeln!(
                f,
                "told later to {} (channel {}): {} orders confirmed, {} cancelled, {} shrunk, {} holds released",
                channel.partner,
                channel.channel,
                count(&[Told::Confirmed, Told::ConfirmedAndCancelled]),
                count(&[Told::Cancelled, Told::ConfirmedAndCancelled]),
                count(&[Told::Shrunk]),
                count(&[Told::Released])
            )?;
        }
        writeln!(
            f,
            "next: start node {} on {folder} with node.peer_address {} and a new, empty place as backup.to",
            node.id, node.peer_address
        )?;
        if mended.sealed > 0 {
            writeln!(
                f,
                "  give it the old privacy.master_key: {} entries are sealed under it",
                mended.sealed
            )?;
        }
        if !self.gap.channels.is_empty() {
            writeln!(
                f,
                "  before partners call: onsale ctl orders reinstate {folder}/{GAP_FILE}"
            )?;
        }
        writeln!(
            f,
            "  ask the partners what they were told after {}",
            self.gap.complete_until
        )?;
        write!(
            f,
            "  the others join with empty folders and cluster.join = {:?}",
            node.http_address
        )
    }
}
