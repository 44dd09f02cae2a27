//! Parses the dates, weekdays and times of day that are used to create and select performances.

use std::collections::{BTreeSet, HashSet};
use std::ops::RangeInclusive;

use jiff::civil::{Date, DateTime, Time, Weekday};

use crate::problem::Problem;
use crate::time_zone::Zone;

const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// Reads a whole day, one instant, or `FIRST..LAST`, as wall-clock times.
pub fn period(field: &str, text: &str, zone: &Zone) -> Result<RangeInclusive<DateTime>, Problem> {
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    let first = parse_bound(field, first, Time::MIN, zone)?;
    let last = parse_bound(field, last, Time::MAX, zone)?;
    if last < first {
        return Err(Problem::bad_request(format!("{field}: {text:?} ends before it starts")));
    }
    Ok(first..=last)
}

/// Reads a date with or without a time. A date alone gets the `default` time.
pub(crate) fn parse_bound(field: &str, text: &str, default: Time, zone: &Zone) -> Result<DateTime, Problem> {
    let text = text.trim();
    let (day, clock) = text.split_once(['T', 't', ' ']).unwrap_or((text, ""));
    let clock = if clock.is_empty() { Some(default) } else { parse_time(clock) };
    let local = parse_date(day).zip(clock).map(|(day, clock)| day.to_datetime(clock));
    // Otherwise, the text may be a timestamp with an offset, which is converted to the zone's local time.
    local.or_else(|| Some(zone.civil(zone.parse_time(text)?))).ok_or_else(|| {
        Problem::bad_request(format!("{field}: {text:?} is not a valid date, such as 2083-06-10 or 2083-06-10T19:30"))
    })
}

/// Parses a date. The year must come first, so that day and month cannot be confused.
fn parse_date(text: &str) -> Option<Date> {
    let mut parts = text.splitn(3, ['-', '/', '.']);
    let year = parts.next().filter(|year| year.len() == 4)?;
    let (month, day) = (parts.next()?, parts.next()?);
    Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok()
}

/// Returns the date and time of an RFC 3339 timestamp, to the minute.
pub(crate) fn wall_clock(text: &str) -> Option<DateTime> {
    text.get(.."2083-06-10T19:30".len())?.parse().ok()
}

/// Reads names such as `Tue` and ranges such as `fri-mon`.
pub fn weekdays(texts: &[String]) -> Result<HashSet<Weekday>, Problem> {
    let weekday = |text: &str| {
        let name = text.trim().to_lowercase();
        let found = WEEKDAYS.iter().position(|day| name.len() >= 2 && day.starts_with(&name));
        found.map(|offset| Weekday::Monday.wrapping_add(offset as i64)).ok_or_else(|| {
            Problem::bad_request(format!("weekdays: {text:?} is not a valid weekday, such as tue or tue-sat"))
        })
    };
    let mut days = HashSet::new();
    for text in texts {
        let (first, last) = text.split_once(['-', '–']).unwrap_or((text, text));
        let (first, last) = (weekday(first)?, weekday(last)?);
        days.extend(first.cycle_forward().take_while(|day| *day != last));
        days.insert(last);
    }
    Ok(days)
}

pub fn times(texts: &[String]) -> Result<BTreeSet<Time>, Problem> {
    let read = |text: &String| {
        parse_time(text)
            .ok_or_else(|| Problem::bad_request(format!("times: {text:?} is not a valid time of day, such as 19:30")))
    };
    texts.iter().map(read).collect()
}

/// Reads `19:30`, `19.30`, `19:30:00` or `7:30 pm`.
fn parse_time(text: &str) -> Option<Time> {
    let text = text.trim().to_lowercase();
    let (clock, am_pm) = text.split_at(text.find(['a', 'p']).unwrap_or(text.len()));
    let mut parts = clock.trim().splitn(3, [':', '.']);
    let hour = match (parts.next()?.parse::<i8>().ok()?, am_pm) {
        (hour, "") => hour,
        (hour @ 1..=12, "am") => hour % 12,
        (hour @ 1..=12, "pm") => hour % 12 + 12,
        _ => return None,
    };
    let mut next_two_digits =
        || parts.next().map_or(Some(0), |part| part.parse::<i8>().ok().filter(|_| part.len() == 2));
    Time::new(hour, next_two_digits()?, next_two_digits()?, 0).ok()
}
