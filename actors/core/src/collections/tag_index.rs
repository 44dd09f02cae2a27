//! An open-addressing hash index from hashes to 32-bit references, used by every table in a sale.
//!
//! Each entry is a *tag* (32 bits of the hash) and a reference. The caller stores the keys, and confirms a match
//! through a callback. The layout is not part of the replicated state, so nothing may depend on the order of entries.

/// The number of entries in a bucket.
const SLOTS: usize = 7;
/// The index grows when buckets hold this many entries on average.
const LOAD_MAX: usize = 5;
/// Masks for the lowest and the highest bit of each slot's control byte.
const LOW_BITS: u64 = 0x0001_0101_0101_0101;
const HIGH_BITS: u64 = LOW_BITS << 7;
/// Adds 1 to the overflow count in the top byte of `Bucket::head`.
const OVERFLOW_ONE: u64 = 1 << 56;

/// One cache line, whose slots are matched all at once.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(64))]
struct Bucket {
    /// A control byte for each slot: 0 if it is empty, otherwise the high bit and 7 bits of its tag. The top byte
    /// counts the entries that overflowed past this bucket, and sticks at 255.
    head: u64,
    /// Tags and references.
    entries: [(u32, u32); SLOTS],
}

#[derive(Clone, Debug, Default)]
pub(crate) struct TagIndex {
    /// The length is 0 or a power of two.
    buckets: Vec<Bucket>,
    len: usize,
}

fn tag_of(hash: u64) -> u32 {
    (hash >> 32) as u32
}

fn control_byte(tag: u32) -> u64 {
    u64::from(tag >> 25 | 0x80)
}

/// Returns the slots whose high bit is set in `bits`.
fn slots(mut bits: u64) -> impl Iterator<Item = usize> {
    core::iter::from_fn(move || {
        let slot = (bits != 0).then(|| (bits.trailing_zeros() >> 3) as usize);
        bits &= bits.wrapping_sub(1);
        slot
    })
}

impl Bucket {
    /// Returns the occupied slots whose control byte matches the tag, with rare false positives.
    #[inline]
    fn candidates(&self, tag: u32) -> impl Iterator<Item = usize> + use<> {
        // The multiplication copies the control byte to every slot. XOR makes matching bytes zero, and the subtraction
        // then sets their high bit. Its borrow can also flag the next byte, so callers compare the full tag.
        let diff = self.head ^ control_byte(tag).wrapping_mul(LOW_BITS);
        slots(diff.wrapping_sub(LOW_BITS) & !diff & HIGH_BITS)
    }

    fn overflows(&self) -> u8 {
        (self.head >> 56) as u8
    }

    fn set_control(&mut self, slot: usize, byte: u64) {
        let shift = (slot << 3) as u32;
        self.head = self.head & !0xff_u64.wrapping_shl(shift) | byte.wrapping_shl(shift);
    }
}

