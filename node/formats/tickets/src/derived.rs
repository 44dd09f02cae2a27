//! Keeps the keys of recent events and their latest codes in memory.
//!
//! Deriving a key takes as long as a signature, and a new ticket's code is needed for its page, its email and its PDF.
//! A code has no personal data, and is looked up by all that it depends on, so no entry can become outdated.

use std::sync::{Arc, LazyLock, Mutex};

use ed25519_dalek::{SigningKey, VerifyingKey};
use prost::Message as _;

use crate::cache::{Cache, cached};
use crate::derive;
use crate::signed::{self, Payload};

const KEYS_MAX: usize = 1_024;
/// A few seconds of a large sale, in under 2 MB.
const CODES_MAX: usize = 7_000;

/// The keys that follow from an event's secret.
pub struct Derived {
    signing: SigningKey,
    pub rotating: [u8; 32],
}

impl Derived {
    pub fn of(secret: [u8; 32]) -> Arc<Derived> {
        static KEYS: Cache<[u8; 32], Arc<Derived>> = LazyLock::new(Mutex::default);
        cached(&KEYS, KEYS_MAX, secret, || {
            Arc::new(Derived {
                signing: SigningKey::from_bytes(&derive(secret, "signed codes")),
                rotating: derive(secret, "rotating"),
            })
        })
    }

    pub fn public(&self) -> VerifyingKey {
        self.signing.verifying_key()
    }

    pub fn sign(&self, payload: &Payload) -> String {
        static CODES: Cache<([u8; 32], Vec<u8>), String> = LazyLock::new(Mutex::default);
        let key = (self.public().to_bytes(), payload.encode_to_vec());
        cached(&CODES, CODES_MAX, key, || signed::write(payload, &self.signing))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cached_code_belongs_to_its_secret_and_payload() {
        for (secret, item) in [(1, 1), (2, 1), (1, 2), (1, 1)] {
            let payload = Payload { item, ..Payload::default() };
            let key = SigningKey::from_bytes(&derive([secret; 32], "signed codes"));
            assert_eq!(Derived::of([secret; 32]).sign(&payload), signed::write(&payload, &key));
        }
    }
}
