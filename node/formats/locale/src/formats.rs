//! Writes money, numbers and dates as CLDR has them for a locale. Only the Gregorian calendar is used.

use std::collections::HashMap;
use std::sync::OnceLock;

use icu_calendar::Gregorian;
use icu_datetime::fieldsets::enums::{
    CalendarPeriodFieldSet, CompositeDateTimeFieldSet as Fields, DateAndTimeFieldSet, DateFieldSet, TimeFieldSet,
};
use icu_datetime::fieldsets::{E, M, T, YM, YMD, YMDE};
use icu_datetime::{FixedCalendarDateTimeFormatter, input};
use icu_decimal::DecimalFormatter;
use icu_decimal::input::Decimal;
use jiff::civil::DateTime;

use crate::memo::Memo;
use crate::tag;

const LOCALES: &str = include_str!("../cldr/locales.tsv");
const NO_BREAK_SPACE: &str = "\u{a0}";
const STYLES: usize = DateStyle::Weekday as usize + 1;

type DateFormatter = FixedCalendarDateTimeFormatter<Gregorian, Fields>;

/// The parts of a date and time to show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DateStyle {
    /// `Saturday, 1 March 2031 at 19:30`
    Long,
    /// `Sat, 1 Mar 2031, 19:30`
    Medium,
    /// `1 Mar 2031, 19:30`
    Short,
    /// `Sat, 1 Mar 2031`
    Day,
    /// `1 Mar 2031`
    Date,
    /// `19:30`
    Time,
    /// `Mar`
    Month,
    /// `March 2031`
    YearMonth,
    /// `Sat`
    Weekday,
}

pub(crate) struct Formats {
    pub name: String,
    /// The locale's entries in `LOCALES`.
    entries: HashMap<&'static str, &'static str>,
    numbers: Option<DecimalFormatter>,
    date_locale: String,
    dates: [OnceLock<Option<Box<DateFormatter>>>; STYLES],
    // Formatted texts, by the arguments of `decimal`, `money` and `date`.
    decimal_cache: Memo<(i128, u32), String>,
    money_cache: Memo<(i64, String, u32), String>,
    date_cache: Memo<(u8, i16, [i8; 4]), Option<String>>,
}

impl Formats {
    pub fn new(tag: &str, date_locale: &str) -> Formats {
        let row = |tag: &str| LOCALES.lines().find_map(|line| line.strip_prefix(tag)?.strip_prefix('\t'));
        let mut entries = HashMap::new();
        for row in tag::fallbacks(tag).into_iter().rev().filter_map(row) {
            entries.extend(row.split('\t').filter_map(|entry| entry.split_once('=')));
        }
        let name = match (row(tag::base(tag)).and(entries.get("name")), tag.split_once('-')) {
            (Some(name), Some((_, variant))) => format!("{name} ({variant})"),
            (Some(name), None) => String::from(*name),
            (None, _) => tag.to_owned(),
        };
        Formats {
            name,
            entries,
            numbers: DecimalFormatter::try_new(tag::locale(tag).into(), Default::default()).ok(),
            date_locale: date_locale.to_owned(),
            dates: Default::default(),
            decimal_cache: Memo::default(),
            money_cache: Memo::default(),
            date_cache: Memo::default(),
        }
    }

