//! Carries out a partner's requests about its webhooks. Every one of them can be repeated.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::sets::set_of;
use onsale_auth::secret::random;
use onsale_auth::{Caller, OverLimit};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::PartnerId;
use onsale_core::rejection::Rejection;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PartnerWebhook, WebhookProgress};
use onsale_map::MapRejection;
use onsale_post::{Endpoint, Notification};
use onsale_proto::channel::v1::redeliver_webhook_request::Start;
use onsale_proto::channel::v1::{self as pb, FailureReason};
use onsale_units::lock;
use sha2::{Digest as _, Sha256};
use tokio::time::Instant;

use super::{READ_TIMEOUT, Webhooks, progress_of};
use crate::account::{Account, AccountError};
use crate::master_key::webhook_context;
use crate::privacy_search::verified_master_keys;

const URL_BYTES_MAX: usize = 1_000;
const PREVIOUS_SECRET_MS: u64 = 24 * 3_600_000;
const KEY_ENDED: &str =
    "the webhook's API key was revoked or changed. Check its URL, and resume it with take_over in UpdateWebhook";
const BUSY: WebhookError = WebhookError::Failed(FailureReason::Busy);

pub enum WebhookError {
    /// A field, and what is wrong with it.
    Invalid(&'static str, String),
    NotFound,
    TooMany,
    KeyRevoked,
    /// The node cannot generate, encrypt or decrypt a secret.
    NoSecret,
    OverLimit(OverLimit),
    Rejected(Rejection),
    Failed(FailureReason),
    UnknownOutcome,
}

type Result<T> = std::result::Result<T, WebhookError>;

/// One caller's access to its webhooks.
pub struct Requests {
    node: Arc<Webhooks>,
    caller: Caller,
    key_digest: u64,
}

impl Requests {
    /// Admits a request, and brings this node's map up to date, because the previous one may have gone to another node.
    pub async fn begin(node: Arc<Webhooks>, caller: Caller) -> Result<Requests> {
        node.request_limit.check(caller.partner, 1).map_err(WebhookError::OverLimit)?;
        // An empty change serves as a read barrier.
        let map = node.cluster.change_map(Change::ExtendTrail(Default::default())).await;
        let map = map.map_err(|_| WebhookError::Failed(FailureReason::NoLeader))?;
        let key = map.keys.get(caller.key_id()).filter(|_| node.auth.still_valid(&caller));
        let key_digest = key.ok_or(WebhookError::KeyRevoked)?.access_digest();
        Ok(Requests { node, caller, key_digest })
    }

    pub async fn create(&self, request: pb::CreateWebhookRequest) -> Result<pb::CreateWebhookResponse> {
        let id = self.request_id(&request.idempotency_key)?;
        let (url, kinds) = (request.url.trim(), kinds(request.kinds)?);
        if self.find(&id).is_err() {
            self.check_url(url).await?;
            let (start, since_ms) = if request.include_history { ("", 0) } else { ("now", self.node.now_ms()) };
            let progress = WebhookProgress {
                webhook_id: id.clone(),
                position: self.position(start).await?,
                since_ms,
                ..Default::default()
            };
            let mut webhook = PartnerWebhook {
                id: id.clone(),
                partner_id: self.caller.partner.0,
                organiser: self.organiser().to_owned(),
                url: url.to_owned(),
                kinds: kinds.clone(),
                is_paused: request.paused,
                progress: Some(Box::new(progress)),
                ..Default::default()
            };
            self.set_secret(&mut webhook, id.clone(), None).await?;
            self.store(webhook).await?;
        }
        let webhook = self.find(&id)?;
        if webhook.url != url || webhook.kinds != kinds || webhook.secret_request != id {
            return Err(WebhookError::Rejected(Rejection::KeyReused));
        }
        Ok(pb::CreateWebhookResponse { secret: self.secret(&webhook)?, webhook: Some(self.view(&webhook)) })
    }

