//! Verifies the JWTs that a partner signs for its visitors with a key that the operator trusts. It accepts what common
//! libraries produce, and checks the event and visitor. Callers decide what a token permits.

use onsale_core::ids::{SaleId, VisitorId};
use onsale_core::rejection::PassFault;
use onsale_core::waiting_room::Token;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::pass::Parts;

/// RFC 9864 gives the algorithm a name of its own; most libraries still use the older one.
const ALGORITHMS: [&str; 2] = ["EdDSA", "Ed25519"];

/// How far the signer's clock may be ahead.
const CLOCK_SKEW_MS: u64 = 10_000;

#[derive(Deserialize)]
struct Header<'a> {
    alg: &'a str,
    /// Mandatory extensions. None is supported.
    crit: Option<IgnoredAny>,
}

/// Claims that every token needs; others are skipped.
#[derive(Deserialize)]
struct Claims<M> {
    evt: u64,
    /// The visitor's ID as text, or its 16 bytes in any spelling of a UUID.
    sub: String,
    exp: Timestamp,
    nbf: Option<Timestamp>,
    #[serde(flatten)]
    more: M,
}

/// A JWT timestamp, given as Unix seconds that may be fractional (RFC 7519, section 2).
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "f64")]
struct Timestamp {
    ms: u64,
}

impl TryFrom<f64> for Timestamp {
    type Error = &'static str;

    fn try_from(seconds: f64) -> Result<Timestamp, Self::Error> {
        if !seconds.is_finite() || seconds < 0.0 {
            return Err("is not a valid timestamp");
        }
        // The cast saturates.
        Ok(Timestamp { ms: (seconds * 1000.0) as u64 })
    }
}

#[derive(Deserialize)]
struct Tickets {
    #[serde(default = "one")]
    max: u16,
}

fn one() -> u16 {
    1
}

/// Verifies a token from a partner's own waiting room. The sale checks the expiry, so that a late retry still gets its
/// original answer. `latest_ms` comes from `PassKeys::latest_ms`.
pub fn read_token(
    key: &[u8; 32],
    token: &[u8],
    event: SaleId,
    visitor: VisitorId,
    latest_ms: u64,
) -> Result<Token, PassFault> {
    let (ends_ms, Tickets { max }) = read(key, token, event, visitor, latest_ms)?;
    Ok(Token { ends_ms, tickets: max })
}

/// Verifies a token for this visitor and event. Returns its expiry, which is not checked, and its other claims.
pub(crate) fn read<M: DeserializeOwned>(
    key: &[u8; 32],
    token: &[u8],
    event: SaleId,
    visitor: VisitorId,
    latest_ms: u64,
) -> Result<(u64, M), PassFault> {
    let claims: Claims<M> = verify(key, token)?;
    let is_subject = !claims.sub.is_empty() && crate::buyer::key(claims.sub.as_bytes()) == Some(visitor.0);
    let starts_ms = claims.nbf.map_or(0, |nbf| nbf.ms);
    if claims.evt != event.0 {
        Err(PassFault::AnotherEvent)
    } else if !is_subject {
        Err(PassFault::AnotherVisitor)
    } else if starts_ms > latest_ms.saturating_add(CLOCK_SKEW_MS) {
        Err(PassFault::NotYet)
    } else {
        Ok((claims.exp.ms, claims.more))
    }
}

