//! Tables with a deterministic order, most of which are cheap to clone, so that an image of a sale costs little.

pub(crate) mod bits;
mod chunked_set;
mod chunked_vec;
mod id_table;
pub mod prefetch;
mod recent;
mod sorted_table;
mod tag_index;

use std::collections::BTreeMap;

pub use chunked_set::ChunkedSet;
pub use chunked_vec::ChunkedVec;
pub use id_table::{IdTable, Slab};
pub use recent::RecentCache;
pub use sorted_table::Table;
pub(crate) use tag_index::TagIndex;

/// Builds a map by insertion, because `collect` compiles a sort for each caller.
pub fn collect_map<K: Ord, V>(entries: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    for (key, value) in entries {
        map.insert(key, value);
    }
    map
}
