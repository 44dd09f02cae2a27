//! Verifies providers' signatures by their published schemes, always over the exact bytes received. A message whose
//! timestamp is more than five minutes from our clock is treated as a replay.

pub mod adyen;
pub mod alipay;
mod der;
pub mod paypal;
mod signer;
pub mod standard;
pub mod stripe;
pub mod unionpay;
pub mod wechatpay;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use subtle::ConstantTimeEq as _;

pub use signer::Signer;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    #[error("the signature is missing or cannot be read")]
    Unreadable,
    #[error("the signature does not match")]
    Wrong,
    #[error("the message's timestamp differs from this machine's clock by {by_s} s")]
    Untimely { by_s: u64 },
    #[error("the key cannot be read")]
    Key,
}

/// The tolerance for a message's age and its sender's clock skew.
pub(crate) const AGE_MAX_S: u64 = 300;

fn check_age(at: &str, now_s: u64) -> Result<(), VerifyError> {
    let at_s: u64 = at.parse().map_err(|_| VerifyError::Unreadable)?;
    match at_s.abs_diff(now_s) {
        0..=AGE_MAX_S => Ok(()),
        by_s => Err(VerifyError::Untimely { by_s }),
    }
}

pub(crate) fn mac(key: &[u8], parts: &[&[u8]]) -> hmac::Tag {
    let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
    parts.iter().for_each(|part| context.update(part));
    context.sign()
}

fn ct_eq(a: &[u8], b: &[u8]) -> bool {
    a.ct_eq(b).into()
}

/// Checks whether `pem` is an RSA public key or a certificate of one.
pub(crate) fn is_rsa_key(pem: &str) -> bool {
    der::rsa_key(pem).is_some()
}

pub(crate) fn base64(text: &str) -> Result<Vec<u8>, VerifyError> {
    STANDARD.decode(text).map_err(|_| VerifyError::Unreadable)
}

/// Verifies a base64-encoded RSA-SHA256 signature. `pem` is a public key or a certificate.
pub(crate) fn check_rsa(pem: &str, signed: &[u8], signature: &str) -> Result<(), VerifyError> {
    let key = der::rsa_key(pem).ok_or(VerifyError::Key)?;
    let signature = base64(signature)?;
    let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, key);
    key.verify(signed, &signature).map_err(|_| VerifyError::Wrong)
}
