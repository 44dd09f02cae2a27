//! The errors of the HTTP API, as `application/problem+json` (RFC 9457).
//!
//! A problem is a sale's rejection of a command, a failure to reach the sale, or an error of the HTTP layer itself.

#[cfg(feature = "actix")]
mod response;

use std::collections::BTreeMap;
use std::fmt;

use onsale_core::ids::SaleId;
use onsale_core::rejection::{Class, Rejection, Retry};
use onsale_proto::channel::v1::FailureReason;
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::rejection;

/// An error response (RFC 9457).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Problem {
    /// A URN derived from the reason.
    #[serde(rename = "type")]
    pub kind: String,
    pub title: String,
    pub status: u16,
    /// A human-readable explanation. Its wording can change.
    pub detail: Message,
    /// A stable code for programs. It matches the reason in gRPC's ErrorInfo.
    pub reason: String,
    /// Named details of the error, such as the seat that is taken.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub in_the_way: BTreeMap<String, String>,
    /// Whether a retry can succeed: never, later or with_other_seats.
    pub retry: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u32>,
}

/// The reason for an error other than a sale's rejection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(clap::ValueEnum))] // Lists the variants for the test of the error reference.
pub enum Reason {
    BadRequest,
    Unauthenticated,
    Forbidden,
    UnknownPath,
    UnknownEvent,
    UnknownOrder,
    UnknownHold,
    UnknownPartner,
    UnknownKey,
    UnknownInvitation,
    UnknownUpload,
    UnknownHall,
    HallChanged,
    HallQuotaExceeded,
    UnknownTill,
    TillChanged,
    UnknownNode,
    UnknownGroup,
    NoReplicaHere,
    MethodNotAllowed,
    AlreadyExists,
    UpgradeUnfinished,
    Conflict,
    Compacted,
    TooLarge,
    InvalidPlan,
    Busy,
    DiskFull,
    Internal,
    NodeUnreachable,
    NoLeader,
    NotReady,
    ClusterReplaced,
    SaleFrozen,
    IndexOff,
    DeadlinePassed,
    UnknownOutcome,
    UnknownCustomer,
    ConfirmationRequired,
    SecondFactorRequired,
    SecondFactorNotSetUp,
}

