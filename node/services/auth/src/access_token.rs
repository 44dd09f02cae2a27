//! Tokens that stand for a key for a while, so that the key itself travels once: JSON web tokens that the cluster signs.
//! What they may do is looked up with the key each time, so they end when it is revoked.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::identity::Refused;
use crate::pass::{Parts, PassKey};

/// Who issues them, and for whom they are.
pub const ISSUER: &str = "onsale";

/// Tells them from passes of visitors, which the same keys sign (RFC 9068).
const TYPE: &str = "at+jwt";
const ALGORITHM: &str = "EdDSA";

/// Clocks of nodes differ by this much at most.
const AHEAD_MAX_MS: u64 = 10_000;

#[derive(Serialize, Deserialize)]
struct Header<'a> {
    alg: &'a str,
    kid: &'a str,
    typ: &'a str,
}

#[derive(Serialize, Deserialize)]
struct Body {
    iss: String,
    aud: String,
    sub: String,
    iat: u64,
    exp: u64,
    /// Of which key under this id.
    key: String,
}

/// What a token says.
#[derive(Debug, PartialEq, Eq)]
pub struct StandsFor {
    pub key_id: String,
    pub ends_ms: u64,
    digest: String,
}

impl StandsFor {
    /// Returns whether the key is still the one that it was made for.
    pub fn is_for(&self, mark: &[u8]) -> bool {
        self.digest == digest(mark)
    }
}

fn digest(mark: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(&Sha256::digest(mark)[..12])
}

/// Signs one and says when it ends; `None` while the cluster has no key to sign with.
pub fn sign(
    keys: &[PassKey],
    key_id: &str,
    mark: &[u8],
    life: Duration,
    now_ms: u64,
) -> Option<(String, u64)> {
    let key = keys.first()?;
    let header = Header {
        alg: ALGORITHM,
        kid: &key.key_id,
        typ: TYPE,
    };
    let ends_ms = now_ms + life.as_millis() as u64;
    let body = Body {
        iss: ISSUER.into(),
        aud: ISSUER.into(),
        sub: key_id.into(),
        iat: now_ms / 1000,
        exp: ends_ms / 1000,
        key: digest(mark),
    };
    let mut text = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&header).ok()?);
    text.push('.');
    URL_SAFE_NO_PAD.encode_string(serde_json::to_vec(&body).ok()?, &mut text);
    let signature = SigningKey::from_bytes(&key.secret).sign(text.as_bytes());
    text.push('.');
    URL_SAFE_NO_PAD.encode_string(signature.to_bytes(), &mut text);
    Some((text, ends_ms))
}

/// Reads one that this cluster has signed.
pub fn read(keys: &[PassKey], token: &str, now_ms: u64) -> Result<StandsFor, Refused> {
    let parts = Parts::of(token.as_bytes()).ok_or(Refused::Invalid)?;
    let header = serde_json::from_slice(&parts.header);
    let Header { alg, kid, typ } = header.map_err(|_| Refused::Invalid)?;
    if alg != ALGORITHM || typ != TYPE {
        return Err(Refused::Invalid);
    }
    let key = keys
        .iter()
        .find(|key| key.key_id == kid)
        .ok_or(Refused::Invalid)?;
    let body = parts.body_signed_by(&key.public).ok_or(Refused::Invalid)?;
    let body = serde_json::from_slice(&body);
    let Body {
        aud,
        sub,
        iat,
        exp,
        key,
        ..
    } = body.map_err(|_| Refused::Invalid)?;
    let ends_ms = exp.saturating_mul(1000);
    if aud != ISSUER {
        Err(Refused::OtherAudience)
    } else if ends_ms <= now_ms {
        Err(Refused::Ended)
    } else if iat.saturating_mul(1000) > now_ms.saturating_add(AHEAD_MAX_MS) {
        Err(Refused::NotYet)
    } else {
        Ok(StandsFor {
            key_id: sub,
            ends_ms,
            digest: key,
        })
    }
}

/// Who a token says has issued it, before anything is checked.
pub fn issuer_of(token: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Issued {
        iss: String,
    }
    let mut parts = token.split('.');
    let (_, body, _) = (parts.next()?, parts.next()?, parts.next()?);
    if parts.next().is_some() {
        return None;
    }
    let body = URL_SAFE_NO_PAD.decode(body).ok()?;
    Some(serde_json::from_slice::<Issued>(&body).ok()?.iss)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;
    const LIFE: Duration = Duration::from_secs(600);

    fn keys() -> Vec<PassKey> {
        vec![PassKey::new([1; 32], 0), PassKey::new([2; 32], 0)]
    }

    #[test]
    fn a_token_is_good_for_its_time_and_its_key() {
        let (token, ends_ms) = sign(&keys(), "00ab12cd", b"hash", LIFE, NOW_MS).unwrap();
        assert_eq!(issuer_of(&token).as_deref(), Some(ISSUER));
        let read = |now_ms| read(&keys(), &token, now_ms);
        let stands = read(NOW_MS).unwrap();
        assert_eq!((&*stands.key_id, stands.ends_ms), ("00ab12cd", ends_ms));
        assert!(stands.is_for(b"hash") && !stands.is_for(b"another"));
        assert_eq!(read(ends_ms), Err(Refused::Ended));
        assert_eq!(read(NOW_MS - 60_000), Err(Refused::NotYet));
        let others = [PassKey::new([3; 32], 0)];
        assert_eq!(super::read(&others, &token, NOW_MS), Err(Refused::Invalid));
    }

    #[test]
    fn a_pass_of_a_visitor_opens_nothing_else() {
        use domain::ids::{ChannelId, PartnerId, SaleId, VisitorId};

        use crate::pass;
        let claims = pass::Claims {
            event: SaleId(1),
            visitor: VisitorId(1),
            partner: PartnerId(1),
            channel: ChannelId(1),
            tickets: 1,
            from_ms: NOW_MS,
            ends_ms: NOW_MS + 1000,
            number: 1,
        };
        let pass = pass::sign(&keys(), &claims, NOW_MS).unwrap();
        assert_eq!(issuer_of(&pass), None);
        assert_eq!(read(&keys(), &pass, NOW_MS), Err(Refused::Invalid));
        assert!(sign(&[], "key", b"", LIFE, NOW_MS).is_none());
    }
}
