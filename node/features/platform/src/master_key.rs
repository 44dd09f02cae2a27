//! Rotates the master key, and revokes the links that were derived from it.
//!
//! One change to the cluster map commits a rotation. Leaders then re-encrypt (*rewrap*) every data key that is still
//! under a retired master key, so no progress has to survive a crash, a move or a restore.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use onsale_actors::SaleHandle;
use onsale_admin::refusals::{internal, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::shop;
use onsale_api::call::{Answer, Refusal};
use onsale_api::master_key::{MasterKey, NodeKey, key_name};
use onsale_api::operations::platform::master_key::{GetMasterKey, RevokeLinks, StartKeyRotation};
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::IdempotencyKey;
use onsale_domain::command::Service;
use onsale_engine::master_key::{envelope_keys, status, status_of, stored_secrets};
use onsale_engine::privacy::MasterKeys;
use onsale_engine::routing::Router as _;
use onsale_log::peer::v1::GetKeyStatusResponse;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutKey, PutKeyring};
use onsale_map::{MapRejection, ROOT_GROUP};
use prometheus::{IntGauge, Registry};
use tokio::time::{Instant, sleep};

use crate::PlatformAdmin;

/// The encrypted records that one command rewraps. Such a command has about 18 kB.
const BATCH: u32 = 200;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_master_key);
    routes.add(PlatformAdmin::rotate_master_key);
    routes.add(PlatformAdmin::revoke_links);
}

fn conflict(reason: impl ToString) -> Refusal {
    Problem::new(Reason::Conflict, reason.to_string()).into()
}

/// `key_ids` are the cluster's keys, the current one last.
fn describe(node_id: u64, status: Option<GetKeyStatusResponse>, key_ids: &[u64]) -> NodeKey {
    let state = match &status {
        None => "unreachable",
        Some(it) if !it.is_ready => "not_ready",
        // Key ID 0 means that the node uses no key. `file_key_ids` lists the keys in its master key file.
        Some(it) if it.key_id == 0 && it.file_key_ids.is_empty() => "no_key",
        Some(it) if it.is_mismatched || key_ids.last() != Some(&it.key_id) => "wrong_key",
        Some(it) if !it.file_key_ids.contains(&it.key_id) => "not_in_file",
        Some(_) => "ok",
    };
    let status = status.unwrap_or_default();
    let mut file_keys = status.file_key_ids.into_iter();
    // The candidate for the next rotation is the last key in the file that the cluster has never used.
    let new_key = file_keys.rfind(|id| !key_ids.contains(id));
    NodeKey {
        node_id,
        state: state.into(),
        new_key_id: new_key.map(key_name),
        remaining: status.remaining,
        unread_events: status.unread_event_ids,
        file_error: Some(status.file_error).filter(|reason| !reason.is_empty()),
    }
}

impl PlatformAdmin {
    async fn get_master_key(&self, _: &Call, _: GetMasterKey) -> Answer<MasterKey> {
        Ok(self.master_key().await)
    }

    async fn master_key(&self) -> MasterKey {
        let (map, router) = (self.node.map(), &**self.node.router());
        let mut queries = Vec::new();
        for &node in map.nodes.keys() {
            queries.push(status_of(router, node));
        }
        let statuses = join_all(queries).await;
        let mut keyring = map.keyring.clone().unwrap_or_default();
        // There is no keyring before the first rotation, so take the key from a node that can read its data.
        if keyring.key_ids.is_empty() {
            let matching = statuses.iter().flatten().find(|it| it.key_id != 0 && !it.is_mismatched);
            keyring.key_ids.extend(matching.map(|it| it.key_id));
        }
        // If no node has the key, take its ID from the first sale that has encrypted data.
        let mut sales = router.sales.actors().into_iter();
        while keyring.key_ids.is_empty()
            && let Some(sale) = sales.next()
        {
            let keys = envelope_keys(&sale, 0).await;
            keyring.key_ids.extend(keys.and_then(|(first, _)| first));
        }
        let nodes = map.nodes.keys().zip(statuses);
        let nodes = Vec::from_iter(nodes.map(|(id, status)| describe(*id, status, &keyring.key_ids)));
        MasterKey {
            key_id: keyring.key_ids.pop().map(key_name),
            retired_key_ids: keyring.key_ids.into_iter().map(key_name).collect(),
            is_finished: nodes.iter().all(|it| it.state == "ok" && it.remaining == 0 && it.unread_events.is_empty()),
            link_revocations: keyring.link_revocations,
            nodes,
        }
    }

