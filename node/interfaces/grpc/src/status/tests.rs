//! Every rejection and failure has a code, a reason and, where waiting helps, a delay.

use onsale_core::rejection::{Packed, Retry};

use super::*;

const NOW_MS: u64 = 1_000_000;

fn every_rejection() -> impl Iterator<Item = Rejection> {
    Rejection::NUMBERS.iter().filter_map(|reason| {
        Rejection::unpack(Packed { reason: *reason, section: 7, seat: 99, a: 2, b: NOW_MS + 5000 })
    })
}

#[test]
fn every_rejection_has_a_reason_and_retry_advice() {
    let mut reasons = std::collections::HashSet::new();
    for rejection in every_rejection() {
        let status = rejected(rejection, NOW_MS);
        let details = status.get_error_details();
        let info = details.error_info().expect("has ErrorInfo");
        assert_eq!(info.domain, "onsale.dev");
        assert!(!info.reason.starts_with("REJECTION"), "{}", info.reason);
        assert_ne!(info.reason, "UNSPECIFIED", "{rejection:?}");
        assert_eq!(info.metadata["retry"], rejection::retry_name(rejection.retry()));
        assert_eq!(details.retry_info().is_some(), rejection.retry() == Retry::Later, "{rejection:?}");
        assert!(!status.message().is_empty());
        reasons.insert(info.reason.clone());
    }
    assert_eq!(reasons.len(), Rejection::NUMBERS.len());
}

#[test]
fn seat_taken_names_the_seats() {
    let taken =
        Rejection::SeatTaken { seat: onsale_core::ids::SeatRef { section: 3, seat: 41 }, count: 2, which: 0b101 };
    let status = rejected(taken, NOW_MS);
    let details = status.get_error_details();
    let info = details.error_info().unwrap();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert_eq!(info.reason, "SEAT_TAKEN");
    assert_eq!(info.metadata["section"], "3");
    assert_eq!(info.metadata["seat"], "41");
    assert_eq!(info.metadata["count"], "2");
    // The offsets count the requested seats, starting at the named one.
    assert_eq!(info.metadata["offsets"], "0,2");
    assert_eq!(info.metadata["retry"], "with_other_seats");
}

#[test]
fn sold_out_delays_until_the_next_hold_expires() {
    let delay = |next_deadline_ms| {
        let sold_out = Rejection::SoldOut { free: 0, held: 4, next_deadline_ms };
        let info = rejected(sold_out, NOW_MS).get_details_retry_info();
        info.unwrap().retry_delay.unwrap()
    };
    assert_eq!(delay(NOW_MS + 5000), Duration::from_secs(5));
    assert_eq!(delay(NOW_MS - 1), DELAY_MIN);
    assert_eq!(delay(0), DELAY);
    assert_eq!(delay(u64::MAX), DELAY_MAX);
}

#[test]
fn every_failure_has_its_code() {
    use FailureReason::*;
    let table = [
        (BadRequest, Code::InvalidArgument, false),
        (UnknownEvent, Code::NotFound, false),
        (Busy, Code::ResourceExhausted, true),
        (NoLeader, Code::Unavailable, true),
        (DeadlinePassed, Code::DeadlineExceeded, false),
        (SaleFrozen, Code::Unavailable, true),
        (DiskFull, Code::ResourceExhausted, true),
        (Forbidden, Code::PermissionDenied, false),
    ];
    for (reason, code, retries) in table {
        let status = failed(reason, 50);
        assert_eq!(status.code(), code, "{reason:?}");
        assert_eq!(status.get_details_retry_info().is_some(), retries, "{reason:?}");
        let info = status.get_details_error_info().unwrap();
        assert_eq!(format!("FAILURE_REASON_{}", info.reason), reason.as_str_name());
    }
    let unknown = unknown_outcome();
    assert_eq!(unknown.code(), Code::Unknown);
    assert_eq!(unknown.get_details_error_info().unwrap().reason, "UNKNOWN_OUTCOME");
}