impl TagIndex {
    /// Returns an index that takes `len` references without growing.
    pub(crate) fn with_capacity(len: usize) -> TagIndex {
        TagIndex { buckets: vec![Bucket::default(); len.div_ceil(LOAD_MAX).next_power_of_two()], len: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn clear(&mut self) {
        self.buckets.fill(Bucket::default());
        self.len = 0;
    }

    /// Returns the first reference with this hash that `is_match` accepts.
    #[inline]
    pub(crate) fn find(&self, hash: u64, mut is_match: impl FnMut(u32) -> bool) -> Option<u32> {
        self.find_map(hash, |reference| is_match(reference).then_some(reference))
    }

    /// Returns the first result that `read` has for a reference with this hash.
    #[inline(always)]
    pub(crate) fn find_map<T>(&self, hash: u64, mut read: impl FnMut(u32) -> Option<T>) -> Option<T> {
        let tag = tag_of(hash);
        for at in self.probe(tag) {
            let bucket = self.buckets.get(at)?;
            for slot in bucket.candidates(tag) {
                let (stored, reference) = *bucket.entries.get(slot)?;
                if stored == tag
                    && let Some(found) = read(reference)
                {
                    return Some(found);
                }
            }
            // No entry was pushed past this bucket, so the search can end without needing tombstones.
            if bucket.overflows() == 0 {
                break;
            }
        }
        None
    }

    /// Returns a word of this hash's first bucket. Reading it prefetches the bucket into the CPU cache.
    #[inline]
    pub(crate) fn first_bucket_word(&self, hash: u64) -> &u64 {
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
        self.take(hash, |stored| stored == reference).is_some()
    }

    /// Removes and returns the reference that `find` would return.
    #[inline]
    pub(crate) fn take(&mut self, hash: u64, is_match: impl Fn(u32) -> bool) -> Option<u32> {
        let tag = tag_of(hash);
        for (distance, at) in self.probe(tag).enumerate() {
            let Some(bucket) = self.buckets.get_mut(at) else {
                break;
            };
            for slot in bucket.candidates(tag) {
                let (stored, reference) = *bucket.entries.get(slot)?;
                if stored != tag || !is_match(reference) {
                    continue;
                }
                bucket.set_control(slot, 0);
                self.len = self.len.saturating_sub(1);
                // The buckets that this entry overflowed past no longer need to count it. A count of 255 stays, because
                // its true value is unknown.
                for at in self.probe(tag).take(distance) {
                    if let Some(bucket) = self.buckets.get_mut(at)
                        && bucket.overflows() < u8::MAX
                    {
                        bucket.head = bucket.head.wrapping_sub(OVERFLOW_ONE);
                    }
                }
                return Some(reference);
            }
            if bucket.overflows() == 0 {
                break;
            }
        }
        None
    }

    /// Rebuilds the index with capacity for `len`, retaining the references that `keep` accepts.
    #[cold]
    pub(crate) fn rebuild(&mut self, len: usize, keep: impl Fn(u32) -> bool) {
        let old = core::mem::replace(self, TagIndex::with_capacity(len));
        for bucket in &old.buckets {
            for slot in slots(bucket.head & HIGH_BITS) {
                if let Some(&(tag, reference)) = bucket.entries.get(slot)
                    && keep(reference)
                {
                    self.insert(u64::from(tag) << 32, reference);
                }
            }
        }
    }

    /// Returns a tag's probe sequence. The step is odd, so it visits each bucket once.
    #[inline]
    fn probe(&self, tag: u32) -> impl Iterator<Item = usize> + use<> {
        let mask = self.buckets.len().wrapping_sub(1);
        let step = (tag >> 24 | 1) as usize;
        (0..self.buckets.len()).map(move |attempt| attempt.wrapping_mul(step).wrapping_add(tag as usize) & mask)
    }

    #[inline]
    fn put(&mut self, tag: u32, reference: u32) {
        for at in self.probe(tag) {
            let Some(bucket) = self.buckets.get_mut(at) else {
                return;
            };
            if let Some(slot) = slots(!bucket.head & HIGH_BITS).next()
                && let Some(entry) = bucket.entries.get_mut(slot)
            {
                *entry = (tag, reference);
                bucket.set_control(slot, control_byte(tag));
                self.len = self.len.wrapping_add(1);
                return;
            }
            bucket.head = bucket.head.checked_add(OVERFLOW_ONE).unwrap_or(bucket.head);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::digest::mix;

    #[test]
    fn entries_are_found_until_removed() {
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
    fn colliding_entries_are_distinguished() {
        let mut index = TagIndex::default();
        // 600 equal hashes are enough to saturate the first buckets' overflow counts.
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
    fn churn_at_full_load_leaves_no_tombstones() {
        let mut index = TagIndex::with_capacity(320);
        let hash = |n: u32| crate::digest::hash_id(3, n.into());
        for n in 0..20_320_u32 {
            if let Some(old) = n.checked_sub(320) {
                assert_eq!(index.find(hash(old), |stored| stored == old), Some(old));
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
