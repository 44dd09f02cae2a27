//! The generations of a backup, each of which holds one history.

use crate::Store;

pub(super) fn number_of(dir: &str) -> Option<u32> {
    dir.strip_prefix("generation-")?.parse().ok()
}

/// Returns the location itself, and then its later generations.
pub(super) fn all(store: &Store) -> anyhow::Result<Vec<Store>> {
    let mut dirs = store.dirs()?;
    dirs.retain(|dir| number_of(dir).is_some());
    dirs.sort_by_key(|dir| number_of(dir));
    Ok([store.clone()].into_iter().chain(dirs.iter().map(|dir| store.nested(dir))).collect())
}
