//! The storefront's partner, API key and secret.
//!
//! The key and the secret are derived from the master key. All nodes therefore have the same ones, and neither the log
//! nor a backup reveals them. They survive a rotation of that key, and change when links are revoked.

use std::sync::Arc;

use anyhow::{Context as _, anyhow, ensure};
use onsale_auth::key;
use onsale_auth::secret::random;
use onsale_cluster::node::MapFailure;
use onsale_delivery::links::ID;
use onsale_engine::privacy::MasterKeys;
use onsale_engine::privacy_search::verified_master_keys;
use onsale_log::v1::PutKey;
use onsale_log::v1::map_change::Change;
use onsale_map::Partner;

use crate::LocalNode;

/// The key's ID is fixed, so that if several nodes create the key at the same time, only one succeeds.
const KEY_ID: [u8; 4] = [0, 6, 0, 0];

pub fn partner() -> Partner {
    Partner { id: ID.into(), name: onsale_engine::shops::OWN_SHOP.1.into(), channel: ID }
}

/// The salt is random, so the key that replaces a revoked one differs from it.
fn derived_key(master: &MasterKeys, salt: &[u8]) -> Option<key::NewKey> {
    let secret = master.derive_revocable("shop key", salt);
    let bytes = [&KEY_ID[..], &secret[..16], salt].concat();
    Some(key::make(bytes.try_into().ok()?))
}

pub fn new_key(master: &MasterKeys) -> anyhow::Result<PutKey> {
    let key = derived_key(master, &random::<16>()?).context("cannot derive a key")?;
    Ok(PutKey {
        key_id: key.key_id,
        partner_id: ID.into(),
        salt: key.salt.into(),
        hash: key.hash.into(),
        ..PutKey::default()
    })
}

impl LocalNode {
    pub fn link_to_shop(&self, links: crate::ShopLinks) {
        self.shop_links.get_or_init(|| links);
    }

    pub async fn add_shop_partner(&self) -> Result<(), MapFailure> {
        let cluster = &self.parts.cluster;
        if !cluster.map().partners.contains_key(&u32::from(ID)) {
            cluster.change_map(Change::PutPartner(partner().to_proto())).await?;
        }
        Ok(())
    }

    pub async fn shop_master(&self) -> anyhow::Result<Arc<MasterKeys>> {
        let master = verified_master_keys(Arc::clone(self.router()) as _).await;
        master.map_err(|_| {
            anyhow!("this node does not have the cluster's master key. Give all nodes the same privacy.master_key file")
        })
    }

    /// Returns the shop's API key, and creates it if there is none. After an error, try again.
    pub async fn shop_key(&self, master: &MasterKeys) -> anyhow::Result<String> {
        let (cluster, key_id) = (&self.parts.cluster, hex::encode(KEY_ID));
        self.add_shop_partner().await?;
        let mut map = cluster.map();
        ensure!(
            map.partners.get(&u32::from(ID)).is_none_or(|it| *it == partner()),
            "another partner has the shop's ID {ID}. Add a partner for the shop, and set shop.api_key to its key"
        );
        if !map.keys.contains_key(&key_id) {
            map = cluster.change_map(Change::PutKey(new_key(master)?)).await?;
        }
        let stored = map.keys.get(&key_id).context("the shop's key has not reached this node yet")?;
        let derived = derived_key(master, &stored.salt).filter(|derived| derived.hash == stored.hash);
        derived.map(|derived| derived.text).with_context(|| {
            format!(
                "the shop's key was derived from another master key. Give all nodes the same privacy.master_key \
                 file. If you replaced that file on purpose, revoke the key {key_id}"
            )
        })
    }
}
