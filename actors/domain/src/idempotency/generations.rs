//! The index of remembered keys, in generations by the time that each key names.
//!
//! The keys of a rush were all made a moment ago, so they meet in one small table that stays in the processor's cache.
//! A forgotten key is only counted, and its entry goes with many others. Keys with scattered times end in one large
//! generation, which works like a plain index. All of this is a cache and no part of the state.

use crate::tag_index::TagIndex;

/// Keys after which a generation takes no later ones.
const KEYS: usize = 4096;
/// A generation of more entries removes them singly: forgotten ones would take much room there.
const LARGE: usize = 4 * KEYS;
/// Entries for each remembered key at which a generation drops the forgotten ones.
const SPARSE: usize = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Generations {
    /// Sorted by `until_ms`. A key belongs to the first that reaches its time.
    older: Vec<Generation>,
    /// Takes the keys that no older one reaches.
    young: Generation,
}

#[derive(Clone, Debug, Default)]
struct Generation {
    /// The time of the latest key that it was given.
    until_ms: u64,
    remembered: usize,
    index: TagIndex,
}

impl Generations {
    pub(super) fn len(&self) -> usize {
        let older = self.older.iter().map(|generation| generation.remembered);
        older.fold(self.young.remembered, usize::saturating_add)
    }

    /// Returns the index for keys of this time. It may still name slots that are gone.
    #[inline]
    pub(super) fn of(&self, made_at_ms: u64) -> &TagIndex {
        &self
            .older
            .get(self.place(made_at_ms))
            .unwrap_or(&self.young)
            .index
    }

    #[inline]
    pub(super) fn insert(&mut self, made_at_ms: u64, hash: u64, reference: u32) {
        if made_at_ms > self.young.until_ms {
            if self.young.remembered >= KEYS {
                self.older.push(core::mem::take(&mut self.young));
                self.young.index = TagIndex::with_room(KEYS);
            }
            self.young.until_ms = made_at_ms;
        }
        let place = self.place(made_at_ms);
        let generation = self.older.get_mut(place).unwrap_or(&mut self.young);
        generation.index.insert(hash, reference);
        generation.remembered = generation.remembered.saturating_add(1);
    }

    /// Forgets a key whose slot is gone. `entry` returns its hash and reference; `is_there` says whether a reference
    /// still has a slot.
    #[inline]
    pub(super) fn forget(
        &mut self,
        made_at_ms: u64,
        entry: impl FnOnce() -> (u64, u32),
        is_there: impl Fn(u32) -> bool,
    ) {
        let is_oldest = self
            .older
            .first()
            .is_some_and(|oldest| made_at_ms <= oldest.until_ms);
        let place = if is_oldest { 0 } else { self.place(made_at_ms) };
        let Generation {
            remembered, index, ..
        } = self.older.get_mut(place).unwrap_or(&mut self.young);
        *remembered = remembered.saturating_sub(1);
        if index.len() > LARGE {
            let (hash, reference) = entry();
            index.remove(hash, reference);
        } else if !is_oldest && index.len() > remembered.saturating_mul(SPARSE) {
            // The oldest generation is usually about to go as a whole.
            index.rebuild(*remembered, is_there);
        }
        if *remembered == 0 && place < self.older.len() {
            self.older.remove(place);
        }
    }

    /// Returns a key's place in `older`, or the one behind them for `young`.
    #[inline]
    fn place(&self, made_at_ms: u64) -> usize {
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

    const KEPT: u32 = 30_000;

    fn hash(key: u32) -> u64 {
        hash_id(1, key.into())
    }

    /// Passes keys through a window, except for one in 1,024, which stays like a rejection among successes.
    fn run(time: impl Fn(u32) -> u64) {
        let mut keys = Generations::default();
        let stays = |key: u32| key.trailing_zeros() >= 10;
        let has = |keys: &Generations, key| {
            keys.of(time(key))
                .find(hash(key), |known| known == key)
                .is_some()
        };
        for key in 0..230_000_u32 {
            assert!(!has(&keys, key));
            keys.insert(time(key), hash(key), key);
            if let Some(old) = key.checked_sub(KEPT).filter(|old| !stays(*old)) {
                assert!(has(&keys, old), "{old}");
                keys.forget(
                    time(old),
                    || (hash(old), old),
                    |known| known > old || stays(known),
                );
            }
        }
        let mut left = (0..230_000).filter(|key| *key >= 200_000 || stays(*key));
        assert_eq!(keys.len(), left.clone().count());
        assert!(left.all(|key| has(&keys, key)));
        let entries: usize = keys
            .older
            .iter()
            .chain([&keys.young])
            .map(|generation| generation.index.len())
            .sum();
        assert!(entries < 60_000, "{entries} entries");
    }

    #[test]
    fn keys_are_found_and_forgotten_whatever_their_times() {
        run(|key| u64::from(key >> 6));
        run(|_| 0);
        run(|key| u64::from(!key));
        run(|key| hash(key) >> 40);
        // Two shops, of which one has a clock that is ahead.
        run(|key| u64::from(key >> 6 | (key & 1) << 18));
    }
}
