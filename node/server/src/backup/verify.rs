//! `onsale verify-backup`: reads every object, replays every log, and compares with the digests that the cluster recorded
//! and with each later snapshot. Needs no cluster and writes nothing.

use std::fmt;

use anyhow::{bail, ensure};
use cluster::types::GroupId;

use super::playback::{Playback, block_on};
use super::source::{Source, print};
use super::{Backup, Span, Start, moment};

/// Check a backup: no hole, checksums, and a replay that comes to the cluster's digests.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    pub source: Source,
}

/// What was found in a backup that has no damage.
#[derive(Debug, Default)]
pub struct Verdict {
    pub groups: usize,
    pub entries: u64,
    pub snapshots: u64,
    pub digests: u64,
    pub spans: Vec<Span>,
    /// Entries that left the log before the backup had them, in words.
    pub holes: Vec<String>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let (backup, _) = args.source.open()?;
    let verdict = block_on(verify(&backup))?;
    print(&verdict)?;
    ensure!(
        verdict.holes.is_empty(),
        "the backup has holes; the moments above can be restored"
    );
    Ok(())
}

/// Fails at damage, at a missing object and at a digest that differs.
pub async fn verify(backup: &Backup) -> anyhow::Result<Verdict> {
    if let Some(damage) = backup.damaged_heads.first() {
        bail!("{damage}. A restore does without it, and it may be deleted");
    }
    let mut verdict = Verdict::default();
    for group in backup.groups() {
        verify_group(backup, group, &mut verdict).await?;
        verdict.groups += 1;
    }
    verdict.spans = backup.moments()?;
    Ok(verdict)
}

async fn verify_group(
    backup: &Backup,
    group: GroupId,
    verdict: &mut Verdict,
) -> anyhow::Result<()> {
    let history = backup.history(group)?;
    if let Some(missing) = history.missing(group) {
        bail!(missing);
    }
    let starts = history.starts();
    // The digest that the replay so far has come to, where the next start is.
    let mut reached = None;
    for (at, start) in starts.iter().enumerate() {
        let next = starts.get(at + 1).map(Start::first);
        let mut stretch = *start;
        stretch.end = next.map_or(start.end, |next| next.min(start.end));
        let mut playback = Playback::begin(backup, group, &stretch).await?;
        if let Some(reached) = reached.take() {
            ensure!(
                playback.digest().await? == reached,
                "group {group}: the snapshot at entry {} is not the state that the log leads to",
                playback.index
            );
            verdict.digests += 1;
        }
        playback.play(|_, _| false, |_| ()).await?;
        verdict.snapshots += u64::from(start.base.is_some());
        verdict.entries += playback.entries;
        verdict.digests += playback.digests;
        match next {
            Some(next) if next > start.end => {
                let (first, last) = (start.end, next - 1);
                ensure!(
                    history.marks.iter().any(|mark| mark.index + 1 == first),
                    "group {group} has a hole: objects with its entries from {first} on are missing"
                );
                verdict.holes.push(format!(
                    "group {group} lacks its entries {first} to {last}: the store was away for too long"
                ));
            }
            _ => reached = Some(playback.digest().await?),
        }
    }
    Ok(())
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} groups, {} snapshots and {} entries replayed; {} digests are equal to the cluster's",
            self.groups, self.snapshots, self.entries, self.digests
        )?;
        for span in &self.spans {
            let (from, until) = (moment(span.from_ms), moment(span.until_ms));
            write!(f, "\ncan be restored: {from} to {until}")?;
        }
        self.holes.iter().try_for_each(|hole| write!(f, "\n{hole}"))
    }
}
