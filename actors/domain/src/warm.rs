//! Reads of memory that is needed soon, so that they overlap: a hint to the processor, without any
//! effect on what is decided. See `Sale::warm`.

use core::hint::black_box;

#[inline]
pub(crate) fn warm_first<T: Copy>(items: &[T]) {
    black_box(items.first().copied());
}

/// The most seats that are warmed together.
pub(crate) const AHEAD: usize = 32;

/// Words that `Lines` reads in one go.
const LINES_MAX: usize = 96;

/// Cache lines to be read together. With hashing between two reads, the processor would overlap only a few.
pub(crate) struct Lines<'a> {
    words: [&'a u64; LINES_MAX],
    len: usize,
}

impl<'a> Lines<'a> {
    /// Reads the lines that `name` adds.
    #[inline]
    pub(crate) fn warm(name: impl FnOnce(&mut Lines<'a>)) {
        let mut lines = Lines {
            words: [&0; LINES_MAX],
            len: 0,
        };
        name(&mut lines);
        lines.read();
    }

    #[inline]
    pub(crate) fn add(&mut self, word: &'a u64) {
        if self.len == LINES_MAX {
            self.read();
        }
        if let Some(place) = self.words.get_mut(self.len) {
            *place = word;
            self.len = self.len.wrapping_add(1);
        }
    }

    fn read(&mut self) {
        let words = self.words.iter().take(core::mem::take(&mut self.len));
        black_box(words.fold(0, |all, word| all ^ **word));
    }
}
