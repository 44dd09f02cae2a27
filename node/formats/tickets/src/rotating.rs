//! Rotating codes by the rules of rotating barcodes in wallets: the ticket, a one-time password of its own (RFC 6238 with
//! SHA-1, as wallets want it), and the second at which it is shown.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;

use super::{Fault, TicketId};

/// A password lives so long.
pub const PERIOD_S: u64 = 15;
pub const DIGITS: u32 = 8;
/// Codes that were shown longer ago are refused, and those of phones whose clock is so far ahead.
const AGE_MAX_S: u64 = 60;

/// What a phone needs to show the code by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rotating {
    /// What is in the code, with wallets' names for what changes.
    pub pattern: String,
    pub key: [u8; 20],
}

impl Rotating {
    pub(super) fn new(ticket: TicketId, of_event: [u8; 32]) -> Rotating {
        let mut key = [0; 20];
        key.copy_from_slice(&crate::derive(of_event, &ticket.to_string())[..20]);
        Rotating {
            pattern: format!("{ticket}.{{totp_value_0}}.{{totp_timestamp_seconds}}"),
            key,
        }
    }

    /// Returns the code that is shown at this time.
    pub fn at(&self, unix_s: u64) -> String {
        let value = password(&self.key, unix_s / PERIOD_S, DIGITS);
        fill(&self.pattern, &value, unix_s)
    }

    pub(super) fn is_shown(
        &self,
        (value, unix_s): (&str, u64),
        now_ms: u64,
        slack_s: u64,
    ) -> Result<(), Fault> {
        if password(&self.key, unix_s / PERIOD_S, DIGITS) != value {
            return Err(Fault::Forged);
        }
        match unix_s.abs_diff(now_ms / 1_000) <= AGE_MAX_S + slack_s {
            true => Ok(()),
            false => Err(Fault::Stale),
        }
    }
}

/// Puts a password and its time into a wallet's pattern.
pub fn fill(pattern: &str, value: &str, unix_s: u64) -> String {
    pattern
        .replace("{totp_value_0}", value)
        .replace("{totp_timestamp_seconds}", &unix_s.to_string())
}

/// The password of RFC 4226 for a counter; with the time's count of periods that of RFC 6238.
pub fn password(key: &[u8], counter: u64, digits: u32) -> String {
    let Ok(mut mac) = Hmac::<Sha1>::new_from_slice(key) else {
        return String::new(); // cannot be: keys may have any length
    };
    mac.update(&counter.to_be_bytes());
    let hash = mac.finalize().into_bytes();
    let at = usize::from(hash[19] & 15);
    let word = u32::from_be_bytes([hash[at], hash[at + 1], hash[at + 2], hash[at + 3]]);
    let value = (word & 0x7fff_ffff) % 10_u32.pow(digits);
    format!("{value:0width$}", width = digits as usize)
}

/// A code in its parts: the ticket, the password, and when it was shown.
pub(super) fn parts(code: &str) -> Option<(TicketId, (&str, u64))> {
    let mut parts = code.split('.');
    let ticket = parts.next()?.parse().ok()?;
    let (value, unix_s) = (parts.next()?, parts.next()?.parse().ok()?);
    parts.next().is_none().then_some((ticket, (value, unix_s)))
}
