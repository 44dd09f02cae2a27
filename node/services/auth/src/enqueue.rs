//! Decides who may join a waiting room. By default anyone may. If the operator trusts a partner's key for this purpose,
//! visitors need an *enqueue token*, a JWT signed with that key. Every join is checked before it is logged.

use onsale_core::ids::{PartnerId, SaleId, VisitorId};
use onsale_core::rejection::PassFault;
use serde::Deserialize;

use crate::pass::{PassKeys, Purpose};
use crate::token;

/// The conditions under which one partner's visitors may join one event's waiting room.
#[derive(Clone, Copy, Debug)]
pub struct JoinPolicy {
    event: SaleId,
    /// The public key that verifies enqueue tokens, or `None` if they are not required.
    key: Option<[u8; 32]>,
    /// See [`PassKeys::latest_ms`].
    latest_ms: u64,
}

/// The optional claims of an enqueue token.
#[derive(Deserialize)]
struct Class {
    /// A priority class that overrides the one in the request.
    cls: Option<u8>,
}

impl JoinPolicy {
    pub fn of(keys: &dyn PassKeys, event: SaleId, partner: PartnerId) -> JoinPolicy {
        JoinPolicy { event, key: keys.key_for(Purpose::Enqueue, event, partner), latest_ms: keys.latest_ms() }
    }

    pub fn requires_token(&self) -> bool {
        self.key.is_some()
    }

