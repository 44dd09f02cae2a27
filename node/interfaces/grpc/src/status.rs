//! Converts all errors to gRPC statuses.
//!
//! Every status carries `google.rpc.ErrorInfo`, with the domain `onsale.dev`, a stable reason, and metadata about the
//! cause. If waiting can help, it also carries `google.rpc.RetryInfo`.

use std::collections::HashMap;
use std::time::Duration;

use onsale_actors::codec::answer::Answer;
use onsale_api::rejection;
use onsale_auth::{OverLimit, Refused};
use onsale_core::ids::OrderId;
use onsale_core::outcome::Done;
use onsale_core::rejection::{Class, Rejection, Retry};
use onsale_engine::customers::Unavailable;
use onsale_engine::input::InputError;
use onsale_engine::shedding::Shed;
use onsale_map::level;
use onsale_map::level::Level;
use onsale_proto::channel::v1::FailureReason;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, FieldViolation, StatusExt as _};

const DOMAIN: &str = "onsale.dev";

/// The default delay for `Retry::Later`. It is long enough that retries do not overload the node.
const DELAY: Duration = Duration::from_secs(2);
const DELAY_MIN: Duration = Duration::from_millis(100);
/// The longest delay, because seats are often released long before their hold expires.
const DELAY_MAX: Duration = Duration::from_secs(30);
/// An election takes this long, or a small multiple of it.
const ELECTION_WAIT: Duration = Duration::from_millis(500);
/// Disk space is unlikely to be freed sooner.
const DISK_FULL_WAIT: Duration = Duration::from_secs(1);

/// The delay for a payment whose provider's breaker is held open.
pub(crate) const PROVIDER_SUSPENDED_RETRY_MS: u32 = 5_000;

const NO_EFFECT: &str = ". This attempt had no effect, but an earlier one with the same idempotency key may \
     have succeeded";
const EARLIER_ATTEMPTS: (&str, &str) = ("earlier_attempts", "may_stand");