impl Reason {
    /// Returns the HTTP status, the error code, the title and the retry advice.
    fn properties(self) -> (u16, &'static str, &'static str, Retry) {
        use Retry::{Later, Never};
        match self {
            Reason::BadRequest => (400, "BAD_REQUEST", "Malformed request", Never),
            Reason::Unauthenticated => (401, "UNAUTHENTICATED", "Authentication required", Never),
            Reason::Forbidden => (403, "FORBIDDEN", "Permission denied", Never),
            Reason::ConfirmationRequired => (403, "CONFIRMATION_REQUIRED", "Password required", Never),
            Reason::SecondFactorRequired => (403, "SECOND_FACTOR_REQUIRED", "Code required", Never),
            Reason::SecondFactorNotSetUp => (403, "SECOND_FACTOR_NOT_SET_UP", "Second factor not set up", Never),
            Reason::UnknownPath => (404, "UNKNOWN_PATH", "No such path", Never),
            Reason::UnknownEvent => (404, "UNKNOWN_EVENT", "No such event", Never),
            Reason::UnknownOrder => (404, "UNKNOWN_ORDER", "No such order", Never),
            Reason::UnknownHold => (404, "UNKNOWN_HOLD", "No such hold", Never),
            Reason::UnknownPartner => (404, "UNKNOWN_PARTNER", "No such partner", Never),
            Reason::UnknownKey => (404, "UNKNOWN_KEY", "No such key", Never),
            Reason::UnknownInvitation => (404, "UNKNOWN_INVITATION", "No such invitation", Never),
            Reason::UnknownUpload => (404, "UNKNOWN_UPLOAD", "No such upload", Never),
            Reason::UnknownHall => (404, "UNKNOWN_HALL", "No such hall", Never),
            Reason::UnknownCustomer => (404, "UNKNOWN_CUSTOMER", "No such customer", Never),
            Reason::HallChanged => (409, "HALL_CHANGED", "The hall has changed", Never),
            Reason::HallQuotaExceeded => (409, "HALL_QUOTA_EXCEEDED", "Storage is full", Never),
            Reason::UnknownTill => (404, "UNKNOWN_TILL", "No such cash session", Never),
            Reason::TillChanged => (409, "TILL_CHANGED", "The till has changed", Never),
            Reason::UnknownNode => (404, "UNKNOWN_NODE", "No such node", Never),
            Reason::UnknownGroup => (404, "UNKNOWN_GROUP", "No such group", Never),
            Reason::NoReplicaHere => (404, "NO_REPLICA_HERE", "No replica on this node", Never),
            Reason::MethodNotAllowed => (405, "METHOD_NOT_ALLOWED", "Method not allowed", Never),
            Reason::AlreadyExists => (409, "ALREADY_EXISTS", "Already exists", Never),
            Reason::UpgradeUnfinished => (409, "UPGRADE_UNFINISHED", "The upgrade is not finished", Never),
            Reason::Conflict => (409, "CONFLICT", "Not possible at the moment", Later),
            Reason::Compacted => (410, "COMPACTED", "Too far behind", Never),
            Reason::TooLarge => (413, "TOO_LARGE", "Request too large", Never),
            Reason::InvalidPlan => (422, "INVALID_PLAN", "Invalid seating plan", Never),
            Reason::Busy => (429, "BUSY", "Busy", Later),
            Reason::Internal => (500, "INTERNAL", "Internal error", Never),
            Reason::NodeUnreachable => (502, "NODE_UNREACHABLE", "Node unreachable", Later),
            Reason::NoLeader => (503, "NO_LEADER", "No leader at the moment", Later),
            Reason::NotReady => (503, "NOT_READY", "The node is not ready", Later),
            Reason::ClusterReplaced => (503, "CLUSTER_REPLACED", "The cluster has been replaced", Never),
            Reason::SaleFrozen => (503, "SALE_FROZEN", "The sale is frozen", Later),
            Reason::IndexOff => (503, "INDEX_OFF", "No index on this node", Never),
            Reason::DiskFull => (507, "DISK_FULL", "A disk is full", Later),
            Reason::DeadlinePassed => (504, "DEADLINE_PASSED", "Deadline exceeded", Later),
            Reason::UnknownOutcome => (504, "UNKNOWN_OUTCOME", "Unknown outcome", Later),
        }
    }
}

impl Problem {
    /// Returns whether an idempotent request may succeed shortly, such as after a leader change or when load drops.
    pub fn is_transient(&self) -> bool {
        use Reason::{Busy, NoLeader, NodeUnreachable, UnknownOutcome};
        [Busy, NoLeader, NodeUnreachable, UnknownOutcome].into_iter().any(|reason| self.is(reason))
    }

    pub fn is(&self, reason: Reason) -> bool {
        let (_, code, ..) = reason.properties();
        self.reason == code
    }

    pub fn new(reason: Reason, detail: impl Into<Message>) -> Problem {
        let (status, code, title, retry) = reason.properties();
        Problem {
            kind: urn(code),
            title: title.into(),
            status,
            detail: detail.into(),
            reason: code.into(),
            in_the_way: BTreeMap::new(),
            retry: rejection::retry_name(retry).into(),
            retry_after_ms: matches!(retry, Retry::Later).then_some(RETRY_AFTER_MS),
        }
    }

    pub fn with(mut self, name: &str, value: impl ToString) -> Problem {
        self.in_the_way.insert(name.into(), value.to_string());
        self
    }

    pub fn with_explanation(mut self, detail: impl Into<Message>) -> Problem {
        self.detail = detail.into();
        self
    }

    pub fn retry_after_ms(mut self, delay_ms: u32) -> Problem {
        self.retry_after_ms = Some(delay_ms);
        self
    }

    /// Advises against a retry, where the reason usually passes with time but this cause does not.
    pub fn permanent(mut self) -> Problem {
        self.retry = rejection::retry_name(Retry::Never).into();
        self.retry_after_ms = None;
        self
    }

    pub fn bad_request(detail: impl Into<Message>) -> Problem {
        Problem::new(Reason::BadRequest, detail)
    }

