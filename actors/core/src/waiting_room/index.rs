//! A compact hash index from a visitor ID's hash to the visitor's number. The caller stores the IDs, confirms matches,
//! and rehashes entries when the table grows. The index is derived, and is not part of the replicated state.
//!
//! It uses open addressing with one cache line per bucket. Entries are never removed, so a search stops at the first
//! bucket that has never overflowed. The table is split by hash into segments, each of which grows by half on its own.
//! A visitor therefore costs 6.4 to 9.6 bytes at scale, and no join waits for more than one segment to be rehashed.
//! Blocks have a fixed size and are never freed, so growth does not fragment the heap.

/// The number of entries in a bucket.
const SLOTS: usize = 12;
/// A block has `1 << BLOCK_BITS` buckets.
const BLOCK_BITS: u32 = 3;
/// The index starts with one segment, and splits into this many at `ONE_SEGMENT_MAX` entries.
const SEGMENTS: usize = 256;
const ONE_SEGMENT_MAX: u32 = 32_768;

#[derive(Clone, Copy, Debug, Default)]
#[repr(align(64))]
struct Bucket {
    numbers: [u32; SLOTS],
    /// The low 8 bits of each entry's hash.
    tags: [u8; SLOTS],
    len: u8,
    /// Whether an insertion ever found this bucket full and moved on to the next.
    overflowed: bool,
}

const _: () = assert!(size_of::<Bucket>() == 64);

impl Bucket {
    /// Returns a mask with the high bit set in the byte of each used slot with this tag. It may have false positives.
    fn hits(&self, tag: u8) -> u128 {
        const ONES: u128 = u128::from_le_bytes([1; 16]);
        let mut tags = [0; 16];
        for (to, tag) in tags.iter_mut().zip(self.tags) {
            *to = tag;
        }
        // Find the zero bytes of the XOR. A borrow can falsely flag the bytes above a real match.
        let diff = u128::from_le_bytes(tags) ^ ONES.wrapping_mul(u128::from(tag));
        let zeros = diff.wrapping_sub(ONES) & !diff & (ONES << 7);
        let taken = 1_u128.wrapping_shl(u32::from(self.len).wrapping_mul(8));
        zeros & taken.wrapping_sub(1)
    }

    fn find(&self, tag: u8, is_match: &mut impl FnMut(u32) -> bool) -> Option<(usize, u32)> {
        let mut hits = self.hits(tag);
        while hits != 0 {
            let slot = (hits.trailing_zeros() >> 3) as usize;
            let number = *self.numbers.get(slot)?;
            if is_match(number) {
                return Some((slot, number));
            }
            hits &= hits.wrapping_sub(1);
        }
        None
    }

    /// Returns `false` if the bucket is full.
    fn add(&mut self, tag: u8, number: u32) -> bool {
        let slot = usize::from(self.len);
        let (Some(to), Some(slot_tag)) = (self.numbers.get_mut(slot), self.tags.get_mut(slot)) else {
            self.overflowed = true;
            return false;
        };
        (*to, *slot_tag) = (number, tag);
        self.len = self.len.wrapping_add(1);
        true
    }

    fn numbers(&self) -> impl Iterator<Item = u32> {
        self.numbers.iter().take(usize::from(self.len)).copied()
    }
}

type Block = [Bucket; 1 << BLOCK_BITS];

#[derive(Clone, Debug, Default)]
struct Segment {
    #[expect(clippy::vec_box, reason = "a vector of blocks would double them, and copy all, when it grows")]
    blocks: Vec<Box<Block>>,
    len: u32,
}

impl Segment {
    fn bucket_count(&self) -> usize {
        self.blocks.len() << BLOCK_BITS
    }

    fn bucket(&self, at: usize) -> Option<&Bucket> {
        self.blocks.get(at >> BLOCK_BITS)?.get(at & ((1 << BLOCK_BITS) - 1))
    }

    fn bucket_mut(&mut self, at: usize) -> Option<&mut Bucket> {
        self.blocks.get_mut(at >> BLOCK_BITS)?.get_mut(at & ((1 << BLOCK_BITS) - 1))
    }

    /// Returns the first bucket to probe. It scales bits 24 to 55 of the hash, because the top 8 select the segment.
    fn home(&self, hash: u64) -> usize {
        let share = (hash >> 24) & u64::from(u32::MAX);
        (share.wrapping_mul(self.bucket_count() as u64) >> 32) as usize
    }

    fn next_bucket(&self, at: usize) -> usize {
        let next = at.saturating_add(1);
        if next < self.bucket_count() { next } else { 0 }
    }

    /// Returns the bucket, slot and number of the entry that `is_match` accepts.
    #[inline]
    fn find(&self, hash: u64, is_match: &mut impl FnMut(u32) -> bool) -> Option<(usize, usize, u32)> {
        let mut at = self.home(hash);
        for _ in 0..self.bucket_count() {
            let bucket = self.bucket(at)?;
            if let Some((slot, number)) = bucket.find(hash as u8, is_match) {
                return Some((at, slot, number));
            }
            if !bucket.overflowed {
                return None;
            }
            at = self.next_bucket(at);
        }
        None
    }

    fn insert(&mut self, hash: u64, number: u32, scratch: &mut Vec<(u64, u32)>, hash_of: &impl Fn(u32) -> u64) {
        // Keep the load below 85%, so that few entries overflow.
        let slots = (self.bucket_count() as u64).wrapping_mul(SLOTS as u64);
        if u64::from(self.len).wrapping_mul(100) >= slots.wrapping_mul(85) {
            self.grow(scratch, hash_of);
        }
        self.put(hash, number);
        self.len = self.len.saturating_add(1);
    }

