//! Stripe: the header `stripe-signature` with a time and one or more signatures.

use super::{Fault, check_age, is_same, mac};

pub fn check(secret: &str, header: &str, body: &[u8], now_s: u64) -> Result<(), Fault> {
    let pairs = || header.split(',').filter_map(|pair| pair.split_once('='));
    let (_, at) = pairs()
        .find(|(name, _)| *name == "t")
        .ok_or(Fault::Unreadable)?;
    check_age(at, now_s)?;
    let expected = hex::encode(mac(secret.as_bytes(), &[at.as_bytes(), b".", body]));
    let mut signatures = pairs().filter(|(name, _)| *name == "v1");
    match signatures.any(|(_, signature)| is_same(signature.as_bytes(), expected.as_bytes())) {
        true => Ok(()),
        false => Err(Fault::Wrong),
    }
}
