//! Short-lived access tokens, so that an API key or password need be sent only once. They are JWTs signed by the
//! cluster. A token's permissions are looked up from its key on every use, so revoking the key revokes the token.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use onsale_map::TokenId;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::identity::Refused;
use crate::pass::{Parts, PassKey, encode_jwt};

/// Both the issuer and the audience of these tokens.
pub const ISSUER: &str = "onsale";

/// Distinguishes access tokens from waiting-room passes, which the same keys sign (RFC 9068).
const TYPE: &str = "at+jwt";
const ALGORITHM: &str = "EdDSA";

const CLOCK_SKEW_MS: u64 = 10_000;

#[derive(Deserialize)]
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
    /// A digest of the key's fingerprint, so that the token is void if the key is replaced.
    key: String,
    /// When the person last proved who they are, in Unix seconds. Only a person's console session has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    auth_time: Option<u64>,
    /// A random number that tells apart the sessions which begin in one second. Tokens of release 0.4 have none.
    sid: Option<u32>,
}

#[derive(Debug, PartialEq, Eq)]
pub struct AccessClaims {
    pub key_id: String,
    pub ends_ms: u64,
    /// When the password or key was last presented, in Unix milliseconds.
    pub authenticated_ms: u64,
    pub is_console: bool,
    digest: String,
    issued_s: u64,
    sid: u32,
}

impl AccessClaims {
    /// Returns the ID under which a sign-out revokes the token, and all that `resign` has made from it.
    pub fn id(&self) -> TokenId {
        TokenId { issued_at_ms: self.issued_s.saturating_mul(1000), nonce: self.sid.into() }
    }

    /// Returns whether the token was issued for the key with this fingerprint.
    pub fn is_for(&self, fingerprint: &[u8]) -> bool {
        self.digest == digest(fingerprint)
    }
}

fn digest(fingerprint: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(&Sha256::digest(fingerprint)[..12])
}

/// Returns a signed token and its expiry, or `None` if the cluster has no signing key yet.
/// With the time at which a person proved who they are, the token is a console session.
pub fn sign(
    keys: &[PassKey],
    key_id: &str,
    fingerprint: &[u8],
    ttl: Duration,
    now_ms: u64,
    authenticated_ms: Option<u64>,
) -> Option<(String, u64)> {
    let ends_ms = now_ms + ttl.as_millis() as u64;
    let body = Body {
        iss: ISSUER.into(),
        aud: ISSUER.into(),
        sub: key_id.into(),
        iat: now_ms / 1000,
        exp: ends_ms / 1000,
        key: digest(fingerprint),
        auth_time: authenticated_ms.map(|at_ms| at_ms.min(now_ms) / 1000),
        sid: Some(u32::from_be_bytes(crate::secret::random().ok()?)),
    };
    Some((encode(keys, &body)?, ends_ms))
}

/// Signs a console session again for a key's new fingerprint. It keeps its ID and its expiry.
pub fn resign(keys: &[PassKey], session: &AccessClaims, fingerprint: &[u8]) -> Option<(String, u64)> {
    let body = Body {
        iss: ISSUER.into(),
        aud: ISSUER.into(),
        sub: session.key_id.clone(),
        iat: session.issued_s,
        exp: session.ends_ms / 1000,
        key: digest(fingerprint),
        auth_time: Some(session.authenticated_ms / 1000),
        sid: Some(session.sid),
    };
    Some((encode(keys, &body)?, session.ends_ms))
}

fn encode(keys: &[PassKey], body: &Body) -> Option<String> {
    let key = keys.first()?;
    encode_jwt(&key.key_id, TYPE, body, |text| SigningKey::from_bytes(&key.secret).sign(text.as_bytes()))
}

