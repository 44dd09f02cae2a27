//! Encrypts a password that the cluster map keeps, with a key derived from the master key and a random salt.

use bytes::Bytes;
use onsale_auth::secret::random;
use onsale_proto::log::v1::ReplaceSecret;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

use super::master::{Key, MasterKeys, derive};

const SALT_BYTES: usize = 32;

impl MasterKeys {
    /// Encrypts a secret. It can be decrypted only with the same `context`.
    pub fn encrypt_secret(&self, context: &str, secret: &str) -> Option<Vec<u8>> {
        self.current().encrypt(context, secret.into())
    }

    pub fn decrypt_secret(&self, context: &str, encrypted: &[u8]) -> Option<String> {
        let secret = self.all_keys().find_map(|it| it.decrypt(context, encrypted));
        String::from_utf8(secret?).ok()
    }

    /// Returns the change that re-encrypts a secret under the current key, if it is under a retired one.
    pub fn reencrypt_secret(&self, context: &str, encrypted: &[u8]) -> Option<ReplaceSecret> {
        let (_, retired) = self.keys.split_last()?;
        let secret = retired.iter().find_map(|key| key.decrypt(context, encrypted))?;
        Some(ReplaceSecret {
            old_salt: Bytes::copy_from_slice(&encrypted[..SALT_BYTES]),
            encrypted: self.current().encrypt(context, secret)?.into(),
        })
    }
}

impl Key {
    pub fn encrypt(&self, context: &str, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let salt = random::<SALT_BYTES>().ok()?;
        let (key, nonce) = self.secret_key(&salt)?;
        key.seal_in_place_append_tag(nonce, Aad::from(context), &mut bytes).ok()?;
        Some([&salt[..], &bytes[..]].concat())
    }

    pub fn decrypt(&self, context: &str, encrypted: &[u8]) -> Option<Vec<u8>> {
        let (salt, bytes) = encrypted.split_first_chunk::<SALT_BYTES>()?;
        let ((key, nonce), mut bytes) = (self.secret_key(salt)?, bytes.to_vec());
        let secret = key.open_in_place(nonce, Aad::from(context), &mut bytes).ok()?;
        Some(secret.to_vec())
    }

    /// Each key encrypts one message, so its nonce can be fixed.
    fn secret_key(&self, salt: &[u8]) -> Option<(LessSafeKey, Nonce)> {
        let key = UnboundKey::new(&AES_256_GCM, &derive(&self.deriving, "stored secret", salt)).ok()?;
        Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; NONCE_LEN])))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_needs_its_master_key_and_context() {
        let master = MasterKeys::new(&[1; 32]);
        let encrypted = master.encrypt_secret("a", "密码").unwrap();
        assert_ne!(encrypted, master.encrypt_secret("a", "密码").unwrap());
        assert_eq!(master.decrypt_secret("a", &encrypted).unwrap(), "密码");
        assert_eq!(master.decrypt_secret("b", &encrypted), None);
        let other_master = MasterKeys::new(&[2; 32]);
        assert_eq!(other_master.decrypt_secret("a", &encrypted), None);
    }
}
