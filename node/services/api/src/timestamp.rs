//! Converts between RFC 3339 timestamps and Unix milliseconds, for the HTTP API and `onsale ctl`. It supports numeric
//! offsets, but neither named time zones nor leap seconds.

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, Time};

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
/// The Gregorian calendar repeats every 400 years.
const CYCLE_MS: i64 = 146_097 * 86_400_000;

/// Formats a timestamp as `2026-09-01T19:30:00Z`. Milliseconds appear only if they are not zero.
pub fn format(unix_ms: i64) -> String {
    // Callers may pass any number, but jiff's calendar ends with the year 9999.
    let at = EPOCH + SignedDuration::from_millis(unix_ms.rem_euclid(CYCLE_MS));
    let year = i64::from(at.year()) + 400 * unix_ms.div_euclid(CYCLE_MS);
    let decimals = if at.millisecond() == 0 { 0 } else { 3 };
    let (month, day, time) = (at.month(), at.day(), at.time());
    format!("{year:04}-{month:02}-{day:02}T{time:.decimals$}Z")
}

/// Parses `2026-09-01` or `2026-09-01T19:30`, with optional seconds, fraction, and `Z` or offset. The default is UTC.
pub fn parse(text: &str) -> Option<i64> {
    let (date, time) = text.split_once(['T', 't', ' ']).unwrap_or((text, "00:00"));
    let (time, zone) = time.split_at(time.find(['Z', 'z', '+', '-']).unwrap_or(time.len()));
    if shape(date) != "9999-99-99" {
        return None;
    }
    let local = date.parse::<Date>().ok()?.to_datetime(time_of_day(time)?);
    let utc = local.checked_sub(offset(zone)?).ok()?;
    (utc.year() >= 0).then(|| utc.duration_since(EPOCH).as_millis() as i64)
}

fn time_of_day(text: &str) -> Option<Time> {
    let shape = shape(text);
    let is_accepted = match shape.strip_prefix("99:99:99.9") {
        Some(rest) => rest.bytes().all(|byte| byte == b'9'),
        None => shape == "99:99" || shape == "99:99:99",
    };
    // jiff would read a leap second as second 59.
    if !is_accepted || text.contains(":60") {
        return None;
    }
    let truncated = text.get(.."hh:mm:ss.fff".len()).unwrap_or(text);
    truncated.parse().ok()
}

fn offset(zone: &str) -> Option<SignedDuration> {
    let sign = match shape(zone).as_str() {
        "" | "Z" | "z" => return Some(SignedDuration::ZERO),
        "+99:99" | "+9999" | "+99" => 1,
        "-99:99" | "-9999" | "-99" => -1,
        _ => return None,
    };
    let time: Time = format!("T{}", &zone[1..]).parse().ok()?;
    Some(time.duration_since(Time::midnight()) * sign)
}

/// Replaces each digit with 9. The shape is checked first, because jiff accepts more of ISO 8601 than the API does.
fn shape(text: &str) -> String {
    text.replace(|letter: char| letter.is_ascii_digit(), "9")
}

#[cfg(test)]
mod tests {
    use super::{format, parse};

    #[test]
    fn timestamps_round_trip() {
        assert_eq!(format(0), "1970-01-01T00:00:00Z");
        assert_eq!(format(1_788_291_000_000), "2026-09-01T19:30:00Z");
        assert_eq!(format(-1), "1969-12-31T23:59:59.999Z");
        for ms in (-5_000_000_000_000..9_000_000_000_000).step_by(86_399_873_001) {
            assert_eq!(parse(&format(ms)), Some(ms));
        }
    }

    #[test]
    fn extreme_years_are_supported() {
        for text in ["0000-01-01T00:00:00Z", "9999-12-31T23:59:59.990Z"] {
            assert_eq!(parse(text).map(format).as_deref(), Some(text));
        }
        assert_eq!(format(i64::MAX), "292278994-08-17T07:12:55.807Z");
    }

    #[test]
    fn common_formats_are_accepted() {
        let expected = Some(1_788_291_000_000);
        for text in [
            "2026-09-01T19:30:00Z",
            "2026-09-01T19:30",
            "2026-09-01 19:30:00.000Z",
            "2026-09-01T21:30:00+02:00",
            "2026-09-01T21:30:00+0200",
            "2026-09-01T21:30+02",
            "2026-09-01T14:00:00-05:30",
        ] {
            assert_eq!(parse(text), expected, "{text}");
        }
        assert_eq!(parse("2024-02-29").map(format), Some("2024-02-29T00:00:00Z".into()));
        assert_eq!(parse("2026-09-01T00:00:00.1239999Z").map(|ms| ms % 1000), Some(123));
    }

    #[test]
    fn invalid_timestamps_are_refused() {
        for text in [
            "",
            "tomorrow",
            "20260901",
            "2026-09-01T19",
            "2016-12-31T23:59:60Z",
            "2026-09-01T12:00:00,5",
            "2026-09-01T12:00+24:00",
            "2026-09-01T12:00+02:00[Europe/Berlin]",
            "2026-02-29",
            "2026-13-01",
            "2026-09-01T24:00",
            "2026-09-01T12:60",
            "2026-9-1",
            "2026-09-01T12:00:00.Z",
            "2026-09-01T12:00+2",
            "２026-09-01",
            "+026-09-01",
            "0000-01-01T00:00+00:01",
            "9999-12-31T23:59-00:01",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
