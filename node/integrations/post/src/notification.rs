//! A notification, the trait that delivers it, and the outcomes of an attempt.

use std::fmt;
use std::time::{Duration, Instant};

use crate::{Notice, SmtpFailure, http, text};

/// The transport to one destination.
pub trait Adapter: Send + Sync {
    /// Makes one blocking delivery attempt. The message may have arrived even if this fails.
    fn deliver(&self, message: &Notification) -> Result<Receipt, DeliveryError>;

    /// Delivers an email that confirms other orders too. By default, their text goes above the organiser's footer.
    fn deliver_with(&self, message: &Notification, sections: &[crate::EmailSection]) -> Result<Receipt, DeliveryError> {
        if sections.is_empty() {
            return self.deliver(message);
        }
        let mut message = message.clone();
        if let Some(notice) = &mut message.notice {
            let texts = String::from_iter(sections.iter().map(|it| it.text.clone() + "\n\n"));
            notice.details.organiser.footer.insert_str(0, &texts);
        }
        self.deliver(&message)
    }

    /// Like `deliver_with`, but calls `ready` as late as possible before the message could arrive. That call may block,
    /// and its error cancels the attempt.
    fn deliver_when(
        &self,
        message: &Notification,
        sections: &[crate::EmailSection],
        ready: &dyn Fn() -> Result<(), DeliveryError>,
    ) -> Result<Receipt, DeliveryError> {
        ready()?;
        self.deliver_with(message, sections)
    }

    /// Delivers a message for which somebody is waiting. A transport with long time limits stops at the deadline.
    fn deliver_by(&self, message: &Notification, _deadline: Instant) -> Result<Receipt, DeliveryError> {
        self.deliver(message)
    }

    /// Returns the time that the receiver currently needs between messages.
    fn interval(&self) -> Duration {
        Duration::ZERO
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notification {
    /// The idempotency key, the same on every attempt. Webhooks need visible ASCII.
    pub id: String,
    /// The type of the event, such as `onsale.order.placed`.
    pub kind: String,
    /// A URI reference to the origin of the event.
    pub source: String,
    pub subject: String,
    /// The time of the event since the Unix epoch.
    pub at_ms: u64,
    pub sequence: u64,
    /// The sequence number of the previous message to this destination, so that the receiver can detect gaps.
    pub previous: u64,
    pub data: serde_json::Value,
    /// The content of an email or SMS.
    pub notice: Option<Notice>,
}

/// The receiver's acknowledgement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Receipt {
    /// A tracking number or an invoice's number of at most 128 bytes, or empty.
    pub reference: String,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeliveryError {
    /// This message will never be accepted. Other messages can still be sent.
    #[error("refused: {0}")]
    Refused(Cause),
    /// This message may be accepted later. Others can still be sent. `after` is the delay that the receiver asked for.
    #[error("deferred: {why}")]
    Deferred { why: Cause, after: Option<Duration> },
    /// The destination accepts no messages for now. `after` is the delay that it asked for.
    #[error("postponed: {why}")]
    Later { why: Cause, after: Option<Duration> },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    Smtp(SmtpFailure),
    /// A webhook's response. The text begins with the status.
    Http {
        status: u16,
        text: String,
    },
    Other(String),
}

impl Cause {
    /// Returns the free text, which may quote the receiver, so that it can be redacted.
    pub fn text_mut(&mut self) -> &mut String {
        match self {
            Cause::Smtp(failure) => &mut failure.text,
            Cause::Http { text, .. } | Cause::Other(text) => text,
        }
    }
}

impl<T: Into<String>> From<T> for Cause {
    fn from(text: T) -> Cause {
        Cause::Other(text.into())
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::Smtp(failure) => f.write_str(&text::excerpt(&failure.to_string())),
            Cause::Http { text, .. } | Cause::Other(text) => f.write_str(text),
        }
    }
}

impl DeliveryError {
    pub fn cause(&self) -> &Cause {
        let (Self::Refused(why) | Self::Deferred { why, .. } | Self::Later { why, .. }) = self;
        why
    }

    pub fn cause_mut(&mut self) -> &mut Cause {
        let (Self::Refused(why) | Self::Deferred { why, .. } | Self::Later { why, .. }) = self;
        why
    }

    pub fn reason(&self) -> String {
        self.cause().to_string()
    }

    pub fn smtp_failure(&self) -> Option<&SmtpFailure> {
        match self.cause() {
            Cause::Smtp(failure) => Some(failure),
            Cause::Http { .. } | Cause::Other(_) => None,
        }
    }

    /// Returns the status with which a webhook's receiver responded.
    pub fn http_status(&self) -> Option<u16> {
        match self.cause() {
            Cause::Http { status, .. } => Some(*status),
            Cause::Smtp(_) | Cause::Other(_) => None,
        }
    }

    /// Returns whether a webhook's receiver called the message invalid. It may also have a wrong secret or clock.
    pub fn is_rejection(&self) -> bool {
        self.http_status().is_some_and(http::is_rejection)
    }

    /// Returns whether a webhook's receiver asked to get no more messages.
    pub fn is_gone(&self) -> bool {
        self.http_status() == Some(410)
    }

    /// Returns whether the recipient's address was refused for good, so that any other email to it would fail too.
    pub fn is_hard_bounce(&self) -> bool {
        matches!(self, Self::Refused(Cause::Smtp(failure)) if failure.denies_mailbox())
    }

    /// Returns whether an email was sent without an answer, so that it may well arrive.
    pub fn is_unconfirmed(&self) -> bool {
        self.smtp_failure().is_some_and(SmtpFailure::is_unconfirmed)
    }

    pub(crate) fn retryable(reason: impl ToString) -> Self {
        Self::Later { why: text::excerpt(&reason.to_string()).into(), after: None }
    }

    /// Turns a failure into a temporary one that concerns only this message.
    pub(crate) fn into_deferred(self) -> Self {
        match self {
            Self::Refused(why) => Self::Deferred { why, after: None },
            Self::Later { why, after } | Self::Deferred { why, after } => Self::Deferred { why, after },
        }
    }

    pub(crate) fn refused(reason: &str) -> Self {
        Self::Refused(text::excerpt(reason).into())
    }
}
