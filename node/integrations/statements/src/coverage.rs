//! Decides whether the statements should contain a movement, given its time.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::time::{self, DAY_MS};
use crate::{Options, Row};

/// The periods and the days seen while reading.
#[derive(Default)]
pub struct Days {
    spans: BTreeSet<(u64, u64)>,
    offset_s: i32,
}

impl Days {
    pub fn add_period(&mut self, from_ms: u64, until_ms: u64) {
        self.spans.insert((from_ms, until_ms));
    }

    /// Adds the row's day, unless its file states a period.
    pub fn add_row(&mut self, row: &Row, has_period: bool) {
        self.offset_s = row.offset_s;
        if !has_period {
            let local_ms = time::day(row.at_ms, row.offset_s) * DAY_MS;
            let from_ms = local_ms.saturating_add_signed(i64::from(row.offset_s) * -1000);
            self.add_period(from_ms, from_ms + DAY_MS);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }
}

pub struct Coverage {
    /// Sorted spans that do not touch.
    spans: Vec<Range<u64>>,
    pub period: Range<u64>,
    pub offset_s: i32,
    grace_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Place {
    Covered,
    /// A day within the period that no statement covers, counted from 1970.
    MissingDay(u64),
    Outside,
}

impl Coverage {
    pub fn new(days: Days, options: &Options) -> Self {
        let mut spans = Vec::<Range<u64>>::new();
        for (from_ms, until_ms) in days.spans {
            match spans.last_mut() {
                Some(last) if from_ms <= last.end => last.end = last.end.max(until_ms),
                _ => spans.push(from_ms..until_ms),
            }
        }
        // Statements without any row leave the period open. Otherwise they would agree with all books.
        let from_ms = options
            .from_ms
            .or(spans.first().map(|span| span.start))
            .unwrap_or(0);
        let until_ms = options
            .until_ms
            .or(spans.last().map(|span| span.end))
            .unwrap_or(u64::MAX);
        Self {
            spans,
            period: from_ms..until_ms,
            offset_s: days.offset_s,
            grace_ms: options.grace_ms,
        }
    }

    /// Places a movement. One close to midnight is covered only if the neighbouring day is too.
    pub fn place(&self, at_ms: u64) -> Place {
        if !self.period.contains(&at_ms) {
            return Place::Outside;
        }
        let times = [
            at_ms,
            at_ms.saturating_add(self.grace_ms),
            at_ms.saturating_sub(self.grace_ms),
        ];
        match times.into_iter().find(|at_ms| !self.covers(*at_ms)) {
            None => Place::Covered,
            Some(at_ms) if self.period.contains(&at_ms) => {
                Place::MissingDay(time::day(at_ms, self.offset_s))
            }
            Some(_) => Place::Outside,
        }
    }

    fn covers(&self, at_ms: u64) -> bool {
        let index = self.spans.partition_point(|span| span.end <= at_ms);
        self.spans
            .get(index)
            .is_some_and(|span| span.contains(&at_ms))
    }
}
