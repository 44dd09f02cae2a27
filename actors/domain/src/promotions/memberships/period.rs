//! The days on which a membership is valid, in the local time of its plan.

use onsale_core::stored;

use super::Plan;
use crate::event::schedule::DAY_MS;

/// Days since 1 January 1970.
pub type Day = u16;

const MONTHS_MAX: u16 = 1_200;

/// Both days are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    pub first: Day,
    pub last: Day,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Term {
    Fixed { period: Period },
    FromPurchase { months: u16 },
}

stored!(Period: first last);
stored!(Term: 1 Fixed { period }, 2 FromPurchase { months });

impl Term {
    pub fn is_valid(self) -> bool {
        match self {
            Term::Fixed { period } => period.first <= period.last,
            Term::FromPurchase { months } => (1..=MONTHS_MAX).contains(&months),
        }
    }

    /// Returns the period of a card that is bought on a day.
    pub fn period_from(self, first: Day) -> Period {
        match self {
            Term::Fixed { period } => period,
            Term::FromPurchase { months } => Period { first, last: last_day(first, months).unwrap_or(Day::MAX) },
        }
    }
}

/// Returns the day before the same date `months` later, or the end of that month if it has no such date.
fn last_day(first: Day, months: u16) -> Option<Day> {
    let lengths = (1970..2150_u16).flat_map(|year| {
        let february = if year.is_multiple_of(4) && year != 2100 { 29 } else { 28 };
        [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
    });
    let month_ranges = lengths.scan(0, |next: &mut Day, length| {
        let start = std::mem::replace(next, next.checked_add(length)?);
        Some(start..*next)
    });
    let mut later = month_ranges.skip_while(|month| month.end <= first).peekable();
    let offset = first.checked_sub(later.peek()?.start)?;
    let month = later.nth(months.into())?;
    month.start.saturating_add(offset).min(month.end).checked_sub(1)
}

impl Plan {
    fn offset_ms(&self, at_ms: u64) -> i64 {
        let end = self.offsets.partition_point(|(from_ms, _)| *from_ms <= at_ms);
        self.offsets.get(end.saturating_sub(1)).map_or(0, |(_, offset_ms)| *offset_ms)
    }

    pub fn day(&self, at_ms: u64) -> Day {
        Day::try_from(at_ms.saturating_add_signed(self.offset_ms(at_ms)).div_euclid(DAY_MS)).unwrap_or(Day::MAX)
    }

    /// Returns the local midnights at which a period starts and ends.
    pub(crate) fn bounds_ms(&self, period: Period) -> (u64, u64) {
        let midnight = |day: Day| {
            let local_ms = u64::from(day).saturating_mul(DAY_MS);
            let with_offset_at = |at_ms| local_ms.saturating_add_signed(self.offset_ms(at_ms).saturating_neg());
            // The first pass only estimates the instant whose offset applies.
            with_offset_at(with_offset_at(local_ms))
        };
        (midnight(period.first), midnight(period.last.saturating_add(1)))
    }
}

#[cfg(test)]
mod tests {
    use super::last_day;

    #[test]
    fn period_follows_the_calendar() {
        // 1 January to 31 December 2027.
        assert_eq!(last_day(20_819, 12), Some(21_183));
        // 31 January to 28 February 2027.
        assert_eq!(last_day(20_849, 1), Some(20_877));
        // 29 February 2028 to 28 February 2029.
        assert_eq!(last_day(21_243, 12), Some(21_608));
    }
}
