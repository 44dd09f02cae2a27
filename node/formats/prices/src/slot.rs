//! Days and hours at which an event starts, by the clocks of its own place. A sale knows no time zones: it is told of each
//! rule whether the event starts in its slot.

use std::fmt;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};

use super::fields::{Reader, Value};

const DAY_MIN: u16 = 24 * 60;
const START_LEN: usize = "2027-03-02 10:00".len();
const EVERY_DAY: u8 = 0b111_1111;

/// The zone by whose clocks slots are meant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone(TimeZone);

/// A slot that ends before it begins goes on into the next day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slot {
    /// On which it begins: a bit each, Monday's the lowest.
    weekdays: u8,
    /// Minutes of the day; the last one is out.
    from_min: u16,
    until_min: u16,
}

impl Zone {
    /// Reads `Europe/Berlin` or `+02:00`. The zones are those that were built in, so that nodes do not differ.
    pub fn read(text: &str) -> Result<Zone, String> {
        let zone = match offset(text) {
            Some(offset) => Some(TimeZone::fixed(offset)),
            None => TimeZoneDatabase::bundled().get(text).ok(),
        };
        let wrong =
            || format!("{text:?} is not a valid time zone: write it like Europe/Berlin or +02:00");
        zone.map(Zone).ok_or_else(wrong)
    }

    /// The weekday, from 0 for Monday on, and the minute of the day.
    fn local(&self, unix_ms: i64) -> Option<(u8, u16)> {
        let local = self
            .0
            .to_datetime(Timestamp::from_millisecond(unix_ms).ok()?);
        Some(in_week(local))
    }
}

fn in_week(local: DateTime) -> (u8, u16) {
    let weekday = local.weekday().to_monday_zero_offset();
    (
        weekday as u8,
        local.hour() as u16 * 60 + local.minute() as u16,
    )
}

/// Returns the local start time with which the name of a time slot's section ends.
pub fn start_of_section(name: &str) -> Option<DateTime> {
    let start = name.get(name.len().saturating_sub(START_LEN)..)?;
    DateTime::strptime("%Y-%m-%d %H:%M", start).ok()
}

/// Returns the name that a time slot shares with the other slots of its section in a sketch.
pub fn stem_of_section(name: &str) -> Option<&str> {
    start_of_section(name)?;
    Some(name.get(..name.len().saturating_sub(START_LEN))?.trim_end())
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"].into_iter();
        let days = days
            .zip(0_u8..)
            .filter(|(_, at)| self.weekdays >> at & 1 == 1);
        let days: Vec<&str> = days.map(|(day, _)| day).collect();
        let [from, until] =
            [self.from_min, self.until_min].map(|at| format!("{:02}:{:02}", at / 60, at % 60));
        write!(f, "{} from {from} until {until}", days.join(", "))
    }
}

/// `+02:00`, `-0330` or `+02`.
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
    let (hours, minutes) = (number(hours, 24)?, number(minutes, 60)?);
    Offset::from_seconds(sign * i32::from(hours * 60 + minutes) * 60).ok()
}

fn number(digits: &str, end: u16) -> Option<u16> {
    let are_digits = digits.len() == 2 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let number = digits.parse().ok().filter(|_| are_digits);
    number.filter(|number| *number < end)
}

/// `14:00` or `9:30`, also as TOML writes times of the day, `14:00:00`; at most `24:00`.
fn minute_of_day(text: &str) -> Option<u16> {
    let text = match text.strip_suffix(":00") {
        Some(short) if short.contains(':') => short,
        _ => text,
    };
    let (hours, minutes) = text
        .split_once(':')
        .filter(|(hours, _)| !hours.is_empty())?;
    let minute = number(&format!("{hours:0>2}"), 25)? * 60 + number(minutes, 60)?;
    (minute <= DAY_MIN).then_some(minute)
}

