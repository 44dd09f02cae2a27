//! Signs and verifies *passes*, which visitors admitted from a waiting room present with a hold. A pass is a compact
//! JWT (RFC 7519, 7515). Only EdDSA over Ed25519 (RFC 8037) is accepted, so a header cannot downgrade the check.
//!
//! A pass proves only who was admitted. The sale tracks its remaining tickets and checks expiry by log time, so a retry
//! after expiry still gets its original answer.

mod signatures;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signature, SigningKey, VerifyingKey};
use onsale_core::ids::{ChannelId, PartnerId, SaleId, VisitorId};
use onsale_core::rejection::PassFault;
use serde::{Deserialize, Serialize};

/// Longer tokens are rejected without being parsed.
pub const PASS_LEN_MAX: usize = 1024;

/// A new key signs only after this delay, so that every node knows it before its first pass is presented.
const PROPAGATION_MS: u64 = 5_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claims {
    pub event: SaleId,
    pub visitor: VisitorId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub tickets: u16,
    pub from_ms: u64,
    pub ends_ms: u64,
    /// The visitor's number in the waiting room. With the event, it identifies the pass.
    pub number: u32,
}

/// A current or former signing key.
#[derive(Clone)]
pub struct PassKey {
    pub key_id: String,
    pub secret: [u8; 32],
    pub public: [u8; 32],
    pub made_at_ms: u64,
}

impl PassKey {
    pub fn new(secret: [u8; 32], made_at_ms: u64) -> PassKey {
        let public = SigningKey::from_bytes(&secret).verifying_key().to_bytes();
        PassKey { key_id: key_id_of(&public), secret, public, made_at_ms }
    }
}

/// Returns a key's ID, which is the start of its public key.
pub fn key_id_of(public: &[u8; 32]) -> String {
    hex::encode(&public[..8])
}

/// The source of the keys that sign and verify passes and partners' tokens.
pub trait PassKeys: Send + Sync + 'static {
    /// Returns the cluster's signing keys, oldest first.
    fn pass_keys(&self) -> Vec<PassKey>;
    /// Returns the partner's key that is trusted for the event.
    fn trust(&self, event: SaleId, partner: PartnerId) -> Option<Trust>;

    /// Returns the latest Unix time on any node's clock. A token that starts later is not yet valid on any of them.
    fn latest_ms(&self) -> u64;

    /// Returns the partner's key only if it is trusted for `purpose`.
    fn key_for(&self, purpose: Purpose, event: SaleId, partner: PartnerId) -> Option<[u8; 32]> {
        let trust = self.trust(event, partner)?;
        (trust.purpose == purpose).then_some(trust.key)
    }
}

/// A partner's key that is trusted for an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trust {
    /// An Ed25519 public key.
    pub key: [u8; 32],
    pub purpose: Purpose,
}

/// The only use for which a partner's tokens are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// As passes from a waiting room that the partner runs itself.
    Room,
    /// As permission to join the built-in waiting room.
    Enqueue,
}

pub struct NoPassKeys;

impl PassKeys for NoPassKeys {
    fn latest_ms(&self) -> u64 {
        u64::MAX
    }

    fn pass_keys(&self) -> Vec<PassKey> {
        Vec::new()
    }

    fn trust(&self, _: SaleId, _: PartnerId) -> Option<Trust> {
        None
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Header<'a> {
    alg: &'a str,
    kid: &'a str,
    typ: &'a str,
}

/// The JWT form of [`Claims`]: `evt` is the event, `sub` the visitor, `ptr` the partner, `chn` the channel, and `max`
/// the number of tickets.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    evt: u64,
    sub: String,
    ptr: u32,
    chn: u16,
    max: u16,
    nbf: u64,
    exp: u64,
    jti: String,
}

const ALGORITHM: &str = "EdDSA";
const TYPE: &str = "JWT";

/// Signs with the newest key that has reached every node, or else the oldest. Returns `None` without any key.
pub fn sign(keys: &[PassKey], claims: &Claims, now_ms: u64) -> Option<String> {
    let is_ready = |key: &&PassKey| key.made_at_ms.saturating_add(PROPAGATION_MS) <= now_ms;
    let key = keys.iter().rev().find(is_ready).or(keys.first())?;
    let body = Body {
        evt: claims.event.0,
        sub: format!("{:032x}", claims.visitor.0),
        ptr: claims.partner.0,
        chn: claims.channel.0,
        max: claims.tickets,
        nbf: claims.from_ms / 1000,
        exp: claims.ends_ms.div_ceil(1000),
        jti: format!("{:x}-{:x}", claims.event.0, claims.number),
    };
    encode_jwt(&key.key_id, TYPE, &body, |text| signatures::sign(&key.secret, text))
}

