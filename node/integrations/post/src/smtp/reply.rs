//! Decides whether an SMTP error concerns one message or all, and whether it is permanent.
//!
//! The reply code alone does not say so. Servers report the sender's quota with 5xx, and many delay their objections to
//! a sender until a recipient is named. The enhanced status code (RFC 3463) and the text decide those cases.
//!
//! The outcomes are `retryable` (displayed as "postponed": pause the whole destination), `deferred` (retry only this
//! message) and `refused` (give up on this message).

use std::error::Error as _;

use lettre::transport::smtp::Error;

use crate::DeliveryError;

/// Enhanced status codes, without their class, about the recipient's address or mailbox, or the message's size.
const MESSAGE_STATUSES: &[&str] = &[
    "1.1", "1.2", "1.3", "1.6", "1.10", "2.1", "2.2", "2.3", "3.4",
];
/// Codes about the sender's address, login or quota, or the whole server. The long ones are Exchange Online's.
const SENDER_STATUSES: &[&str] = &[
    "1.7", "1.8", "3.1", "3.2", "3.5", "4.5", "7.8", "7.9", "7.13", "1.90", "2.252", "7.57",
    "7.60", "7.232", "7.233", "7.705", "7.708",
];
const SENDER_PHRASES: &[&str] = &[
    "authentication required",
    "client host",
    "daily",
    "from address",
    "helo command",
    "hourly",
    "not verified",
    "relay access denied",
    "relay not permitted",
    "relaying denied",
    "send limit",
    "send quota",
    "sendasdenied",
    "sender address",
    "sender quota",
    "sender verify",
    "sending limit",
    "sending paused",
    "sending quota",
    "sending rate",
    "sending suspended",
    "submissionquota",
    "too much mail",
    "unable to relay",
    "your account",
];
/// A limit whose owner is unclear. Retrying only this message neither loses it nor delays others.
const LIMIT_PHRASES: &[&str] = &[
    "quota", "limit", "throttl", "too many", "per hour", "per day", "credits",
];
/// These show that a limit concerns this message or its recipient, and is not the sender's quota.
const MESSAGE_LIMIT_PHRASES: &[&str] = &["mailbox", "size", "length", "too large", "too big"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Connection,
    StartTls,
    Login,
    Sender,
    Recipient,
    Data,
    Message,
}

pub struct Failure {
    pub step: Step,
    /// The code of a negative reply. Other failures have none.
    code: Option<u16>,
    text: String,
}

impl Failure {
    pub fn new(step: Step, text: impl ToString) -> Self {
        Self {
            step,
            code: None,
            text: text.to_string(),
        }
    }

    pub fn from_error(step: Step, error: &Error) -> Self {
        let cause = error.source().map(ToString::to_string);
        Self {
            step,
            code: error.status().map(u16::from),
            text: cause.unwrap_or_else(|| error.to_string()),
        }
    }
}

impl From<Failure> for DeliveryError {
    fn from(Failure { step, code, text }: Failure) -> Self {
        let name = match step {
            Step::Connection => "connection",
            Step::StartTls => "STARTTLS",
            Step::Login => "login",
            Step::Sender => "sender",
            Step::Recipient => "recipient",
            Step::Data => "DATA",
            Step::Message => "message",
        };
        let Some(code) = code else {
            return Self::retryable(format!("SMTP {name}: {text}"));
        };
        let reason = format!("SMTP {name}: {code} {text}");
        let knows_recipient = matches!(step, Step::Recipient | Step::Data | Step::Message);
        // Errors before a recipient is named affect all messages, as do these codes for shutdown, TLS and
        // authentication.
        if !knows_recipient || matches!(code, 421 | 432 | 454 | 530..=539) {
            return Self::retryable(reason);
        }
        // Replies quote the address or its domain, and a buyer's choice of those must not affect the result.
        let is_prose = |word: &&str| !word.trim_end_matches('.').contains(['@', '.']);
        let words = text.split([' ', '\n', ':']).filter(is_prose);
        let prose = Vec::from_iter(words).join(" ").to_lowercase();
        let mentions = |phrases: &[&str]| phrases.iter().any(|phrase| prose.contains(phrase));
        // The enhanced status comes first. Drop its class, so that `4.2.2` and `5.2.2` both become `2.2`.
        let first_word = text.split_whitespace().next();
        let status = first_word.and_then(|word| word.split_once('.'));
        let status = status.map_or("", |(_class, rest)| rest);
        let is_about_message = MESSAGE_STATUSES.contains(&status);
        if !is_about_message && (SENDER_STATUSES.contains(&status) || mentions(SENDER_PHRASES)) {
            return Self::retryable(reason);
        }
        let may_be_quota =
            !is_about_message && mentions(LIMIT_PHRASES) && !mentions(MESSAGE_LIMIT_PHRASES);
        // 4xx is temporary. At DATA, the server has accepted the recipient and not seen the content, so a retry may
        // work.
        if code < 500 || may_be_quota || (step == Step::Data && !is_about_message) {
            Self::deferred(&reason)
        } else {
            Self::refused(&reason)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_classified_by_whom_they_concern() {
        let table = "\
            deferred 450 4.1.2 <a@gmial.test>: Recipient address rejected: Domain not found
            deferred 452 4.2.2 Over quota
            deferred 451 Greylisted
            deferred 550 Rate limit exceeded
            deferred 554 5.7.1 <a@b.test>: Recipient address rejected: message quota reached
            refused 550 5.1.1 User unknown
            refused 550 <quota@daily.test>: no such user at daily.test.
            refused 552 5.2.2 Quota exceeded
            refused 552 Message size exceeds the limit
            refused 554 5.7.1 Rejected as spam
            postponed 421 Closing
            postponed 550 5.4.5 Exceeded
            postponed 550 Daily user sending quota exceeded
            postponed 454 Throttling failure
            postponed 554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException; stop
            postponed 554 Message rejected: Email address is not verified.
            postponed 553 5.7.1 <a@shop.test>: Sender address rejected: not owned by user
            postponed 554 5.7.1 <a@b.test>: Relay access denied";
        for row in table.lines() {
            let (kind, reply) = row.trim().split_once(' ').unwrap();
            for step in [Step::Recipient, Step::Message] {
                let (code, text) = (reply[..3].parse().ok(), reply[4..].into());
                let outcome = DeliveryError::from(Failure { step, code, text }).to_string();
                assert!(outcome.starts_with(kind), "{outcome}");
            }
        }
    }
}
