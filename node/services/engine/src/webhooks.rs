//! Webhooks that partners register to receive their feed. The cluster map stores each one's position in the feed, so no
//! queue is needed. Any node serves the management `requests`, and the root group's leader runs the `delivery`.

mod delivery;
mod requests;
mod retries;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_auth::{Authenticator, RateLimit};
use onsale_cluster::Cluster;
use onsale_core::ids::PartnerId;
use onsale_log::v1::{PartnerWebhook, WebhookProgress};
use onsale_proto::channel::v1::FeedEntry;

pub use self::requests::{Requests, WebhookError};
use crate::master_key::webhook_context;
use crate::routing::Router;

/// Each request writes to the root group's log.
const REQUESTS_PER_MINUTE: u32 = 600;
const READ_TIMEOUT: Duration = Duration::from_secs(8);

pub struct Webhooks {
    cluster: Cluster,
    router: Arc<dyn Router>,
    auth: Authenticator,
    allow_private: Vec<String>,
    /// Encodes an entry as the partner API does.
    to_json: fn(&FeedEntry) -> Option<serde_json::Value>,
    request_limit: RateLimit<PartnerId>,
    /// The partners for which a request is waiting for a receiver or its DNS server.
    calling: Mutex<BTreeSet<PartnerId>>,
}

impl Webhooks {
    pub fn start(
        cluster: Cluster,
        router: Arc<dyn Router>,
        auth: Authenticator,
        allow_private: Vec<String>,
        to_json: fn(&FeedEntry) -> Option<serde_json::Value>,
    ) -> Arc<Webhooks> {
        let webhooks = Arc::new(Webhooks {
            cluster,
            router,
            auth,
            allow_private,
            to_json,
            request_limit: RateLimit::per_minute(REQUESTS_PER_MINUTE),
            calling: Mutex::default(),
        });
        tokio::spawn(delivery::run(Arc::clone(&webhooks)));
        webhooks
    }

    fn now_ms(&self) -> u64 {
        self.cluster.clock().now_ms()
    }

    /// Returns the secrets that sign messages now: at least one, the newest first.
    fn secrets(&self, webhook: &PartnerWebhook) -> Option<Vec<String>> {
        let master = self.router.master_file().open().ok()?;
        let secrets = master.decrypt_secret(&webhook_context(&webhook.id), &webhook.sealed_secrets)?;
        let count = if self.now_ms() < webhook.previous_secret_until_ms { 2 } else { 1 };
        Some(secrets.split(' ').take(count).map(String::from).collect())
    }
}

fn progress_of(webhook: &PartnerWebhook) -> WebhookProgress {
    webhook.progress.as_deref().cloned().unwrap_or_default()
}