fn verify<T: DeserializeOwned>(key: &[u8; 32], token: &[u8]) -> Result<T, PassFault> {
    let parts = Parts::parse(token).ok_or(PassFault::Unreadable)?;
    let Header { alg, crit } = serde_json::from_slice(&parts.header).map_err(|_| PassFault::Unreadable)?;
    if !ALGORITHMS.contains(&alg) || crit.is_some() {
        return Err(PassFault::Unreadable);
    }
    let body = parts.body_signed_by(key).ok_or(PassFault::BadSignature)?;
    serde_json::from_slice(&body).map_err(|_| PassFault::ClaimMissing)
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use ed25519_dalek::{Signer as _, SigningKey};

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;
    const NOW_S: u64 = NOW_MS / 1000;
    const VISITOR: VisitorId = VisitorId(0x0190_aaaa_bbbb_7ccc_8ddd_0000_0000_0001);

    fn token(header: &str, body: &str) -> String {
        let key = SigningKey::from_bytes(&[3; 32]);
        let signed = format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(body));
        let signature = key.sign(signed.as_bytes()).to_bytes();
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    fn read(header: &str, body: &str) -> Result<Token, PassFault> {
        let public = SigningKey::from_bytes(&[3; 32]).verifying_key().to_bytes();
        let token = token(header, body);
        read_token(&public, token.as_bytes(), SaleId(7), VISITOR, NOW_MS)
    }

    const EDDSA: &str = r#"{"alg":"EdDSA","kid":"x"}"#;

    fn body(sub: &str, more: &str) -> String {
        format!(r#"{{"evt":7,"sub":"{sub}","iss":"club"{more}}}"#)
    }

    #[test]
    fn tokens_from_common_libraries_are_accepted() {
        let plain = "0190aaaabbbb7ccc8ddd000000000001";
        let exp = format!(r#","exp":{NOW_S}"#);
        let parse = |header: &str, sub: &str, more: &str| read(header, &body(sub, more));
        let expected = Token { ends_ms: NOW_MS, tickets: 1 };
        assert_eq!(parse(EDDSA, plain, &exp), Ok(expected));
        assert_eq!(parse(r#"{"typ":"JWT","alg":"Ed25519"}"#, plain, &exp), Ok(expected));
        for sub in ["0190AAAABBBB7CCC8DDD000000000001", "0190aaaa-bbbb-7ccc-8ddd-000000000001"] {
            assert_eq!(parse(EDDSA, sub, &exp), Ok(expected), "{sub}");
        }
        let fraction = parse(EDDSA, plain, r#","exp":1800000000.6161394,"max":4"#);
        let expected = Token { ends_ms: NOW_MS + 616, tickets: 4 };
        assert_eq!(fraction, Ok(expected));
    }

    #[test]
    fn token_is_rejected_before_its_start() {
        let plain = "0190aaaabbbb7ccc8ddd000000000001";
        let accepts = |nbf: u64| {
            let times = format!(r#","exp":{},"nbf":{nbf}"#, NOW_S + 900);
            read(EDDSA, &body(plain, &times)).is_ok()
        };
        assert!(accepts(NOW_S - 1) && accepts(NOW_S + 10));
        assert!(!accepts(NOW_S + 11));
    }

    #[test]
    fn invalid_tokens_are_rejected_with_their_reason() {
        let plain = "0190aaaabbbb7ccc8ddd000000000001";
        let exp = format!(r#","exp":{NOW_S}"#);
        let wrong = [
            read(EDDSA, &body("0190aaaabbbb7ccc8ddd000000000002", &exp)),
            read(EDDSA, &body("", &exp)),
            read(EDDSA, &body(plain, &exp).replace("7,", "8,")),
            read(EDDSA, &body(plain, "")),
            read(EDDSA, &body(plain, r#","exp":-1"#)),
            read(EDDSA, &body(plain, r#","exp":"soon""#)),
            read(r#"{"alg":"none"}"#, &body(plain, &exp)),
            read(r#"{"alg":"EdDSA","crit":["b64"],"b64":false}"#, &body(plain, &exp)),
        ];
        let errors = [
            PassFault::AnotherVisitor,
            PassFault::AnotherVisitor,
            PassFault::AnotherEvent,
            PassFault::ClaimMissing,
            PassFault::ClaimMissing,
            PassFault::ClaimMissing,
            PassFault::Unreadable,
            PassFault::Unreadable,
        ];
        assert_eq!(wrong, errors.map(Err));
        let valid = token(EDDSA, &body(plain, &exp));
        let other = read_token(&[9; 32], valid.as_bytes(), SaleId(7), VISITOR, NOW_MS);
        assert_eq!(other, Err(PassFault::BadSignature));
    }
}