    pub fn list(&self) -> pb::ListWebhooksResponse {
        let map = self.node.cluster.map();
        let own = map.webhooks.values().filter(|it| self.owns(it));
        pb::ListWebhooksResponse { webhooks: own.map(|it| self.view(it)).collect() }
    }

    pub async fn update(&self, request: pb::UpdateWebhookRequest) -> Result<pb::UpdateWebhookResponse> {
        let mut webhook = self.find(&request.webhook_id)?;
        let (url, kinds) = (request.url.trim(), kinds(request.kinds)?);
        if request.all_kinds && !kinds.is_empty() {
            return Err(WebhookError::Invalid("kinds", "must be empty with all_kinds".into()));
        }
        if request.all_kinds || !kinds.is_empty() {
            webhook.kinds = kinds;
        }
        let has_new_url = !url.is_empty() && url != webhook.url;
        if has_new_url {
            self.check_url(url).await?;
            webhook.url = url.to_owned();
        }
        if has_new_url || request.take_over {
            self.take_over(&mut webhook);
        } else if !self.node.cluster.map().has_key_of(&webhook) {
            return Err(WebhookError::Invalid("take_over", format!("must be set, because {KEY_ENDED}")));
        }
        webhook.is_paused = request.paused.unwrap_or(webhook.is_paused);
        Ok(pb::UpdateWebhookResponse { webhook: Some(self.view(&self.store(webhook).await?)) })
    }

    pub async fn delete(&self, request: pb::DeleteWebhookRequest) -> Result<pb::DeleteWebhookResponse> {
        let Ok(webhook) = self.find(&request.webhook_id) else {
            return Ok(pb::DeleteWebhookResponse { deleted: false });
        };
        self.change(Change::RemoveWebhook(webhook.id)).await?;
        Ok(pb::DeleteWebhookResponse { deleted: true })
    }

    pub async fn rotate(&self, request: pb::RotateWebhookSecretRequest) -> Result<pb::RotateWebhookSecretResponse> {
        let mut webhook = self.find(&request.webhook_id)?;
        let request_id = format!("rotation {}", self.request_id(&request.idempotency_key)?);
        if webhook.secret_request != request_id {
            let previous = (!request.revoke_previous).then(|| self.secret(&webhook)).transpose()?;
            self.set_secret(&mut webhook, request_id, previous).await?;
            webhook = self.store(webhook).await?;
        }
        Ok(pb::RotateWebhookSecretResponse { secret: self.secret(&webhook)?, webhook: Some(self.view(&webhook)) })
    }

    pub async fn test(&self, request: pb::TestWebhookRequest) -> Result<pb::TestWebhookResponse> {
        let webhook = self.find(&request.webhook_id)?;
        if !self.node.cluster.map().has_key_of(&webhook) {
            return Err(WebhookError::Invalid("webhook_id", KEY_ENDED.into()));
        }
        let secrets = self.node.secrets(&webhook).ok_or(WebhookError::NoSecret)?;
        let message = Notification {
            id: self.request_id(&[])?,
            kind: "onsale.webhook.test".into(),
            source: "/v1/partner-webhooks".into(),
            subject: webhook.id,
            at_ms: self.node.now_ms(),
            data: serde_json::json!({}),
            ..Notification::default()
        };
        let error = self.probe(webhook.url, secrets, Some(message)).await?;
        Ok(pb::TestWebhookResponse { delivered: error.is_none(), error: error.unwrap_or_default() })
    }

