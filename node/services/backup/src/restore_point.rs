//! Reads a moment as an operator spells it.

use onsale_api::timestamp;

/// Reads RFC 3339 and its usual shortenings, or a time like `10 minutes ago`. Returns Unix milliseconds.
pub fn read(text: &str, now_ms: u64) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    if let Some(span) = text.strip_suffix("ago") {
        return now_ms.checked_sub(units::duration::seconds(span)? * 1_000);
    }
    // As `date` and logs write it, with a blank before the zone.
    let text = match text.rsplit_once(' ') {
        Some((time, "utc" | "gmt" | "z")) => format!("{time}Z"),
        Some((time, zone)) if zone.starts_with(['+', '-']) => format!("{time}{zone}"),
        _ => text,
    };
    u64::try_from(timestamp::read(&text)?).ok()
}