pub(crate) fn encode_jwt(
    kid: &str,
    typ: &str,
    body: &impl Serialize,
    sign: impl Fn(&str) -> Signature,
) -> Option<String> {
    let mut text = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&Header { alg: ALGORITHM, kid, typ }).ok()?);
    text.push('.');
    URL_SAFE_NO_PAD.encode_string(serde_json::to_vec(body).ok()?, &mut text);
    let signature = sign(&text);
    text.push('.');
    URL_SAFE_NO_PAD.encode_string(signature.to_bytes(), &mut text);
    Some(text)
}

/// Checks that this cluster signed the pass for this event, visitor, partner and channel.
pub fn check(
    keys: &[PassKey],
    pass: &[u8],
    event: SaleId,
    visitor: VisitorId,
    partner: PartnerId,
    channel: ChannelId,
) -> Result<(), PassFault> {
    let body = verify(keys, pass)?;
    if body.evt != event.0 {
        Err(PassFault::AnotherEvent)
    } else if body.sub != format!("{:032x}", visitor.0) {
        Err(PassFault::AnotherVisitor)
    } else if body.ptr != partner.0 {
        Err(PassFault::AnotherPartner)
    } else if body.chn != channel.0 {
        Err(PassFault::AnotherChannel)
    } else {
        Ok(())
    }
}

/// Verifies the signature first, so that no error depends on unverified claims.
fn verify(keys: &[PassKey], pass: &[u8]) -> Result<Body, PassFault> {
    let parts = Parts::parse(pass).ok_or(PassFault::Unreadable)?;
    // A header with other fields may belong to a partner's token, so it counts as an unknown key.
    let Header { alg, kid, typ } = serde_json::from_slice(&parts.header).map_err(|_| PassFault::UnknownKey)?;
    if alg != ALGORITHM || typ != TYPE {
        return Err(PassFault::UnknownKey);
    }
    let key = keys.iter().find(|key| key.key_id == kid).ok_or(PassFault::UnknownKey)?;
    let body = parts.body_signed_by(&key.public).ok_or(PassFault::BadSignature)?;
    serde_json::from_slice(&body).map_err(|_| PassFault::ClaimMissing)
}

/// An unverified JWT, split into its parts.
pub(crate) struct Parts<'a> {
    pub(crate) header: Vec<u8>,
    body: &'a str,
    signed: &'a str,
    signature: Signature,
}

impl<'a> Parts<'a> {
    pub(crate) fn parse(token: &'a [u8]) -> Option<Parts<'a>> {
        if token.len() > PASS_LEN_MAX {
            return None;
        }
        let text = std::str::from_utf8(token).ok()?;
        let (signed, signature) = text.rsplit_once('.')?;
        let (header, body) = signed.split_once('.')?;
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        Some(Parts {
            header: URL_SAFE_NO_PAD.decode(header).ok()?,
            body,
            signed,
            signature: Signature::from_slice(&signature).ok()?,
        })
    }

    pub(crate) fn body_signed_by(&self, public: &[u8; 32]) -> Option<Vec<u8>> {
        if !signatures::was_made_here(public, self.signed, &self.signature) {
            VerifyingKey::from_bytes(public).ok()?.verify_strict(self.signed.as_bytes(), &self.signature).ok()?;
        }
        URL_SAFE_NO_PAD.decode(self.body).ok()
    }
}

#[cfg(test)]
mod tests {
    use ed25519_dalek::Signer as _;
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    fn claims() -> Claims {
        Claims {
            event: SaleId(4_711),
            visitor: VisitorId(0x0190_0000_0000_7000_8000_0000_0000_0001),
            partner: PartnerId(7),
            channel: ChannelId(3),
            tickets: 4,
            from_ms: NOW_MS,
            ends_ms: NOW_MS + 600_000,
            number: 12,
        }
    }

    fn key(byte: u8, made_at_ms: u64) -> PassKey {
        PassKey::new([byte; 32], made_at_ms)
    }

    fn is_valid(keys: &[PassKey], pass: &[u8]) -> bool {
        let own = claims();
        check(keys, pass, own.event, own.visitor, own.partner, own.channel).is_ok()
    }

