//! Creates, parses and hashes API keys, which have the form `onsale_<8 hex key id>_<32 hex secret>`. The caller
//! provides storage and randomness.

use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

const PREFIX: &str = "onsale_";
const KEY_ID_LEN: usize = 8;
const SECRET_LEN: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct KeyText<'a> {
    pub key_id: &'a str,
    secret: &'a str,
}

impl std::fmt::Debug for KeyText<'_> {
    /// Never shows the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "onsale_{}_…", self.key_id)
    }
}

/// A new key: the text is shown once, salt and hash are kept in the cluster map.
pub struct NewKey {
    pub text: String,
    pub key_id: String,
    pub salt: Vec<u8>,
    pub hash: Vec<u8>,
}

pub fn parse(text: &str) -> Option<KeyText<'_>> {
    let (key_id, secret) = text.strip_prefix(PREFIX)?.split_once('_')?;
    (is_id(key_id) && is_hex(secret, SECRET_LEN)).then_some(KeyText { key_id, secret })
}

pub fn is_id(text: &str) -> bool {
    is_hex(text, KEY_ID_LEN)
}

fn is_hex(text: &str, len: usize) -> bool {
    text.len() == len && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Returns a key with the same ID, whose secret depends on the old one and on `nonce`.
pub fn derive(old: KeyText<'_>, nonce: &str, salt: &[u8]) -> NewKey {
    let secret = hex::encode(&hash(old.secret.as_bytes(), nonce)[..SECRET_LEN / 2]);
    NewKey {
        text: format!("{PREFIX}{}_{secret}", old.key_id),
        key_id: old.key_id.into(),
        salt: salt.to_vec(),
        hash: hash(salt, &secret),
    }
}

/// Makes a key from 36 random bytes: 4 for the id, 16 for the secret, 16 for the salt.
pub fn make(random: [u8; 36]) -> NewKey {
    let (key_id, rest) = random.split_at(4);
    let (secret, salt) = rest.split_at(16);
    let (key_id, secret) = (hex::encode(key_id), hex::encode(secret));
    NewKey { text: format!("{PREFIX}{key_id}_{secret}"), hash: hash(salt, &secret), salt: salt.to_vec(), key_id }
}

/// Checks the key's secret against a salted hash, in constant time.
pub fn matches(text: KeyText<'_>, salt: &[u8], expected: &[u8]) -> bool {
    hash(salt, text.secret).ct_eq(expected).into()
}

fn hash(salt: &[u8], secret: &str) -> Vec<u8> {
    Sha256::new().chain_update(salt).chain_update(secret.as_bytes()).finalize().to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_key_parses_and_matches_only_its_own_hash() {
        let random = std::array::from_fn(|index| index as u8);
        let key = make(random);
        let text = parse(&key.text).unwrap();
        assert_eq!(text.key_id, "00010203");
        assert!(matches(text, &key.salt, &key.hash));
        let mut other = random;
        other[4] ^= 1;
        let other = make(other);
        assert!(!matches(text, &other.salt, &other.hash));
        assert!(!matches(text, &key.salt, &[]));
        assert!(!format!("{text:?}").contains(text.secret));
    }

    #[test]
    fn malformed_key_is_refused() {
        for text in [
            "",
            "onsale_",
            "onsale_00010203",
            "onsale_00010203_",
            "onsale_0001020_00000000000000000000000000000000",
            "onsale_0001020G_00000000000000000000000000000000",
            "onsale_00010203_0000000000000000000000000000000é",
            "Onsale_00010203_00000000000000000000000000000000",
            "onsale_00010203_000000000000000000000000000000000",
        ] {
            assert!(parse(text).is_none(), "{text}");
        }
    }
}