impl Slot {
    /// Reads `{ weekdays = [6, 7], from = "14:00", until = "17:00" }`. What is missing is every day, or all of the day.
    pub fn read(value: &Value<'_>, reader: &mut Reader<'_>) -> Option<Slot> {
        let mut fields = reader.table(value)?;
        let mut weekdays = EVERY_DAY;
        if let Some(value) = fields.get("weekdays") {
            let days = reader.list(value);
            if days.is_empty() {
                reader.fault(
                    value.span(),
                    "must list at least one day: 1 is Monday, 7 is Sunday",
                );
            }
            let days = days.into_iter().filter_map(|day| reader.count(day, 1..8));
            weekdays = days.fold(0, |days, day| days | 1 << (day - 1));
        }
        let mut time = |name, otherwise| {
            let Some(value) = fields.get(name) else {
                return otherwise;
            };
            let text = reader.text(value).unwrap_or_default();
            minute_of_day(&text).unwrap_or_else(|| {
                if !text.is_empty() {
                    reader.fault(
                        value.span(),
                        format!("{text:?} is not a valid time of day: write it like 14:00"),
                    );
                }
                otherwise
            })
        };
        let (from_min, until_min) = (time("from", 0), time("until", DAY_MIN));
        if from_min == until_min {
            reader.fault(value.span(), "`from` and `until` must differ");
        } else if (from_min, until_min) == (DAY_MIN, 0) {
            reader.warn(value.span(), "a slot from 24:00 until 00:00 never applies");
        } else if fields.all().is_empty() {
            reader.warn(
                value.span(),
                "the slot is empty: add `weekdays`, `from` or `until`, or remove the key",
            );
        }
        fields.end(reader);
        Some(Slot {
            weekdays,
            from_min,
            until_min,
        })
    }

    /// Returns whether something that starts at this moment starts in the slot.
    pub fn has(&self, unix_ms: i64, zone: &Zone) -> bool {
        zone.local(unix_ms).is_some_and(|local| self.covers(local))
    }

    /// Works like `has` for a time on the venue's clock.
    pub fn has_local(&self, local: DateTime) -> bool {
        self.covers(in_week(local))
    }

    fn covers(&self, (weekday, minute): (u8, u16)) -> bool {
        let begins = |weekday: u8| self.weekdays >> (weekday % 7) & 1 == 1;
        let (has_begun, is_on) = (minute >= self.from_min, minute < self.until_min);
        match self.from_min < self.until_min {
            true => begins(weekday) && has_begun && is_on,
            false => begins(weekday) && has_begun || begins(weekday + 6) && is_on,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_and_times_are_read_as_people_write_them() {
        for (text, at) in [
            ("Europe/Berlin", (3, 13 * 60)),
            ("europe/berlin", (3, 13 * 60)),
            ("+02:00", (3, 14 * 60)),
            ("-0330", (3, 8 * 60 + 30)),
            ("+13", (4, 60)),
            ("UTC", (3, 12 * 60)),
        ] {
            let zone = Zone::read(text).unwrap_or_else(|why| panic!("{why}"));
            // Thursday, the first of January 2026, at noon.
            assert_eq!(zone.local(1_767_268_800_000), Some(at), "{text}");
        }
        for text in [
            "",
            "Berlin",
            "+2",
            "+25:00",
            "++02",
            "+02:60",
            "+é1",
            "Europe/Bärlin",
        ] {
            assert!(Zone::read(text).is_err(), "{text}");
        }
        let times = ["14:00", "14:00:00", "00:00", "24:00", "9:30"].map(minute_of_day);
        assert_eq!(times, [840, 840, 0, 1_440, 570].map(Some));
        for text in ["", "14", ":30", "24:01", "14:60", "14:00:30", "-1:00"] {
            assert_eq!(minute_of_day(text), None, "{text}");
        }
    }

    #[test]
    fn a_slot_over_midnight_is_that_of_the_day_it_begins_on() {
        let friday_night = Slot {
            weekdays: 1 << 4,
            from_min: 22 * 60,
            until_min: 2 * 60,
        };
        let utc = Zone::read("UTC").expect("is one");
        // Friday, the second of January 2026.
        let friday = 1_767_312_000_000;
        let starts = |hours: i64| friday_night.has(friday + hours * 3_600_000, &utc);
        assert_eq!(
            [1, 21, 22, 25, 26, 46].map(starts),
            [false, false, true, true, false, false]
        );
    }
}
