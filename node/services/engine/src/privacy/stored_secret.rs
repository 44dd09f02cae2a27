//! Encrypts a password that the cluster map keeps, with a key derived from the master key and a random salt.

use bytes::Bytes;
use onsale_auth::secret::{self, SALT_BYTES};
use onsale_log::v1::ReplaceSecret;

use super::master::{Key, MasterKeys};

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
    pub fn encrypt(&self, context: &str, bytes: Vec<u8>) -> Option<Vec<u8>> {
        secret::encrypt(&self.deriving, context, bytes)
    }

    pub fn decrypt(&self, context: &str, encrypted: &[u8]) -> Option<Vec<u8>> {
        secret::decrypt(&self.deriving, context, encrypted)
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
