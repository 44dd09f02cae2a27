//! Remembers the latest signatures of passes. A visitor claims the same pass on each page and then presents it, which
//! thus costs one signature and no verification.
//!
//! Ed25519 is deterministic, so this changes no result. Callers still decide which keys are trusted.

use std::collections::BTreeMap;
use std::hash::BuildHasher as _;
use std::sync::{Arc, Mutex};

use ed25519_dalek::{Signature, Signer as _, SigningKey};
use onsale_units::lock;
use subtle::ConstantTimeEq as _;

/// A text replaces any other in its slot. Together they take about 4 MB.
const SLOTS: u64 = 8192;

static RECENT: Mutex<Recent> = Mutex::new(Recent { key: None, slots: BTreeMap::new() });

struct Recent {
    /// Deriving a key costs as much as a signature.
    key: Option<Arc<SigningKey>>,
    slots: BTreeMap<u64, Signed>,
}

struct Signed {
    public: [u8; 32],
    text: String,
    signature: Signature,
}

pub fn sign(secret: &[u8; 32], text: &str) -> Signature {
    let known = lock(&RECENT).key.clone().filter(|key| key.as_bytes()[..].ct_eq(&secret[..]).into());
    let key = known.unwrap_or_else(|| Arc::new(SigningKey::from_bytes(secret)));
    let public = key.verifying_key().to_bytes();
    find(&public, text).unwrap_or_else(|| {
        let signature = key.sign(text.as_bytes());
        let mut recent = lock(&RECENT);
        recent.key = Some(key);
        recent.slots.insert(slot(text), Signed { public, text: text.to_owned(), signature });
        signature
    })
}

/// Compares in constant time, because the remembered signature admits its bearer.
pub(crate) fn was_made_here(public: &[u8; 32], text: &str, signature: &Signature) -> bool {
    find(public, text).is_some_and(|made| made.to_bytes()[..].ct_eq(&signature.to_bytes()[..]).into())
}

fn find(public: &[u8; 32], text: &str) -> Option<Signature> {
    let recent = lock(&RECENT);
    let signed = recent.slots.get(&slot(text))?;
    (signed.public == *public && signed.text == text).then_some(signed.signature)
}

fn slot(text: &str) -> u64 {
    foldhash::quality::FixedState::default().hash_one(text) % SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remembered_signature_counts_only_for_its_key_and_text() {
        let [key, other] = [[1; 32], [2; 32]].map(|secret| SigningKey::from_bytes(&secret));
        let public = key.verifying_key().to_bytes();
        let rival = (0..u32::MAX).map(|it| it.to_string()).find(|it| slot(it) == slot("pass")).unwrap();
        let signature = sign(key.as_bytes(), "pass");
        assert_eq!(signature, key.sign(b"pass"));
        assert!(was_made_here(&public, "pass", &signature));
        assert!(!was_made_here(&public, &rival, &signature));
        assert!(!was_made_here(&public, "pass", &other.sign(b"pass")));
        assert!(!was_made_here(other.verifying_key().as_bytes(), "pass", &signature));
        assert_eq!(sign(other.as_bytes(), "pass"), other.sign(b"pass"));
        assert_eq!(sign(other.as_bytes(), &rival), other.sign(rival.as_bytes()));
    }
}