    /// Verifies `token`, which is empty if absent, and returns the visitor's priority class. An unexpected token is an
    /// error, so that nobody silently joins in another class than the signed one.
    pub fn verify_join(&self, visitor: VisitorId, token: &str, class: u32, now_ms: u64) -> Result<u32, PassFault> {
        match self.key {
            None if token.is_empty() => Ok(class),
            None => Err(PassFault::NoKeyTrusted),
            Some(_) if token.is_empty() => Err(PassFault::Missing),
            Some(key) => {
                let token = token.as_bytes();
                let (ends_ms, Class { cls }) = token::read(&key, token, self.event, visitor, self.latest_ms)?;
                if ends_ms > now_ms { Ok(cls.map_or(class, u32::from)) } else { Err(PassFault::Ended) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use ed25519_dalek::{Signer as _, SigningKey};

    use super::*;
    use crate::pass::{NoPassKeys, PassKey, Trust};
    use crate::token::read_token;

    const NOW_MS: u64 = 1_800_000_000_000;
    const EVENT: SaleId = SaleId(7);
    const PARTNER: PartnerId = PartnerId(3);
    const VISITOR: VisitorId = VisitorId(9);

    fn signer(byte: u8) -> SigningKey {
        SigningKey::from_bytes(&[byte; 32])
    }

    fn token(key: &SigningKey, alg: &str, body: &str) -> String {
        let header = URL_SAFE_NO_PAD.encode(format!(r#"{{"alg":"{alg}","typ":"JWT"}}"#));
        let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(body));
        let signature = URL_SAFE_NO_PAD.encode(key.sign(signed.as_bytes()).to_bytes());
        format!("{signed}.{signature}")
    }

    fn body(evt: u64, sub: u128, exp: u64, more: &str) -> String {
        format!(r#"{{"evt":{evt},"sub":"{sub:032x}","exp":{exp}{more}}}"#)
    }

    fn good(more: &str) -> String {
        let exp = NOW_MS / 1000 + 60;
        token(&signer(5), "EdDSA", &body(7, 9, exp, more))
    }

    struct Trusting(Trust);

    impl PassKeys for Trusting {
        fn latest_ms(&self) -> u64 {
            NOW_MS
        }

        fn pass_keys(&self) -> Vec<PassKey> {
            Vec::new()
        }

        fn trust(&self, event: SaleId, partner: PartnerId) -> Option<Trust> {
            ((event, partner) == (EVENT, PARTNER)).then_some(self.0)
        }
    }

    fn trusting(purpose: Purpose) -> Trusting {
        let key = signer(5).verifying_key().to_bytes();
        Trusting(Trust { key, purpose })
    }

    fn policy() -> JoinPolicy {
        JoinPolicy::of(&trusting(Purpose::Enqueue), EVENT, PARTNER)
    }

    #[test]
    fn token_admits_its_visitor_and_may_set_the_class() {
        let policy = policy();
        assert!(policy.requires_token());
        let enter = |token: &str| policy.verify_join(VISITOR, token, 2, NOW_MS);
        assert_eq!(enter(&good("")), Ok(2));
        assert_eq!(enter(&good(r#","cls":8,"iss":"club""#)), Ok(8));
        assert_eq!(enter(&good(r#","cls":0"#)), Ok(0));
        let too_large = enter(&good(r#","cls":256"#));
        assert_eq!(too_large, Err(PassFault::ClaimMissing));
    }

    #[test]
    fn missing_or_invalid_token_is_rejected() {
        let policy = policy();
        let enter = |token: &str| policy.verify_join(VISITOR, token, 0, NOW_MS);
        let exp = NOW_MS / 1000 + 60;
        let own = signer(5);
        let signed = |body: String| token(&own, "EdDSA", &body);
        let foreign = token(&signer(6), "EdDSA", &body(7, 9, exp, ""));
        let unsigned = token(&own, "none", &body(7, 9, exp, ""));
        let wrong = [
            (String::new(), PassFault::Missing),
            ("no token".into(), PassFault::Unreadable),
            (foreign, PassFault::BadSignature),
            (unsigned, PassFault::Unreadable),
            (signed(body(8, 9, exp, "")), PassFault::AnotherEvent),
            (signed(body(7, 10, exp, "")), PassFault::AnotherVisitor),
            (signed(body(7, 9, NOW_MS / 1000, "")), PassFault::Ended),
            (signed("{}".into()), PassFault::ClaimMissing),
        ];
        for (token, error) in &wrong {
            assert_eq!(enter(token), Err(*error), "{token}");
        }
        let good = good("");
        assert_eq!(enter(&good), Ok(0));
        let later = policy.verify_join(VISITOR, &good, 0, exp * 1000);
        assert_eq!(later, Err(PassFault::Ended));
        for at in 0..good.len() {
            assert!(enter(&good[..at]).is_err());
            let mut flipped = good.clone().into_bytes();
            flipped[at] ^= 1;
            let flipped = String::from_utf8(flipped).expect("ASCII");
            assert!(enter(&flipped).is_err(), "{flipped}");
        }
    }

    #[test]
    fn key_is_trusted_only_for_its_purpose_event_and_partner() {
        let token = good("");
        let room = trusting(Purpose::Room);
        let policy = JoinPolicy::of(&room, EVENT, PARTNER);
        assert!(!policy.requires_token());
        assert_eq!(policy.verify_join(VISITOR, "", 1, NOW_MS), Ok(1));
        let refused = policy.verify_join(VISITOR, &token, 1, NOW_MS);
        assert_eq!(refused, Err(PassFault::NoKeyTrusted));
        let key = room.key_for(Purpose::Room, EVENT, PARTNER).unwrap();
        assert!(read_token(&key, token.as_bytes(), EVENT, VISITOR, NOW_MS).is_ok());
        let enqueue = trusting(Purpose::Enqueue);
        assert_eq!(enqueue.key_for(Purpose::Room, EVENT, PARTNER), None);
        let elsewhere = [
            JoinPolicy::of(&enqueue, SaleId(8), PARTNER),
            JoinPolicy::of(&enqueue, EVENT, PartnerId(4)),
            JoinPolicy::of(&NoPassKeys, EVENT, PARTNER),
        ];
        for policy in elsewhere {
            assert!(!policy.requires_token());
            assert_eq!(policy.verify_join(VISITOR, "", 1, NOW_MS), Ok(1));
            let refused = policy.verify_join(VISITOR, &token, 1, NOW_MS);
            assert_eq!(refused, Err(PassFault::NoKeyTrusted));
        }
    }
}