    #[test]
    fn pass_is_valid_only_for_its_visitor_event_partner_and_channel() {
        let keys = [key(1, 0)];
        let pass = sign(&keys, &claims(), NOW_MS).unwrap();
        assert_eq!(pass, sign(&keys, &claims(), NOW_MS).unwrap());
        assert!(is_valid(&keys, pass.as_bytes()));
        let Claims { event, visitor, partner, channel, .. } = claims();
        let pass = pass.as_bytes();
        let wrong = [
            check(&keys, pass, SaleId(1), visitor, partner, channel),
            check(&keys, pass, event, VisitorId(1), partner, channel),
            check(&keys, pass, event, visitor, PartnerId(1), channel),
            check(&keys, pass, event, visitor, partner, ChannelId(1)),
        ];
        let errors =
            [PassFault::AnotherEvent, PassFault::AnotherVisitor, PassFault::AnotherPartner, PassFault::AnotherChannel];
        assert_eq!(wrong, errors.map(Err));
    }

    #[test]
    fn old_and_new_keys_overlap_during_rotation() {
        let (old, new) = (key(1, 0), key(2, NOW_MS));
        let before = sign(std::slice::from_ref(&old), &claims(), NOW_MS).unwrap();
        let both = [old, new.clone()];
        assert!(is_valid(&both, before.as_bytes()));
        // Just after the rotation, the old key still signs.
        assert_eq!(sign(&both, &claims(), NOW_MS).unwrap(), before);
        let after = sign(&both, &claims(), NOW_MS + PROPAGATION_MS).unwrap();
        assert_ne!(after, before);
        assert!(is_valid(&both, after.as_bytes()));
        assert!(!is_valid(&[new], before.as_bytes()), "the old key is gone");
        assert_eq!(sign(&[], &claims(), NOW_MS), None);
    }

    /// Tries over 100,000 forgeries: flipped bits, truncations, other algorithms, other keys and random bytes.
    #[test]
    fn forged_passes_are_rejected() {
        let keys = [key(1, 0), key(2, 1)];
        let good = sign(&keys, &claims(), NOW_MS).unwrap().into_bytes();
        let mut tried = 0;
        let mut assert_refused = |pass: &[u8]| {
            tried += 1;
            assert!(!is_valid(&keys, pass), "{}", String::from_utf8_lossy(pass));
        };
        for at in 0..good.len() {
            assert_refused(&good[..at]);
            for bit in 0..8 {
                let mut flipped = good.clone();
                flipped[at] ^= 1 << bit;
                assert_refused(&flipped);
            }
        }
        let text = String::from_utf8(good.clone()).unwrap();
        let (signed, signature) = text.rsplit_once('.').unwrap();
        let (header, body) = signed.split_once('.').unwrap();
        let key_id = &keys[1].key_id;
        for alg in ["none", "HS256", "ES256", "RS256", "eddsa", "Ed25519", ""] {
            let header = format!(r#"{{"alg":"{alg}","kid":"{key_id}","typ":"JWT"}}"#);
            let header = URL_SAFE_NO_PAD.encode(header);
            assert_refused(format!("{header}.{body}.{signature}").as_bytes());
            assert_refused(format!("{header}.{body}.").as_bytes());
            assert_refused(format!("{header}.{body}").as_bytes());
            // The signature is valid, but the header names another algorithm.
            let signed = format!("{header}.{body}");
            let own = SigningKey::from_bytes(&keys[1].secret).sign(signed.as_bytes());
            assert_refused(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(own.to_bytes())).as_bytes());
        }
        let mut rng = StdRng::seed_from_u64(9);
        for _ in 0..30_000 {
            // A different key under a valid ID, then random claims under a copied signature.
            let forger = PassKey { key_id: key_id.clone(), ..PassKey::new(rng.random(), 0) };
            let forged = sign(&[forger], &claims(), NOW_MS).unwrap();
            assert_refused(forged.as_bytes());
            let body = Body {
                evt: rng.random(),
                sub: format!("{:032x}", rng.random::<u128>()),
                ptr: 7,
                chn: 3,
                max: rng.random(),
                nbf: 0,
                exp: u64::MAX,
                jti: String::new(),
            };
            let body = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&body).unwrap());
            assert_refused(format!("{header}.{body}.{signature}").as_bytes());
        }
        for _ in 0..40_000 {
            let mut bytes = vec![0; rng.random_range(0..400)];
            rng.fill(&mut bytes[..]);
            assert_refused(&bytes);
        }
        assert_refused(&vec![b'a'; PASS_LEN_MAX + 1]);
        assert!(tried > 100_000, "{tried}");
    }
}
