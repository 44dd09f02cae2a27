//! Checks that the order of revisions agrees with real time and with the log indexes.
//!
//! An item's *width* is the number of revisions that it consumed: positive for a write, and 0 for a read or rejection.

use crate::history::check::attempts::{Item, ItemKind};

/// `items` must be sorted by revision.
pub(super) fn check(items: &[Item<'_>]) -> Result<(), String> {
    // The latest invocation time and the highest log index among the items of lower revisions.
    let (mut invoked, mut index) = (0, 0);
    for group in items.chunk_by(|a, b| a.revision == b.revision) {
        let changes = group.iter().filter(|item| item.revision_count() > 0).count();
        if changes > 1 {
            return Err(format!("{} and {} have the same revision", group[0].name(), group[1].name()));
        }
        for item in group {
            if item.returned < invoked {
                return Err(format!(
                    "{} returned at {}, before something of a lower revision was invoked at {invoked}",
                    item.name(),
                    item.returned
                ));
            }
            if item.index.is_some_and(|at| at < index) {
                return Err(format!("{} has a lower log index than what is before it", item.name()));
            }
        }
        // No read of this revision may precede the write that created it.
        let change = &group[0];
        if change.revision_count() > 0 {
            let too_early = |item: &&Item<'_>| {
                let before = |(at, changed): (u64, u64)| at < changed;
                item.returned < change.invoke || item.index.zip(change.index).is_some_and(before)
            };
            if let Some(item) = group[1..].iter().find(too_early) {
                return Err(format!("{} is before {}", item.name(), change.name()));
            }
        }
        for item in group {
            // A read that may be stale proves nothing about the time it was made.
            let is_stale = matches!(item.kind, ItemKind::Read { stale: true, .. });
            if !is_stale {
                invoked = invoked.max(item.invoke);
            }
            if item.revision_count() > 0 {
                index = index.max(item.index.unwrap_or(0));
            }
        }
    }
    Ok(())
}
