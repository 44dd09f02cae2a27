//! A probabilistic set of an archived event's search tags, at about 19 bits for each. It has no false negatives, and
//! accepts about one in 5,000 other tags.

use onsale_core::stored::Stored;
use onsale_domain::orders::vault::Tag;

use super::arrays;

const ENTRIES_PER_BUCKET: usize = 12;
/// Spare buckets cost little, and make a small set much more exact.
const BUCKETS_MIN: usize = 16;

/// Tags are keyed hashes. Of the low 32 bits of one, the upper half selects a bucket, which stores the lower half.
pub(super) struct TagFilter {
    /// Where each bucket starts, and where the last one ends.
    starts: Box<[u32]>,
    entries: Box<[u16]>,
}

fn bucket_of(bits: u32, buckets: usize) -> usize {
    ((u64::from(bits >> 16) * buckets as u64) >> 16) as usize
}

impl TagFilter {
    pub fn new(tags: impl Iterator<Item = Tag>) -> TagFilter {
        let mut sorted = Vec::from_iter(tags.map(|tag| tag as u32));
        sorted.sort_unstable();
        sorted.dedup();
        let buckets = (sorted.len() / ENTRIES_PER_BUCKET).max(BUCKETS_MIN);
        let start = |bucket: usize| sorted.partition_point(|bits| bucket_of(*bits, buckets) < bucket) as u32;
        TagFilter {
            starts: (0..=buckets).map(start).collect(),
            entries: sorted.iter().map(|bits| *bits as u16).collect(),
        }
    }

    pub fn may_have(&self, tag: Tag) -> bool {
        let bucket = bucket_of(tag as u32, self.starts.len() - 1);
        self.entries[self.starts[bucket] as usize..self.starts[bucket + 1] as usize].contains(&(tag as u16))
    }
}

impl Stored for TagFilter {
    fn put(&self, out: &mut Vec<u8>) {
        arrays::put_numbers(&self.starts, out);
        arrays::put(self.entries.iter().map(|it| it.to_le_bytes()), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<TagFilter> {
        Some(TagFilter {
            starts: arrays::take_numbers(bytes)?,
            entries: arrays::take::<2>(bytes)?.iter().map(|it| u16::from_le_bytes(*it)).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use xxhash_rust::xxh3::xxh3_128;

    use super::*;

    #[test]
    fn filter_is_small_and_misses_no_tag() {
        let tag = |number: u32| xxh3_128(&number.to_le_bytes());
        assert!(!TagFilter::new(std::iter::empty()).may_have(Tag::MAX));
        let stored = || (0..2_000).map(tag).chain([0, Tag::MAX]);
        let filter = TagFilter::from_bytes(&TagFilter::new(stored()).to_bytes()).unwrap();
        assert!(size_of_val(&*filter.entries) + size_of_val(&*filter.starts) < 4_800);
        assert!(stored().all(|it| filter.may_have(it)));
        assert!((2_000..52_000).filter(|it| filter.may_have(tag(*it))).count() <= 25);
    }
}