    pub async fn redeliver(&self, request: pb::RedeliverWebhookRequest) -> Result<pb::RedeliverWebhookResponse> {
        let redelivery_request = self.request_id(&request.idempotency_key)?;
        let position = match request.start {
            Some(Start::Failures(true)) => None,
            Some(Start::Position(position)) => Some(self.position(position.trim()).await?),
            _ => {
                return Err(WebhookError::Invalid("start", "set either failures or position".into()));
            }
        };
        let old = progress_of(&self.find(&request.webhook_id)?);
        let first_failure = (old.failure_count > 0).then_some(old.first_failure_position);
        let since_ms = if position.is_some() { 0 } else { old.since_ms };
        if let Some(position) = position.or(first_failure)
            && old.redelivery_request != redelivery_request
        {
            let progress = WebhookProgress {
                webhook_id: old.webhook_id,
                revision: old.revision + 1,
                position,
                delivered_at_ms: old.delivered_at_ms,
                redelivery_request,
                since_ms,
                ..Default::default()
            };
            self.change(Change::PutWebhookProgress(progress)).await?;
        }
        Ok(pb::RedeliverWebhookResponse { webhook: Some(self.view(&self.find(&request.webhook_id)?)) })
    }

    fn view(&self, webhook: &PartnerWebhook) -> pb::Webhook {
        let progress = progress_of(webhook);
        let has_key = self.node.cluster.map().has_key_of(webhook);
        let failures = progress.failures.into_iter().map(|it| pb::WebhookFailure {
            entry_id: it.entry_id,
            event_id: it.sale_id,
            order_id: it.order_id,
            at_ms: it.at_ms,
            error: it.error,
        });
        pb::Webhook {
            webhook_id: webhook.id.clone(),
            url: webhook.url.clone(),
            kinds: webhook.kinds.clone(),
            paused: webhook.is_paused || !has_key,
            key_id: webhook.key_id.clone(),
            position: progress.position,
            delivered_at_ms: progress.delivered_at_ms,
            error: if has_key { progress.error } else { KEY_ENDED.into() },
            failing_since_ms: progress.failing_since_ms,
            failure_count: progress.failure_count,
            failures: failures.collect(),
            previous_secret_until_ms: webhook.previous_secret_until_ms,
        }
    }

    fn organiser(&self) -> &str {
        self.caller.organiser.as_deref().unwrap_or_default()
    }

    fn owns(&self, webhook: &PartnerWebhook) -> bool {
        webhook.partner_id == self.caller.partner.0 && webhook.organiser == self.organiser()
    }

    fn find(&self, id: &str) -> Result<PartnerWebhook> {
        let map = self.node.cluster.map();
        let webhook = map.webhooks.get(&id.trim().to_ascii_lowercase()).filter(|it| self.owns(it));
        webhook.map(|it| (**it).clone()).ok_or(WebhookError::NotFound)
    }

    /// A URL or a secret must not outlive the key that chose it.
    fn take_over(&self, webhook: &mut PartnerWebhook) {
        (webhook.key_id, webhook.key_digest) = (self.caller.key_id().to_owned(), self.key_digest);
    }

    /// Returns an ID that only a retry by the same API key shares.
    fn request_id(&self, idempotency_key: &[u8]) -> Result<String> {
        let fresh = random::<16>().map_err(|_| WebhookError::NoSecret)?;
        let key = if idempotency_key.is_empty() { &fresh[..] } else { idempotency_key };
        let digest = Sha256::digest([self.caller.key_id().as_bytes(), b"\n", key].concat());
        Ok(hex::encode(&digest[..16]))
    }

    fn secret(&self, webhook: &PartnerWebhook) -> Result<String> {
        self.node.secrets(webhook).into_iter().flatten().next().ok_or(WebhookError::NoSecret)
    }

    async fn set_secret(
        &self,
        webhook: &mut PartnerWebhook,
        request_id: String,
        previous: Option<String>,
    ) -> Result<()> {
        let master = verified_master_keys(Arc::clone(&self.node.router)).await;
        let master = master.map_err(|_| WebhookError::NoSecret)?;
        let secret = STANDARD.encode(random::<32>().map_err(|_| WebhookError::NoSecret)?);
        let (secrets, until_ms) = match previous {
            Some(previous) => (format!("whsec_{secret} {previous}"), self.node.now_ms() + PREVIOUS_SECRET_MS),
            None => (format!("whsec_{secret}"), 0),
        };
        let sealed = master.encrypt_secret(&webhook_context(&webhook.id), &secrets);
        webhook.sealed_secrets = sealed.ok_or(WebhookError::NoSecret)?.into();
        (webhook.previous_secret_until_ms, webhook.secret_request) = (until_ms, request_id);
        self.take_over(webhook);
        Ok(())
    }

