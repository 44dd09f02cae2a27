//! Reads the times of statements. Dates must begin with the year, because other orders are ambiguous.

use jiff::Timestamp;
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone};

pub const DAY_MS: u64 = 86_400_000;
pub static BEIJING: TimeZone = TimeZone::fixed(Offset::constant(8));

/// Returns Unix milliseconds and the offset in seconds. `zone` applies if the text has no offset.
pub fn parse(text: &str, zone: &TimeZone) -> Result<(u64, i32), String> {
    moment(text, zone)
        .or_else(|| moment(&standard(text)?, zone))
        .ok_or_else(|| {
            format!("{text:?} is not a time like 2026-09-01 18:00:05, with the year first")
        })
}

fn moment(text: &str, zone: &TimeZone) -> Option<(u64, i32)> {
    let pieces = Pieces::parse(text).ok()?;
    let local = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    let zone = pieces
        .to_numeric_offset()
        .map_or_else(|| zone.clone(), TimeZone::fixed);
    let at = zone.to_timestamp(local).ok()?;
    Some((
        at.as_millisecond().try_into().ok()?,
        zone.to_offset(at).seconds(),
    ))
}

/// Rewrites `2026/9/1 8:00 +0200` and `2026年09月01日 08:00:00` in the form of ISO 8601.
fn standard(text: &str) -> Option<String> {
    let (date, clock) = text.split_once(' ').unwrap_or((text, "00:00"));
    let mut date = date
        .trim_end_matches('日')
        .splitn(3, ['/', '-', '年', '月']);
    let (year, month, day) = (date.next()?, date.next()?, date.next()?);
    let (hour, rest) = clock.trim().split_once(':')?;
    Some(format!(
        "{year}-{month:0>2}-{day:0>2}T{hour:0>2}:{}",
        rest.replace(' ', "").replace("UTC", "Z")
    ))
}

/// Returns the number of the local day since 1970.
pub fn day(at_ms: u64, offset_s: i32) -> u64 {
    at_ms.saturating_add_signed(i64::from(offset_s) * 1000) / DAY_MS
}

pub fn show(at_ms: u64) -> String {
    Timestamp::from_second((at_ms / 1000) as i64)
        .map_or_else(|_| format!("{at_ms} ms"), |at| at.to_string())
}
