//! Deletes what no moment of the last `keep_days` needs. Run by the root group's leader.

use crate::Backup;
use crate::layout::Object;
use crate::reader::read_base;

/// Deletes what is needed only for moments before `keep_from_ms`. The newest moment that can be restored is always kept.
/// Returns the number of objects deleted.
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
        let Some(kept) = bases.rfind(|base| base.at_ms <= horizon_ms) else {
            continue;
        };
        let bases = history.bases.iter().filter(|base| **base < kept);
        let chunks = history.chunks.iter().map(|(chunk, _)| *chunk);
        // A chunk that ends at the snapshot may be the only proof of how long that one is good.
        let chunks = chunks.filter(|chunk| {
            chunk.last < kept.index || (chunk.last == kept.index && chunk.as_of_ms < kept.at_ms)
        });
        let marks = history.marks.iter().filter(|mark| mark.index < kept.index);
        // Oldest first, so that an interruption leaves no start that leads into a hole.
        let is_old = |object: &Object| match object {
            Object::Chunk(chunk) => chunk.last < kept.index,
            Object::Base(base) => *base < kept,
            Object::Mark(_) => false,
        };
        let damaged = history
            .damaged
            .iter()
            .map(|(object, _)| *object)
            .filter(is_old);
        let old: Vec<String> = (bases.copied().map(Object::Base))
            .chain(chunks.map(Object::Chunk))
            .chain(marks.copied().map(Object::Mark))
            .chain(damaged)
            .map(|object| object.name(*group))
            .collect();
        if old.is_empty() {
            continue;
        }
        // Everything later will rest on this snapshot alone.
        if let Err(damage) = read_base(&backup.store, *group, kept) {
            failure = Some(damage);
            continue;
        }
        backup.store.delete_all(&old)?;
        deleted += old.len();
    }
    failure.map_or(Ok(deleted), Err)
}
