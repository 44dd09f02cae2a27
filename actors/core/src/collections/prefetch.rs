//! Prefetches memory with ordinary reads, so that cache misses overlap. This never affects a decision. See
//! `Sale::prefetch`.

use core::hint::black_box;

#[inline]
pub(crate) fn prefetch_first<T: Copy>(items: &[T]) {
    black_box(items.first().copied());
}

pub(crate) const PREFETCH_SEATS_MAX: usize = 32;

/// The number of reads that `CacheLines` batches.
const LINES_MAX: usize = 96;

/// Collects addresses and then reads them back to back. If hashing ran between the reads, the CPU would overlap only a
/// few.
pub struct CacheLines<'a> {
    words: [&'a u64; LINES_MAX],
    len: usize,
}

impl<'a> CacheLines<'a> {
    #[inline]
    pub fn prefetch(collect: impl FnOnce(&mut CacheLines<'a>)) {
        let mut lines = CacheLines { words: [&0; LINES_MAX], len: 0 };
        collect(&mut lines);
        lines.read();
    }

    #[inline]
    pub fn add(&mut self, word: &'a u64) {
        if self.len == LINES_MAX {
            self.read();
        }
        if let Some(slot) = self.words.get_mut(self.len) {
            *slot = word;
            self.len = self.len.wrapping_add(1);
        }
    }

    fn read(&mut self) {
        let words = self.words.iter().take(core::mem::take(&mut self.len));
        black_box(words.fold(0, |all, word| all ^ **word));
    }
}
