//! The errors of a call, and what each failure proves about its effect.

use std::collections::HashMap;
use std::fmt;
use std::ops::Deref;
use std::time::Duration;

use bytes::Bytes;
use tonic_types::StatusExt as _;

/// The reason of a failure that no node reported, such as a timeout or a broken connection.
pub const UNREACHABLE: &str = "UNREACHABLE";
pub(crate) const UNKNOWN_OUTCOME: &str = "UNKNOWN_OUTCOME";

/// The error of a call, after all its retries. It dereferences to the last [`Failure`].
///
/// The variant covers the attempts of this call only. If you repeat an earlier call whose outcome was unknown, only a
/// success or a failure that [is a decision](Failure::is_decision) settles that one too.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Error {
    /// The request was rejected or is invalid. It had no effect.
    Refused(Box<Failure>),
    /// The cluster was unreachable or busy. The call had no effect, and you can repeat it.
    Unavailable(Box<Failure>),
    /// The call may have taken effect, or still may. Repeat it with the same reference or idempotency key.
    Unknown(Box<Failure>),
}

impl Error {
    pub fn into_failure(self) -> Failure {
        let (Error::Refused(failure) | Error::Unavailable(failure) | Error::Unknown(failure)) = self;
        *failure
    }

    pub(crate) fn new(failure: Box<Failure>, may_have_effect: bool) -> Error {
        if may_have_effect {
            Error::Unknown(failure)
        } else if failure.is_transient() {
            Error::Unavailable(failure)
        } else {
            Error::Refused(failure)
        }
    }
}

impl Deref for Error {
    type Target = Failure;

    fn deref(&self) -> &Failure {
        let (Error::Refused(failure) | Error::Unavailable(failure) | Error::Unknown(failure)) = self;
        failure
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (outcome, advice) = match self {
            Error::Refused(_) => ("the call was refused", ""),
            Error::Unavailable(_) => ("the call had no effect", ". Try again later"),
            Error::Unknown(_) => {
                ("the outcome of the call is unknown", ". Repeat it with the same reference or idempotency key")
            }
        };
        write!(f, "{outcome}: {} ({}){advice}", self.message, self.reason)
    }
}

impl std::error::Error for Error {}

/// Why an attempt failed.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Failure {
    /// A stable name from the error reference, such as `SOLD_OUT`, or [`UNREACHABLE`].
    pub reason: String,
    /// An explanation for programmers. Its wording can change.
    pub message: String,
    /// Details, such as the seat that is taken. A rejection has `retry`.
    pub metadata: HashMap<String, String>,
    /// The invalid fields of a `BAD_REQUEST`.
    pub fields: Vec<String>,
    /// The delay that the node advises.
    pub retry_after: Option<Duration>,
    /// The key that was sent, or empty if the call has none.
    pub idempotency_key: Bytes,
    /// The request never left this process.
    pub(crate) is_unsent: bool,
}

impl Failure {
    /// Returns whether the event rejected the request after looking up its key or reference, which proves that no
    /// earlier attempt has succeeded.
    pub fn is_decision(&self) -> bool {
        let log_index = self.metadata.get("log_index");
        log_index.is_some_and(|index| index != "0") && !self.blames_clock()
    }

    pub(crate) fn new(reason: &str, message: impl Into<String>) -> Box<Failure> {
        Box::new(Failure { reason: reason.to_owned(), message: message.into(), ..Failure::default() })
    }

    pub(crate) fn timeout() -> Box<Failure> {
        Failure::new(UNREACHABLE, "the node did not respond in time")
    }

    pub(crate) fn unreadable(cause: impl fmt::Display) -> Box<Failure> {
        Failure::new("INTERNAL", format!("cannot read the response: {cause}"))
    }

    pub(crate) fn unsent(mut self: Box<Failure>) -> Box<Failure> {
        self.is_unsent = true;
        self
    }

    /// Adds the address to a failure that may not come from a node's partner port.
    pub(crate) fn name_address(&mut self, address: &str) {
        let advice = match &*self.reason {
            UNREACHABLE => ". Check that this is the partner address of a running node",
            "INTERNAL" => "",
            _ => return,
        };
        self.message = format!("{address}: {}{advice}", self.message);
    }

    pub(crate) fn from_status(status: tonic::Status) -> Box<Failure> {
        let details = status.get_error_details();
        let info = details.error_info();
        let bad_request = details.bad_request().into_iter();
        let violations = bad_request.flat_map(|bad| &bad.field_violations);
        let (mut is_unsent, mut message) = (false, status.message().to_owned());
        for cause in std::iter::successors(std::error::Error::source(&status), |&cause| cause.source()) {
            is_unsent |= cause.is::<tonic::ConnectError>();
            let cause = cause.to_string();
            if !message.contains(&cause) {
                message = format!("{message}: {cause}");
            }
        }
        if message.is_empty() {
            message = status.code().to_string();
        }
        Box::new(Failure {
            reason: info.map_or(UNREACHABLE, |it| it.reason.as_str()).to_owned(),
            message,
            metadata: info.map(|info| info.metadata.clone()).unwrap_or_default(),
            fields: violations.map(|it| it.field.clone()).collect(),
            retry_after: details.retry_info().and_then(|retry| retry.retry_delay),
            idempotency_key: Bytes::new(),
            is_unsent,
        })
    }

    /// Returns whether this attempt may have changed something. A call with several steps can pass its deadline after
    /// the first.
    pub(crate) fn may_have_effect(&self) -> bool {
        !self.is_unsent
            && matches!(&*self.reason, UNREACHABLE | UNKNOWN_OUTCOME | "DEADLINE_PASSED" | "INTERNAL" | "UNSPECIFIED")
    }

    /// Returns whether the same request may succeed. The delay of a rejection is for a new request.
    pub(crate) fn is_transient(&self) -> bool {
        let has_delay = self.retry_after.is_some() && !self.metadata.contains_key("retry");
        has_delay
            || self.is_node_down()
            || self.is_node_cut_off()
            || matches!(&*self.reason, "INTERNAL" | "UNSPECIFIED")
    }

    pub(crate) fn is_node_down(&self) -> bool {
        matches!(&*self.reason, UNREACHABLE | "SHUTTING_DOWN")
    }

    /// Returns whether the node responds, but did not reach a leader.
    pub(crate) fn is_node_cut_off(&self) -> bool {
        matches!(&*self.reason, "NO_LEADER" | "DEADLINE_PASSED" | UNKNOWN_OUTCOME)
    }

    pub(crate) fn blames_clock(&self) -> bool {
        matches!(&*self.reason, "KEY_EXPIRED" | "KEY_FROM_FUTURE")
    }
}

/// An invalid setting of a client.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConfigError(pub(crate) String);

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ConfigError {}
