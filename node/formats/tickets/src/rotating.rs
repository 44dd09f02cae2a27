//! Rotating ticket codes, compatible with the rotating barcodes of wallet apps. A code is `TICKET.PASSWORD.TIME`: the
//! ticket's ID, a one-time password (RFC 6238, with SHA-1 as wallets require), and the Unix time at which it is shown.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;

use super::{CodeError, TicketId};

pub const PERIOD_S: u64 = 15;
pub const DIGITS: u32 = 8;
/// A code's timestamp may be this far in the past, or in the future if the phone's clock is fast.
const AGE_MAX_S: u64 = 60;

/// The data with which a phone generates a ticket's codes offline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rotating {
    /// The code's template, with the wallet's placeholders for the password and the time.
    pub pattern: String,
    pub key: [u8; 20],
}

impl Rotating {
    pub(super) fn new(ticket: TicketId, event_key: [u8; 32]) -> Rotating {
        let mut key = [0; 20];
        key.copy_from_slice(&crate::derive(event_key, &ticket.to_string())[..20]);
        Rotating { pattern: format!("{ticket}.{{totp_value_0}}.{{totp_timestamp_seconds}}"), key }
    }

    /// Returns the code that is shown at this time.
    pub fn at(&self, unix_s: u64) -> String {
        let value = password(&self.key, unix_s / PERIOD_S, DIGITS);
        fill(&self.pattern, &value, unix_s)
    }

    pub(super) fn verify(&self, value: &str, unix_s: u64, now_ms: u64, slack_s: u64) -> Result<(), CodeError> {
        if password(&self.key, unix_s / PERIOD_S, DIGITS) != value {
            return Err(CodeError::Forged);
        }
        if unix_s.abs_diff(now_ms / 1_000) <= AGE_MAX_S + slack_s { Ok(()) } else { Err(CodeError::Stale) }
    }
}

/// Puts a password and its time into a wallet's pattern.
pub fn fill(pattern: &str, value: &str, unix_s: u64) -> String {
    pattern.replace("{totp_value_0}", value).replace("{totp_timestamp_seconds}", &unix_s.to_string())
}

/// Computes an HOTP (RFC 4226). With the number of elapsed periods as the counter, it is a TOTP (RFC 6238).
pub fn password(key: &[u8], counter: u64, digits: u32) -> String {
    let Ok(mut mac) = Hmac::<Sha1>::new_from_slice(key) else {
        return String::new(); // Unreachable: HMAC accepts keys of any length.
    };
    mac.update(&counter.to_be_bytes());
    let hash = mac.finalize().into_bytes();
    // The RFC's dynamic truncation.
    let at = usize::from(hash[19] & 15);
    let word = u32::from_be_bytes([hash[at], hash[at + 1], hash[at + 2], hash[at + 3]]);
    let value = (word & 0x7fff_ffff) % 10_u32.pow(digits);
    format!("{value:0width$}", width = digits as usize)
}

/// Splits a code into the ticket's ID, and the password with its Unix time.
pub(super) fn parse(code: &str) -> Option<(TicketId, (&str, u64))> {
    let mut parts = code.split('.');
    let ticket = parts.next()?.parse().ok()?;
    let (value, unix_s) = (parts.next()?, parts.next()?.parse().ok()?);
    parts.next().is_none().then_some((ticket, (value, unix_s)))
}
