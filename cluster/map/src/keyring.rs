//! Map changes that rotate the master key. The proposing node does all encryption.

use std::sync::Arc;

use onsale_log::v1::{PutKeyring, ReplaceSecret};

use super::{ApiKey, Map, MapRejection};

impl Map {
    pub(super) fn put_keyring(&mut self, put: &PutKeyring) -> Result<(), MapRejection> {
        let keyring = put.keyring.as_ref().ok_or(MapRejection::BadValue)?;
        // The proposing node may repeat a change whose outcome it does not know.
        if self.keyring == put.keyring {
            return Ok(());
        }
        let revision = self.keyring.as_ref().map_or(0, |stored| stored.revision);
        // Of two concurrent rotations from the same revision, only the first succeeds.
        if revision.checked_add(1) != Some(keyring.revision) {
            return Err(MapRejection::KeyExists);
        }
        // The storefront's API key changes together with the master key.
        if let Some(key) = &put.shop_key
            && let Some(stored) = self.keys.get_mut(&key.key_id)
        {
            *stored = ApiKey::from_proto(key)?;
            self.end_webhooks();
        }
        self.keyring = Some(keyring.clone());
        Ok(())
    }

    /// Replaces a secret with its re-encrypted form. A secret that has changed since has another salt, and is left
    /// alone.
    pub(super) fn replace_secret(&mut self, replace: &ReplaceSecret) -> Result<(), MapRejection> {
        if replace.old_salt.is_empty() {
            return Err(MapRejection::BadValue);
        }
        let is_old = |secret: &[u8]| secret.starts_with(&replace.old_salt);
        let accounts = self.payment_accounts.values_mut();
        let mail_servers = self.mail_servers.values_mut();
        let providers = self.identity_providers.values_mut();
        let factors = self.keys.values_mut().filter_map(|it| it.access.as_mut()?.second_factor.as_mut());
        let emails = self.owner_emails.values_mut();
        let former_servers = emails.flat_map(|it| &mut Arc::make_mut(it).unsent).flat_map(|it| &mut it.servers);
        let webhooks = self.webhooks.values_mut().filter(|it| is_old(&it.sealed_secrets));
        // Accounts are filtered early so that `make_mut` clones only the one that changes.
        let secrets = accounts
            .filter(|it| is_old(&it.encrypted_secrets))
            .map(|it| &mut Arc::make_mut(it).encrypted_secrets)
            .chain(former_servers.map(|it| &mut it.encrypted_password))
            .chain(webhooks.map(|it| &mut Arc::make_mut(it).sealed_secrets))
            .chain(factors.map(|it| &mut it.sealed_secret))
            .chain(mail_servers.map(|it| &mut it.encrypted_password))
            .chain(self.backup.iter_mut().map(|it| &mut it.encrypted_secrets))
            .chain(providers.map(|it| &mut it.sealed_secret));
        for secret in secrets.filter(|secret| is_old(secret)) {
            secret.clone_from(&replace.encrypted);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::Keyring;

    use super::*;

    #[test]
    fn only_one_of_two_concurrent_keyrings_is_stored() {
        let put = |revision, key_id| PutKeyring {
            keyring: Some(Keyring { revision, key_ids: vec![key_id], ..Keyring::default() }),
            shop_key: None,
        };
        let mut map = Map::default();
        assert_eq!(map.put_keyring(&put(1, 7)), Ok(()));
        assert_eq!(map.put_keyring(&put(1, 7)), Ok(()));
        assert_eq!(map.put_keyring(&put(1, 9)), Err(MapRejection::KeyExists));
        assert_eq!(Map::decode(map.encode()).unwrap().keyring, put(1, 7).keyring);
    }
}
