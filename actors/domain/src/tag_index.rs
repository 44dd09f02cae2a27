//! Open addressing over 32-bit references: the index of every table in the sale.
//!
//! It stores a 32-bit tag of the hash and a reference beside it; keys stay with the caller, who
//! says whether a reference is the one looked for. Its layout is a cache and no part of the state:
//! nothing may depend on the sequence of its entries.

/// Entries of a bucket.
const PLACES: usize = 7;
/// Entries of the average bucket at which the index grows.
const LOAD_MAX: usize = 5;
/// The lowest and the highest bit of each place's mark.
const LOW_BITS: u64 = 0x0001_0101_0101_0101;
const HIGH_BITS: u64 = LOW_BITS << 7;
/// One in the count that `Bucket::head` keeps above the marks.
const PASSED_ONE: u64 = 1 << 56;

/// One cache line, searched without a branch for each place.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(64))]
struct Bucket {
    /// A mark for each place, 0 if it is empty. The highest byte counts the entries that found the bucket full and went
    /// on; at 255 it stays.
    head: u64,
    /// Tags and references.
    entries: [(u32, u32); PLACES],
}

#[derive(Clone, Debug, Default)]
pub(crate) struct TagIndex {
    /// A power of two of them, or none.
    buckets: Vec<Bucket>,
    len: usize,
}

fn tag_of(hash: u64) -> u32 {
    (hash >> 32) as u32
}

fn mark_of(tag: u32) -> u64 {
    u64::from(tag >> 25 | 0x80)
}

/// Returns the places whose high bits are set.
fn places(mut bits: u64) -> impl Iterator<Item = usize> {
    core::iter::from_fn(move || {
        let place = (bits != 0).then(|| (bits.trailing_zeros() >> 3) as usize);
        bits &= bits.wrapping_sub(1);
        place
    })
}

impl Bucket {
    /// Returns the taken places that have this tag's mark, and rarely another one.
    #[inline]
    fn candidates(&self, tag: u32) -> impl Iterator<Item = usize> + use<> {
        let differs = self.head ^ mark_of(tag).wrapping_mul(LOW_BITS);
        places(differs.wrapping_sub(LOW_BITS) & !differs & HIGH_BITS)
    }

    fn passed(&self) -> u8 {
        (self.head >> 56) as u8
    }

    fn set_mark(&mut self, place: usize, mark: u64) {
        let shift = (place << 3) as u32;
        self.head = self.head & !0xff_u64.wrapping_shl(shift) | mark.wrapping_shl(shift);
    }
}

