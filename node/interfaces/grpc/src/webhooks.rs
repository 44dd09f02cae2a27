//! `WebhookService`: a partner manages the URLs to which its feed is sent.

use onsale_auth::Refused;
use onsale_engine::webhooks::{Requests, WebhookError};
use onsale_map::{WEBHOOKS_MAX, WEBHOOKS_PER_ACCOUNT_MAX};
use onsale_proto::channel::v1::{self as pb, FailureReason};
use prost::Message as _;
use tonic::{Code, Request, Status};

use crate::call::RequestHead;
use crate::{Partners, status};

const RETRY_MS: u32 = 500;

pub(crate) struct Webhooks(pub Partners);

impl Webhooks {
    async fn begin(&self, request: &dyn RequestHead) -> Result<Requests, Status> {
        let caller = self.0.admit(request)?;
        let node = self.0.config.notifier.webhooks().cloned();
        let node = node.ok_or_else(|| status::failed(FailureReason::Busy, RETRY_MS))?;
        Requests::begin(node, caller).await.map_err(to_status)
    }

    pub async fn create_webhook(
        &self,
        request: Request<pb::CreateWebhookRequest>,
    ) -> Result<pb::CreateWebhookResponse, Status> {
        self.begin(&request).await?.create(request.into_inner()).await.map_err(to_status)
    }

    pub async fn list_webhooks(
        &self,
        request: Request<pb::ListWebhooksRequest>,
    ) -> Result<pb::ListWebhooksResponse, Status> {
        Ok(self.begin(&request).await?.list())
    }

    pub async fn update_webhook(
        &self,
        request: Request<pb::UpdateWebhookRequest>,
    ) -> Result<pb::UpdateWebhookResponse, Status> {
        self.begin(&request).await?.update(request.into_inner()).await.map_err(to_status)
    }

    pub async fn delete_webhook(
        &self,
        request: Request<pb::DeleteWebhookRequest>,
    ) -> Result<pb::DeleteWebhookResponse, Status> {
        self.begin(&request).await?.delete(request.into_inner()).await.map_err(to_status)
    }

    pub async fn rotate_webhook_secret(
        &self,
        request: Request<pb::RotateWebhookSecretRequest>,
    ) -> Result<pb::RotateWebhookSecretResponse, Status> {
        self.begin(&request).await?.rotate(request.into_inner()).await.map_err(to_status)
    }

    pub async fn test_webhook(
        &self,
        request: Request<pb::TestWebhookRequest>,
    ) -> Result<pb::TestWebhookResponse, Status> {
        self.begin(&request).await?.test(request.into_inner()).await.map_err(to_status)
    }

    pub async fn redeliver_webhook(
        &self,
        request: Request<pb::RedeliverWebhookRequest>,
    ) -> Result<pb::RedeliverWebhookResponse, Status> {
        self.begin(&request).await?.redeliver(request.into_inner()).await.map_err(to_status)
    }
}

/// Returns an entry as `ReadFeed` does over JSON.
pub fn feed_entry_json(entry: &pb::FeedEntry) -> Option<serde_json::Value> {
    crate::json::to_value("onsale.channel.v1.FeedEntry", &entry.encode_to_vec()).ok()
}

fn to_status(error: WebhookError) -> Status {
    match error {
        WebhookError::Invalid(field, reason) => status::bad_field(field, reason),
        WebhookError::NotFound => {
            let message = "you have no webhook with this ID. It may have ended with its API key. See ListWebhooks";
            status::status(Code::NotFound, "UNKNOWN_WEBHOOK", message, None)
        }
        WebhookError::TooMany => {
            let message = format!(
                "you can have {WEBHOOKS_PER_ACCOUNT_MAX} webhooks, and all partners together {WEBHOOKS_MAX}. Delete \
                 one, or ask the operator to remove unused ones"
            );
            status::status(Code::FailedPrecondition, "TOO_MANY_WEBHOOKS", &message, None)
        }
        WebhookError::NoSecret => {
            let message = "this node cannot protect or read the secret. Ask the operator to check its master key";
            status::status(Code::FailedPrecondition, "NO_MASTER_KEY", message, None)
        }
        WebhookError::KeyRevoked => status::unauthenticated(Refused::Invalid),
        WebhookError::OverLimit(limit) => status::over_limit(limit),
        WebhookError::Rejected(rejection) => status::refused(rejection),
        WebhookError::Failed(reason) => status::failed(reason, RETRY_MS),
        WebhookError::UnknownOutcome => status::unknown_outcome(),
    }
}
