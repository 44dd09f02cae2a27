//! Parses the restore point that an operator enters.

use onsale_api::timestamp;

/// Parses RFC 3339, its usual abbreviations, or a relative time such as `10 minutes ago` into Unix milliseconds.
/// It refuses a time without an offset, which is local to some people and UTC to others.
pub fn parse(text: &str, now_ms: u64) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    if let Some(duration) = text.strip_suffix("ago") {
        return now_ms.checked_sub(onsale_units::duration::seconds(duration)? * 1_000);
    }
    // `date` and many logs put a space before the time zone.
    let text = match text.rsplit_once(' ') {
        Some((time, "utc" | "gmt" | "z")) => format!("{time}Z"),
        Some((time, zone)) if zone.starts_with(['+', '-']) => format!("{time}{zone}"),
        _ => text,
    };
    let (_, time) = text.split_once(['t', ' '])?;
    if !time.contains(['z', 'Z', '+', '-']) {
        return None;
    }
    u64::try_from(timestamp::parse(&text)?).ok()
}
