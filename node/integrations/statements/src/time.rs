//! Reads the times of statements. The order of day and month is never guessed.

use jiff::Timestamp;
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone};

pub const DAY_MS: u64 = 86_400_000;
pub(crate) static BEIJING: TimeZone = TimeZone::fixed(Offset::constant(8));

const MONTHS: &str = "january february march april may june july august september october november december";

/// The meaning of a date such as 01/09/2026.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    DayFirst,
    MonthFirst,
}

impl std::str::FromStr for DateOrder {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match onsale_units::text::fold(text).as_str() {
            "dayfirst" | "dmy" => Ok(Self::DayFirst),
            "monthfirst" | "mdy" => Ok(Self::MonthFirst),
            _ => Err(format!("{text:?} is not a valid date order. Use day-first or month-first")),
        }
    }
}

impl DateOrder {
    /// Infers the order from dates that are valid in only one order. Returns `None` if there are none, or they
    /// conflict.
    pub(crate) fn infer(cells: &[String]) -> Option<Self> {
        let fits = |cell: &str, order| parse(cell, &TimeZone::UTC, Some(order)).is_ok();
        let needs = |order, other| cells.iter().any(|it| fits(it, order) && !fits(it, other));
        match (needs(Self::DayFirst, Self::MonthFirst), needs(Self::MonthFirst, Self::DayFirst)) {
            (true, false) => Some(Self::DayFirst),
            (false, true) => Some(Self::MonthFirst),
            _ => None,
        }
    }
}

/// Returns Unix milliseconds and the offset in seconds. `zone` applies if the text has no offset.
pub fn parse(text: &str, zone: &TimeZone, order: Option<DateOrder>) -> Result<(u64, i32), String> {
    if let Some(time) = parse_iso(text, zone).or_else(|| parse_numeric(text, zone)) {
        return Ok(time);
    }
    // Without a known order, try both, and accept the date unless they give different times.
    let [dmy, mdy] = [DateOrder::DayFirst, DateOrder::MonthFirst]
        .map(|guess| parse_iso(&to_iso(text, order.unwrap_or(guess))?, zone));
    if dmy.zip(mdy).is_some_and(|(dmy, mdy)| dmy != mdy) {
        return Err(format!(
            "{text:?} is ambiguous: set the date order to day-first or month-first, or write the year first"
        ));
    }
    dmy.or(mdy).ok_or_else(|| format!("{text:?} is not a time like 2026-09-01 18:00:05"))
}

/// Reads a spreadsheet's number of days, Unix seconds or Unix milliseconds.
fn parse_numeric(text: &str, zone: &TimeZone) -> Option<(u64, i32)> {
    let text = text.replace(',', ".");
    // The magnitude gives the unit. The ranges cover roughly the years 2000 to 2100.
    match text.parse::<f64>().ok()? as u64 {
        36_526..73_051 => parse_iso(&onsale_sheets::from_serial(&text, false, 1)?, zone),
        at_s @ 1_000_000_000..4_000_000_000 => Some((at_s * 1000, 0)),
        at_ms @ 1_000_000_000_000..4_000_000_000_000 => Some((at_ms, 0)),
        _ => None,
    }
}

fn parse_iso(text: &str, zone: &TimeZone) -> Option<(u64, i32)> {
    let pieces = Pieces::parse(text).ok()?;
    let local = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    let zone = pieces.to_numeric_offset().map_or_else(|| zone.clone(), TimeZone::fixed);
    let at = zone.to_timestamp(local).ok()?;
    let at_ms = at.as_millisecond().try_into().ok()?;
    Some((at_ms, zone.to_offset(at).seconds()))
}

/// Rewrites `2026/9/1 8:00 +0200`, `2026年09月01日`, `1.9.26` and `Sep 1, 2026 8:00 PM` in the form of ISO 8601.
fn to_iso(text: &str, order: DateOrder) -> Option<String> {
    let text = onsale_units::text::simplify(text);
    // Split around the hour, which precedes the first colon: `2026/9/1 8:00 +0200` gives `2026/9/1`, 8 and `00 +0200`.
    // A date alone means midnight.
    let (date, hour, rest) = match text.split_once(':') {
        Some((before, rest)) => {
            let (date, hour) = before.rsplit_once([' ', 't', '日'])?;
            (date, hour.parse::<u8>().ok()?, rest)
        }
        None => (text.as_str(), 0, "00"),
    };
    let parts = date.split(['/', '-', '.', ',', ' ', '年', '月', '日']);
    let [first, second, third] = parts.filter(|part| !part.is_empty()).collect::<Vec<_>>()[..] else {
        return None;
    };
    let month_index = |part: &str| MONTHS.split(' ').position(|name| part.len() >= 3 && name.starts_with(part));
    // A month's name, a leading year or dots (always day-first) decide the order. Otherwise `order` does.
    let (year, month, day) = if month_index(first).is_some() {
        (third, first, second)
    } else if first.len() == 4 {
        (first, second, third)
    } else if month_index(second).is_some() || date.contains('.') || order == DateOrder::DayFirst {
        (third, second, first)
    } else {
        (third, first, second)
    };
    let month = month_index(month).map(|index| index + 1).or(month.parse().ok())?;
    let century = if year.len() == 2 { "20" } else { "" };
    let hour = match (rest.contains("am"), rest.contains("pm")) {
        (false, false) => hour,
        // 12 am is hour 0, and 12 pm is hour 12.
        (_, is_afternoon) => hour % 12 + 12 * u8::from(is_afternoon),
    };
    let rest = rest.replace("am", "").replace("pm", "");
    let rest = rest.replace(' ', "").replace("utc", "Z");
    Some(format!("{century}{year}-{month:02}-{day:0>2}T{hour:02}:{rest}"))
}

/// Returns the number of the local day since 1970.
pub(crate) fn local_day(at_ms: u64, offset_s: i32) -> u64 {
    at_ms.saturating_add_signed(i64::from(offset_s) * 1000) / DAY_MS
}

pub fn format_time(at_ms: u64) -> String {
    Timestamp::from_second((at_ms / 1000) as i64).map_or_else(|_| format!("{at_ms} ms"), |at| at.to_string())
}
