//! A letter, the trait that delivers it, and the outcomes of an attempt.

use std::time::Duration;

use crate::{Notice, text};

/// A way to one destination.
pub trait Adapter: Send + Sync {
    /// Makes one attempt and blocks until it ends. A letter may have arrived although it fails.
    fn deliver(&self, letter: &Letter) -> Result<Receipt, Undelivered>;
}

/// One message to one destination.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Letter {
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
    /// The sequence of the previous letter to this destination, so that a receiver sees a loss.
    pub previous: u64,
    pub data: serde_json::Value,
    pub notice: Option<Notice>,
}

/// The receiver's acknowledgement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Receipt {
    /// A tracking number or an invoice's number of at most 128 bytes, or empty.
    pub reference: String,
}

/// The failure of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Undelivered {
    /// This letter will never be accepted. Other letters can go on.
    #[error("refused: {0}")]
    Refused(String),
    /// This message may be accepted later. Other messages can go on. `after` is the pause that the receiver asked for.
    #[error("deferred: {why}")]
    Deferred {
        why: String,
        after: Option<Duration>,
    },
    /// The destination takes no letters now. `after` is the pause that it asked for.
    #[error("postponed: {why}")]
    Later {
        why: String,
        after: Option<Duration>,
    },
}

impl Undelivered {
    pub(crate) fn later(why: impl ToString) -> Self {
        Self::Later {
            why: text::excerpt(&why.to_string()),
            after: None,
        }
    }

    pub(crate) fn deferred(why: &str) -> Self {
        Self::Deferred {
            why: text::excerpt(why),
            after: None,
        }
    }

    /// Turns a failure into a temporary one that concerns only this message.
    pub(crate) fn into_deferred(self) -> Self {
        match self {
            Self::Refused(why) => Self::Deferred { why, after: None },
            Self::Later { why, after } | Self::Deferred { why, after } => {
                Self::Deferred { why, after }
            }
        }
    }

    pub(crate) fn refused(why: &str) -> Self {
        Self::Refused(text::excerpt(why))
    }
}
