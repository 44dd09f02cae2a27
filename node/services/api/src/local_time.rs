//! Moments as commands repeat them: in UTC and by the clock of whoever typed them.

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::time_zone::Zone;
use crate::timestamp;

/// Turns `2027-06-01T12:00:00+02:00` into `2027-06-01 12:00 +02:00`. Any other text is returned as it is.
pub fn at_venue(text: &str) -> String {
    let zone = Zone::of_timestamp(text).unwrap_or_default();
    match timestamp::read(text) {
        Some(unix_ms) => format!("{} {}", zone.show(unix_ms), zone.name()),
        None => text.to_owned(),
    }
}

/// `2027-06-01T10:00:00Z (2027-06-01 12:00 local time)`. What is no moment is repeated as it is.
pub fn repeated(text: &str) -> String {
    let Some(unix_ms) = timestamp::read(text) else {
        return text.to_owned();
    };
    let utc = timestamp::show(unix_ms);
    match here(unix_ms.div_euclid(1000)) {
        Some(here) => format!("{utc} ({here} local time)"),
        None => utc,
    }
}

/// By the time zone of this computer, or of `TZ`; `None` if `TZ` cannot be read, like `CET-1CEST` without its rules.
fn here(unix_s: i64) -> Option<String> {
    // A computer without a time zone runs on UTC.
    let unset = || std::env::var_os("TZ").is_none().then_some(TimeZone::UTC);
    let zone = TimeZone::try_system().ok().or_else(unset)?;
    let local = zone.to_datetime(Timestamp::from_second(unix_s).ok()?);
    Some(local.strftime("%Y-%m-%d %H:%M").to_string())
}

#[cfg(test)]
mod tests {
    use super::repeated;

    #[test]
    fn a_moment_is_repeated_in_utc_first() {
        let said = repeated("2027-06-01T12:00+0200");
        assert!(said.starts_with("2027-06-01T10:00:00Z ("), "{said}");
        assert!(said.ends_with(" local time)"), "{said}");
        assert_eq!(repeated("soon"), "soon");
    }
}
