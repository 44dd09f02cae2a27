//! Formats timestamps for command-line output, in the venue's or the user's time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::time_zone::Zone;
use crate::timestamp;

/// Turns `2027-06-01T12:00:00+02:00` into `2027-06-01 12:00 +02:00`. Any other text is returned as it is.
pub fn at_venue(text: &str) -> String {
    let zone = Zone::of_timestamp(text).unwrap_or_default();
    match timestamp::parse(text) {
        Some(unix_ms) => format!("{} {}", zone.format_time(unix_ms), zone.name()),
        None => text.to_owned(),
    }
}

/// Formats a timestamp as `2027-06-01T10:00:00Z (2027-06-01 12:00 local time)`. Any other text is returned as it is.
pub fn utc_and_local(text: &str) -> String {
    let Some(unix_ms) = timestamp::parse(text) else {
        return text.to_owned();
    };
    let utc = timestamp::format(unix_ms);
    match format_local(unix_ms.div_euclid(1000)) {
        Some(local) => format!("{utc} ({local} local time)"),
        None => utc,
    }
}

/// Formats a time in the system's time zone, or in `TZ`. Returns `None` if `TZ` is invalid, such as `CET-1CEST` without
/// its rules.
fn format_local(unix_s: i64) -> Option<String> {
    // A computer without a time zone runs on UTC.
    let fallback = || std::env::var_os("TZ").is_none().then_some(TimeZone::UTC);
    let zone = TimeZone::try_system().ok().or_else(fallback)?;
    let local = zone.to_datetime(Timestamp::from_second(unix_s).ok()?);
    Some(local.strftime("%Y-%m-%d %H:%M").to_string())
}

#[cfg(test)]
mod tests {
    use super::utc_and_local;

    #[test]
    fn timestamp_is_shown_in_utc_then_local_time() {
        let text = utc_and_local("2027-06-01T12:00+0200");
        assert!(text.starts_with("2027-06-01T10:00:00Z ("), "{text}");
        assert!(text.ends_with(" local time)"), "{text}");
        assert_eq!(utc_and_local("soon"), "soon");
    }
}