    /// Checks a position of the caller's feed, and resolves "now".
    async fn position(&self, text: &str) -> Result<String> {
        let (account, deadline) = (Account::of(&self.caller), Instant::now() + READ_TIMEOUT);
        match account.read_feed(&*self.node.router, text, 1, deadline).await {
            Ok(page) if text.eq_ignore_ascii_case("now") => Ok(page.position),
            Ok(_) => Ok(text.to_owned()),
            Err(AccountError::Invalid { why, .. }) => Err(WebhookError::Invalid("position", why)),
            Err(AccountError::Failed(reason)) => Err(WebhookError::Failed(reason)),
        }
    }

    async fn check_url(&self, url: &str) -> Result<()> {
        let error = if url.len() > URL_BYTES_MAX {
            Some(onsale_units::message!("order.bytes", URL_BYTES_MAX).into_text())
        } else {
            self.probe(url.to_owned(), vec!["unused".into()], None).await?
        };
        error.map_or(Ok(()), |why| Err(WebhookError::Invalid("url", why)))
    }

    /// Checks a URL, sends it the message if there is one, and returns the error. A partner gets one probe at a time.
    async fn probe(&self, url: String, secrets: Vec<String>, message: Option<Notification>) -> Result<Option<String>> {
        let _slot = ProbeSlot::take(&self.node, self.caller.partner).ok_or(BUSY)?;
        let opened = Endpoint::open(&url, &secrets, &self.node.allow_private).await;
        Ok(match (opened, message) {
            (Ok(mut endpoint), Some(message)) => endpoint.deliver(&message).await.err().map(|error| error.reason()),
            (opened, _) => opened.err(),
        })
    }

    async fn store(&self, mut webhook: PartnerWebhook) -> Result<PartnerWebhook> {
        webhook.revision += 1;
        self.change(Change::PutWebhook(webhook.clone())).await?;
        Ok(webhook)
    }

    async fn change(&self, change: Change) -> Result<()> {
        let result = self.node.cluster.change_map(change).await;
        result.map(drop).map_err(|failure| match failure {
            MapFailure::Rejected(MapRejection::EpochMoved) => BUSY,
            MapFailure::Rejected(MapRejection::TooLarge) => WebhookError::TooMany,
            MapFailure::Rejected(MapRejection::UnknownKey) => WebhookError::KeyRevoked,
            MapFailure::Rejected(_) => WebhookError::Failed(FailureReason::BadRequest),
            MapFailure::NoLeader | MapFailure::Migrating => WebhookError::Failed(FailureReason::NoLeader),
            MapFailure::Unknown => WebhookError::UnknownOutcome,
        })
    }
}

/// A partner's entry in `Webhooks::calling`.
struct ProbeSlot {
    node: Arc<Webhooks>,
    partner: PartnerId,
}

impl ProbeSlot {
    fn take(node: &Arc<Webhooks>, partner: PartnerId) -> Option<ProbeSlot> {
        let is_first = lock(&node.calling).insert(partner);
        is_first.then(|| ProbeSlot { node: Arc::clone(node), partner })
    }
}

impl Drop for ProbeSlot {
    fn drop(&mut self) {
        lock(&self.node.calling).remove(&self.partner);
    }
}

fn kinds(kinds: Vec<i32>) -> Result<Vec<i32>> {
    if kinds.iter().any(|it| *it == 0 || pb::FeedEntryKind::try_from(*it).is_err()) {
        return Err(WebhookError::Invalid("kinds", "contains an unknown or unspecified kind".into()));
    }
    Ok(Vec::from_iter(set_of(kinds)))
}
