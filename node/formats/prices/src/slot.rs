//! A *slot* restricts a price rule to events that start on certain weekdays and at certain local times, such as
//! matinees. A sale has no time zones, so slots are evaluated here, and the sale stores only the result for each rule.

use std::fmt;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};

use super::fields::{Reader, Value};

const DAY_MINUTES: u16 = 24 * 60;
const EVERY_DAY: u8 = 0b111_1111;

/// The time zone in which slots are evaluated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone(TimeZone);

/// A weekly time window. If its end is earlier than its start, it continues into the next day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slot {
    /// A bit for each day on which the window starts. Monday is the lowest.
    weekdays: u8,
    /// Minutes since midnight. The end is exclusive.
    from_min: u16,
    until_min: u16,
}

impl Zone {
    /// Parses `Europe/Berlin` or `+02:00`. It uses the bundled time zone database, so that all nodes agree.
    pub fn read(text: &str) -> Result<Zone, String> {
        let zone = match offset(text) {
            Some(offset) => Some(TimeZone::fixed(offset)),
            None => TimeZoneDatabase::bundled().get(text).ok(),
        };
        let error = || format!("{text:?} is not a valid time zone: write it like Europe/Berlin or +02:00");
        zone.map(Zone).ok_or_else(error)
    }

    pub(crate) fn into_rules(self) -> TimeZone {
        self.0
    }

    /// Returns the local weekday (0 is Monday) and minute of the day.
    fn local(&self, unix_ms: i64) -> Option<(u8, u16)> {
        let timestamp = Timestamp::from_millisecond(unix_ms).ok()?;
        Some(weekday_and_minute(self.0.to_datetime(timestamp)))
    }
}

fn weekday_and_minute(local: DateTime) -> (u8, u16) {
    let weekday = local.weekday().to_monday_zero_offset();
    let minute = local.hour() as u16 * 60 + local.minute() as u16;
    (weekday as u8, minute)
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"].into_iter();
        let days = days.zip(0_u8..).filter(|(_, at)| self.weekdays >> at & 1 == 1);
        let days: Vec<&str> = days.map(|(day, _)| day).collect();
        let [from, until] = [self.from_min, self.until_min].map(|at| format!("{:02}:{:02}", at / 60, at % 60));
        write!(f, "{} from {from} until {until}", days.join(", "))
    }
}

/// Parses a UTC offset such as `+02:00`, `-0330` or `+02`.
fn offset(text: &str) -> Option<Offset> {
    let (sign, rest) = match text.split_at_checked(1)? {
        ("+", rest) => (1, rest),
        ("-", rest) => (-1, rest),
        _ => return None,
    };
    let digits = rest.replacen(':', "", 1);
    let (hours, minutes) = match digits.len() {
        2 => (digits.as_str(), "00"),
        4 => digits.split_at_checked(2)?,
        _ => return None,
    };
    let (hours, minutes) = (two_digits(hours, 24)?, two_digits(minutes, 60)?);
    Offset::from_seconds(sign * i32::from(hours * 60 + minutes) * 60).ok()
}

fn two_digits(digits: &str, end: u16) -> Option<u16> {
    let are_digits = digits.len() == 2 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let number = digits.parse().ok().filter(|_| are_digits);
    number.filter(|number| *number < end)
}

/// Parses `14:00`, `9:30` or TOML's `14:00:00`. The maximum is `24:00`.
fn minute_of_day(text: &str) -> Option<u16> {
    let text = match text.strip_suffix(":00") {
        Some(short) if short.contains(':') => short,
        _ => text,
    };
    let (hours, minutes) = text.split_once(':').filter(|(hours, _)| !hours.is_empty())?;
    let minute = two_digits(&format!("{hours:0>2}"), 25)? * 60 + two_digits(minutes, 60)?;
    (minute <= DAY_MINUTES).then_some(minute)
}

