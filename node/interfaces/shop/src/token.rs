//! Seals state into tokens that a buyer can carry, but neither read nor alter.
//!
//! A token is AES-256-GCM over its expiry and value, with its purpose as associated data. The nonce is an HMAC of all
//! three, so a retry on any instance produces the same token.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::{SecureRandom as _, SystemRandom};
use serde::Serialize;
use serde::de::DeserializeOwned;
use subtle::ConstantTimeEq as _;

use crate::error::Error;

/// The format's version. It comes last, because email programs drop a trailing `-` or `_` from a link.
const VERSION: &str = "1";
const KNOWN_TOKENS_MAX: usize = 8;

pub struct Keys {
    /// One of each for each secret. The first ones hash and seal.
    hashing: Vec<hmac::Key>,
    ciphers: Vec<LessSafeKey>,
}

impl Keys {
    /// Returns `None` without a secret.
    pub fn new(secrets: &[Vec<u8>]) -> Option<Keys> {
        let derive =
            |secret: &[u8], name: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), name.as_bytes());
        let ciphers = secrets.iter().map(|secret| {
            let key = UnboundKey::new(&AES_256_GCM, derive(secret, "shop tokens").as_ref());
            LessSafeKey::new(key.expect("a SHA-256 hash is as long as the key"))
        });
        let hashing = secrets.iter().map(|it| hmac::Key::new(hmac::HMAC_SHA256, derive(it, "shop hashes").as_ref()));
        (!secrets.is_empty()).then(|| Keys { hashing: hashing.collect(), ciphers: ciphers.collect() })
    }

    pub fn hash(&self, purpose: &str, parts: &[&[u8]]) -> [u8; 32] {
        Keys::hash_with(&self.hashing[0], purpose, parts)
    }

    /// Hashes with each secret, so that a value from before a rotation is recognised. The first result is `hash`.
    pub(crate) fn hashes(&self, purpose: &str, parts: &[&[u8]]) -> Vec<[u8; 32]> {
        self.hashing.iter().map(|key| Keys::hash_with(key, purpose, parts)).collect()
    }

    fn hash_with(key: &hmac::Key, purpose: &str, parts: &[&[u8]]) -> [u8; 32] {
        let mut hash = hmac::Context::with_key(key);
        for part in [purpose.as_bytes()].iter().chain(parts) {
            hash.update(&(part.len() as u64).to_be_bytes());
            hash.update(part);
        }
        hash.sign().as_ref().try_into().expect("a SHA-256 hash has 32 bytes")
    }

    pub(crate) fn seal(&self, purpose: &str, value: &[u8], expires_at_ms: u64) -> String {
        self.encrypt(purpose, &[&expires_at_ms.to_be_bytes()[..], value].concat())
    }

    pub fn open(&self, purpose: &str, token: &str, now_ms: u64) -> Result<Vec<u8>, Error> {
        let (content, _) = self.decrypt(purpose, token).ok_or(Error::BadLink)?;
        Ok(unexpired(&content, now_ms)?.to_vec())
    }

    /// Returns whether a text has the form of a token, under whichever secret.
    pub(crate) fn is_token(text: &str) -> bool {
        let bytes = text.strip_suffix(VERSION).and_then(|text| URL_SAFE_NO_PAD.decode(text).ok());
        bytes.is_some_and(|bytes| bytes.len() > NONCE_LEN + AES_256_GCM.tag_len())
    }

    fn encrypt(&self, purpose: &str, content: &[u8]) -> String {
        let hash = self.hash("token nonce", &[purpose.as_bytes(), content]);
        let nonce: [u8; NONCE_LEN] = std::array::from_fn(|at| hash[at]);
        let mut bytes = Vec::with_capacity(NONCE_LEN + content.len() + AES_256_GCM.tag_len());
        bytes.extend_from_slice(&nonce);
        bytes.extend_from_slice(content);
        let tag = self.ciphers[0]
            .seal_in_place_separate_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::from(purpose),
                &mut bytes[NONCE_LEN..],
            )
            .expect("a token is far below the cipher's size limit");
        bytes.extend_from_slice(tag.as_ref());
        URL_SAFE_NO_PAD.encode(bytes) + VERSION
    }

    /// Returns a token's content, and the index of the secret that sealed it.
    fn decrypt(&self, purpose: &str, token: &str) -> Option<(Vec<u8>, usize)> {
        let bytes = URL_SAFE_NO_PAD.decode(token.strip_suffix(VERSION)?).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk::<NONCE_LEN>()?;
        self.ciphers.iter().enumerate().find_map(|(index, cipher)| {
            let (mut content, nonce) = (sealed.to_vec(), Nonce::assume_unique_for_key(*nonce));
            let opened = cipher.open_in_place(nonce, Aad::from(purpose), &mut content);
            let length = opened.ok()?.len();
            content.truncate(length);
            Some((content, index))
        })
    }
}

/// The tokens that one request has opened or sealed. Most pages seal again what their link and cookies brought.
#[derive(Default)]
pub struct RequestTokens(Vec<KnownToken>);

