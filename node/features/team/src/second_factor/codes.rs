//! Decides whether a code from an authenticator app (RFC 6238) or a recovery code is accepted. It does no I/O.

use bytes::Bytes;
use data_encoding::BASE32_NOPAD;
use onsale_log::v1::SecondFactor;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

/// These are the only values that all authenticator apps support.
const STEP_MS: u64 = 30_000;
const DIGITS: u32 = 6;
pub(super) const SECRET_BYTES: usize = 20;

/// So many wrong codes lock the app's codes for a minute. Each further one doubles that time, up to 17 hours.
pub(super) const FAILURES_MAX: u32 = 5;
const LOCK_MS: u64 = 60_000;
const DOUBLINGS_MAX: u32 = 10;
const FULL_WIDTH_OFFSET: u32 = '！' as u32 - '!' as u32;

/// Removes separators, and reads full-width and lower-case characters.
fn normalize(typed: &str) -> String {
    let narrow = typed.chars().map(|letter| match letter {
        '！'..='～' => char::from_u32(u32::from(letter) - FULL_WIDTH_OFFSET).unwrap_or(letter),
        _ => letter,
    });
    String::from_iter(narrow.filter(|it| it.is_alphanumeric())).to_ascii_uppercase()
}

/// Formats a recovery code. With 80 bits, it needs neither a slow hash nor a limit on attempts.
pub(super) fn recovery_code(random: [u8; 10]) -> String {
    let text = BASE32_NOPAD.encode(&random);
    [0, 4, 8, 12].map(|at| &text[at..at + 4]).join("-")
}

pub(super) fn recovery_hash(typed: &str) -> Bytes {
    // Base32 lacks these digits, so they are misread letters.
    let code = normalize(typed).replace('0', "O").replace('1', "I").replace('8', "B");
    Sha256::digest(code).to_vec().into()
}

/// Returns the time step at which an app shows this code. Its clock may be wrong by one step.
pub(super) fn step_of(secret: &str, typed: &str, now_ms: u64) -> Option<u64> {
    let key = BASE32_NOPAD.decode(secret.as_bytes()).ok();
    let key = key.filter(|key| key.len() == SECRET_BYTES)?;
    let (code, now) = (normalize(typed), now_ms / STEP_MS);
    (now.saturating_sub(1)..=now + 1).rfind(|step| {
        let expected = onsale_tickets::rotating::password(&key, *step, DIGITS);
        expected.as_bytes().ct_eq(code.as_bytes()).into()
    })
}

/// Uses up a recovery code, if it is one.
pub(super) fn use_recovery_code(factor: &mut SecondFactor, typed: &str, now_ms: u64) -> bool {
    let hash = recovery_hash(typed);
    let Some(index) = factor.recovery_hashes.iter().position(|it| *it == hash) else { return false };
    factor.recovery_hashes.remove(index);
    (factor.failures, factor.locked_until_ms) = (0, 0);
    // A step in the future was recorded by a wrong clock.
    factor.last_step = factor.last_step.min(now_ms / STEP_MS + 1);
    true
}

/// Uses up a code from the app, or counts the failure. The caller has checked the lock.
pub(super) fn use_app_code(factor: &mut SecondFactor, secret: &str, typed: &str, now_ms: u64) -> bool {
    if let Some(step) = step_of(secret, typed, now_ms).filter(|step| *step > factor.last_step) {
        (factor.last_step, factor.failures, factor.locked_until_ms) = (step, 0, 0);
        return true;
    }
    factor.failures = factor.failures.saturating_add(1);
    if let Some(doublings) = factor.failures.checked_sub(FAILURES_MAX) {
        factor.locked_until_ms = now_ms + (LOCK_MS << doublings.min(DOUBLINGS_MAX));
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The test secret of RFC 4226. Its codes for the steps 1 to 5 are below.
    const SECRET: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";

    #[test]
    fn app_code_works_once_within_one_step_of_its_time() {
        let mut factor = SecondFactor::default();
        for (code, is_accepted) in [
            ("287082", false),
            ("254676", false),
            ("", false),
            (" 359 152", true),
            ("359152", false),
            ("３３８３１４", true),
            ("969429", false),
        ] {
            assert_eq!(use_app_code(&mut factor, SECRET, code, 3 * STEP_MS), is_accepted, "{code}");
        }
    }

    #[test]
    fn lock_doubles_until_a_recovery_code_lifts_it() {
        let mut factor =
            SecondFactor { recovery_hashes: vec![recovery_hash("OIBA-AAAA-AAAA-AAAA")], ..SecondFactor::default() };
        let minutes = [(); 80].map(|()| {
            use_app_code(&mut factor, SECRET, "000000", 0);
            factor.locked_until_ms / 60_000
        });
        assert_eq!(minutes[..7], [0, 0, 0, 0, 1, 2, 4]);
        assert_eq!(minutes[79], 1024);
        assert!(use_recovery_code(&mut factor, "018a aaaa aaaa aaaa", 0));
        assert_eq!(factor, SecondFactor::default());
    }
}
