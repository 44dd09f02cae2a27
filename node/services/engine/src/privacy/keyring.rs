//! The keyring in the cluster map: the retired master keys and the link-signing key, encrypted under the current key.
//!
//! The current key can therefore decrypt everything that the cluster ever wrote, and a retired key nothing newer.

use onsale_auth::secret::random;
use onsale_log::v1::Keyring;

use super::master::{Key, MasterKeys};

const CONTEXT: &str = "keyring";

impl MasterKeys {
    /// Opens a keyring with the keys of a file. Without a keyring, the file's first key is the current one.
    pub fn unlock(secrets: &[[u8; 32]], keyring: Option<&Keyring>) -> Option<MasterKeys> {
        let file_keys: Vec<Key> = secrets.iter().map(Key::new).collect();
        let mut master = MasterKeys::new(secrets.first()?);
        if let Some(keyring) = keyring {
            let current = file_keys.iter().find(|key| keyring.key_ids.last() == Some(&key.id))?;
            let content = current.decrypt(CONTEXT, &keyring.encrypted_keys)?;
            // The plaintext is the link key, followed by the retired secrets, oldest first.
            let (link_key, retired) = content.as_chunks::<32>().0.split_first()?;
            // Start from the oldest secret, so that the tags and credentials derived from it survive rotations.
            master = MasterKeys::new(retired.first().unwrap_or(&current.secret));
            let all_secrets = retired.iter().chain([&current.secret]);
            master.keys = all_secrets.map(Key::new).collect();
            (master.link_key, master.keyring) = (*link_key, keyring.clone());
        }
        master.spare = file_keys;
        Some(master)
    }

    pub fn keyring(&self) -> &Keyring {
        &self.keyring
    }

    /// Makes another key of the file the current one. Returns `None` if the file lacks it, or it was used before.
    pub fn rotated(&self, key_id: u64) -> Option<MasterKeys> {
        if self.keys.iter().any(|key| key.id == key_id) {
            return None;
        }
        let mut next = self.clone();
        next.keys.push(self.spare.iter().find(|key| key.id == key_id)?.clone());
        next.with_new_keyring()
    }

    /// Works like `rotated`, and revokes the links in the same keyring, which the old key cannot open.
    pub fn rotated_after_leak(&self, key_id: u64) -> Option<MasterKeys> {
        self.with_new_link_key()?.rotated(key_id)
    }

    pub fn with_links_revoked(&self) -> Option<MasterKeys> {
        self.with_new_link_key()?.with_new_keyring()
    }

    fn with_new_link_key(&self) -> Option<MasterKeys> {
        let mut next = self.clone();
        next.link_key = random().ok()?;
        next.keyring.link_revocations += 1;
        Some(next)
    }

    fn with_new_keyring(mut self) -> Option<MasterKeys> {
        let (current, retired) = self.keys.split_last()?;
        let mut content = self.link_key.to_vec();
        content.extend(retired.iter().flat_map(|key| key.secret));
        self.keyring.encrypted_keys = current.encrypt(CONTEXT, content)?.into();
        self.keyring.key_ids = self.keys.iter().map(|key| key.id).collect();
        self.keyring.revision += 1;
        Some(self)
    }
}

#[cfg(test)]
mod tests {
    use onsale_api::privacy::Person;
    use onsale_core::ids::{PartnerId, SaleId};
    use onsale_core::rejection::Rejection;

    use super::*;

    /// Rotates the key, and returns the state of a node whose file holds only the new one.
    fn rotate(from: &MasterKeys, to: u8) -> MasterKeys {
        let mut both = from.clone();
        both.spare = vec![Key::new(&[to; 32])];
        let rotated = both.rotated(both.spare[0].id).unwrap();
        MasterKeys::unlock(&[[to; 32]], Some(rotated.keyring())).unwrap()
    }

    #[test]
    fn rotation_keeps_tags_and_locks_retired_keys_out() {
        let first = MasterKeys::new(&[1; 32]);
        let second = rotate(&first, 2);
        let third = rotate(&second, 3);
        let ada = Person { name: "Ada".into(), ..Person::default() };
        let new = third.encrypt_person(SaleId(5), PartnerId(1), &ada).unwrap();
        for retired in [&first, &second] {
            let mut old = retired.encrypt_person(SaleId(5), PartnerId(1), &ada).unwrap();
            assert_eq!((old.master, old.fingerprint, &old.tags), (new.master, new.fingerprint, &new.tags));
            old.key = third.rewrap(SaleId(5), &old).unwrap();
            for envelope in [&old, &new] {
                assert!(third.decrypt_person(SaleId(5), envelope) == Ok(ada.clone()));
                assert!(retired.decrypt_person(SaleId(5), envelope) == Err(Rejection::OtherMasterKey));
            }
        }
        assert!(MasterKeys::unlock(&[[1; 32], [2; 32]], Some(third.keyring())).is_none());
        let all = MasterKeys::unlock(&[[1; 32], [3; 32]], Some(third.keyring())).unwrap();
        assert!(all.rotated(first.id()).is_none());
    }

    #[test]
    fn leaked_key_derives_no_credential_after_one_change() {
        let both = MasterKeys::unlock(&[[1; 32], [2; 32]], None).unwrap();
        let keyring = both.rotated_after_leak(both.spare[1].id).unwrap().keyring;
        assert_eq!((keyring.revision, keyring.link_revocations), (1, 1));
        assert!(MasterKeys::unlock(&[[1; 32]], Some(&keyring)).is_none());
        let new = MasterKeys::unlock(&[[2; 32]], Some(&keyring)).unwrap();
        assert_ne!(new.derive_revocable("a", &[]), both.derive_revocable("a", &[]));
    }

    #[test]
    fn credentials_change_only_when_links_are_revoked() {
        let first = MasterKeys::new(&[1; 32]);
        let (derived, second) = (first.derive("a", &[]), rotate(&first, 2));
        assert_eq!(second.derive_revocable("a", &[]), derived);
        let revoked = second.with_links_revoked().unwrap();
        assert_ne!(revoked.derive_revocable("a", &[]), derived);
        assert_eq!(revoked.derive("a", &[]), derived);
        assert_eq!(rotate(&revoked, 3).link_key, revoked.link_key);
    }
}
