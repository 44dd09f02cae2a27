//! Checks the status, error code and retry advice of every rejection and failure.

use actix_web::ResponseError as _;
use actix_web::body::MessageBody as _;
use onsale_core::ids::SeatRef;
use onsale_core::rejection::{Packed, Rejection};
use onsale_proto::channel::v1::{FailureReason, RejectionReason};

use super::{Problem, Reason};

const SEAT: SeatRef = SeatRef { section: 2, seat: 17 };

#[test]
fn every_rejection_has_its_grpc_code_and_an_error_status() {
    for number in Rejection::NUMBERS {
        let packed = Packed {
            reason: *number,
            // The rejection's first detail. Every kind of rejection accepts this value.
            a: 2,
            ..Packed::default()
        };
        let rejection = Rejection::unpack(packed).expect("a valid rejection number");
        let problem = Problem::rejected(rejection);
        let reason = RejectionReason::try_from(i32::from(*number)).unwrap();
        assert_eq!(format!("REJECTION_REASON_{}", problem.reason), reason.as_str_name());
        let is_bug = rejection == Rejection::Bug;
        assert_eq!(problem.status >= 500, is_bug, "{problem}");
        assert!((400..=599).contains(&problem.status));
        assert_eq!(problem.retry == "later", problem.retry_after_ms.is_some());
    }
}

#[test]
fn rejection_includes_its_details() {
    let problem = Problem::rejected(Rejection::SeatTaken {
        seat: SEAT,
        count: 2,
        // A bit mask of the taken seats, as offsets from `seat`.
        which: 0b101,
    });
    assert_eq!(problem.status, 409);
    assert_eq!(problem.retry, "with_other_seats");
    assert_eq!(problem.kind, "urn:onsale:problem:seat-taken");
    assert_eq!(
        problem.to_string(),
        "Seat taken: seat 17 of section 2 is held or sold, along with 1 more of the requested seats \
         (count 2, offsets 0,2, seat 17, section 2)"
    );
}

#[test]
fn every_failure_is_mapped() {
    let table = [
        (FailureReason::BadRequest, 400, "BAD_REQUEST"),
        (FailureReason::UnknownEvent, 404, "UNKNOWN_EVENT"),
        (FailureReason::Busy, 429, "BUSY"),
        (FailureReason::NoLeader, 503, "NO_LEADER"),
        (FailureReason::DeadlinePassed, 504, "DEADLINE_PASSED"),
        (FailureReason::SaleFrozen, 503, "SALE_FROZEN"),
        (FailureReason::DiskFull, 507, "DISK_FULL"),
        (FailureReason::Forbidden, 403, "FORBIDDEN"),
        (FailureReason::Unspecified, 500, "INTERNAL"),
    ];
    for (failure, status, code) in table {
        let problem = Problem::failed(failure, 0);
        assert_eq!((problem.status, problem.reason.as_str()), (status, code));
    }
    let busy = Problem::failed(FailureReason::Busy, 1_200);
    assert_eq!(busy.retry_after_ms, Some(1_200));
    let response = busy.error_response();
    assert_eq!(response.headers().get("retry-after").unwrap(), "2");
    assert_eq!(response.headers().get("content-type").unwrap(), "application/problem+json");
}

#[test]
fn problem_round_trips_through_json() {
    let problem = Problem::new(Reason::NoLeader, "group 3 has no leader").with("group_id", 3);
    let text = serde_json::to_string(&problem).unwrap();
    assert_eq!(serde_json::from_str::<Problem>(&text).unwrap(), problem);
    assert!(text.contains("\"type\":\"urn:onsale:problem:no-leader\""));
}

#[test]
fn reasons_are_documented_with_their_status() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/errors.md");
    let page = std::fs::read_to_string(page).unwrap();
    for reason in <Reason as clap::ValueEnum>::value_variants() {
        let (status, name, ..) = reason.properties();
        let (start, cell) = (format!("| `{name}` |"), format!("| {status} |"));
        let is_listed = page.lines().any(|row| row.starts_with(&start) && row.contains(&cell));
        assert!(is_listed, "errors.md lacks {name} with status {status}");
    }
}

#[test]
fn response_lists_the_ids_of_its_detail() {
    let detail = onsale_units::message!("input.one").prefixed("place");
    let response = Problem::bad_request(detail.clone()).error_response();
    let body = response.into_body().try_into_bytes().unwrap();
    assert_eq!(onsale_units::message::listed_ids(&body), detail.ids());
    assert_eq!(serde_json::from_slice::<Problem>(&body).unwrap().detail, detail);
}
