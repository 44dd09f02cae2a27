//! The partners' own webhooks, each with its position in the partner's feed. A webhook stops with its key, and
//! keeps its position until another key takes it over.
//!
//! Settings and progress have separate revisions, so that the partner and the sending node do not overwrite each other.

use std::sync::Arc;

use onsale_log::v1::{PartnerWebhook, WebhookProgress};
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{ApiKey, Map, MapRejection};
use crate::level;

pub const WEBHOOKS_MAX: usize = 500;
/// The limit for each pair of partner and organiser.
pub const WEBHOOKS_PER_ACCOUNT_MAX: usize = 10;
const BYTES_MAX: usize = 32 << 10;

impl ApiKey {
    /// Returns a value that changes with the key's credential, partner or organiser.
    pub fn access_digest(&self) -> u64 {
        let organiser = self.access.as_ref().map_or("", |it| &it.organiser);
        let scope_hash = xxh3_64_with_seed(organiser.as_bytes(), self.partner.into());
        xxh3_64_with_seed(&self.fingerprint(), scope_hash)
    }
}

fn belongs_to(webhook: &PartnerWebhook, key: Option<&ApiKey>) -> bool {
    key.is_some_and(|key| key.access_digest() == webhook.key_digest)
}

impl Map {
    /// Returns whether the credential that chose a webhook's URL and secret still exists. Nothing is sent otherwise.
    pub fn has_key_of(&self, webhook: &PartnerWebhook) -> bool {
        belongs_to(webhook, self.keys.get(&webhook.key_id))
    }

    pub(super) fn put_webhook(&mut self, put: &PartnerWebhook) -> Result<(), MapRejection> {
        let stored = self.webhooks.get(&put.id);
        if put.revision.checked_sub(1) != Some(stored.map_or(0, |it| it.revision)) {
            return Err(MapRejection::EpochMoved);
        }
        if !self.has_key_of(put) {
            return Err(MapRejection::UnknownKey);
        }
        if put.encoded_len() > BYTES_MAX {
            return Err(MapRejection::BadValue);
        }
        let own = self.webhooks.values().filter(|it| it.partner_id == put.partner_id && it.organiser == put.organiser);
        if stored.is_none() && (own.count() >= WEBHOOKS_PER_ACCOUNT_MAX || self.webhooks.len() >= WEBHOOKS_MAX) {
            return Err(MapRejection::TooLarge);
        }
        let progress = stored.map_or(&put.progress, |it| &it.progress).clone();
        self.webhooks.insert(put.id.clone(), Arc::new(PartnerWebhook { progress, ..put.clone() }));
        Ok(())
    }

    pub(super) fn put_webhook_progress(&mut self, put: &WebhookProgress) -> Result<(), MapRejection> {
        let webhook = self.webhooks.get_mut(&put.webhook_id).ok_or(MapRejection::EpochMoved)?;
        if put.revision.checked_sub(1) != Some(webhook.progress.as_ref().map_or(0, |it| it.revision)) {
            return Err(MapRejection::EpochMoved);
        }
        if put.encoded_len() > BYTES_MAX {
            return Err(MapRejection::BadValue);
        }
        Arc::make_mut(webhook).progress = Some(Box::new(put.clone()));
        Ok(())
    }

    pub(super) fn remove_webhook(&mut self, id: &str) -> Result<(), MapRejection> {
        self.webhooks.remove(id);
        Ok(())
    }

    /// Older log levels delete a webhook together with its key.
    pub(super) fn end_webhooks(&mut self) {
        if self.log_level() < level::STOPPED_WEBHOOKS {
            self.webhooks.retain(|_, it| belongs_to(it, self.keys.get(&it.key_id)));
        }
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::{PutKey, RevokeKey};

    use super::*;

    fn map_and_webhook() -> (Map, PartnerWebhook) {
        let mut map = Map::default();
        let key = PutKey { key_id: "key".into(), hash: "hash".into(), operator: true, ..Default::default() };
        map.put_key(&key).unwrap();
        let key_digest = map.keys["key"].access_digest();
        (map, PartnerWebhook { revision: 1, key_id: key.key_id, key_digest, ..Default::default() })
    }

    #[test]
    fn webhook_settings_and_progress_do_not_overwrite_each_other() {
        let (mut map, put) = map_and_webhook();
        let progress = WebhookProgress { revision: 1, ..Default::default() };
        map.put_webhook(&put).unwrap();
        map.put_webhook_progress(&progress).unwrap();
        assert_eq!(map.put_webhook(&put), Err(MapRejection::EpochMoved));
        map.put_webhook(&PartnerWebhook { revision: 2, ..put }).unwrap();
        assert_eq!(map.put_webhook_progress(&progress), Err(MapRejection::EpochMoved));
    }

    #[test]
    fn webhook_survives_a_restore_only_with_its_key() {
        let (mut later, put) = map_and_webhook();
        let earlier = [(later.clone(), 1), (Map::default(), 0)];
        later.put_webhook(&put).unwrap();
        for (mut restored, count) in earlier {
            restored.rewind(&Map::decode(later.encode()).unwrap(), &Default::default());
            assert_eq!(restored.webhooks.len(), count);
        }
        later.revoke_key(&RevokeKey { key_id: "key".into() }).unwrap();
        assert!(later.webhooks.is_empty());
        assert_eq!(later.put_webhook(&put), Err(MapRejection::UnknownKey));
    }

    #[test]
    fn webhooks_are_bounded_for_each_account_and_in_all() {
        let (mut map, mut put) = map_and_webhook();
        for partner in 1..=60 {
            for number in 0..12 {
                (put.partner_id, put.id) = (partner, format!("{partner} {number}"));
                assert_eq!(map.put_webhook(&put).is_ok(), partner <= 50 && number < 10);
            }
        }
    }
}