    async fn rotate_master_key(
        &self,
        _: &Call,
        StartKeyRotation { body: request }: StartKeyRotation,
    ) -> Answer<MasterKey> {
        let key_id = u64::from_str_radix(&request.key_id, 16)
            .map_err(|_| Problem::bad_request("key_id: must be the 16-digit ID of a key, not the key itself"))?;
        let (name, before) = (key_name(key_id), self.master_key().await);
        if before.key_id.as_ref() == Some(&name) {
            return if request.leaked { self.revoke_derived_links().await } else { Ok(before) };
        }
        if before.retired_key_ids.contains(&name) {
            return Err(conflict(format!("the key {name} is retired and cannot be used again. Generate a new one")));
        }
        // Every node needs both keys: the current one to read existing data, and the new one to read it after the
        // rotation.
        for node in &before.nodes {
            let error = match node.state.as_str() {
                "unreachable" | "not_ready" => "is not ready. Start it or remove it, and try again",
                "wrong_key" | "no_key" => "lacks the current key. See `onsale ctl master-key show`",
                _ if node.new_key_id.as_ref() != Some(&name) => {
                    "lacks that key. Add it as the last line of the node's master key file"
                }
                _ => continue,
            };
            return Err(conflict(format!("cannot rotate to the key {name}: node {} {error}", node.node_id)));
        }
        let master = self.node.shop_master().await.map_err(conflict)?;
        let rotated = if request.leaked { master.rotated_after_leak(key_id) } else { master.rotated(key_id) };
        let rotated = rotated.ok_or_else(|| conflict("the keys have just changed. Try again"))?;
        let shop_key = request.leaked.then(|| shop::new_key(&rotated)).transpose();
        let shop_key = shop_key.map_err(|_| internal("cannot generate a random key"))?;
        self.put_keyring(&rotated, shop_key).await
    }

    async fn revoke_links(&self, _: &Call, _: RevokeLinks) -> Answer<MasterKey> {
        self.revoke_derived_links().await
    }

    async fn revoke_derived_links(&self) -> Answer<MasterKey> {
        let master = self.node.shop_master().await.map_err(conflict)?;
        // A node with the wrong key must not write a keyring, because the first one fixes the cluster's key for good.
        if self.master_key().await.key_id != Some(key_name(master.key_id())) {
            return Err(conflict("this node lacks the current key. See `onsale ctl master-key show`"));
        }
        let failed = || internal("cannot generate a random key");
        let revoked = master.with_links_revoked().ok_or_else(failed)?;
        let shop_key = shop::new_key(&revoked).map_err(|_| failed())?;
        self.put_keyring(&revoked, Some(shop_key)).await
    }

    async fn put_keyring(&self, master: &MasterKeys, shop_key: Option<PutKey>) -> Answer<MasterKey> {
        let change = Change::PutKeyring(PutKeyring { keyring: Some(master.keyring().clone()), shop_key });
        let result = self.node.parts.cluster.change_map(change).await;
        result.map_err(|failure| match failure {
            MapFailure::Rejected(MapRejection::KeyExists) => {
                conflict("somebody else has just changed the keys. Try again")
            }
            failure => map_change_failed(failure),
        })?;
        self.copy_keyring();
        Ok(self.master_key().await)
    }

    fn copy_keyring(&self) {
        if let Err(error) = self.node.router().master_file().write_keyring_copy() {
            tracing::warn!(%error, "cannot write the keyring to the data directory. Run `onsale shop --print-secret` on another node");
        }
    }

