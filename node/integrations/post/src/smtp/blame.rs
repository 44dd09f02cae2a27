//! Decides whether a refusal is the recipient's or the sender's problem, from whom it affects. It does no I/O.
//!
//! Servers report the sender's quota with the same codes as a recipient's full mailbox. So a refusal is final only if
//! the server keeps refusing that recipient while it accepts others. Forgetting any of this state only causes retries.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::time::{Duration, Instant};

use super::reply::Failure;
use crate::{Cause, DeliveryError};

/// This many refused recipients in a row pause the destination.
const RECIPIENTS_IN_A_ROW: u32 = 3;
/// A recipient has failed after this many refusals with accepted messages between them.
const STRIKES_MAX: u32 = 3;
/// For this long, a reply code that has proved `general` or `transient` causes only retries.
const DOUBT_TTL: Duration = Duration::from_secs(3_600);
/// Stretches the caller's attempts at an undecided message over five days (RFC 5321, section 4.5.4.1).
const DELAY_MAX: Duration = Duration::from_secs(1_200);
const ENTRIES_MAX: usize = 10_000;

/// Recipients and replies are kept as hashes.
#[derive(Default)]
pub(crate) struct Blame {
    hasher: RandomState,
    accepted: u64,
    /// The number of recipients that were refused since the last accepted message.
    in_a_row: u32,
    suspects: HashMap<u64, Suspect>,
    /// When each reply code last went to several recipients in a row.
    general: HashMap<u64, Instant>,
    /// When a recipient who had got each reply code was last accepted after all.
    transient: HashMap<u64, Instant>,
}

/// A recipient whom the server has refused.
struct Suspect {
    since: Instant,
    reply: u64,
    strikes: u32,
    /// The value of `Blame::accepted` at the last refusal.
    accepted: Option<u64>,
}

impl Blame {
    pub fn accept(&mut self, to: &str, now: Instant) {
        self.accepted += 1;
        self.in_a_row = 0;
        if let Some(suspect) = self.suspects.remove(&self.hasher.hash_one(to)) {
            self.transient.insert(suspect.reply, now);
        }
    }

    /// `accepts_others` says that the server called the address invalid, and accepted another in the same session.
    pub fn classify(&mut self, to: &str, failure: &Failure, accepts_others: bool, now: Instant) -> DeliveryError {
        let why = Cause::Smtp(failure.clone());
        if failure.concerns_sender() {
            return DeliveryError::Later { why, after: None };
        }
        if self.suspects.len() + self.general.len() + self.transient.len() >= ENTRIES_MAX {
            *self = Blame::default();
        }
        let key = self.hasher.hash_one(to);
        // A server that has not relayed anything yet may know only its own addresses.
        let is_bad_address = accepts_others && self.accepted > 0;
        let reply = self.hasher.hash_one((failure.code, &failure.status));
        let is_recent_in =
            |replies: &HashMap<u64, Instant>| replies.get(&reply).is_some_and(|at| now - *at < DOUBT_TTL);
        let (is_general, is_transient) = (is_recent_in(&self.general), is_recent_in(&self.transient));
        let suspect = self.suspects.entry(key).or_insert(Suspect { since: now, reply, strikes: 0, accepted: None });
        suspect.reply = reply;
        // A further refusal is a strike only if the server has accepted a message since the last one.
        if suspect.accepted.replace(self.accepted) != Some(self.accepted) {
            suspect.strikes += 1;
            // The retries of a few bad addresses must not look like an outage.
            self.in_a_row += u32::from(!is_bad_address && (suspect.strikes == 1 || is_transient));
        }
        if !is_bad_address && self.in_a_row >= RECIPIENTS_IN_A_ROW {
            self.general.insert(reply, now);
            return DeliveryError::Later { why, after: None };
        }
        if !failure.is_permanent() {
            return DeliveryError::Deferred { why, after: None };
        }
        if is_bad_address || suspect.strikes >= STRIKES_MAX && !is_general && !is_transient {
            self.suspects.remove(&key);
            return DeliveryError::Refused(why);
        }
        DeliveryError::Deferred { why, after: Some(DELAY_MAX.min((now - suspect.since) / 10)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::smtp::Step;

    /// Refuses the recipients in lower case, and accepts those in upper case. Returns a letter for each outcome:
    /// `d`eferred, `p`ostponed, `r`efused, or a dot.
    fn outcomes(code: u16, accepts_others: bool, recipients: &str) -> String {
        let (mut blame, now) = (Blame::default(), Instant::now());
        let failure = Failure::reply(Step::Recipient, code, "no");
        String::from_iter(recipients.chars().map(|letter| {
            let to = letter.to_lowercase().to_string();
            if letter.is_uppercase() {
                blame.accept(&to, now);
                return '.';
            }
            blame.classify(&to, &failure, accepts_others, now).to_string().remove(0)
        }))
    }

    #[test]
    fn error_for_every_recipient_pauses_and_fails_nobody() {
        for code in [451, 554] {
            assert_eq!(outcomes(code, false, "Xabcdabcd"), ".ddpppppp");
            assert_eq!(outcomes(code, false, "Xaaaaabab"), ".dddddddd");
        }
    }

    #[test]
    fn quota_that_lets_some_through_fails_nobody() {
        assert_eq!(outcomes(550, false, "abcXaXaXa"), "ddp.d.d.d");
        assert_eq!(outcomes(550, false, "abBaXaXacd"), "dd.d.d.ddp");
    }

    #[test]
    fn recipient_fails_if_others_are_accepted_meanwhile() {
        assert_eq!(outcomes(550, false, "aXbXcXabcXabc"), "d.d.d.ddd.rrr");
        assert_eq!(outcomes(450, false, "aXaXaXa"), "d.d.d.d");
    }

    #[test]
    fn unknown_addresses_fail_at_once_on_a_working_server() {
        assert_eq!(outcomes(550, true, "aXabcd"), "d.rrrr");
    }
}