    pub fn internal(error: impl fmt::Display) -> Problem {
        Problem::new(Reason::Internal, error.to_string())
    }

    pub fn unknown_event(event_id: SaleId) -> Problem {
        Problem::new(Reason::UnknownEvent, format!("there is no event {event_id}")).with("event_id", event_id)
    }

    /// Reports a command that may still take effect.
    pub fn unknown_outcome() -> Problem {
        Problem::new(
            Reason::UnknownOutcome,
            "the request may still take effect: retry it with the same Idempotency-Key",
        )
    }

    /// Reports a request that failed before the sale decided it, and therefore had no effect.
    pub fn failed(reason: FailureReason, retry_after_ms: u32) -> Problem {
        let (reason, detail) = match reason {
            FailureReason::Unspecified => {
                (Reason::Internal, "the request failed without a reason: check the node's log")
            }
            FailureReason::BadRequest => (Reason::BadRequest, "the command was malformed"),
            FailureReason::UnknownEvent => (Reason::UnknownEvent, "there is no such event"),
            FailureReason::Busy => {
                (Reason::Busy, "the event has too many pending requests, so no changes were made: try again shortly")
            }
            FailureReason::NoLeader => {
                (Reason::NoLeader, "the event's group has no leader, so no changes were made: try again shortly")
            }
            FailureReason::DeadlinePassed => {
                (Reason::DeadlinePassed, "the request timed out before it started, so no changes were made: try again")
            }
            FailureReason::SaleFrozen => {
                (Reason::SaleFrozen, "the sale is frozen after an internal error: ask an operator to unfreeze it")
            }
            FailureReason::DiskFull => (
                Reason::DiskFull,
                "the disk of the event's leader is full, so no changes were made: ask an operator to free disk space",
            ),
            FailureReason::Forbidden => (Reason::Forbidden, "this key does not have permission for the request"),
        };
        let problem = Problem::new(reason, detail);
        match retry_after_ms {
            0 => problem,
            delay_ms => problem.retry_after_ms(delay_ms),
        }
    }

    pub fn rejected(rejection: Rejection) -> Problem {
        let code = rejection::name(rejection);
        let details = rejection::details(rejection).into_iter();
        let retry = rejection.retry();
        Problem {
            kind: urn(code),
            title: title(code),
            status: status(rejection.about().class),
            detail: rejection::explanation(rejection),
            reason: code.into(),
            in_the_way: details.map(|(name, value)| (name.to_owned(), value)).collect(),
            retry: rejection::retry_name(retry).into(),
            retry_after_ms: matches!(retry, Retry::Later).then_some(RETRY_AFTER_MS),
        }
    }
}

/// Fails with [`Problem::bad_request`].
pub(crate) fn invalid<T>(detail: impl Into<Message>) -> Result<T, Problem> {
    Err(Problem::bad_request(detail))
}

/// The default retry delay, which is about the duration of an election with the fast timing profile.
const RETRY_AFTER_MS: u32 = 500;

fn status(class: Class) -> u16 {
    match class {
        Class::Forbidden => 403,
        Class::Unknown => 404,
        Class::Taken | Class::Conflict | Class::UsedUp => 409,
        Class::Unusable | Class::Outdated => 422,
        Class::Fault => 500,
    }
}

fn urn(code: &str) -> String {
    let name = code.to_ascii_lowercase().replace('_', "-");
    format!("urn:onsale:problem:{name}")
}

/// Turns `SEAT_TAKEN` into "Seat taken".
fn title(code: &str) -> String {
    let lower = code.to_ascii_lowercase().replace('_', " ");
    let (first, rest) = lower.split_at(1);
    first.to_ascii_uppercase() + rest
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.title.is_empty() {
            write!(f, "{}: ", self.title)?;
        }
        f.write_str(&self.detail)?;
        for (position, (name, value)) in self.in_the_way.iter().enumerate() {
            let separator = if position == 0 { " (" } else { ", " };
            write!(f, "{separator}{name} {value}")?;
        }
        if !self.in_the_way.is_empty() {
            f.write_str(")")?;
        }
        Ok(())
    }
}

impl std::error::Error for Problem {}

#[cfg(test)]
mod tests;
