//! Signs and verifies by the Standard Webhooks specification: `v1` with a shared secret, `v1a` with Ed25519.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::signature::{ED25519, UnparsedPublicKey};

use super::{VerifyError, base64, check_age, ct_eq, mac};

/// The key that verifies one sender's messages.
#[derive(Clone, PartialEq, Eq)]
pub enum Key {
    Secret(Vec<u8>),
    Public(Vec<u8>),
}

impl Key {
    /// Reads `whsec_…` or `whpk_…`. Any other text is itself the secret.
    pub fn read(text: &str) -> Key {
        let decode = |prefix| text.strip_prefix(prefix).and_then(|text| base64(text).ok());
        match (decode("whsec_"), decode("whpk_")) {
            (Some(secret), _) => Key::Secret(secret),
            (None, Some(public)) => Key::Public(public),
            (None, None) => Key::Secret(text.as_bytes().to_vec()),
        }
    }

    pub fn secret(&self) -> &[u8] {
        match self {
            Key::Secret(secret) => secret,
            Key::Public(_) => &[],
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Headers<'a> {
    /// `webhook-id`
    pub id: &'a str,
    /// `webhook-timestamp`
    pub timestamp: &'a str,
    /// `webhook-signature`, which has several signatures while a secret is being rotated.
    pub signature: &'a str,
}

/// Returns the header `webhook-signature` for a message.
pub fn sign(secret: &[u8], id: &str, timestamp: &str, body: &[u8]) -> String {
    let parts = [id.as_bytes(), b".", timestamp.as_bytes(), b".", body];
    format!("v1,{}", STANDARD.encode(mac(secret, &parts)))
}

pub fn check(key: &Key, headers: Headers<'_>, body: &[u8], now_s: u64) -> Result<(), VerifyError> {
    let Headers { id, timestamp, .. } = headers;
    check_age(timestamp, now_s)?;
    let parts = [id.as_bytes(), b".", timestamp.as_bytes(), b".", body];
    let is_valid = |signature: &str| {
        let Some((version, signature)) = signature.split_once(',') else {
            return false;
        };
        let Ok(signature) = base64(signature) else {
            return false;
        };
        match (version, key) {
            ("v1", Key::Secret(secret)) => ct_eq(mac(secret, &parts).as_ref(), &signature),
            ("v1a", Key::Public(public)) => {
                UnparsedPublicKey::new(&ED25519, public).verify(&parts.concat(), &signature).is_ok()
            }
            _ => false,
        }
    };
    if headers.signature.split_whitespace().any(is_valid) { Ok(()) } else { Err(VerifyError::Wrong) }
}
