//! The steps of an SMTP session, and what the codes of a failure say on their own. The reply's wording is never used.

use std::fmt;
use std::time::Duration;

use crate::DeliveryError;

/// Enhanced status codes (RFC 3463), without their class, about the recipient's address.
const ADDRESS_STATUSES: &[&str] = &["1.1", "1.2", "1.3", "1.6", "1.10"];
/// Codes about the sender's address, login or quota, or the whole server. The long ones are Exchange Online's.
const SENDER_STATUSES: &[&str] = &[
    "1.7", "1.8", "3.1", "3.2", "3.5", "4.5", "7.8", "7.9", "7.13", "1.90", "2.252", "7.57",
    "7.60", "7.232", "7.233", "7.705", "7.708",
];
pub const TIMED_OUT: &str = "timed out";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Step {
    Connection,
    StartTls,
    Token,
    Login,
    Sender,
    Recipient,
    Data,
    Message,
}

/// In the order of the variants.
const NAMES: [(Step, &str); 8] = [
    (Step::Connection, "connection"),
    (Step::StartTls, "STARTTLS"),
    (Step::Token, "OAuth"),
    (Step::Login, "login"),
    (Step::Sender, "sender"),
    (Step::Recipient, "recipient"),
    (Step::Data, "DATA"),
    (Step::Message, "message"),
];

impl Step {
    /// Returns the time limit of RFC 5321, section 4.5.3.2.
    pub(super) fn timeout(self) -> Duration {
        let minutes = match self {
            Step::Data => 2,
            // Three for the transfer, and ten for the reply.
            Step::Message => 13,
            _ => 5,
        };
        Duration::from_secs(60 * minutes)
    }
}

#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Failure {
    pub step: Step,
    /// The code of a negative reply. Other failures have none.
    pub code: Option<u16>,
    pub text: String,
}

impl Failure {
    pub(super) fn new(step: Step, text: impl ToString) -> Self {
        Self {
            step,
            code: None,
            text: text.to_string(),
        }
    }

    /// Reads the failure back from an error, whose released type has room only for a text.
    pub fn of(error: &DeliveryError) -> Option<Self> {
        let (name, text) = error.reason().strip_prefix("SMTP ")?.split_once(": ")?;
        let (step, _) = NAMES.into_iter().find(|(_, it)| *it == name)?;
        let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
        let code = first.parse::<u16>().ok();
        let text = if code.is_some() { rest } else { text }.into();
        Some(Self { step, code, text })
    }

    /// Returns whether the message was sent without an answer, so that it may well arrive.
    pub fn is_unconfirmed(&self) -> bool {
        self.step == Step::Message && self.code.is_none() && self.text == TIMED_OUT
    }

    pub fn is_temporary(&self) -> bool {
        matches!(self.code, Some(400..500))
    }

    pub fn is_permanent(&self) -> bool {
        matches!(self.code, Some(500..))
    }

    /// Returns whether the recipient cannot be the cause. The codes are those for shutdown, load and authentication.
    pub fn concerns_sender(&self) -> bool {
        self.step < Step::Recipient
            || matches!(self.code, None | Some(421 | 432 | 530..=539))
            || SENDER_STATUSES.contains(&self.status())
    }

    pub(super) fn blames_address(&self) -> bool {
        self.step == Step::Recipient && ADDRESS_STATUSES.contains(&self.status())
    }

    /// Returns the enhanced status without its class, so that `4.2.2` and `5.2.2` both become `2.2`.
    pub(super) fn status(&self) -> &str {
        let word = self.text.split_whitespace().next().unwrap_or_default();
        word.strip_prefix("4.")
            .or(word.strip_prefix("5."))
            .unwrap_or_default()
    }
}

impl DeliveryError {
    pub fn is_unconfirmed(&self) -> bool {
        Failure::of(self).is_some_and(|it| it.is_unconfirmed())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SMTP {}: ", NAMES[self.step as usize].1)?;
        if let Some(code) = self.code {
            write!(f, "{code} ")?;
        }
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_is_read_back_from_its_error() {
        for (step, _) in NAMES {
            for code in [None, Some(554)] {
                let failure = Failure {
                    step,
                    code,
                    text: "5.2.2 mailbox: full".into(),
                };
                assert_eq!(
                    Failure::of(&DeliveryError::retryable(&failure)),
                    Some(failure)
                );
            }
        }
        assert_eq!(Failure::of(&DeliveryError::retryable("HTTP 500: no")), None);
    }
}
