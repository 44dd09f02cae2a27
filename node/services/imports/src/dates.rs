//! Parses dates and times in the many formats that spreadsheets contain. It never guesses the order of day and month.

use jiff::civil::{Date, Time};
use onsale_api::imports::DateOrder;
use onsale_api::time_zone::Zone;

/// Month names in English, German, French, Spanish, Italian and Dutch, without accents.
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

/// The day-first and month-first interpretations of a date. At least one is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ParsedDate {
    day_first: Option<Date>,
    month_first: Option<Date>,
    pub time: Option<Time>,
}

/// A run of digits, and the text between it and the next one.
type Number<'a> = (&'a str, &'a str);

impl ParsedDate {
    /// Parses a date with an optional time. A timestamp with an offset is converted to the venue's `zone`.
    pub fn parse(text: &str, zone: &Zone) -> Option<ParsedDate> {
        let unambiguous = |date, time: Option<Time>| ParsedDate {
            day_first: Some(date),
            month_first: Some(date),
            // Spreadsheets write midnight for a date without a time.
            time: time.filter(|time| *time != Time::midnight()),
        };
        let normalised = text.replace(" UTC", "Z").replace(" +", "+");
        if let Ok(at) = normalised.parse::<jiff::Timestamp>() {
            let at = zone.civil(at.as_millisecond());
            return Some(unambiguous(at.date(), Some(at.time())));
        }
        // A spreadsheet stores a date as a five-digit count of days.
        let is_serial = text.find(['.', ',']).unwrap_or(text.len()) == 5;
        let (counts_from_1904, step_s) = (false, 60);
        let serial =
            onsale_sheets::from_serial(&text.replace(',', "."), counts_from_1904, step_s).filter(|_| is_serial);
        let text = serial.unwrap_or_else(|| onsale_units::text::simplify(text));
        let mut numbers = split_numbers(&text);
        // Search from the end, because a leading weekday may look like a month.
        let month = text.rsplit(|c: char| !c.is_alphabetic()).find_map(month_number);
        // How many of the numbers form the date: one in `20270304`, two in `4 March 2027`, and otherwise three.
        let date_len = match numbers.first()? {
            (digits, _) if digits.len() == 8 => 1,
            _ if month.is_some() => 2,
            _ => 3,
        };
        let clock = numbers.split_off(date_len.min(numbers.len()));
        let time = if clock.is_empty() { None } else { Some(parse_time(&clock, &text)?) };
        let date = match (&numbers[..], month) {
            (&[(all, _)], _) if date_len == 1 => date(&all[..4], all[4..6].parse().ok(), &all[6..]),
            // If the year is missing, the hour must not be mistaken for it.
            (&[.., (_, after)], _) if follows_hour(after) => None,
            (&[(year, _), (day, _)], Some(_)) if year.len() == 4 => date(year, month, day),
            (&[(day, _), (year, _)], Some(_)) => date(year, month, day),
            (&[(year, _), (month, _), (day, _)], _) if year.len() == 4 => date(year, month.parse().ok(), day),
            // Dates with dots, such as `4.3.2027`, always have the day first.
            (&[(day, after), (month, _), (year, _)], _) if after.starts_with('.') => {
                date(year, month.parse().ok(), day)
            }
            // `4/3/2027` could be in either order.
            (&[(first, _), (second, _), (year, _)], _) => {
                let day_first = date(year, second.parse().ok(), first);
                let month_first = date(year, first.parse().ok(), second);
                return Some(ParsedDate { day_first, month_first, ..unambiguous(day_first.or(month_first)?, time) });
            }
            _ => None,
        };
        Some(unambiguous(date?, time))
    }

    /// Returns the order of day and month, if only one order gives a valid date.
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
            None => self.day_first.filter(|_| self.day_first == self.month_first),
        }
    }
}

fn follows_hour(text: &str) -> bool {
    let text = text.trim_start();
    [":", "am", "pm"].iter().any(|suffix| text.starts_with(suffix))
}

fn split_numbers(mut text: &str) -> Vec<Number<'_>> {
    let is_digit = |c: char| c.is_ascii_digit();
    let mut numbers = Vec::new();
    while let Some(start) = text.find(is_digit) {
        let digits;
        (digits, text) = text[start..].split_at(text[start..].bytes().take_while(u8::is_ascii_digit).count());
        numbers.push((digits, text.split(is_digit).next().unwrap_or_default()));
    }
    numbers
}

fn month_number(word: &str) -> Option<i8> {
    let matches = |names: &&str| word.len() >= 3 && names.split(' ').any(|name| name.starts_with(word));
    MONTHS.iter().position(matches).map(|at| at as i8 + 1)
}

fn date(year: &str, month: Option<i8>, day: &str) -> Option<Date> {
    let century = match year.len() {
        2 => 2_000,
        4 => 0,
        _ => return None,
    };
    let year = century + year.parse::<i16>().ok()?;
    Date::new(year, month?, day.parse().ok()?).ok()
}

/// Parses `1930`, `19:30` or `7 pm`. The Chinese words for afternoon and evening also mean `pm`.
fn parse_time(numbers: &[Number<'_>], text: &str) -> Option<Time> {
    let (hour, minute) = match numbers {
        [(both, _), ..] if both.len() >= 4 => (&both[..2], &both[2..4]),
        [(hour, after), (minute, _), ..] if after.chars().count() == 1 => (*hour, *minute),
        [(hour, _), ..] => (*hour, "0"),
        [] => return None,
    };
    let has_suffix = |word: &str| numbers.iter().any(|(_, after)| after.replace(['.', ' '], "").starts_with(word));
    let hour = match hour.parse::<i8>().ok()? {
        12 if has_suffix("am") => 0,
        hour @ 1..12 if has_suffix("pm") || text.contains("下午") || text.contains('晚') => hour + 12,
        hour => hour,
    };
    Time::new(hour, minute.parse().ok()?, 0, 0).ok()
}
