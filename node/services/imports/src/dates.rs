//! Reads dates and times as people and programs spell them. Day and month are never swapped by guessing.

use jiff::civil::{Date, Time};
use onsale_api::time_zone::Zone;

use crate::request::DateOrder;

/// English, German, French, Spanish, Italian and Dutch, without accents.
const MONTHS: [&str; 12] = [
    "january januar janner janvier enero gennaio januari",
    "february februar fevrier febrero febbraio februari",
    "march marz mrz mars marzo maart mrt",
    "april avril abril aprile",
    "may mai mayo maggio mei",
    "june juni juin junio giugno",
    "july juli juillet julio luglio",
    "august aout agosto augustus",
    "september septembre septiembre settembre",
    "october oktober octobre octubre ottobre",
    "november novembre noviembre",
    "december dezember decembre diciembre dicembre",
];

/// A date in both orders, at least one of which is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Spelled {
    day_first: Option<Date>,
    month_first: Option<Date>,
    pub time: Option<Time>,
}

/// A number with the text up to the next one.
type Number<'a> = (&'a str, &'a str);

impl Spelled {
    /// A timestamp with an offset is converted to the venue's `zone`.
    pub fn read(text: &str, zone: &Zone) -> Option<Spelled> {
        let certain = |date, time: Option<Time>| Spelled {
            day_first: Some(date),
            month_first: Some(date),
            time: time.filter(|it| *it != Time::midnight()),
        };
        if let Ok(at) = text
            .replace(" UTC", "Z")
            .replace(" +", "+")
            .parse::<jiff::Timestamp>()
        {
            let at = zone.civil(at.as_millisecond());
            return Some(certain(at.date(), Some(at.time())));
        }
        let is_serial = text
            .split(['.', ','])
            .next()
            .is_some_and(|days| days.len() == 5);
        let serial = sheets::from_serial(&text.replace(',', "."), false).filter(|_| is_serial);
        let text = serial.unwrap_or_else(|| units::text::simplify(text));
        let mut numbers = numbers(&text);
        // A weekday comes first, and may look like a month.
        let month = text
            .rsplit(|it: char| !it.is_alphabetic())
            .find_map(month_number);
        let length = match numbers.first()? {
            (digits, _) if digits.len() == 8 => 1,
            _ if month.is_some() => 2,
            _ => 3,
        };
        let clock = numbers.split_off(length.min(numbers.len()));
        let time = if clock.is_empty() {
            None
        } else {
            Some(time(&clock, &text)?)
        };
        let date = match (&numbers[..], month) {
            (&[(all, _)], _) if length == 1 => date(&all[..4], all[4..6].parse().ok(), &all[6..]),
            // Without a year, the hour would be taken for one.
            (&[.., (_, after)], _)
                if [":", "am", "pm"]
                    .iter()
                    .any(|it| after.trim_start().starts_with(it)) =>
            {
                None
            }
            (&[(year, _), (day, _)], Some(_)) if year.len() == 4 => date(year, month, day),
            (&[(day, _), (year, _)], Some(_)) => date(year, month, day),
            (&[(year, _), (month, _), (day, _)], _) if year.len() == 4 => {
                date(year, month.parse().ok(), day)
            }
            (&[(day, after), (month, _), (year, _)], _) if after.starts_with('.') => {
                date(year, month.parse().ok(), day)
            }
            (&[(first, _), (second, _), (year, _)], _) => {
                let (day_first, month_first) = (
                    date(year, second.parse().ok(), first),
                    date(year, first.parse().ok(), second),
                );
                return Some(Spelled {
                    day_first,
                    month_first,
                    ..certain(day_first.or(month_first)?, time)
                });
            }
            _ => None,
        };
        Some(certain(date?, time))
    }

    /// Returns the order that this date proves for its file.
    pub fn order(self) -> Option<DateOrder> {
        match (self.day_first, self.month_first) {
            (_, None) => Some(DateOrder::DayFirst),
            (None, _) => Some(DateOrder::MonthFirst),
            _ => None,
        }
    }

    /// Returns `None` if the date is ambiguous.
    pub fn date(self, order: Option<DateOrder>) -> Option<Date> {
        match self.order().or(order) {
            Some(DateOrder::DayFirst) => self.day_first,
            Some(DateOrder::MonthFirst) => self.month_first,
            None => self
                .day_first
                .filter(|_| self.day_first == self.month_first),
        }
    }
}

fn numbers(mut text: &str) -> Vec<Number<'_>> {
    let is_digit = |it: char| it.is_ascii_digit();
    let mut numbers = Vec::new();
    while let Some(start) = text.find(is_digit) {
        let digits;
        (digits, text) =
            text[start..].split_at(text[start..].bytes().take_while(u8::is_ascii_digit).count());
        numbers.push((digits, text.split(is_digit).next().unwrap_or_default()));
    }
    numbers
}

fn month_number(word: &str) -> Option<i8> {
    let is_meant =
        |names: &&str| word.len() >= 3 && names.split(' ').any(|name| name.starts_with(word));
    MONTHS.iter().position(is_meant).map(|at| at as i8 + 1)
}

fn date(year: &str, month: Option<i8>, day: &str) -> Option<Date> {
    let century = match year.len() {
        2 => 2_000,
        4 => 0,
        _ => return None,
    };
    Date::new(
        century + year.parse::<i16>().ok()?,
        month?,
        day.parse().ok()?,
    )
    .ok()
}

fn time(numbers: &[Number<'_>], text: &str) -> Option<Time> {
    let (hour, minute) = match numbers {
        [(both, _), ..] if both.len() >= 4 => (&both[..2], &both[2..4]),
        [(hour, after), (minute, _), ..] if after.chars().count() == 1 => (*hour, *minute),
        [(hour, _), ..] => (*hour, "0"),
        [] => return None,
    };
    let says = |word: &str| {
        numbers
            .iter()
            .any(|(_, after)| after.replace(['.', ' '], "").starts_with(word))
    };
    let hour = match hour.parse::<i8>().ok()? {
        12 if says("am") => 0,
        hour @ 1..12 if says("pm") || text.contains("下午") || text.contains('晚') => hour + 12,
        hour => hour,
    };
    Time::new(hour, minute.parse().ok()?, 0, 0).ok()
}
