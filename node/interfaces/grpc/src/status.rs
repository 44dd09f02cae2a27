//! The one place where what went wrong becomes a gRPC status.
//!
//! Every status carries `google.rpc.ErrorInfo` (domain `onsale.dev`, a reason that is stable,
//! metadata that says what is in the way) and, where waiting helps, `google.rpc.RetryInfo`.

use std::collections::HashMap;
use std::time::Duration;

use actors::codec::answer::Answer;
use cluster::level::{self, Level};
use domain::ids::OrderId;
use domain::outcome::Done;
use domain::rejection::{Class, Rejection, Retry};
use onsale_api::rejection;
use onsale_auth::{OverLimit, Refused};
use onsale_engine::input::NotTaken;
use onsale_engine::shedding::Shed;
use proto::channel::v1::FailureReason;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, FieldViolation, StatusExt as _};

const DOMAIN: &str = "onsale.dev";

/// Told with `Retry::Later` when nothing says when: long enough that waiting is not hammering.
const LATER: Duration = Duration::from_secs(2);
const LATER_MIN: Duration = Duration::from_millis(100);
/// Seats also come back long before their hold would end.
const LATER_MAX: Duration = Duration::from_secs(30);
/// An election takes this long or a few times so.
const ELECTION: Duration = Duration::from_millis(500);

/// A disk does not become empty sooner.
const DISK_FULL_WAIT: Duration = Duration::from_secs(1);

/// The delay for a payment whose provider's breaker is held open.
pub const HELD_OFF_RETRY_MS: u32 = 5_000;

const UNTRIED: &str = ". This attempt had no effect, but an earlier one with the same idempotency key may \
     have succeeded";
const EARLIER_ATTEMPTS: (&str, &str) = ("earlier_attempts", "may_stand");

