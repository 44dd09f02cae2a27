//! The errors of a request. `error_page` turns them into messages and pages.

use std::collections::HashMap;
use std::time::Duration;

use tonic_types::StatusExt as _;

#[derive(Clone, Debug)]
pub enum Error {
    NotFound,
    /// A token was altered, cut short or sealed for another purpose.
    BadLink,
    ExpiredLink,
    Forbidden,
    /// A rate limit was reached, and allows the request after this time.
    TooMany(Duration),
    /// Bad input, with a message in the buyer's language.
    Invalid(String),
    Refused(Refusal),
    /// A bug. The text is logged, and never shown.
    Internal(String),
}

impl Error {
    /// Returns whether the engine was unavailable, so that the outcome of the call is unknown.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, Error::Refused(refusal) if refusal.is_unavailable())
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Error {
        Error::Refused(refusal)
    }
}

/// A failed call to the engine. `docs/reference/errors.md` lists the reasons.
#[derive(Clone, Debug, Default)]
pub struct Refusal {
    pub reason: String,
    /// The engine's message, which is meant for programmers.
    pub message: String,
    pub metadata: HashMap<String, String>,
    /// The invalid fields of a `BAD_REQUEST`.
    pub fields: Vec<String>,
    pub retry_after: Option<Duration>,
}

/// The reason of a call that got no response from a node.
pub const UNREACHABLE: &str = "UNREACHABLE";

impl Refusal {
    pub fn new(reason: &str) -> Refusal {
        Refusal {
            reason: reason.to_owned(),
            ..Refusal::default()
        }
    }

    pub fn is(&self, reason: &str) -> bool {
        self.reason == reason
    }

    /// Returns a value of the metadata, or an empty string.
    pub fn get(&self, name: &str) -> &str {
        self.metadata.get(name).map_or("", String::as_str)
    }

    pub fn number(&self, name: &str) -> Option<i64> {
        self.get(name).parse().ok()
    }

    /// Returns whether the engine gave no decision, so that a command may or may not have taken effect.
    pub fn is_unavailable(&self) -> bool {
        const REASONS: [&str; 10] = [
            UNREACHABLE,
            "BUSY",
            "DEADLINE_PASSED",
            "DISK_FULL",
            "INTERNAL",
            "NO_LEADER",
            "RATE_LIMITED",
            "SALE_FROZEN",
            "SHUTTING_DOWN",
            "UNKNOWN_OUTCOME",
        ];
        REASONS.contains(&self.reason.as_str()) || self.reason.starts_with("API_KEY_")
    }
}

impl From<tonic::Status> for Refusal {
    fn from(status: tonic::Status) -> Refusal {
        let details = status.get_error_details();
        let info = details.error_info();
        let bad_request = details.bad_request().into_iter();
        let violations = bad_request.flat_map(|bad| &bad.field_violations);
        Refusal {
            reason: info.map_or(UNREACHABLE, |it| it.reason.as_str()).to_owned(),
            message: status.message().to_owned(),
            metadata: info.map(|info| info.metadata.clone()).unwrap_or_default(),
            fields: violations.map(|it| it.field.clone()).collect(),
            retry_after: details.retry_info().and_then(|retry| retry.retry_delay),
        }
    }
}
