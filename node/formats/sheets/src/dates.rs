//! Converts XLSX dates to text. A workbook stores a date as a number of days, and only the cell's format marks it as
//! one.

use jiff::SignedDuration;
use jiff::civil::date;

const DAYS_MAX: f64 = 2_900_000.0;

/// Returns the IDs of the built-in formats for dates and times, including the East Asian ones.
pub(crate) fn built_in_formats() -> impl Iterator<Item = u32> {
    [14..=22, 27..=36, 45..=47, 50..=58].into_iter().flatten()
}

/// Returns whether a custom format shows a date or a time. Literal text, colours and currencies do not count.
pub(crate) fn is_format(format: &str) -> bool {
    let codes = format.split('"').step_by(2).flat_map(|part| part.split(['[', ']']).step_by(2)).collect::<String>();
    codes.contains(['d', 'D', 'y', 'Y', 'h', 'H']) && !codes.replace(".000", "").contains(['0', '#'])
}

/// Writes a number of days as `2027-02-01 19:30`, `2027-02-01` or `19:30`, rounded to a multiple of `step_s` seconds.
pub fn from_serial(days: &str, counts_from_1904: bool, step_s: i64) -> Option<String> {
    let days = days.parse::<f64>().ok();
    let days = days.filter(|days| (0.0..DAYS_MAX).contains(days))?;
    let epoch = if counts_from_1904 { date(1904, 1, 1) } else { date(1899, 12, 30) };
    let seconds = (days * (86_400 / step_s) as f64).round() as i64 * step_s;
    let at = epoch.at(0, 0, 0, 0).checked_add(SignedDuration::from_secs(seconds)).ok()?;
    let format = match seconds {
        ..86_400 => "%H:%M",
        _ if seconds % 86_400 == 0 => "%Y-%m-%d",
        _ if seconds % 60 != 0 => "%Y-%m-%d %H:%M:%S",
        _ => "%Y-%m-%d %H:%M",
    };
    Some(at.strftime(format).to_string())
}
