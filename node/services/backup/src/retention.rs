//! Deletes the objects that no restore point within `keep_days` needs. The root group's leader runs this.
//!
//! A *base* is a snapshot, a *chunk* is a range of log entries, and a *mark* records the time up to which the log is
//! complete.

use crate::Backup;
use crate::layout::Object;

/// Deletes the objects that only restore points before `keep_from_ms` need, and returns their number. The newest
/// restore point is always kept.
pub fn enforce(backup: &Backup, keep_from_ms: u64) -> anyhow::Result<usize> {
    let Some(newest_ms) = backup.covered_until_ms() else {
        return Ok(0);
    };
    let horizon_ms = keep_from_ms.min(newest_ms);
    let (mut deleted, mut failure) = (0, None);
    for (group, history) in &backup.groups {
        let starts = history.starts();
        let usable = starts.iter().filter(|start| start.span.is_some());
        let mut bases = usable.filter_map(|start| start.base);
        // The oldest restore point to keep is replayed from this snapshot, so everything before it can go.
        let Some(cutoff) = bases.rfind(|base| base.at_ms <= horizon_ms) else {
            continue;
        };
        let bases = history.bases.iter().filter(|base| **base < cutoff);
        let chunks = history.chunks.iter().map(|(chunk, _)| *chunk);
        // A chunk that ends at the snapshot may be the only proof of how long that state stayed current.
        let chunks = chunks
            .filter(|chunk| chunk.last < cutoff.index || (chunk.last == cutoff.index && chunk.as_of_ms < cutoff.at_ms));
        let marks = history.marks.iter().filter(|mark| mark.index < cutoff.index);
        let is_old = |object: &Object| match object {
            Object::Chunk(chunk) => chunk.last < cutoff.index,
            Object::Base(base) => *base < cutoff,
            Object::Mark(_) => false,
        };
        let damaged = history.damaged.iter().map(|(it, _)| *it).filter(is_old);
        let parts = history.parts.iter().filter(|(base, _)| *base < cutoff);
        // Oldest first, so that an interruption leaves no start that leads into a hole.
        let old: Vec<String> = (bases.copied().map(Object::Base))
            .chain(chunks.map(Object::Chunk))
            .chain(marks.copied().map(Object::Mark))
            .chain(damaged)
            .map(|object| object.name(*group))
            .chain(parts.map(|(base, number)| base.part_name(*group, *number)))
            .collect();
        if old.is_empty() {
            continue;
        }
        // All later restore points will depend on this snapshot alone, so it is verified first.
        if let Err(damage) = crate::base::verify(&backup.store, *group, cutoff) {
            failure = Some(damage);
            continue;
        }
        backup.store.delete_all(&old)?;
        deleted += old.len();
    }
    failure.map_or(Ok(deleted), Err)
}