/// What is in the way, by name.
pub type Metadata = Vec<(&'static str, String)>;

/// Takes an answer apart: what was done and at which log index, or the status.
pub fn of_answer(answer: Answer, now_ms: u64) -> Result<(u64, Done), Status> {
    match answer {
        Answer::Done { log_index, done } => Ok((log_index, done)),
        Answer::Rejected { at, rejection } => {
            let at = [
                ("revision", at.revision.0.to_string()),
                ("log_index", at.log_index.to_string()),
            ];
            Err(rejected_at(at.into(), rejection, now_ms))
        }
        Answer::Failed {
            reason,
            retry_after_ms,
        } => Err(failed(reason, retry_after_ms)),
        Answer::Unknown => Err(unknown()),
    }
}

/// A read found no such thing. `now_ms` is the wall clock, Unix milliseconds.
pub fn rejected(rejection: Rejection, now_ms: u64) -> Status {
    rejected_at(Metadata::new(), rejection, now_ms)
}

/// A hold that was asked for has become this order.
pub fn ordered(order: OrderId) -> Status {
    let order = uuid::Uuid::from_u128(order.0).to_string();
    rejected_at(vec![("order_id", order)], Rejection::HoldConfirmed, 0)
}

/// The sale said no; `at` names where in its sequence.
fn rejected_at(at: Metadata, rejection: Rejection, now_ms: u64) -> Status {
    let about = rejection.about();
    let mut metadata: HashMap<String, String> = metadata(rejection)
        .into_iter()
        .chain(at)
        .map(|(name, value)| (name.to_owned(), value))
        .collect();
    metadata.insert(
        "retry".into(),
        rejection::retry_name(rejection.retry()).into(),
    );
    let mut details = ErrorDetails::with_error_info(rejection::name(rejection), DOMAIN, metadata);
    if rejection.retry() == Retry::Later {
        details.set_retry_info(Some(later(rejection, now_ms)));
    }
    Status::with_error_details(code(about.class), rejection::sentence(rejection), details)
}

/// Certainly without effect.
pub fn failed(reason: FailureReason, retry_after_ms: u32) -> Status {
    let asked = Duration::from_millis(retry_after_ms.into());
    let (code, message, retry) = match reason {
        FailureReason::Unspecified => (Code::Internal, "the call failed", None),
        FailureReason::BadRequest => (Code::InvalidArgument, "the call is malformed", None),
        FailureReason::UnknownEvent => (Code::NotFound, "there is no such event", None),
        FailureReason::Busy => (
            Code::ResourceExhausted,
            "too many calls are waiting. Retry after the delay",
            Some(asked.max(Duration::from_millis(1))),
        ),
        FailureReason::NoLeader => (
            Code::Unavailable,
            "the event currently has no leader. Retry after the delay",
            Some(asked.max(ELECTION)),
        ),
        FailureReason::DeadlinePassed => (
            Code::DeadlineExceeded,
            "the deadline passed before the call was processed",
            None,
        ),
        FailureReason::SaleFrozen => (
            Code::Unavailable,
            "the sale was frozen after an internal error. An operator must unfreeze it",
            Some(Duration::from_secs(30)),
        ),
        FailureReason::DiskFull => (
            Code::ResourceExhausted,
            "the disk of the event's leader is full. Retry after the delay",
            Some(asked.max(DISK_FULL_WAIT)),
        ),
        FailureReason::Forbidden => (
            Code::PermissionDenied,
            "partners are not allowed to make this call",
            None,
        ),
    };
    status(code, failure_name(reason), message, retry)
}

/// The call is shed. Its key is not looked at, so the answer to a command speaks of this attempt alone, and says so.
pub fn shed(shed: Shed) -> Status {
    let class = shed.class.name();
    let mut message =
        format!("calls of the class {class} are temporarily refused by load shedding");
    let mut metadata = vec![("shed", class)];
    if shed.class >= onsale_api::shedding::Class::Holds {
        message += UNTRIED;
        metadata.push(EARLIER_ATTEMPTS);
    }
    put_off(message, &metadata, shed.retry_after_ms)
}

/// An operator has opened the breaker of the provider at which a payment was to begin.
pub fn provider_held_off(provider: &str) -> Status {
    let message = format!("payments through {provider} are temporarily suspended{UNTRIED}");
    let metadata = [("breaker", provider), EARLIER_ATTEMPTS];
    put_off(message, &metadata, HELD_OFF_RETRY_MS)
}

/// Says BUSY, with the delay also in the header that the retry policies of gRPC's libraries obey.
fn put_off(message: String, metadata: &[(&str, &str)], retry_after_ms: u32) -> Status {
    let metadata = metadata
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_string()));
    let metadata: HashMap<String, String> = metadata.collect();
    let reason = failure_name(FailureReason::Busy);
    let mut details = ErrorDetails::with_error_info(reason, DOMAIN, metadata);
    details.set_retry_info(Some(Duration::from_millis(retry_after_ms.into())));
    let mut status = Status::with_error_details(Code::ResourceExhausted, message, details);
    let headers = status.metadata_mut();
    headers.insert("grpc-retry-pushback-ms", retry_after_ms.into());
    status
}

/// A stream cannot be kept up to date on this node.
pub(crate) fn stale() -> Status {
    status(
        Code::Unavailable,
        failure_name(FailureReason::NoLeader),
        "this node has lost contact with the event's leader. Resume the stream on another node",
        Some(ELECTION),
    )
}

/// The command may still happen.
pub fn unknown() -> Status {
    status(
        Code::Unknown,
        "UNKNOWN_OUTCOME",
        "the outcome is unknown, and the command may still take effect. Retry with the same \
         idempotency key",
        Some(LATER_MIN),
    )
}

/// A join is not tried before the challenge is met.
pub fn challenge_required(asked: proto::channel::v1::SessionChallenge) -> Status {
    let hardness = (asked.hardness > 0).then(|| asked.hardness.to_string());
    let metadata: HashMap<String, String> = [
        ("challenge", asked.challenge),
        ("hardness", hardness.unwrap_or_default()),
        ("captcha", asked.captcha),
        ("site_key", asked.site_key),
        ("action", asked.action),
        ("refused", asked.refused),
    ]
    .into_iter()
    .filter(|(_, value)| !value.is_empty())
    .map(|(name, value)| (name.to_owned(), value))
    .collect();
    let details = ErrorDetails::with_error_info("CHALLENGE_REQUIRED", DOMAIN, metadata);
    Status::with_error_details(
        Code::FailedPrecondition,
        "this visitor must complete a challenge. Join again with the solution",
        details,
    )
}