    pub fn direction(&self) -> &'static str {
        self.entries["direction"]
    }

    pub fn decimal(&self, minor: i128, decimals: u32) -> String {
        self.decimal_cache.get((minor, decimals), || self.write_decimal(minor, decimals))
    }

    pub fn money(&self, minor: i64, currency: &str, decimals: u32) -> String {
        let key = (minor, currency.to_owned(), decimals);
        self.money_cache.get(key, || self.write_money(minor, currency, decimals))
    }

    pub fn date(&self, style: DateStyle, at: DateTime) -> Option<String> {
        let minute = [at.month(), at.day(), at.hour(), at.minute()];
        self.date_cache.get((style as u8, at.year(), minute), || self.write_date(style, at))
    }

    fn write_decimal(&self, minor: i128, decimals: u32) -> String {
        let mut number = Decimal::from(minor);
        number.absolute.multiply_pow10(-i16::from(u8::try_from(decimals).unwrap_or(u8::MAX)));
        match &self.numbers {
            Some(formatter) => common_spaces(&formatter.format(&number).to_string()),
            None => number.to_string(),
        }
    }

    fn write_money(&self, minor: i64, currency: &str, decimals: u32) -> String {
        if currency.is_empty() {
            return self.decimal(minor.into(), decimals);
        }
        let symbol = self.entries.get(currency).copied().unwrap_or(currency);
        let pattern = self.entries[if minor < 0 { "negative" } else { "positive" }];
        let mut amount = self.write_amount(minor.unsigned_abs(), currency, decimals);
        // A sign may touch the digits, but a word may not.
        let is_word = |c: char| c.is_alphabetic() || c == '.';
        if pattern.contains("¤#") && symbol.ends_with(is_word) {
            amount.insert_str(0, NO_BREAK_SPACE);
        } else if pattern.contains("#¤") && symbol.starts_with(is_word) {
            amount.push_str(NO_BREAK_SPACE);
        }
        common_spaces(&pattern.replace('#', &amount).replace('¤', symbol))
    }

    /// Writes the digits of an amount. A currency whose coins are out of use shows a fraction only if it has one.
    fn write_amount(&self, minor: u64, currency: &str, decimals: u32) -> String {
        let is_usually_whole = self.entries["whole"].split(' ').any(|it| it == currency);
        let (minor, decimals) = match 10_u64.checked_pow(decimals) {
            Some(unit) if is_usually_whole && minor.is_multiple_of(unit) => (minor / unit, 0),
            _ => (minor, decimals),
        };
        let number = self.write_decimal(minor.into(), decimals);
        // Some locales have other separators for money than for numbers.
        let point = number.rfind(|c: char| !c.is_numeric()).filter(|_| decimals > 0);
        let mut amount = String::new();
        for (at, character) in number.char_indices() {
            let separator = self.entries[if Some(at) == point { "decimal" } else { "group" }];
            if character.is_numeric() || separator.is_empty() {
                amount.push(character);
            } else {
                amount.push_str(separator);
            }
        }
        amount
    }

    fn write_date(&self, style: DateStyle, at: DateTime) -> Option<String> {
        let formatter = self.dates[style as usize].get_or_init(|| {
            DateFormatter::try_new(tag::locale(&self.date_locale).into(), style.fields()).ok().map(Box::new)
        });
        let [month, day, hour, minute] = [at.month(), at.day(), at.hour(), at.minute()].map(i8::unsigned_abs);
        let at = input::DateTime {
            date: input::Date::try_new_gregorian(at.year().into(), month, day).ok()?,
            time: input::Time::try_new(hour, minute, 0, 0).ok()?,
        };
        Some(common_spaces(&formatter.as_ref()?.format(&at).to_string()))
    }
}

/// Replaces narrow spaces, which many fonts lack.
fn common_spaces(text: &str) -> String {
    text.replace(['\u{202f}', '\u{2009}'], NO_BREAK_SPACE)
}

impl DateStyle {
    fn fields(self) -> Fields {
        match self {
            DateStyle::Long => Fields::DateTime(DateAndTimeFieldSet::YMDET(YMDE::long().with_time_hm())),
            DateStyle::Medium => Fields::DateTime(DateAndTimeFieldSet::YMDET(YMDE::medium().with_time_hm())),
            DateStyle::Short => Fields::DateTime(DateAndTimeFieldSet::YMDT(YMD::medium().with_time_hm())),
            DateStyle::Day => Fields::Date(DateFieldSet::YMDE(YMDE::medium())),
            DateStyle::Date => Fields::Date(DateFieldSet::YMD(YMD::medium())),
            DateStyle::Time => Fields::Time(TimeFieldSet::T(T::hm())),
            DateStyle::Month => Fields::CalendarPeriod(CalendarPeriodFieldSet::M(M::medium())),
            DateStyle::YearMonth => Fields::CalendarPeriod(CalendarPeriodFieldSet::YM(YM::long())),
            DateStyle::Weekday => Fields::Date(DateFieldSet::E(E::medium())),
        }
    }
}