impl Slot {
    /// Reads `{ weekdays = [6, 7], from = "14:00", until = "17:00" }`. The defaults are every day, and the whole day.
    pub fn read(value: &Value<'_>, reader: &mut Reader<'_>) -> Option<Slot> {
        let mut fields = reader.table(value)?;
        let mut weekdays = EVERY_DAY;
        if let Some(value) = fields.get("weekdays") {
            let days = reader.list(value);
            if days.is_empty() {
                reader.error(value.span(), "must list at least one day: 1 is Monday, 7 is Sunday");
            }
            let days = days.into_iter().filter_map(|day| reader.count(day, 1..8));
            // Day 1 is bit 0, so the weekend `[6, 7]` becomes `0b110_0000`.
            weekdays = days.fold(0, |days, day| days | 1 << (day - 1));
        }
        let mut time = |name, fallback| {
            let Some(value) = fields.get(name) else {
                return fallback;
            };
            let text = reader.text(value).unwrap_or_default();
            minute_of_day(&text).unwrap_or_else(|| {
                // The text is empty only if `reader.text` has already reported an error.
                if !text.is_empty() {
                    reader.error(value.span(), format!("{text:?} is not a valid time of day: write it like 14:00"));
                }
                fallback
            })
        };
        let (from_min, until_min) = (time("from", 0), time("until", DAY_MINUTES));
        if from_min == until_min {
            reader.error(value.span(), "`from` and `until` must differ");
        } else if (from_min, until_min) == (DAY_MINUTES, 0) {
            reader.warn(value.span(), "a slot from 24:00 until 00:00 never applies");
        } else if fields.entries().is_empty() {
            let message =
                "the slot is empty, so the rule never applies: add `weekdays`, `from` or `until`, or remove the key";
            reader.warn(value.span(), message);
        }
        fields.finish(reader);
        Some(Slot { weekdays, from_min, until_min })
    }

    pub fn contains(&self, unix_ms: i64, zone: &Zone) -> bool {
        zone.local(unix_ms).is_some_and(|local| self.covers(local))
    }

    pub(crate) fn contains_local(&self, local: DateTime) -> bool {
        self.covers(weekday_and_minute(local))
    }

    fn covers(&self, (weekday, minute): (u8, u16)) -> bool {
        let begins = |weekday: u8| self.weekdays >> (weekday % 7) & 1 == 1;
        let (after_start, before_end) = (minute >= self.from_min, minute < self.until_min);
        if self.from_min < self.until_min {
            begins(weekday) && after_start && before_end
        } else {
            // An overnight window started either today or yesterday, which is `weekday + 6` modulo 7.
            begins(weekday) && after_start || begins(weekday + 6) && before_end
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_and_times_are_read_as_people_write_them() {
        for (text, expected) in [
            ("Europe/Berlin", (3, 13 * 60)),
            ("europe/berlin", (3, 13 * 60)),
            ("+02:00", (3, 14 * 60)),
            ("-0330", (3, 8 * 60 + 30)),
            ("+13", (4, 60)),
            ("UTC", (3, 12 * 60)),
        ] {
            let zone = Zone::read(text).unwrap();
            // Thursday, the first of January 2026, at noon.
            assert_eq!(zone.local(1_767_268_800_000), Some(expected), "{text}");
        }
        for text in ["", "Berlin", "+2", "+25:00", "++02", "+02:60", "+é1", "Europe/Bärlin"] {
            assert!(Zone::read(text).is_err(), "{text}");
        }
        let times = ["14:00", "14:00:00", "00:00", "24:00", "9:30"].map(minute_of_day);
        assert_eq!(times, [840, 840, 0, 1_440, 570].map(Some));
        for text in ["", "14", ":30", "24:01", "14:60", "14:00:30", "-1:00"] {
            assert_eq!(minute_of_day(text), None, "{text}");
        }
    }

    #[test]
    fn overnight_slot_belongs_to_its_first_day() {
        let friday_night = Slot { weekdays: 1 << 4, from_min: 22 * 60, until_min: 2 * 60 };
        let utc = Zone::read("UTC").unwrap();
        // Friday, the second of January 2026.
        let friday = 1_767_312_000_000;
        let starts = |hours: i64| friday_night.contains(friday + hours * 3_600_000, &utc);
        // Hours count from Friday 00:00. Hour 1 belongs to Thursday night, 25 is Saturday 01:00, 26 is the exclusive
        // end, and 46 is Saturday 22:00.
        assert_eq!([1, 21, 22, 25, 26, 46].map(starts), [false, false, true, true, false, false]);
    }
}
