//! Converts between Unix time and a venue's local time. It uses the bundled time zone database, so that all nodes
//! agree.

use std::fmt;

use jiff::civil::DateTime;
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};
use jiff::{Timestamp, ToSpan as _};

use crate::timestamp;

#[derive(Clone, Debug)]
pub struct Zone {
    rules: TimeZone,
    name: String,
}

/// A timestamp with the venue's UTC offset at that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Local {
    pub unix_ms: i64,
    pub offset_s: i32,
}

impl Zone {
    /// Finds a zone by its name in any letter case, or by an offset such as `+02:00`. An empty name is UTC.
    pub fn find(name: &str) -> Option<Zone> {
        match name.trim() {
            "" => Some(Zone::default()),
            offset if offset.starts_with(['+', '-']) => Zone::fixed(offset),
            name => {
                let rules = TimeZoneDatabase::bundled().get(name).ok()?;
                Some(Zone { name: rules.iana_name()?.to_owned(), rules })
            }
        }
    }

    fn fixed(offset: &str) -> Option<Zone> {
        // Local midnight on 1 January 1970, as a Unix time, is the negated offset.
        let minutes = -timestamp::parse(&format!("1970-01-01T00:00{offset}"))? / 60_000;
        if minutes == 0 {
            return Some(Zone::default());
        }
        let rules = TimeZone::fixed(Offset::from_seconds(minutes as i32 * 60).ok()?);
        let (sign, hours, minutes) = (&offset[..1], minutes.abs() / 60, minutes.abs() % 60);
        Some(Zone { rules, name: format!("{sign}{hours:02}:{minutes:02}") })
    }

    /// Returns a timestamp's explicit offset as a zone. `Z` does not count, because it says nothing about the venue.
    pub fn of_timestamp(text: &str) -> Option<Zone> {
        let (_, time) = text.trim().split_once(['T', 't', ' '])?;
        Zone::fixed(&time[time.find(['+', '-'])?..])
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn civil(&self, unix_ms: i64) -> DateTime {
        self.rules.to_datetime(Timestamp::from_millisecond(unix_ms).unwrap_or(Timestamp::MAX))
    }

    /// Formats a time like `2027-02-01 19:30`.
    pub fn format_time(&self, unix_ms: i64) -> String {
        self.civil(unix_ms).strftime("%Y-%m-%d %H:%M").to_string()
    }

    /// Parses a timestamp. One without an offset is interpreted in this zone.
    pub fn parse_time(&self, text: &str) -> Option<i64> {
        let at_ms = timestamp::parse(text)?;
        if text.ends_with(['Z', 'z']) || Zone::of_timestamp(text).is_some() {
            return Some(at_ms);
        }
        self.wall_clock_to_unix(at_ms)
    }

    /// Shifts `at_ms` by the wall-clock difference between `from_ms` and `to_ms`. Returns it unchanged if the result is
    /// out of range.
    pub fn shift(&self, at_ms: i64, from_ms: i64, to_ms: i64) -> i64 {
        let [at, from, to] = [at_ms, from_ms, to_ms].map(|unix_ms| self.local(unix_ms).clock_ms());
        let moved = self.wall_clock_to_unix(at + to - from);
        // Without a shift, skip the round trip, which could change a time in the hour that repeats in autumn.
        moved.filter(|_| from_ms != to_ms).unwrap_or(at_ms)
    }

    /// Returns the offset at a time and its next changes, as pairs of a timestamp and the offset in milliseconds.
    pub(crate) fn offsets_from(&self, unix_ms: i64, changes: usize) -> Vec<(u64, i64)> {
        let start = Timestamp::from_millisecond(unix_ms).unwrap_or(Timestamp::MAX);
        let later = self.rules.following(start).take(changes);
        std::iter::once(unix_ms)
            .chain(later.map(|it| it.timestamp().as_millisecond()))
            .map(|at_ms| (at_ms as u64, self.local(at_ms).clock_ms() - at_ms))
            .collect()
    }

    fn wall_clock_to_unix(&self, clock_ms: i64) -> Option<i64> {
        let clock = Offset::UTC.to_datetime(Timestamp::from_millisecond(clock_ms).ok()?);
        Some(self.rules.to_timestamp(clock).ok()?.as_millisecond())
    }

    pub fn local(&self, unix_ms: i64) -> Local {
        let offset = Timestamp::from_millisecond(unix_ms).map(|at| self.rules.to_offset(at));
        // Local mean times before 1900 have seconds in their offsets, which RFC 3339 cannot express.
        let offset_s = offset.map_or(0, |offset| offset.seconds() / 60 * 60);
        Local { unix_ms, offset_s }
    }

    /// Returns the start of the local day that contains `unix_ms`, or with `of_week`, the start of that week's Monday.
    pub fn day_start(&self, unix_ms: i64, of_week: bool) -> i64 {
        let start = || {
            let timestamp = Timestamp::from_millisecond(unix_ms).ok()?;
            let date = self.rules.to_datetime(timestamp).date();
            let back = if of_week { date.weekday().to_monday_zero_offset() } else { 0 };
            let date = date.checked_sub(back.days()).ok()?;
            let midnight = self.rules.to_timestamp(date.at(0, 0, 0, 0)).ok()?;
            Some(midnight.as_millisecond())
        };
        start().unwrap_or(unix_ms)
    }
}

impl Default for Zone {
    fn default() -> Zone {
        Zone { rules: TimeZone::UTC, name: "UTC".into() }
    }
}

impl Local {
    /// Returns the wall-clock time, in milliseconds since 1970-01-01 00:00 local time.
    pub fn clock_ms(self) -> i64 {
        self.unix_ms.saturating_add(i64::from(self.offset_s) * 1000)
    }

