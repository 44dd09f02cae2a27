//! `onsale verify-backup`: reads every object, replays every log, and compares with the digests that the cluster recorded
//! and with each later snapshot. Needs no cluster and writes nothing.

use std::fmt;

use anyhow::ensure;
use onsale_map::GroupId;

use crate::playback::{Playback, archive_for};
use crate::{Backup, ReplayStart, Span, format_time};

#[derive(Clone, Debug, Default)]
pub struct Verdict {
    pub groups: usize,
    pub entries: u64,
    pub snapshots: u64,
    pub digests: u64,
    /// The time ranges that can be restored.
    pub spans: Vec<Span>,
    /// Descriptions of damaged objects and missing entries.
    pub holes: Vec<String>,
    /// The groups that a new snapshot would repair.
    pub repairs: Vec<GroupId>,
}

/// Lists damaged objects and missing entries in the verdict. A digest that differs is an error.
pub async fn verify(backup: &Backup) -> anyhow::Result<Verdict> {
    let (mut backup, mut verdict) = (backup.clone(), Verdict::default());
    for group in backup.groups() {
        let before = verdict.clone();
        // If an object is damaged, exclude it, discard the partial counts and verify the group again.
        while let Err(error) = verify_group(&backup, group, &mut verdict).await {
            if !backup.exclude(&error) {
                return Err(error);
            }
            verdict = before.clone();
        }
        verdict.groups += 1;
        let history = backup.history(group)?;
        verdict.holes.extend(history.describe_hole(group));
        if history.needs_snapshot() {
            verdict.repairs.push(group);
        }
    }
    verdict.holes.extend(backup.damage());
    verdict.holes.extend(crate::uploads::verify(&backup)?);
    match backup.restore_points() {
        Ok(spans) => verdict.spans = spans,
        Err(error) if verdict.holes.is_empty() => return Err(error),
        Err(_) => {} // The holes already explain why nothing can be restored.
    }
    Ok(verdict)
}

async fn verify_group(backup: &Backup, group: GroupId, verdict: &mut Verdict) -> anyhow::Result<()> {
    let history = backup.history(group)?;
    // A replay can start at each snapshot, and at the beginning of the log. Each replay runs up to the next start.
    let starts = history.starts();
    // The digest that the replay reached at the next start, whose snapshot must match it.
    let mut expected = None;
    // Most finished events are the same in every snapshot, and are decoded only from the first.
    let archive = archive_for(backup, group)?;
    for (at, start) in starts.iter().enumerate() {
        let next = starts.get(at + 1).map(ReplayStart::first);
        let mut segment = *start;
        segment.end = next.map_or(start.end, |next| next.min(start.end));
        let mut playback = Playback::begin_with(backup, group, &segment, archive.clone()).await?;
        if let Some(archive) = &archive {
            archive.prune();
        }
        if let Some(expected) = expected.take() {
            ensure!(
                playback.digest().await? == expected,
                "group {group}: the snapshot at entry {} does not match the state replayed from the log",
                playback.index
            );
            verdict.digests += 1;
        }
        playback.play_to_end().await?;
        verdict.snapshots += u64::from(start.base.is_some());
        verdict.entries += playback.entries;
        verdict.digests += playback.digests;
        match next {
            Some(next) if next > start.end => {
                let (first, last) = (start.end, next - 1);
                // A leader that must skip entries, because they were purged, marks the last one that it shipped.
                let cause = if history.marks.iter().any(|mark| mark.index + 1 == first) {
                    "the store was unavailable for too long"
                } else {
                    "objects are missing or damaged"
                };
                verdict.holes.push(format!("group {group} is missing log entries {first} to {last}: {cause}"));
            }
            _ => expected = Some(playback.digest().await?),
        }
    }
    Ok(())
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} groups, {} snapshots and {} entries replayed; {} digests match the cluster's",
            self.groups, self.snapshots, self.entries, self.digests
        )?;
        for span in &self.spans {
            let (from, to) = (format_time(span.from_ms), format_time(span.until_ms));
            write!(f, "\ncan be restored: {from} to {to}")?;
        }
        self.holes.iter().try_for_each(|hole| write!(f, "\n{hole}"))
    }
}
