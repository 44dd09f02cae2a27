//! Formats numbers, durations and names for the replay's report.

use onsale_prices::Currency;

pub(super) use crate::demo::format_count;

/// Longer lists are truncated.
const LISTED_MAX: usize = 20;

/// Writes a duration with its two largest units.
pub fn duration(ms: u64) -> String {
    let pair = |large: u64, unit: &str, small: u64, small_unit: &str| match small {
        0 => format!("{large} {unit}"),
        _ => format!("{large} {unit} {small} {small_unit}"),
    };
    let (tenths, seconds) = ((ms + 50) / 100, (ms + 500) / 1000);
    match seconds {
        0..60 if tenths % 10 != 0 => format!("{}.{} s", tenths / 10, tenths % 10),
        0..60 => format!("{seconds} s"),
        60..3_600 => pair(seconds / 60, "min", seconds % 60, "s"),
        3_600..172_800 => pair(seconds / 3_600, "h", seconds % 3_600 / 60, "min"),
        _ => pair(seconds / 86_400, "days", seconds % 86_400 / 3_600, "h"),
    }
}

/// Writes minor units as `1,234.50 EUR`.
pub fn money(amount: u64, currency: &str) -> String {
    let digits = Currency::from_code(currency).map_or(0, |it| it.exponent);
    let (whole, part) = (amount / 10_u64.pow(digits), amount % 10_u64.pow(digits));
    match digits as usize {
        0 => format!("{} {currency}", format_count(whole)),
        digits => format!("{}.{part:0digits$} {currency}", format_count(whole)),
    }
}

/// Writes a count and a noun with a regular plural.
pub fn count(number: u64, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{} {noun}{plural}", format_count(number))
}

pub fn percent(part: u64, whole: u64) -> String {
    format!("{:.1} %", part as f64 * 100.0 / whole.max(1) as f64)
}

pub(crate) fn short_list(items: impl ExactSizeIterator<Item = String>) -> String {
    let more = items.len().saturating_sub(LISTED_MAX);
    let first = items.take(LISTED_MAX).collect::<Vec<_>>().join(", ");
    match more {
        0 => first,
        _ => format!("{first} and {more} more"),
    }
}

/// Replaces control characters, which a terminal would interpret.
pub(crate) fn printable(text: &str) -> String {
    onsale_units::text::safe_line(text).into_owned()
}