impl TagIndex {
    /// Returns an index that takes `len` references without growing.
    pub(crate) fn with_room(len: usize) -> TagIndex {
        TagIndex {
            buckets: vec![Bucket::default(); len.div_ceil(LOAD_MAX).next_power_of_two()],
            len: 0,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn clear(&mut self) {
        self.buckets.fill(Bucket::default());
        self.len = 0;
    }

    /// The reference with this hash that `is_it` accepts.
    #[inline]
    pub(crate) fn find(&self, hash: u64, mut is_it: impl FnMut(u32) -> bool) -> Option<u32> {
        self.find_map(hash, |reference| is_it(reference).then_some(reference))
    }

    /// Returns the first result that `read` has for a reference with this hash.
    #[inline(always)]
    pub(crate) fn find_map<T>(
        &self,
        hash: u64,
        mut read: impl FnMut(u32) -> Option<T>,
    ) -> Option<T> {
        let tag = tag_of(hash);
        for at in self.path(tag) {
            let bucket = self.buckets.get(at)?;
            for place in bucket.candidates(tag) {
                let (known, reference) = *bucket.entries.get(place)?;
                if known == tag
                    && let Some(found) = read(reference)
                {
                    return Some(found);
                }
            }
            if bucket.passed() == 0 {
                break;
            }
        }
        None
    }

    /// Returns a word of the bucket where a search for this hash begins. See `Sale::warm`.
    #[inline]
    pub(crate) fn home(&self, hash: u64) -> &u64 {
        let home = tag_of(hash) as usize & self.buckets.len().wrapping_sub(1);
        self.buckets.get(home).map_or(&0, |bucket| &bucket.head)
    }

    /// Adds a reference that is not there yet.
    #[inline]
    pub(crate) fn insert(&mut self, hash: u64, reference: u32) {
        if self.len >= self.buckets.len().saturating_mul(LOAD_MAX) {
            self.rebuild(self.len.saturating_add(1), |_| true);
        }
        self.put(tag_of(hash), reference);
    }

    /// Removes the reference and leaves no tombstone.
    #[inline]
    pub(crate) fn remove(&mut self, hash: u64, reference: u32) -> bool {
        self.take(hash, |known| known == reference).is_some()
    }

    /// Removes and returns the reference that `find` would return.
    #[inline]
    pub(crate) fn take(&mut self, hash: u64, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        let tag = tag_of(hash);
        for (passed, at) in self.path(tag).enumerate() {
            let Some(bucket) = self.buckets.get_mut(at) else {
                break;
            };
            for place in bucket.candidates(tag) {
                let (known, reference) = *bucket.entries.get(place)?;
                if known != tag || !is_it(reference) {
                    continue;
                }
                bucket.set_mark(place, 0);
                self.len = self.len.saturating_sub(1);
                for at in self.path(tag).take(passed) {
                    if let Some(bucket) = self.buckets.get_mut(at)
                        && bucket.passed() < u8::MAX
                    {
                        bucket.head = bucket.head.wrapping_sub(PASSED_ONE);
                    }
                }
                return Some(reference);
            }
            if bucket.passed() == 0 {
                break;
            }
        }
        None
    }

    /// Moves the references that `stays` accepts into an index with room for `len`.
    #[cold]
    pub(crate) fn rebuild(&mut self, len: usize, stays: impl Fn(u32) -> bool) {
        let old = core::mem::replace(self, TagIndex::with_room(len));
        for bucket in &old.buckets {
            for place in places(bucket.head & HIGH_BITS) {
                if let Some(&(tag, reference)) = bucket.entries.get(place)
                    && stays(reference)
                {
                    self.insert(u64::from(tag) << 32, reference);
                }
            }
        }
    }

    /// Returns the buckets that a tag tries. The step is odd, so each comes once.
    #[inline]
    fn path(&self, tag: u32) -> impl Iterator<Item = usize> + use<> {
        let mask = self.buckets.len().wrapping_sub(1);
        let step = (tag >> 24 | 1) as usize;
        (0..self.buckets.len())
            .map(move |tried| tried.wrapping_mul(step).wrapping_add(tag as usize) & mask)
    }

    #[inline]
    fn put(&mut self, tag: u32, reference: u32) {
        for at in self.path(tag) {
            let Some(bucket) = self.buckets.get_mut(at) else {
                return;
            };
            if let Some(place) = places(!bucket.head & HIGH_BITS).next()
                && let Some(entry) = bucket.entries.get_mut(place)
            {
                *entry = (tag, reference);
                bucket.set_mark(place, mark_of(tag));
                self.len = self.len.wrapping_add(1);
                return;
            }
            bucket.head = bucket.head.checked_add(PASSED_ONE).unwrap_or(bucket.head);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::digest::mix;

    #[test]
    fn what_was_inserted_is_found_until_removed() {
        let mut index = TagIndex::default();
        let hash = |n: u32| mix(u64::from(n), 3);
        for n in 0..5_000_u32 {
            index.insert(hash(n), n);
        }
        for n in (0..5_000_u32).step_by(3) {
            assert!(index.remove(hash(n), n));
        }
        for n in 0..5_000_u32 {
            let found = index.find(hash(n), |reference| reference == n);
            assert_eq!(found.is_some(), n % 3 != 0, "{n}");
        }
    }

    #[test]
    fn equal_hashes_are_told_apart() {
        let mut index = TagIndex::default();
        for n in 0..600 {
            index.insert(u64::MAX, n);
        }
        for n in 0..600 {
            assert_eq!(index.find(u64::MAX, |reference| reference == n), Some(n));
            assert!(index.remove(u64::MAX, n));
        }
        assert_eq!(index.len(), 0);
    }

    #[test]
    fn coming_and_going_at_full_load_leaves_no_trace() {
        let mut index = TagIndex::with_room(320);
        let hash = |n: u32| crate::digest::hash_id(3, n.into());
        for n in 0..20_320_u32 {
            if let Some(old) = n.checked_sub(320) {
                assert_eq!(index.find(hash(old), |known| known == old), Some(old));
                assert!(index.remove(hash(old), old));
                assert!(!index.remove(hash(old), old));
            }
            if n < 20_000 {
                index.insert(hash(n), n);
            }
        }
        assert_eq!(index.buckets.len(), 64);
        assert!(index.buckets.iter().all(|bucket| bucket.head == 0));
    }
}
