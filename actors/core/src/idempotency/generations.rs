//! The hash index over idempotency keys, partitioned into generations by each key's timestamp.
//!
//! Under load, all keys are recent, so they fall into one small table that stays in the CPU cache. Evicting a key only
//! decrements a counter, and stale entries are dropped in bulk. Keys with scattered timestamps end up in one large
//! generation, which behaves like a plain index. The index is derived, and is not part of the replicated state.

use crate::collections::TagIndex;

/// The number of keys after which a newer timestamp starts a new generation.
const KEYS: usize = 4096;
/// A generation with more entries removes them individually, because stale ones would waste too much memory.
const LARGE: usize = 4 * KEYS;
/// The ratio of entries to live keys above which a generation is rebuilt.
const SPARSE: usize = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Generations {
    /// Sorted by `until_ms`. A key belongs to the first generation that covers its timestamp.
    older: Vec<Generation>,
    /// Holds the keys that are newer than all older generations.
    young: Generation,
}

#[derive(Clone, Debug, Default)]
struct Generation {
    /// The newest key timestamp in this generation.
    until_ms: u64,
    /// The number of keys that are not evicted. `index` may also hold stale entries.
    live: usize,
    index: TagIndex,
}

impl Generations {
    pub(super) fn len(&self) -> usize {
        self.older.iter().map(|generation| generation.live).fold(self.young.live, usize::saturating_add)
    }

    /// Returns the index for keys with this timestamp. It may contain references to evicted slots.
    #[inline]
    pub(super) fn for_time(&self, made_at_ms: u64) -> &TagIndex {
        let older = self.older.get(self.position(made_at_ms));
        &older.unwrap_or(&self.young).index
    }

    #[inline]
    pub(super) fn insert(&mut self, made_at_ms: u64, hash: u64, reference: u32) {
        // Only a newer timestamp can start a generation, so that keys with equal timestamps stay together.
        if made_at_ms > self.young.until_ms {
            if self.young.live >= KEYS {
                self.older.push(core::mem::take(&mut self.young));
                self.young.index = TagIndex::with_capacity(KEYS);
            }
            self.young.until_ms = made_at_ms;
        }
        let position = self.position(made_at_ms);
        let generation = self.older.get_mut(position).unwrap_or(&mut self.young);
        generation.index.insert(hash, reference);
        generation.live = generation.live.saturating_add(1);
    }

    /// Removes an evicted key. `entry` returns its hash and reference, and `is_live` says whether a reference still has
    /// a slot.
    #[inline]
    pub(super) fn remove(
        &mut self,
        made_at_ms: u64,
        entry: impl FnOnce() -> (u64, u32),
        is_live: impl Fn(u32) -> bool,
    ) {
        // Keys are evicted roughly in timestamp order, so try the oldest generation before searching.
        let oldest = self.older.first();
        let is_oldest = oldest.is_some_and(|oldest| made_at_ms <= oldest.until_ms);
        let position = if is_oldest { 0 } else { self.position(made_at_ms) };
        let Generation { live, index, .. } = self.older.get_mut(position).unwrap_or(&mut self.young);
        *live = live.saturating_sub(1);
        if index.len() > LARGE {
            let (hash, reference) = entry();
            index.remove(hash, reference);
        } else if !is_oldest && index.len() > live.saturating_mul(SPARSE) {
            // The oldest generation is not rebuilt, because it is usually about to be dropped entirely.
            index.rebuild(*live, is_live);
        }
        if *live == 0 && position < self.older.len() {
            self.older.remove(position);
        }
    }

    /// Returns the index in `older` of a key's generation, or `older.len()` for `young`.
    #[inline]
    fn position(&self, made_at_ms: u64) -> usize {
        let is_before = |generation: &Generation| generation.until_ms < made_at_ms;
        if self.older.last().is_none_or(is_before) {
            return self.older.len();
        }
        self.older.partition_point(is_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::digest::hash_id;

    const WINDOW: u32 = 30_000;

    fn hash(key: u32) -> u64 {
        hash_id(1, key.into())
    }

    /// Inserts and evicts keys in a sliding window. One in 1,024 is never evicted, like a rare rejection.
    fn run(time: impl Fn(u32) -> u64) {
        let mut keys = Generations::default();
        let is_permanent = |key: u32| key.trailing_zeros() >= 10;
        let has = |keys: &Generations, key| keys.for_time(time(key)).find(hash(key), |it| it == key).is_some();
        for key in 0..230_000_u32 {
            assert!(!has(&keys, key));
            keys.insert(time(key), hash(key), key);
            if let Some(old) = key.checked_sub(WINDOW).filter(|old| !is_permanent(*old)) {
                assert!(has(&keys, old), "{old}");
                keys.remove(time(old), || (hash(old), old), |it| it > old || is_permanent(it));
            }
        }
        let mut left = (0..230_000).filter(|key| *key >= 200_000 || is_permanent(*key));
        assert_eq!(keys.len(), left.clone().count());
        assert!(left.all(|key| has(&keys, key)));
        let generations = keys.older.iter().chain([&keys.young]);
        let entries: usize = generations.map(|it| it.index.len()).sum();
        assert!(entries < 60_000, "{entries} entries");
    }

    #[test]
    fn keys_are_found_and_evicted_for_any_timestamp_pattern() {
        run(|key| u64::from(key >> 6));
        run(|_| 0);
        run(|key| u64::from(!key));
        run(|key| hash(key) >> 40);
        // Two shops, of which one has a clock that is ahead.
        run(|key| u64::from(key >> 6 | (key & 1) << 18));
    }
}
