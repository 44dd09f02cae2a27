//! The errors of a request. `error_page` turns them into messages and pages.

use std::collections::HashMap;
use std::time::Duration;

pub(crate) use onsale_client::UNREACHABLE;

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
    pub(crate) fn is_unavailable(&self) -> bool {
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

impl Refusal {
    pub fn new(reason: &str) -> Refusal {
        Refusal { reason: reason.to_owned(), ..Refusal::default() }
    }

    pub fn is(&self, reason: &str) -> bool {
        self.reason == reason
    }

    pub fn is_any(&self, reasons: &[&str]) -> bool {
        reasons.contains(&self.reason.as_str())
    }

    pub fn get(&self, name: &str) -> &str {
        self.metadata.get(name).map_or("", String::as_str)
    }

    pub fn number(&self, name: &str) -> Option<i64> {
        self.get(name).parse().ok()
    }

    /// Returns whether the engine gave no decision, so that a command may or may not have taken effect.
    pub(crate) fn is_unavailable(&self) -> bool {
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
        self.is_any(&REASONS) || self.reason.starts_with("API_KEY_")
    }
}

impl From<onsale_client::Error> for Refusal {
    fn from(error: onsale_client::Error) -> Refusal {
        let failure = error.into_failure();
        Refusal {
            reason: failure.reason,
            message: failure.message,
            metadata: failure.metadata,
            fields: failure.fields,
            retry_after: failure.retry_after,
        }
    }
}