/// Verifies a token that this cluster has signed.
pub fn read(keys: &[PassKey], token: &str, now_ms: u64) -> Result<AccessClaims, Refused> {
    let parts = Parts::parse(token.as_bytes()).ok_or(Refused::Invalid)?;
    let Header { alg, kid, typ } = serde_json::from_slice(&parts.header).map_err(|_| Refused::Invalid)?;
    if alg != ALGORITHM || typ != TYPE {
        return Err(Refused::Invalid);
    }
    let key = keys.iter().find(|key| key.key_id == kid).ok_or(Refused::Invalid)?;
    let body = parts.body_signed_by(&key.public).ok_or(Refused::Invalid)?;
    let body: Body = serde_json::from_slice(&body).map_err(|_| Refused::Invalid)?;
    let ends_ms = body.exp.saturating_mul(1000);
    if body.aud != ISSUER {
        Err(Refused::OtherAudience)
    } else if ends_ms <= now_ms {
        Err(Refused::Expired)
    } else if body.iat.saturating_mul(1000) > now_ms.saturating_add(CLOCK_SKEW_MS) {
        Err(Refused::NotYet)
    } else {
        let derived_sid = || u32::from_be_bytes(Sha256::digest(&body.sub).first_chunk().copied().unwrap_or_default());
        let sid = body.sid.unwrap_or_else(derived_sid);
        Ok(AccessClaims {
            key_id: body.sub,
            ends_ms,
            authenticated_ms: body.auth_time.unwrap_or(body.iat).saturating_mul(1000),
            is_console: body.auth_time.is_some(),
            digest: body.key,
            issued_s: body.iat,
            sid,
        })
    }
}

/// Returns a token's `iss` claim, without verifying the token.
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
    const TTL: Duration = Duration::from_secs(600);

    fn keys() -> Vec<PassKey> {
        vec![PassKey::new([1; 32], 0), PassKey::new([2; 32], 0)]
    }

    #[test]
    fn token_is_valid_only_for_its_lifetime_and_key() {
        let (token, ends_ms) = sign(&keys(), "00ab12cd", b"hash", TTL, NOW_MS, None).unwrap();
        assert_eq!(issuer_of(&token).as_deref(), Some(ISSUER));
        let read = |now_ms| read(&keys(), &token, now_ms);
        let claims = read(NOW_MS).unwrap();
        assert_eq!((&*claims.key_id, claims.ends_ms), ("00ab12cd", ends_ms));
        assert!(claims.is_for(b"hash") && !claims.is_for(b"another"));
        assert_eq!(read(ends_ms), Err(Refused::Expired));
        assert_eq!(read(NOW_MS - 60_000), Err(Refused::NotYet));
        let others = [PassKey::new([3; 32], 0)];
        assert_eq!(super::read(&others, &token, NOW_MS), Err(Refused::Invalid));
    }

    #[test]
    fn session_has_its_own_id_and_keeps_it_when_signed_again() {
        let claims = |token: &str| read(&keys(), token, NOW_MS).unwrap();
        let session = || claims(&sign(&keys(), "anna", b"old", TTL, NOW_MS, Some(NOW_MS)).unwrap().0);
        let first = session();
        assert_ne!(first.id(), session().id());
        let again = claims(&resign(&keys(), &first, b"new").unwrap().0);
        assert_eq!((again.id(), again.ends_ms), (first.id(), first.ends_ms));
        assert!(again.is_for(b"new"));
    }

    #[test]
    fn token_of_an_earlier_release_has_an_id() {
        let claims = |sub: &str| {
            let (iat, exp) = (NOW_MS / 1000, NOW_MS / 1000 + 600);
            let body =
                serde_json::json!({ "iss": ISSUER, "aud": ISSUER, "sub": sub, "iat": iat, "exp": exp, "key": "" });
            let token = encode(&keys(), &serde_json::from_value(body).unwrap()).unwrap();
            read(&keys(), &token, NOW_MS).unwrap()
        };
        assert_eq!(claims("anna").id(), claims("anna").id());
        assert_ne!(claims("anna").id(), claims("ben").id());
    }

    #[test]
    fn waiting_room_pass_is_not_an_access_token() {
        use onsale_core::ids::{ChannelId, PartnerId, SaleId, VisitorId};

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
        assert!(sign(&[], "key", b"", TTL, NOW_MS, None).is_none());
    }
}