/// Named details about the cause of an error.
pub type Metadata = Vec<(&'static str, String)>;

/// Returns the log index and result of a successful command, or the status of a failed one.
pub(crate) fn into_result(answer: Answer, now_ms: u64) -> Result<(u64, Done), Status> {
    match answer {
        Answer::Done { log_index, done } => Ok((log_index, done)),
        Answer::Rejected { at, rejection } => {
            let at = [("revision", at.revision.0.to_string()), ("log_index", at.log_index.to_string())];
            Err(rejected_with(at.into(), rejection, now_ms))
        }
        Answer::Failed { reason, retry_after_ms } => Err(failed(reason, retry_after_ms)),
        Answer::Unknown => Err(unknown_outcome()),
    }
}

/// Converts a rejection that has no log position, such as a read's. `now_ms` is the wall clock in Unix milliseconds.
pub fn rejected(rejection: Rejection, now_ms: u64) -> Status {
    rejected_with(Metadata::new(), rejection, now_ms)
}

/// Like [`rejected`], where the current time is not at hand.
pub(crate) fn refused(rejection: Rejection) -> Status {
    rejected(rejection, 0)
}

pub(crate) fn no_leader() -> Status {
    failed(FailureReason::NoLeader, 0)
}

pub(crate) fn unavailable(_: Unavailable) -> Status {
    no_leader()
}

pub(crate) fn unknown_event() -> Status {
    failed(FailureReason::UnknownEvent, 0)
}

pub(crate) fn deadline_passed() -> Status {
    failed(FailureReason::DeadlinePassed, 0)
}

/// Answers the retry of a payment that ended so long ago that the sale no longer stores it.
pub(crate) fn payment_forgotten() -> Status {
    refused(Rejection::UnknownPayment)
}

/// Reports that the requested hold has become this order.
pub(crate) fn already_ordered(order: OrderId) -> Status {
    let order = uuid::Uuid::from_u128(order.0).to_string();
    rejected_with(vec![("order_id", order)], Rejection::HoldConfirmed, 0)
}

fn rejected_with(extra: Metadata, rejection: Rejection, now_ms: u64) -> Status {
    let about = rejection.about();
    let mut metadata: HashMap<String, String> =
        metadata(rejection).into_iter().chain(extra).map(|(name, value)| (name.to_owned(), value)).collect();
    let retry = rejection::retry_name(rejection.retry());
    metadata.insert("retry".into(), retry.into());
    let delay = retry_delay(&metadata, now_ms);
    let mut details = ErrorDetails::with_error_info(rejection::name(rejection), DOMAIN, metadata);
    if rejection.retry() == Retry::Later {
        details.set_retry_info(Some(delay));
    }
    let message = rejection::explanation(rejection).into_text();
    Status::with_error_details(code(about.class), message, details)
}

/// Reports a call that failed and is certain to have had no effect.
pub fn failed(reason: FailureReason, retry_after_ms: u32) -> Status {
    let delay = Duration::from_millis(retry_after_ms.into());
    let (code, message, retry) = match reason {
        FailureReason::Unspecified => (Code::Internal, "the call failed", None),
        FailureReason::BadRequest => (Code::InvalidArgument, "the call is malformed", None),
        FailureReason::UnknownEvent => (Code::NotFound, "there is no such event", None),
        FailureReason::Busy => (
            Code::ResourceExhausted,
            "too many calls are waiting. Retry after the delay",
            Some(delay.max(Duration::from_millis(1))),
        ),
        FailureReason::NoLeader => (
            Code::Unavailable,
            "the event currently has no leader. Retry after the delay",
            Some(delay.max(ELECTION_WAIT)),
        ),
        FailureReason::DeadlinePassed => {
            (Code::DeadlineExceeded, "the deadline passed before the call was processed", None)
        }
        FailureReason::SaleFrozen => (
            Code::Unavailable,
            "the sale was frozen after an internal error. An operator must unfreeze it",
            Some(Duration::from_secs(30)),
        ),
        FailureReason::DiskFull => (
            Code::ResourceExhausted,
            "the disk of the event's leader is full. Retry after the delay",
            Some(delay.max(DISK_FULL_WAIT)),
        ),
        FailureReason::Forbidden => (Code::PermissionDenied, "partners are not allowed to make this call", None),
    };
    status(code, failure_name(reason), message, retry)
}

/// Reports a shed call. Its idempotency key was not looked up, so for a command the message warns that an earlier
/// attempt may have succeeded.
pub fn shed(shed: Shed) -> Status {
    let class = shed.class.name();
    let mut message = format!("calls of the class {class} are temporarily refused by load shedding");
    let mut metadata = vec![("shed", class)];
    if !shed.class.is_read() {
        message += NO_EFFECT;
        metadata.push(EARLIER_ATTEMPTS);
    }
    busy(message, &metadata, shed.retry_after_ms)
}

/// Reports that an operator has opened the payment provider's circuit breaker.
pub(crate) fn provider_suspended(provider: &str) -> Status {
    let message = format!("payments through {provider} are temporarily suspended{NO_EFFECT}");
    let metadata = [("breaker", provider), EARLIER_ATTEMPTS];
    busy(message, &metadata, PROVIDER_SUSPENDED_RETRY_MS)
}

/// The header whose delay gRPC clients' retry policies obey.
pub(crate) const PUSHBACK: &str = "grpc-retry-pushback-ms";

/// Returns BUSY, and also puts the delay in [`PUSHBACK`].
fn busy(message: String, metadata: &[(&str, &str)], retry_after_ms: u32) -> Status {
    let metadata = metadata.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    let metadata: HashMap<String, String> = metadata.collect();
    let reason = failure_name(FailureReason::Busy);
    let mut details = ErrorDetails::with_error_info(reason, DOMAIN, metadata);
    details.set_retry_info(Some(Duration::from_millis(retry_after_ms.into())));
    let mut status = Status::with_error_details(Code::ResourceExhausted, message, details);
    status.metadata_mut().insert(PUSHBACK, retry_after_ms.into());
    status
}

/// Reports that this node cannot serve the call. Clients retry it like an election, also on their other addresses.
fn not_serving(message: &str, delay: Duration) -> Status {
    status(Code::Unavailable, failure_name(FailureReason::NoLeader), message, Some(delay))
}

/// Reports that no node can serve the call, because the event's group has lost its majority.
pub(crate) fn group_stopped(group: onsale_map::GroupId) -> Status {
    let metadata = HashMap::from([("stopped_group".to_owned(), group.to_string())]);
    let mut details = ErrorDetails::with_error_info(failure_name(FailureReason::NoLeader), DOMAIN, metadata);
    details.set_retry_info(Some(DELAY));
    Status::with_error_details(Code::Unavailable, "the event's group has lost its majority. Try again later", details)
}

/// Reports that this node does not serve until old data is migrated.
pub(crate) fn migrating(notice: &str) -> Status {
    not_serving(notice, DELAY)
}

/// Reports that another cluster may have replaced this node's.
pub(crate) fn stopped(stop: onsale_cluster::SalesStop) -> Status {
    not_serving(&stop.to_string(), DELAY)
}

pub(crate) fn recovering() -> Status {
    not_serving("sales are closed while the cluster recovers from a restore or a takeover. Try again shortly", DELAY)
}

/// Reports that this node cannot keep a stream up to date.
pub(crate) fn stale() -> Status {
    not_serving("this node has lost contact with the event's leader. Resume the stream on another node", ELECTION_WAIT)
}

pub(crate) fn unknown_outcome() -> Status {
    status(
        Code::Unknown,
        "UNKNOWN_OUTCOME",
        "the outcome is unknown, and the command may still take effect. Retry with the same idempotency key",
        Some(DELAY_MIN),
    )
}

pub(crate) fn challenge_required(challenge: onsale_proto::channel::v1::SessionChallenge) -> Status {
    let hardness = (challenge.hardness > 0).then(|| challenge.hardness.to_string());
    let metadata: HashMap<String, String> = [
        ("challenge", challenge.challenge),
        ("hardness", hardness.unwrap_or_default()),
        ("captcha", challenge.captcha),
        ("site_key", challenge.site_key),
        ("action", challenge.action),
        ("refused", challenge.refused),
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

pub(crate) fn ticket_on_offer() -> Status {
    let message = "the ticket is listed for resale and has no codes until the offer ends";
    status(Code::FailedPrecondition, "TICKET_ON_OFFER", message, None)
}

pub(crate) fn rotating_code_only() -> Status {
    let message = "the ticket has only a rotating code, which an Apple Wallet pass cannot show";
    status(Code::FailedPrecondition, "ROTATING_CODE_ONLY", message, None)
}

pub(crate) fn no_email_server() -> Status {
    let message = "this node has no email server for the organiser. Ask the operator to configure one";
    status(Code::FailedPrecondition, "NO_EMAIL_SERVER", message, None)
}

pub(crate) fn too_many_emails(limit: OverLimit) -> Status {
    let message = "this address has had too many sign-in emails. Retry after the delay";
    status(Code::ResourceExhausted, "TOO_MANY_EMAILS", message, Some(limit.retry_after))
}

/// Reports that the operator's signing program did not sign a wallet pass, or that Google did not store one.
pub(crate) fn signer_failed() -> Status {
    let message = "cannot sign the wallet pass. See the node's log for the cause";
    status(Code::Unavailable, "SIGNER_FAILED", message, Some(DELAY))
}

pub(crate) fn unauthenticated(error: Refused) -> Status {
    let reason = match error {
        Refused::Missing => "API_KEY_MISSING",
        Refused::Expired => "API_KEY_ENDED",
        Refused::NotYet => "API_KEY_NOT_YET",
        Refused::Invalid
        | Refused::OtherAudience
        | Refused::OtherAlgorithm
        | Refused::OtherIssuer
        | Refused::NoRole
        | Refused::NoOrganiser
        | Refused::SellsNothing => "API_KEY_INVALID",
        // This node cannot tell yet whether the key is valid, so the caller should retry.
        Refused::NotReady => return not_serving(&error.to_string(), ELECTION_WAIT),
    };
    status(Code::Unauthenticated, reason, &error.to_string(), None)
}

pub(crate) fn forbidden(message: &str) -> Status {
    status(Code::PermissionDenied, failure_name(FailureReason::Forbidden), message, None)
}

pub fn over_limit(limit: OverLimit) -> Status {
    status(
        Code::ResourceExhausted,
        "RATE_LIMITED",
        "the rate limit was exceeded. Retry after the delay",
        Some(limit.retry_after),
    )
}

/// Reports a request that could not be converted to a command.
pub(crate) fn invalid_input(error: InputError) -> Status {
    match error {
        InputError::Malformed(violations) => bad_request(violations),
        InputError::PassInvalid(fault) => rejected(Rejection::PassInvalid { fault }, 0),
    }
}

/// Reports that the call needs a log level that the cluster has not reached.
pub(crate) fn upgrade_unfinished(level: Level) -> Status {
    let metadata = HashMap::from([("needs_log_level".to_owned(), level.to_string())]);
    let details = ErrorDetails::with_error_info("UPGRADE_UNFINISHED", DOMAIN, metadata);
    let release = level::first_release(level);
    let message = format!(
        "this call requires onsale {release}, and the cluster's upgrade to it is not \
         finished. Ask the operator to finish it"
    );
    Status::with_error_details(Code::FailedPrecondition, message, details)
}

/// The maximum number of listed violations, so that they fit in the headers that clients accept.
const VIOLATIONS_MAX: usize = 10;

/// Formats field violations as a human-readable message.
pub fn describe(violations: &[FieldViolation]) -> String {
    let listed = violations.iter().take(VIOLATIONS_MAX);
    let mut parts: Vec<String> =
        listed.map(|violation| format!("{}: {}", violation.field, violation.description)).collect();
    let more = violations.len() - parts.len();
    if more > 0 {
        parts.push(format!("and {more} more"));
    }
    parts.join("; ")
}

pub(crate) fn bad_request(mut violations: Vec<FieldViolation>) -> Status {
    let message = describe(&violations);
    violations.truncate(VIOLATIONS_MAX);
    let mut details = ErrorDetails::with_bad_request(violations);
    let reason = failure_name(FailureReason::BadRequest);
    details.set_error_info(reason, DOMAIN, HashMap::new());
    Status::with_error_details(Code::InvalidArgument, message, details)
}

pub(crate) fn bad_field(field: impl Into<String>, reason: impl Into<String>) -> Status {
    bad_request(vec![FieldViolation::new(field, reason)])
}

/// Reports that a watcher has fallen behind the retained changes.
pub(crate) fn compacted() -> Status {
    status(
        Code::OutOfRange,
        "COMPACTED",
        "changes after that revision are no longer available. Fetch a new snapshot and watch from its revision",
        None,
    )
}

/// Reports that this replica did not reach a watcher's revision in time.
pub(crate) fn revision_ahead() -> Status {
    status(
        Code::OutOfRange,
        "REVISION_AHEAD",
        "this replica has not reached that revision. Retry after the delay",
        Some(DELAY_MIN),
    )
}

/// Adds details to an error that tonic itself raised, and returns `None` for any other. The services' errors always
/// have details, so these codes without details can only come from tonic.
pub(crate) fn from_transport_error(error: &Status, bytes_max: usize) -> Option<Status> {
    if !error.details().is_empty() {
        return None;
    }
    Some(match error.code() {
        Code::OutOfRange => too_large(bytes_max),
        // The caller's message is invalid, so this is not an internal error.
        Code::Internal => status(
            Code::InvalidArgument,
            failure_name(FailureReason::BadRequest),
            &format!("the message cannot be read: {}", error.message()),
            None,
        ),
        Code::Unimplemented if error.message().is_empty() => unimplemented("UNKNOWN_METHOD", "there is no such method"),
        Code::Unimplemented => unimplemented("ENCODING_UNKNOWN", error.message()),
        _ => return None,
    })
}

pub(crate) fn unimplemented(reason: &str, message: &str) -> Status {
    status(Code::Unimplemented, reason, message, None)
}

pub(crate) fn too_large(bytes_max: usize) -> Status {
    let metadata = HashMap::from([("bytes_max".to_owned(), bytes_max.to_string())]);
    let details = ErrorDetails::with_error_info("TOO_LARGE", DOMAIN, metadata);
    let message = format!("the message exceeds the limit of {bytes_max} bytes. Split it into smaller requests");
    Status::with_error_details(Code::InvalidArgument, message, details)
}

pub fn internal(message: &str) -> Status {
    status(Code::Internal, "INTERNAL", message, None)
}

pub(crate) fn internal_error(error: impl ToString) -> Status {
    internal(&error.to_string())
}

pub(crate) fn unreadable_seat_map(error: impl std::fmt::Display) -> Status {
    internal(&format!("cannot read the event's seat map: {error}"))
}

pub(crate) fn missing_upload() -> Status {
    internal("no reachable node has an intact copy of this picture. Try again later")
}

pub(crate) fn unknown_upload() -> Status {
    status(Code::NotFound, "UNKNOWN_UPLOAD", "the event's organiser has no upload with this ID", None)
}

pub(crate) fn shutting_down() -> Status {
    status(Code::Unavailable, "SHUTTING_DOWN", "this node is shutting down. Connect to another node", Some(DELAY_MIN))
}

pub(crate) fn status(code: Code, reason: &str, message: &str, retry: Option<Duration>) -> Status {
    let mut details = ErrorDetails::with_error_info(reason, DOMAIN, HashMap::new());
    if retry.is_some() {
        details.set_retry_info(retry);
    }
    Status::with_error_details(code, message, details)
}

/// Returns the time until the next hold expires if that is known, or else the default delay.
pub(crate) fn retry_delay(metadata: &HashMap<String, String>, now_ms: u64) -> Duration {
    match metadata.get("next_deadline_ms").map(|it| it.parse::<u64>()) {
        Some(Ok(at_ms @ 1..)) => Duration::from_millis(at_ms.saturating_sub(now_ms)).clamp(DELAY_MIN, DELAY_MAX),
        _ => DELAY,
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

/// Returns a rejection's details under the names that the partner API uses.
pub fn metadata(rejection: Rejection) -> Metadata {
    let mut metadata = rejection::details(rejection);
    for (name, _) in &mut metadata {
        if *name == "longest" {
            *name = "longest_adjacent";
        }
    }
    metadata
}

#[cfg(test)]
mod tests;