/// Refuses the pass of a ticket that has no codes.
pub fn ticket_on_offer() -> Status {
    let message = "the ticket is listed for resale and has no codes until the offer ends";
    status(Code::FailedPrecondition, "TICKET_ON_OFFER", message, None)
}

pub fn rotating_code_only() -> Status {
    let message = "the ticket has only a rotating code, which an Apple Wallet pass cannot show";
    status(
        Code::FailedPrecondition,
        "ROTATING_CODE_ONLY",
        message,
        None,
    )
}

pub fn no_email_server() -> Status {
    let message =
        "this node has no email server for the organiser. Ask the operator to configure one";
    status(Code::FailedPrecondition, "NO_EMAIL_SERVER", message, None)
}

pub fn too_many_emails(over: OverLimit) -> Status {
    let message = "this address has had too many sign-in emails. Retry after the delay";
    status(
        Code::ResourceExhausted,
        "TOO_MANY_EMAILS",
        message,
        Some(over.retry_after),
    )
}

/// Reports that the operator's program gave no signature for a pass.
pub fn signer_failed() -> Status {
    let message = "cannot sign the wallet pass. See the node's log for the cause";
    status(Code::Unavailable, "SIGNER_FAILED", message, Some(LATER))
}

pub fn unauthenticated(refused: Refused) -> Status {
    let reason = match refused {
        Refused::Missing => "API_KEY_MISSING",
        Refused::Ended => "API_KEY_ENDED",
        Refused::NotYet => "API_KEY_NOT_YET",
        Refused::Invalid
        | Refused::OtherAudience
        | Refused::OtherAlgorithm
        | Refused::OtherIssuer
        | Refused::NoRole
        | Refused::NoOrganiser
        | Refused::SellsNothing => "API_KEY_INVALID",
        Refused::Unknown => {
            let reason = failure_name(FailureReason::NoLeader);
            return status(
                Code::Unavailable,
                reason,
                &refused.to_string(),
                Some(ELECTION),
            );
        }
    };
    status(Code::Unauthenticated, reason, &refused.to_string(), None)
}

pub fn forbidden(why: &str) -> Status {
    status(
        Code::PermissionDenied,
        failure_name(FailureReason::Forbidden),
        why,
        None,
    )
}

pub fn over_limit(over: OverLimit) -> Status {
    status(
        Code::ResourceExhausted,
        "RATE_LIMITED",
        "the rate limit was exceeded. Retry after the delay",
        Some(over.retry_after),
    )
}

pub fn not_taken(why: NotTaken) -> Status {
    match why {
        NotTaken::Malformed(violations) => bad_request(violations),
        NotTaken::PassInvalid(fault) => rejected(Rejection::PassInvalid { fault }, 0),
    }
}

/// The call came with a version to which the cluster's upgrade is not finished.
pub fn upgrade_unfinished(level: Level) -> Status {
    let metadata = HashMap::from([("needs_log_level".to_owned(), level.to_string())]);
    let details = ErrorDetails::with_error_info("UPGRADE_UNFINISHED", DOMAIN, metadata);
    let release = level::release(level);
    let why = format!(
        "this call requires onsale {release}, and the cluster's upgrade to it is not \
         finished. Ask the operator to finish it"
    );
    Status::with_error_details(Code::FailedPrecondition, why, details)
}

/// Violations that are listed: as many as fit into the headers that clients accept.
const VIOLATIONS_MAX: usize = 10;

/// Fields that cannot be taken, for a person to read.
pub fn said(violations: &[FieldViolation]) -> String {
    let listed = violations.iter().take(VIOLATIONS_MAX);
    let mut said: Vec<String> = listed
        .map(|violation| format!("{}: {}", violation.field, violation.description))
        .collect();
    let more = violations.len() - said.len();
    if more > 0 {
        said.push(format!("and {more} more"));
    }
    said.join("; ")
}

pub fn bad_request(mut violations: Vec<FieldViolation>) -> Status {
    let message = said(&violations);
    violations.truncate(VIOLATIONS_MAX);
    let mut details = ErrorDetails::with_bad_request(violations);
    details.set_error_info(
        failure_name(FailureReason::BadRequest),
        DOMAIN,
        HashMap::new(),
    );
    Status::with_error_details(Code::InvalidArgument, message, details)
}

