//! Fuzzes three kinds of signed token: waiting-room passes, tokens from a partner's own waiting room, and tokens that
//! permit joining a queue.
//!
//! An input is either arbitrary text, which must be rejected as a forgery, or arbitrary claims that are signed with the
//! right key, which may be accepted only for what they state.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use onsale_auth::enqueue::JoinPolicy;
use onsale_auth::pass::{Claims, PASS_LEN_MAX, PassKey, PassKeys, Purpose, Trust, check, sign};
use onsale_auth::token::read_token;
use onsale_core::ids::{ChannelId, PartnerId, SaleId, VisitorId};
use onsale_core::waiting_room::Token;
use serde_json::Value;

const EVENT: SaleId = SaleId(4_711);
const VISITOR: VisitorId = VisitorId(0x0190_0000_0000_7000_8000_0000_0000_0009);
const PARTNER: PartnerId = PartnerId(3);
const CHANNEL: ChannelId = ChannelId(2);
const NOW_MS: u64 = 1_800_000_000_000;
const SECRET: [u8; 32] = [7; 32];
/// The priority class in the join request. It applies if the token has none.
const CLASS: u32 = 5;

/// Marks an input that has a header and claims, on one line each, for this target to sign.
const SIGNED: u8 = b'+';

struct Keys;

impl PassKeys for Keys {
    fn latest_ms(&self) -> u64 {
        NOW_MS
    }

    fn pass_keys(&self) -> Vec<PassKey> {
        vec![key()]
    }

    fn trust(&self, event: SaleId, partner: PartnerId) -> Option<Trust> {
        let trust = Trust { key: key().public, purpose: Purpose::Enqueue };
        ((event, partner) == (EVENT, PARTNER)).then_some(trust)
    }
}

fn key() -> PassKey {
    PassKey::new(SECRET, 0)
}

pub fn run(data: &[u8]) {
    match data.split_first() {
        Some((&SIGNED, lines)) => {
            let mut parts = lines.splitn(2, |byte| *byte == b'\n');
            let mut part = || parts.next().unwrap_or_default();
            check_signed(part(), part());
        }
        _ => check_forged(data),
    }
}

/// Asserts that every text is rejected, except the one valid pass in the corpus.
fn check_forged(text: &[u8]) {
    let is_accepted = check(&[key()], text, EVENT, VISITOR, PARTNER, CHANNEL).is_ok();
    let token = read_token(&key().public, text, EVENT, VISITOR, NOW_MS);
    let class = std::str::from_utf8(text).map(join_class);
    if text != valid_pass().as_bytes() {
        assert!(!is_accepted, "a forged pass was accepted");
        assert!(token.is_err(), "a forged token was accepted");
        // This includes the empty token.
        assert!(!matches!(class, Ok(Some(_))), "a forger joined the queue");
    }
}

