//! The keys that sign passes and sessions, and the secrets of waiting rooms that derive from them.

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::{responses, timestamp};
use onsale_auth::pass::{PassKey, PassKeys as _};
use onsale_auth::secret::random;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::waiting_room::shuffle::Seed;
use onsale_log::v1::map_change::Change;
use onsale_map::PassKey as StoredKey;
use sha2::{Digest as _, Sha256};

use crate::LocalNode;
use crate::refusals::internal;

impl LocalNode {
    pub fn list_pass_keys(&self) -> responses::PassKeyList {
        let keys = self.router().pass_keys();
        let keys = keys.iter().map(|key| responses::PassKeyView {
            key_id: key.key_id.clone(),
            public_key: hex::encode(key.public),
            made_at: timestamp::format(key.made_at_ms as i64),
        });
        responses::PassKeyList { keys: keys.collect() }
    }

    /// Rotates the signing key. The new key is used once every node has it, and the previous one stays valid.
    pub async fn make_pass_key(&self) -> Answer<responses::PassKeyList> {
        let secret = random().map_err(internal)?;
        let key = PassKey::new(secret, self.confirmed_ms());
        let put = StoredKey { key_id: key.key_id, secret: key.secret, public: key.public, made_at_ms: key.made_at_ms }
            .to_proto();
        self.change_map(Change::PutPassKey(put)).await?;
        Ok(self.list_pass_keys())
    }

    /// Derives a room's shuffle seed. It is unpredictable, but the same for a retry.
    pub async fn seed(&self, event_id: SaleId, key: IdempotencyKey) -> Answer<Seed> {
        self.room_secret("onsale lobby seed of an event", event_id, key).await.map(Seed)
    }

    /// Derives a secret for one request from the oldest signing key, which is created if there is none.
    pub fn room_secret<'a>(
        &'a self,
        purpose: &'a str,
        event_id: SaleId,
        key: IdempotencyKey,
    ) -> BoxFuture<'a, Answer<[u8; 32]>> {
        Box::pin(async move {
            if self.router().pass_keys().is_empty() {
                self.make_pass_key().await?;
            }
            let keys = self.router().pass_keys();
            let secret = keys.first().ok_or_else(|| {
                let reason = "this node has not received the signing key yet. Try again shortly";
                Problem::new(Reason::NotReady, reason)
            })?;
            let hash = Sha256::new()
                .chain_update(purpose)
                .chain_update(secret.secret)
                .chain_update(event_id.0.to_be_bytes())
                .chain_update(key.0.to_be_bytes())
                .finalize();
            Ok(hash.into())
        })
    }
}
