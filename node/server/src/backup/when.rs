//! Reads a moment as an operator spells it.

use crate::http::timestamp;

/// Reads RFC 3339 and its usual shortenings, or a time like `10 minutes ago`. Returns Unix milliseconds.
pub fn read(text: &str, now_ms: u64) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    if let Some(span) = text.strip_suffix("ago") {
        return now_ms.checked_sub(span_ms(span.trim())?);
    }
    // As `date` and logs write it, with a blank before the zone.
    let text = match text.rsplit_once(' ') {
        Some((time, "utc" | "gmt" | "z")) => format!("{time}Z"),
        Some((time, zone)) if zone.starts_with(['+', '-']) => format!("{time}{zone}"),
        _ => text,
    };
    u64::try_from(timestamp::read(&text)?).ok()
}

fn span_ms(text: &str) -> Option<u64> {
    let (count, unit) = text.split_at(text.find(|letter: char| !letter.is_ascii_digit())?);
    let unit_s = match unit.trim() {
        "s" | "sec" | "second" | "seconds" => 1,
        "m" | "min" | "minute" | "minutes" => 60,
        "h" | "hour" | "hours" => 3_600,
        "d" | "day" | "days" => 86_400,
        _ => return None,
    };
    count.parse::<u64>().ok()?.checked_mul(unit_s * 1_000)
}
