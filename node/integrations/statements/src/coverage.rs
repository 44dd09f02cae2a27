//! Tracks the periods that the statements cover, to decide whether they should contain a given transaction.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::time::{self, DAY_MS};
use crate::{Options, Row};

/// The periods and the days seen while reading.
#[derive(Default)]
pub struct Days {
    periods: BTreeSet<(u64, u64)>,
    offset_s: i32,
    last_row_ms: u64,
}

impl Days {
    pub(crate) fn add_period(&mut self, from_ms: u64, until_ms: u64) {
        self.periods.insert((from_ms, until_ms));
    }

    /// Adds the row's day, unless its file states a period.
    pub fn add_row(&mut self, row: &Row, has_period: bool) {
        self.offset_s = row.offset_s;
        self.last_row_ms = self.last_row_ms.max(row.at_ms);
        if !has_period {
            let local_ms = time::local_day(row.at_ms, row.offset_s) * DAY_MS;
            let from_ms = local_ms.saturating_add_signed(i64::from(row.offset_s) * -1000);
            self.add_period(from_ms, from_ms + DAY_MS);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.periods.is_empty()
    }
}

pub struct Coverage {
    /// The covered periods, sorted and merged.
    periods: Vec<Range<u64>>,
    /// The whole period under reconciliation, which may include days without a statement.
    pub period: Range<u64>,
    pub offset_s: i32,
    grace_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    Covered,
    /// A day within the period that no statement covers, counted from 1970.
    MissingDay(u64),
    Outside,
}

impl Coverage {
    /// `saved_ms` is when the newest file was written. A statement downloaded during its last day ends then.
    pub fn new(days: Days, saved_ms: Option<u64>, options: &Options) -> Self {
        let mut periods = Vec::<Range<u64>>::new();
        for (from_ms, until_ms) in days.periods {
            match periods.last_mut() {
                Some(last) if from_ms <= last.end => last.end = last.end.max(until_ms),
                _ => periods.push(from_ms..until_ms),
            }
        }
        // Without any rows, the period is unbounded. Otherwise empty statements would agree with any ledger.
        let from_ms = options.from_ms.or(periods.first().map(|it| it.start));
        // A later row shows that the file's time is wrong.
        let saved_ms = saved_ms.filter(|at_ms| *at_ms > days.last_row_ms.max(from_ms.unwrap_or(0)));
        let until_ms = options.until_ms.or(periods.last().map(|it| it.end.min(saved_ms.unwrap_or(u64::MAX))));
        Self {
            periods,
            period: from_ms.unwrap_or(0)..until_ms.unwrap_or(u64::MAX),
            offset_s: days.offset_s,
            grace_ms: options.grace_ms,
        }
    }

    /// Classifies a transaction's time. A time close to midnight is covered only if the neighbouring day is too.
    pub fn scope(&self, at_ms: u64) -> Scope {
        if !self.period.contains(&at_ms) {
            return Scope::Outside;
        }
        let times = [at_ms, at_ms.saturating_add(self.grace_ms), at_ms.saturating_sub(self.grace_ms)];
        match times.into_iter().find(|at_ms| !self.covers(*at_ms)) {
            None => Scope::Covered,
            Some(at_ms) if self.period.contains(&at_ms) => Scope::MissingDay(time::local_day(at_ms, self.offset_s)),
            Some(_) => Scope::Outside,
        }
    }

    fn covers(&self, at_ms: u64) -> bool {
        let index = self.periods.partition_point(|it| it.end <= at_ms);
        self.periods.get(index).is_some_and(|it| it.contains(&at_ms))
    }
}