    /// Rounds down to a multiple of `step_ms` in local time, and returns Unix milliseconds.
    pub fn floor(self, step_ms: i64) -> i64 {
        self.unix_ms - self.clock_ms().rem_euclid(step_ms)
    }
}

/// RFC 3339 in whole seconds: `2027-02-01T19:30:00+01:00`.
impl fmt::Display for Local {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clock = timestamp::format(self.clock_ms().div_euclid(1000) * 1000);
        let clock = clock.trim_end_matches('Z');
        let sign = if self.offset_s < 0 { '-' } else { '+' };
        let minutes = self.offset_s.abs() / 60;
        write!(f, "{clock}{sign}{:02}:{:02}", minutes / 60, minutes % 60)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> i64 {
        timestamp::parse(text).unwrap()
    }

    #[test]
    fn zone_lookup_ignores_case_and_returns_canonical_name() {
        assert_eq!(Zone::find(" europe/BERLIN").unwrap().name(), "Europe/Berlin");
        assert_eq!(Zone::find("").unwrap().name(), "UTC");
        assert!(Zone::find("Berlin").is_none());
        assert!(Zone::find("Etc/Unknown").is_none());
    }

    #[test]
    fn day_and_hour_boundaries_use_local_time() {
        let berlin = Zone::find("Europe/Berlin").unwrap();
        let show = |unix_ms| berlin.local(unix_ms).to_string();
        // The clocks go back on this Sunday.
        let evening = at("2026-10-25T22:59:59Z");
        assert_eq!(show(evening), "2026-10-25T23:59:59+01:00");
        assert_eq!(show(berlin.day_start(evening, false)), "2026-10-25T00:00:00+02:00");
        assert_eq!(show(berlin.day_start(evening, true)), "2026-10-19T00:00:00+02:00");

        let newfoundland = Zone::find("America/St_Johns").unwrap();
        let hour = newfoundland.local(at("2027-01-01T00:10:00Z")).floor(3_600_000);
        assert_eq!(newfoundland.local(hour).to_string(), "2026-12-31T20:00:00-03:30");
    }
}
