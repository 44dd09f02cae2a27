//! The steps of an SMTP session, and what the codes of a failure say on their own. The reply's wording is never used.

use std::fmt;
use std::time::Duration;

/// Enhanced status codes (RFC 3463), without their class, about the recipient's address.
const ADDRESS_STATUSES: &[&str] = &["1.1", "1.2", "1.3", "1.6", "1.10"];
/// Codes about the sender's address, login or quota, or the whole server. The long ones are Exchange Online's.
const SENDER_STATUSES: &[&str] = &[
    "1.7", "1.8", "3.1", "3.2", "3.5", "4.5", "7.8", "7.9", "7.13", "1.90", "2.252", "7.57", "7.60", "7.232", "7.233",
    "7.705", "7.708",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

impl Step {
    fn name(self) -> &'static str {
        match self {
            Step::Connection => "connection",
            Step::StartTls => "STARTTLS",
            Step::Token => "OAuth",
            Step::Login => "login",
            Step::Sender => "sender",
            Step::Recipient => "recipient",
            Step::Data => "DATA",
            Step::Message => "message",
        }
    }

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

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub step: Step,
    /// The code of a negative reply. Other failures have none.
    pub code: Option<u16>,
    /// The reply's enhanced status without its class, so that `4.2.2` and `5.2.2` both become `2.2`. May be empty.
    pub(super) status: String,
    is_timeout: bool,
    pub text: String,
}

impl Failure {
    /// Describes a failure without a reply.
    pub fn new(step: Step, text: impl ToString) -> Self {
        Self {
            step,
            code: None,
            status: String::new(),
            is_timeout: false,
            text: crate::text::excerpt(&text.to_string()),
        }
    }

    pub fn reply(step: Step, code: u16, text: &str) -> Self {
        let word = text.split_whitespace().next().unwrap_or_default();
        let status = word.strip_prefix("4.").or(word.strip_prefix("5."));
        Self { code: Some(code), status: status.unwrap_or_default().into(), ..Self::new(step, text) }
    }

    pub fn timeout(step: Step) -> Self {
        Self { is_timeout: true, ..Self::new(step, "timed out") }
    }

    /// Returns whether the message was sent without an answer, so that it may well arrive.
    pub fn is_unconfirmed(&self) -> bool {
        self.step == Step::Message && self.is_timeout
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
            || SENDER_STATUSES.contains(&self.status.as_str())
    }

    /// Returns whether the mailbox is unknown or disabled. A full one, or a refusal of the sender's mail, may pass.
    pub(crate) fn denies_mailbox(&self) -> bool {
        let is_unspecific = self.status.is_empty() && matches!(self.code, Some(550 | 551 | 553));
        self.blames_address() || self.step == Step::Recipient && (self.status == "2.1" || is_unspecific)
    }

    pub(super) fn blames_address(&self) -> bool {
        self.step == Step::Recipient && ADDRESS_STATUSES.contains(&self.status.as_str())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SMTP {}: ", self.step.name())?;
        if let Some(code) = self.code {
            write!(f, "{code} ")?;
        }
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Cause, DeliveryError};

    #[test]
    fn failure_shows_its_step_and_code() {
        let failure = Failure::reply(Step::Data, 554, "5.2.2 mailbox: full");
        assert_eq!(failure.to_string(), "SMTP DATA: 554 5.2.2 mailbox: full");
        assert_eq!(Failure::timeout(Step::Message).to_string(), "SMTP message: timed out");
    }

    #[test]
    fn redaction_does_not_change_what_a_failure_means() {
        let redacted = |failure| {
            let mut error = DeliveryError::Refused(Cause::Smtp(failure));
            *error.cause_mut().text_mut() = "***".into();
            error
        };
        assert!(redacted(Failure::timeout(Step::Message)).is_unconfirmed());
        let quota = redacted(Failure::reply(Step::Recipient, 550, "5.4.5 quota"));
        assert!(quota.smtp_failure().is_some_and(|it| it.is_permanent() && it.concerns_sender()));
    }

    #[test]
    fn only_an_unknown_or_disabled_mailbox_is_a_hard_bounce() {
        let bounces = ["5.1.1 no", "5.2.1 no", "no", "5.2.2 full", "5.7.1 spam"]
            .map(|text| DeliveryError::Refused(Cause::Smtp(Failure::reply(Step::Recipient, 550, text))));
        assert_eq!(bounces.map(|it| it.is_hard_bounce()), [true, true, true, false, false]);
        let why = Cause::Smtp(Failure::reply(Step::Recipient, 550, "5.1.1 no"));
        assert!(!DeliveryError::Deferred { why, after: None }.is_hard_bounce());
    }

    #[test]
    fn text_that_looks_like_a_failure_is_only_text() {
        assert!(!DeliveryError::Refused("SMTP message: timed out".into()).is_unconfirmed());
    }
}
