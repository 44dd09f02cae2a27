//! Computes a call's deadline from its `grpc-timeout` header and the node's own limit.

use std::time::Duration;

use hyper::header::HeaderName;
use tokio::time::Instant;
use tonic::Status;
use tonic::metadata::MetadataMap;

use crate::status;

/// An eighth of the caller's timeout, up to this much, is reserved so that the real outcome arrives before the caller
/// gives up.
const MARGIN_MAX: Duration = Duration::from_millis(20);

/// The most that `grpc-timeout` can express in milliseconds.
pub(crate) const TIMEOUT_MS_MAX: u64 = 99_999_999;

pub static TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");

/// Returns the caller's timeout, if any. A malformed value is an error, because ignoring it would cause the unbounded
/// wait that the caller wanted to avoid.
pub fn timeout(metadata: &MetadataMap) -> Result<Option<Duration>, Status> {
    let Some(value) = metadata.as_ref().get(&TIMEOUT) else {
        return Ok(None);
    };
    match value.to_str().ok().and_then(parse) {
        Some(timeout) => Ok(Some(timeout)),
        None => Err(status::bad_field("grpc-timeout", "must be 1 to 8 digits and a unit of H, M, S, m, u or n")),
    }
}

/// Returns the caller's timeout before the message is read. A malformed value is refused later.
pub(crate) fn header_timeout(headers: &hyper::HeaderMap) -> Option<Duration> {
    parse(headers.get(&TIMEOUT)?.to_str().ok()?)
}

/// Returns the deadline of a unary call, or fails if it has already passed.
pub(crate) fn for_call(metadata: &MetadataMap, limit: Duration) -> Result<Instant, Status> {
    let timeout = match timeout(metadata)? {
        Some(timeout) => subtract_margin(timeout).min(limit),
        None => limit,
    };
    if timeout < Duration::from_millis(1) {
        return Err(status::deadline_passed());
    }
    Ok(Instant::now() + timeout)
}

/// Returns the deadline for the calls of a stream that starts now, if it has a timeout.
pub(crate) fn for_stream(timeout: Option<Duration>) -> Option<Instant> {
    Instant::now().checked_add(subtract_margin(timeout?))
}

fn subtract_margin(timeout: Duration) -> Duration {
    timeout.saturating_sub((timeout / 8).min(MARGIN_MAX))
}

fn parse(value: &str) -> Option<Duration> {
    let (digits, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    if !(1..=8).contains(&digits.len()) || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let number: u64 = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(number * 3600),
        "M" => Duration::from_secs(number * 60),
        "S" => Duration::from_secs(number),
        "m" => Duration::from_millis(number),
        "u" => Duration::from_micros(number),
        "n" => Duration::from_nanos(number),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(value: &'static str) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        metadata.insert("grpc-timeout", value.parse().unwrap());
        metadata
    }

    #[test]
    fn timeouts_are_parsed_or_refused() {
        assert_eq!(timeout(&MetadataMap::new()).unwrap(), None);
        assert_eq!(timeout(&header("2S")).unwrap(), Some(Duration::from_secs(2)));
        assert_eq!(timeout(&header("99999999H")).unwrap(), Some(Duration::from_secs(99_999_999 * 3600)));
        for invalid in ["", "5", "S", "-1S", "123456789m", "1x", "1.5S", "+1S"] {
            assert!(timeout(&header(invalid)).is_err(), "{invalid:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn deadline_has_a_margin_and_fails_if_already_past() {
        let limit = Duration::from_secs(5);
        for past in ["0S", "0n", "900u"] {
            let status = for_call(&header(past), limit).unwrap_err();
            assert_eq!(status.code(), tonic::Code::DeadlineExceeded, "{past}");
        }
        let now = Instant::now();
        assert_eq!(for_call(&MetadataMap::new(), limit).unwrap(), now + limit);
        assert_eq!(for_call(&header("1H"), limit).unwrap(), now + limit);
        assert_eq!(for_call(&header("1S"), limit).unwrap(), now + Duration::from_millis(980));
        assert_eq!(for_call(&header("8m"), limit).unwrap(), now + Duration::from_millis(7));
        assert_eq!(for_stream(None), None);
        let hour = Duration::from_secs(3600);
        assert_eq!(for_stream(Some(hour)), Some(now + hour - MARGIN_MAX));
    }
}