struct KnownToken {
    purpose: String,
    content: Vec<u8>,
    token: String,
}

impl RequestTokens {
    pub(crate) fn seal<T: Serialize + ?Sized>(
        &mut self,
        keys: &Keys,
        purpose: &str,
        value: &T,
        expires_at_ms: u64,
    ) -> String {
        let mut content: Vec<u8> = Vec::with_capacity(128);
        content.extend(expires_at_ms.to_be_bytes());
        postcard::to_extend(value, &mut content).expect("tokens hold plain data");
        let is_same = |it: &&KnownToken| it.purpose == purpose && it.content == content;
        if let Some(known) = self.0.iter().find(is_same) {
            return known.token.clone();
        }
        let token = keys.encrypt(purpose, &content);
        self.remember(purpose, content, &token);
        token
    }

    pub fn open<T: DeserializeOwned>(
        &mut self,
        keys: &Keys,
        purpose: &str,
        token: &str,
        now_ms: u64,
    ) -> Result<T, Error> {
        let read = |content: &[u8]| -> Result<T, Error> {
            postcard::from_bytes(unexpired(content, now_ms)?).map_err(|_| Error::BadLink)
        };
        // The visitor may not know a token that this request has sealed, so the comparison takes constant time.
        let is_same =
            |it: &&KnownToken| it.purpose == purpose && bool::from(it.token.as_bytes().ct_eq(token.as_bytes()));
        if let Some(known) = self.0.iter().find(is_same) {
            return read(&known.content);
        }
        let (content, secret) = keys.decrypt(purpose, token).ok_or(Error::BadLink)?;
        let value = read(&content);
        // The token of an earlier secret must not be issued again.
        if secret == 0 {
            self.remember(purpose, content, token);
        }
        value
    }

    pub fn all(&self) -> Vec<String> {
        Vec::from_iter(self.0.iter().map(|it| it.token.clone()))
    }

    fn remember(&mut self, purpose: &str, content: Vec<u8>, token: &str) {
        if self.0.len() < KNOWN_TOKENS_MAX {
            self.0.push(KnownToken { purpose: purpose.to_owned(), content, token: token.to_owned() });
        }
    }
}

fn unexpired(content: &[u8], now_ms: u64) -> Result<&[u8], Error> {
    let (expiry, value) = content.split_first_chunk::<8>().ok_or(Error::BadLink)?;
    if u64::from_be_bytes(*expiry) <= now_ms {
        return Err(Error::ExpiredLink);
    }
    Ok(value)
}

/// Returns bytes that nobody can guess.
pub fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).expect("the operating system provides randomness");
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(secrets: &[u8]) -> Keys {
        let secrets: Vec<Vec<u8>> = secrets.iter().map(|byte| vec![*byte; 32]).collect();
        Keys::new(&secrets).unwrap()
    }

    #[test]
    fn token_needs_its_purpose_time_and_secret() {
        let token = keys(&[1]).seal("order", b"value", 100);
        assert_eq!(token, keys(&[1, 2]).seal("order", b"value", 100));
        assert_eq!(keys(&[2, 1]).open("order", &token, 99).unwrap(), b"value");
        assert!(matches!(keys(&[1]).open("order", &token, 100), Err(Error::ExpiredLink)));
        assert!(matches!(keys(&[1]).open("ticket", &token, 0), Err(Error::BadLink)));
        assert!(matches!(keys(&[2]).open("order", &token, 0), Err(Error::BadLink)));
    }

    #[test]
    fn request_reuses_only_tokens_that_it_would_seal_itself() {
        let (current, mut tokens) = (keys(&[2, 1]), RequestTokens::default());
        let [old, new] = [1, 2].map(|secret| keys(&[secret]).seal("order", &[7], 100));
        for token in [&old, &new, &new] {
            assert_eq!(tokens.open::<u8>(&current, "order", token, 99).unwrap(), 7);
            assert_eq!(tokens.seal(&current, "order", &7_u8, 100), new);
        }
        assert_eq!(tokens.0.len(), 1);
        assert!(tokens.open::<u8>(&current, "order", &new, 100).is_err());
        assert!(tokens.open::<u8>(&current, "ticket", &new, 0).is_err());
        assert_ne!(tokens.seal(&current, "order", &7_u8, 101), new);
        assert_ne!(tokens.seal(&current, "ticket", &7_u8, 100), new);
    }

    #[test]
    fn altered_or_shortened_token_is_refused() {
        let keys = keys(&[1]);
        let token = keys.seal("order", b"value", u64::MAX);
        for (at, character) in token.char_indices() {
            let mut altered = token.clone();
            altered.replace_range(at..=at, if character == 'A' { "B" } else { "A" });
            assert!(keys.open("order", &altered, 0).is_err());
            assert!(keys.open("order", &token[..at], 0).is_err());
        }
    }

    #[test]
    fn hash_is_recognised_while_its_secret_is_listed() {
        let [old, new] = [1, 2].map(|secret| keys(&[secret]).hash("visitor", &[b"a"]));
        assert_eq!(keys(&[2, 1]).hashes("visitor", &[b"a"]), [new, old]);
    }
}