/// A watcher is further behind than changes are kept.
pub fn compacted() -> Status {
    status(
        Code::OutOfRange,
        "COMPACTED",
        "changes after that revision are no longer available. Fetch a new snapshot and \
         watch from its revision",
        None,
    )
}

/// A watcher names a revision that this replica has not reached in time.
pub fn revision_ahead() -> Status {
    status(
        Code::OutOfRange,
        "REVISION_AHEAD",
        "this replica has not reached that revision. Retry after the delay",
        Some(LATER_MIN),
    )
}

/// What tonic refused by itself; `None`: that has a reason, or is not tonic's. Behind these codes there is
/// nothing else: whatever a service answers says why.
pub fn of_transport(told: &Status, bytes_max: usize) -> Option<Status> {
    if !told.details().is_empty() {
        return None;
    }
    Some(match told.code() {
        Code::OutOfRange => too_large(bytes_max),
        // The caller's bytes, not a fault of the node.
        Code::Internal => status(
            Code::InvalidArgument,
            failure_name(FailureReason::BadRequest),
            &format!("the message cannot be read: {}", told.message()),
            None,
        ),
        Code::Unimplemented if told.message().is_empty() => status(
            Code::Unimplemented,
            "UNKNOWN_METHOD",
            "there is no such method",
            None,
        ),
        Code::Unimplemented => status(
            Code::Unimplemented,
            "ENCODING_UNKNOWN",
            told.message(),
            None,
        ),
        _ => return None,
    })
}

fn too_large(bytes_max: usize) -> Status {
    let metadata = HashMap::from([("bytes_max".to_owned(), bytes_max.to_string())]);
    let details = ErrorDetails::with_error_info("TOO_LARGE", DOMAIN, metadata);
    let message = format!(
        "the message exceeds the limit of {bytes_max} bytes. Split it into smaller requests"
    );
    Status::with_error_details(Code::InvalidArgument, message, details)
}

/// A fault of the node that it names for whoever looks at it.
pub fn internal(fault: &str) -> Status {
    status(Code::Internal, "INTERNAL", fault, None)
}

pub fn unknown_upload() -> Status {
    let message = "the event's organiser has no upload with this ID";
    status(Code::NotFound, "UNKNOWN_UPLOAD", message, None)
}

pub fn shutting_down() -> Status {
    status(
        Code::Unavailable,
        "SHUTTING_DOWN",
        "this node is shutting down. Connect to another node",
        Some(LATER_MIN),
    )
}

fn status(code: Code, reason: &str, message: &str, retry: Option<Duration>) -> Status {
    let mut details = ErrorDetails::with_error_info(reason, DOMAIN, HashMap::new());
    if retry.is_some() {
        details.set_retry_info(retry);
    }
    Status::with_error_details(code, message, details)
}

/// How long to wait: until the next hold ends, when that is known.
fn later(rejection: Rejection, now_ms: u64) -> Duration {
    match rejection {
        Rejection::SoldOut {
            next_deadline_ms, ..
        } if next_deadline_ms > 0 => Duration::from_millis(next_deadline_ms.saturating_sub(now_ms))
            .clamp(LATER_MIN, LATER_MAX),
        _ => LATER,
    }
}

pub fn failure_name(reason: FailureReason) -> &'static str {
    let name = reason.as_str_name();
    name.strip_prefix("FAILURE_REASON_").unwrap_or(name)
}

fn code(class: Class) -> Code {
    match class {
        Class::Unusable => Code::InvalidArgument,
        Class::Unknown => Code::NotFound,
        Class::Forbidden => Code::PermissionDenied,
        Class::Taken => Code::AlreadyExists,
        Class::Conflict | Class::Outdated => Code::FailedPrecondition,
        Class::UsedUp => Code::ResourceExhausted,
        Class::Fault => Code::Internal,
    }
}

/// Returns what is in the way, by the names that partners know.
pub fn metadata(rejection: Rejection) -> Metadata {
    let mut metadata = rejection::in_the_way(rejection);
    for (name, _) in &mut metadata {
        if *name == "longest" {
            *name = "longest_adjacent";
        }
    }
    metadata
}

#[cfg(test)]
mod tests;
