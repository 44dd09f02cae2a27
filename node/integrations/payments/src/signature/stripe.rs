//! Verifies the `stripe-signature` header, which has a timestamp and one or more HMAC signatures.

use super::{VerifyError, check_age, ct_eq, mac};

pub fn check(secret: &str, header: &str, body: &[u8], now_s: u64) -> Result<(), VerifyError> {
    let pairs = || header.split(',').filter_map(|pair| pair.split_once('='));
    let (_, timestamp) = pairs().find(|(name, _)| *name == "t").ok_or(VerifyError::Unreadable)?;
    check_age(timestamp, now_s)?;
    let expected = hex::encode(mac(secret.as_bytes(), &[timestamp.as_bytes(), b".", body]));
    let mut signatures = pairs().filter(|(name, _)| *name == "v1");
    if signatures.any(|(_, signature)| ct_eq(signature.as_bytes(), expected.as_bytes())) {
        Ok(())
    } else {
        Err(VerifyError::Wrong)
    }
}
