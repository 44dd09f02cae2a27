//! Maps indices of a group's log to cursors in a sale's order feed. Each *mark* says where the feed ended at some
//! earlier indices. A partner's position therefore needs one index for each group, instead of a cursor for each event.
//!
//! Marks are hints. A missing one makes a reader repeat entries, and never skip any.

use onsale_core::orders::OrderCursor;

/// The marks are thinned whenever the feed has grown by this much.
const THIN_EVERY: u64 = 256;
/// Thinning leaves gaps of about a mark's distance from the end, divided by this. That leaves at most 1,000 marks.
const PRECISION: u64 = 32;
const ARCHIVED_MAX: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FeedMarks {
    /// The feed has not changed after this index.
    changed_index: u64,
    /// Oldest first, and all of the current epoch.
    earlier: Vec<Mark>,
}

/// The feed ended at `end` from index `from` until just before `until`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Mark {
    from: u64,
    until: u64,
    end: OrderCursor,
}

fn length(cursor: OrderCursor) -> u64 {
    u64::from(cursor.placed) + u64::from(cursor.changed)
}

impl FeedMarks {
    /// Starts without knowledge of anything before `index`.
    pub fn new(index: u64) -> FeedMarks {
        FeedMarks { changed_index: index, earlier: Vec::new() }
    }

    /// Records that the entry at `index` moved the feed's end. A frozen sale has none.
    pub fn record(&mut self, index: u64, before: Option<OrderCursor>, after: Option<OrderCursor>) {
        let from = std::mem::replace(&mut self.changed_index, index);
        let Some((end, after)) = before.zip(after).filter(|(a, b)| a.epoch == b.epoch) else {
            return self.earlier.clear();
        };
        self.earlier.push(Mark { from, until: index, end });
        if length(end) / THIN_EVERY != length(after) / THIN_EVERY {
            self.thin(length(after));
        }
    }

    /// Drops each mark whose successor is close enough to the last one that stays.
    fn thin(&mut self, feed_length: u64) {
        let mut successors = Vec::from_iter(self.earlier.iter().skip(1).map(|it| length(it.end))).into_iter();
        let mut covered_up_to = 0;
        self.earlier.retain(|mark| {
            let at = length(mark.end);
            let stays = successors.next().is_none_or(|successor| successor > covered_up_to);
            if stays {
                covered_up_to = at + feed_length.saturating_sub(at) / PRECISION;
            }
            stays
        });
    }

    /// Returns cursors that enclose all changes in `after + 1..=through`, or `None` if there are none. An end of `None`
    /// is the feed's own.
    pub fn span(&self, after: u64, through: u64) -> Option<(OrderCursor, Option<OrderCursor>)> {
        (self.changed_index > after).then(|| {
            let start = self.earlier.iter().rfind(|mark| mark.from <= after);
            let end = self.earlier.iter().find(|mark| mark.until > through);
            (start.map(|it| it.end).unwrap_or_default(), end.map(|it| it.end))
        })
    }

    pub(crate) fn shrink_for_archive(&mut self) {
        self.earlier.drain(..self.earlier.len().saturating_sub(ARCHIVED_MAX));
        self.earlier.shrink_to_fit();
    }

    pub(crate) fn to_words(&self) -> Vec<u64> {
        let marks = self.earlier.iter().flat_map(|&Mark { from, until, end }| {
            [from, until, end.epoch.into(), end.placed.into(), end.changed.into()]
        });
        std::iter::once(self.changed_index).chain(marks).collect()
    }

    pub(crate) fn from_words(words: &[u64]) -> Option<FeedMarks> {
        let (&changed_index, marks) = words.split_first()?;
        let marks = marks.as_chunks::<5>().0.iter().map(|&[from, until, epoch, placed, changed]| {
            let [epoch, placed, changed] = [epoch, placed, changed].map(|it| it as u32);
            Mark { from, until, end: OrderCursor { epoch, placed, changed } }
        });
        Some(FeedMarks { changed_index, earlier: marks.collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(epoch: u32, placed: u32) -> Option<OrderCursor> {
        Some(OrderCursor { epoch, placed, changed: 0 })
    }

    #[test]
    fn thinned_marks_enclose_every_span_closely() {
        const ORDERS: u32 = 50_000;
        let mut marks = FeedMarks::new(0);
        // Every other log entry places an order.
        for order in 1..=ORDERS {
            marks.record((2 * order).into(), end(0, order - 1), end(0, order));
        }
        assert!(marks.earlier.len() < 600);
        assert_eq!(FeedMarks::from_words(&marks.to_words()).as_ref(), Some(&marks));
        for index in (0..2 * ORDERS).rev().step_by(7) {
            let (start, end) = marks.span(index.into(), index.into()).unwrap();
            let (start, end) = (start.placed, end.map_or(ORDERS, |it| it.placed));
            assert!((start..=end).contains(&(index / 2)), "{index}");
            assert!(end - start <= (ORDERS - index / 2) / 12, "{index}");
        }
        assert_eq!(marks.span((2 * ORDERS).into(), u64::MAX), None);
    }

    #[test]
    fn reset_and_unfreezing_restart_the_feed() {
        for (before, after) in [(end(0, 2), end(1, 5)), (None, end(0, 2))] {
            let mut marks = FeedMarks::new(1);
            marks.record(2, end(0, 1), end(0, 2));
            marks.record(3, before, after);
            assert_eq!(marks.span(1, 3), Some((OrderCursor::default(), None)));
        }
    }
}