    fn put(&mut self, hash: u64, number: u32) {
        let mut at = self.home(hash);
        // The load limit guarantees that some bucket has room.
        for _ in 0..self.bucket_count() {
            if let Some(bucket) = self.bucket_mut(at)
                && bucket.add(hash as u8, number)
            {
                return;
            }
            at = self.next_bucket(at);
        }
    }

    /// Moves all entries to `scratch`, adds blocks, and reinserts the entries.
    fn grow(&mut self, scratch: &mut Vec<(u64, u32)>, hash_of: &impl Fn(u32) -> u64) {
        scratch.clear();
        for bucket in self.blocks.iter_mut().flat_map(|block| block.iter_mut()) {
            // Compute all hashes first, so that their cache misses overlap.
            scratch.extend(bucket.numbers().map(|number| (hash_of(number), number)));
            *bucket = Bucket::default();
        }
        let more = (self.blocks.len() >> 1).max(1);
        self.blocks.extend(core::iter::repeat_with(Box::default).take(more));
        for (hash, number) in scratch.drain(..) {
            self.put(hash, number);
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Index {
    segments: Vec<Segment>,
    /// A buffer that segments reuse when they grow.
    scratch: Vec<(u64, u32)>,
}

impl Default for Index {
    fn default() -> Index {
        Index { segments: vec![Segment::default()], scratch: Vec::new() }
    }
}

impl Index {
    /// Returns the number with this hash that `is_match` accepts.
    #[inline]
    pub(super) fn find(&self, hash: u64, mut is_match: impl FnMut(u32) -> bool) -> Option<u32> {
        let segment = self.segments.get(self.segment_of(hash))?;
        let (_, _, number) = segment.find(hash, &mut is_match)?;
        Some(number)
    }

    /// Adds a new number. `hash_of` must return the hash of any existing one.
    pub(super) fn insert(&mut self, hash: u64, number: u32, hash_of: impl Fn(u32) -> u64) {
        if let [only] = self.segments.as_slice()
            && only.len >= ONE_SEGMENT_MAX
        {
            self.split(&hash_of);
        }
        let at = self.segment_of(hash);
        if let Some(segment) = self.segments.get_mut(at) {
            segment.insert(hash, number, &mut self.scratch, &hash_of);
        }
    }

    /// Replaces the number `old` with another that has the same hash.
    pub(super) fn replace(&mut self, hash: u64, old: u32, number: u32) {
        let at = self.segment_of(hash);
        let Some(segment) = self.segments.get_mut(at) else {
            return;
        };
        let found = segment.find(hash, &mut |it| it == old);
        if let Some((bucket, slot, _)) = found
            && let Some(bucket) = segment.bucket_mut(bucket)
            && let Some(entry) = bucket.numbers.get_mut(slot)
        {
            *entry = number;
        }
    }

    fn segment_of(&self, hash: u64) -> usize {
        ((hash >> 56).wrapping_mul(self.segments.len() as u64) >> 8) as usize
    }

    fn split(&mut self, hash_of: &impl Fn(u32) -> u64) {
        let old = core::mem::replace(&mut self.segments, vec![Segment::default(); SEGMENTS]);
        let blocks = old.iter().flat_map(|segment| &segment.blocks);
        let buckets = blocks.flat_map(|block| block.iter());
        for number in buckets.flat_map(Bucket::numbers) {
            let hash = hash_of(number);
            let at = self.segment_of(hash);
            if let Some(segment) = self.segments.get_mut(at) {
                segment.insert(hash, number, &mut self.scratch, hash_of);
            }
        }
    }
}

#[cfg(test)]
// Tests may use plain arithmetic.
#[allow(clippy::arithmetic_side_effects)]
mod tests {
    use super::*;
    use crate::digest::mix;

    fn hash(number: u32) -> u64 {
        mix(mix(u64::from(number), 3), 5)
    }

    fn filled(numbers: u32) -> Index {
        let mut index = Index::default();
        for number in 0..numbers {
            assert_eq!(index.find(hash(number), |it| it == number), None);
            index.insert(hash(number), number, hash);
        }
        index
    }

    #[test]
    fn only_inserted_entries_are_found() {
        let mut index = filled(100_000);
        for number in 0..100_000 {
            assert_eq!(index.find(hash(number), |it| it == number), Some(number));
        }
        for number in 100_000..200_000 {
            assert_eq!(index.find(hash(number), |it| it == number), None);
        }
        for number in (0..100_000).step_by(3) {
            index.replace(hash(number), number, number + 500_000);
        }
        for number in 0..100_000 {
            let wanted = if number % 3 == 0 { number + 500_000 } else { number };
            assert_eq!(index.find(hash(number), |it| it == wanted), Some(wanted));
        }
    }

    /// Simulates IDs that were chosen to collide.
    #[test]
    fn colliding_entries_are_distinguished() {
        let mut index = Index::default();
        for number in 0..1_000 {
            index.insert(u64::MAX, number, |_| u64::MAX);
        }
        for number in 0..1_000 {
            assert_eq!(index.find(u64::MAX, |it| it == number), Some(number));
        }
        assert_eq!(index.find(u64::MAX, |_| false), None);
    }

    /// The room's memory budget depends on this bound, both between resizes and just after one.
    #[test]
    fn entry_costs_at_most_ten_bytes() {
        let mut index = Index::default();
        for number in 0..300_000_u32 {
            index.insert(hash(number), number, hash);
            if number >= 100_000 && number % 1_000 == 0 {
                let buckets: usize = index.segments.iter().map(Segment::bucket_count).sum();
                let bytes = buckets * size_of::<Bucket>();
                assert!(bytes <= 10 * number as usize, "{bytes} bytes for {number}");
            }
        }
    }
}