/// Signs the header and claims, and asserts that the result of every verifier that accepts them matches the claims.
fn check_signed(header: &[u8], claims: &[u8]) {
    let mut token = URL_SAFE_NO_PAD.encode(header);
    token.push('.');
    token.push_str(&URL_SAFE_NO_PAD.encode(claims));
    let signature = SigningKey::from_bytes(&SECRET).sign(token.as_bytes());
    token.push('.');
    token.push_str(&URL_SAFE_NO_PAD.encode(signature.to_bytes()));
    let pass = check(&[key()], token.as_bytes(), EVENT, VISITOR, PARTNER, CHANNEL);
    let external = read_token(&key().public, token.as_bytes(), EVENT, VISITOR, NOW_MS);
    let class = join_class(&token);
    if token.len() > PASS_LEN_MAX {
        assert!(pass.is_err() && external.is_err() && class.is_none());
    }
    if pass.is_err() && external.is_err() && class.is_none() {
        return;
    }
    // The verifiers skip unknown fields, which therefore need not even be valid UTF-8.
    let read = serde_json::from_slice::<Value>;
    let (Ok(header), Ok(claims)) = (read(header), read(claims)) else {
        return;
    };
    // The claims are `evt` (event), `sub` (visitor), `ptr` (partner), `chn` (channel), `max` (tickets) and `cls`
    // (priority class). Only a partner's token may name the algorithm `Ed25519`.
    let number = |name: &str| claims[name].as_u64();
    assert!(header["alg"] == "EdDSA" || pass.is_err() && header["alg"] == "Ed25519");
    assert_eq!(number("evt"), Some(EVENT.0));
    let sub = claims["sub"].as_str().unwrap_or_default();
    let digits: String = sub.chars().filter(char::is_ascii_hexdigit).collect();
    assert_eq!(digits.to_lowercase(), format!("{:032x}", VISITOR.0));
    if pass.is_ok() {
        assert_eq!(sub, digits.to_lowercase());
        assert_eq!(header["kid"], Value::from(key().key_id));
        assert_eq!(header["typ"], "JWT");
        assert_eq!(number("ptr"), Some(PARTNER.0.into()));
        assert_eq!(number("chn"), Some(CHANNEL.0.into()));
    }
    // The expiry may be fractional.
    let exp_ms = claims["exp"].as_f64().map(|exp| (exp * 1000.0) as u64);
    if let Ok(Token { ends_ms, tickets }) = external {
        assert_eq!(exp_ms, Some(ends_ms));
        let signed = claims.get("max").filter(|max| !max.is_null());
        assert_eq!(signed.map_or(Some(1), Value::as_u64), Some(tickets.into()));
    }
    if let Some(class) = class {
        assert!(exp_ms.is_some_and(|exp_ms| exp_ms > NOW_MS));
        let signed = claims.get("cls").filter(|class| !class.is_null());
        let expected = signed.map_or(Some(CLASS.into()), Value::as_u64);
        assert_eq!(expected, Some(class.into()));
    }
}

/// Returns the priority class in which the token's bearer joins, or `None` if the token is rejected.
fn join_class(token: &str) -> Option<u32> {
    let policy = JoinPolicy::of(&Keys, EVENT, PARTNER);
    // The policy must require a token, or the result would prove nothing.
    assert!(policy.requires_token());
    policy.verify_join(VISITOR, token, CLASS, NOW_MS).ok()
}

fn valid_pass() -> String {
    let claims = Claims {
        event: EVENT,
        visitor: VISITOR,
        partner: PARTNER,
        channel: CHANNEL,
        tickets: 4,
        from_ms: NOW_MS,
        ends_ms: NOW_MS + 600_000,
        number: 12,
    };
    sign(&[key()], &claims, NOW_MS).expect("there is a key")
}

pub(crate) const WORDS: &[&str] = &[
    "\"alg\":\"none\"",
    "\"alg\":\"EdDSA\"",
    "\"alg\":\"HS256\"",
    "\"typ\":\"JWT\"",
    "\"kid\":\"../../x\"",
    "\"evt\":4711",
    "\"sub\":",
    "\"ptr\":3",
    "\"chn\":2",
    "\"max\":65535",
    "\"cls\":null",
    "\"cls\":255",
    "\"exp\":18446744073709551615",
    "\"exp\":-1",
    "1e3",
    "null",
    "{",
    "}",
    ",",
    ".",
    "=",
    "\n",
];

pub fn corpus() -> Vec<Vec<u8>> {
    let pass = valid_pass();
    let part = |at: usize| -> Vec<u8> {
        let part = pass.split('.').nth(at).unwrap_or_default();
        URL_SAFE_NO_PAD.decode(part).expect("our own text")
    };
    let signed = |header: &[u8], claims: &[u8]| [b"+", header, b"\n", claims].concat();
    let (header, claims) = (part(0), part(1));
    let evt = EVENT.0;
    let sub = VISITOR.0;
    let external = format!(r#"{{"evt":{evt},"sub":"{sub:032x}","exp":1800000060,"max":2,"iss":"club"}}"#);
    let join = format!(r#"{{"evt":{evt},"sub":"{sub:032x}","exp":1800000060,"cls":1}}"#);
    vec![
        pass.clone().into_bytes(),
        signed(&header, &claims),
        signed(&header, external.as_bytes()),
        signed(br#"{"alg":"EdDSA"}"#, join.as_bytes()),
        b"..".to_vec(),
        vec![b'a'; PASS_LEN_MAX + 1],
    ]
}