    /// Starts the task that compares this node's key with its data, and finishes rotations.
    pub fn watch_master_key(self: Arc<Self>, registry: &Registry) -> prometheus::Result<()> {
        let mismatch = IntGauge::new(
            "onsale_master_key_mismatch",
            "1 if the node has encrypted data, and its master key is missing or does not open it.",
        )?;
        registry.register(Box::new(mismatch.clone()))?;
        tokio::spawn(self.watch_keys(mismatch).boxed());
        Ok(())
    }

    async fn watch_keys(self: Arc<Self>, mismatch: IntGauge) {
        let (mut keyring, mut due) = (None, Instant::now());
        loop {
            sleep(POLL_INTERVAL).await;
            let (map, file) = (self.node.map(), self.node.router().master_file());
            if map.keyring != keyring {
                (keyring, due) = (map.keyring.clone(), Instant::now());
                self.copy_keyring();
            }
            let is_due = file.needs_attention.load(Ordering::Relaxed) || due <= Instant::now();
            if !is_due || !self.node.parts.cluster.ready() {
                continue;
            }
            file.needs_attention.store(false, Ordering::Relaxed);
            due = Instant::now() + CHECK_INTERVAL;
            let key_status = status(&**self.node.router()).await;
            mismatch.set(key_status.is_mismatched.into());
            // Key ID 0 means that this node has no key.
            if key_status.remaining > 0
                && key_status.key_id != 0
                && keyring.is_some()
                && let Ok(master) = file.open()
            {
                self.rewrap(&master).await;
            }
        }
    }

    async fn rewrap(&self, master: &MasterKeys) {
        let (cluster, map) = (&self.node.parts.cluster, self.node.map());
        if self.leads_group(ROOT_GROUP) {
            for (context, secret) in stored_secrets(&map) {
                if let Some(replace) = master.reencrypt_secret(&context, secret)
                    && let Err(error) = cluster.change_map(Change::ReplaceSecret(replace)).await
                {
                    tracing::warn!(%error, "cannot move a secret to the new master key yet");
                }
            }
        }
        for sale in self.node.router().sales.actors() {
            // Rewrap the sales that this node leads, whose data belongs to this keyring, and that have at least one
            // record under another key than the current one.
            if self.leads_group(sale.group())
                && matches!(envelope_keys(&sale, master.key_id()).await, Some((Some(first), 1..)) if first == master.id())
                && let Err(Refusal::Problem(problem)) = self.rewrap_event(&sale, master).await
            {
                let (event_id, reason) = (sale.id().0, problem.detail.as_str());
                tracing::warn!(event_id, why = reason, "cannot move an event to the new master key yet");
            }
        }
    }

    async fn rewrap_event(&self, replica: &SaleHandle, master: &MasterKeys) -> Answer<()> {
        let event_id = replica.id();
        // The number of entries ever stored, including erased ones.
        let end = self.node.read(replica, |sale, _| sale.vault().total_stored()).await?;
        for from in (0..end).step_by(BATCH as usize) {
            let read = self.node.read(replica, move |sale, _| {
                let envelope = |number| Some((number, Arc::clone(&sale.vault().get(number)?.envelope)));
                Vec::from_iter((from..from + BATCH).filter_map(envelope))
            });
            let mut keys = Vec::new();
            for (number, envelope) in read.await? {
                // A key that is not in the keyring belongs to a later rotation, which this must not undo.
                let id = envelope.key_id();
                if id != master.key_id()
                    && master.keyring().key_ids.contains(&id)
                    && let Some(key) = master.rewrap(event_id, &envelope)
                {
                    keys.push(((number, envelope.fingerprint()), key));
                }
            }
            if !keys.is_empty() {
                self.node.run_for_actor(event_id, IdempotencyKey::NONE, Service::RewrapEnvelopes { keys }).await?;
            }
        }
        Ok(())
    }
}
