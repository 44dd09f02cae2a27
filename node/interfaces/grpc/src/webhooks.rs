//! `WebhookService`: a partner manages the URLs to which its feed is sent.

use onsale_auth::{Caller, Refused};
use onsale_engine::webhooks::{Requests, WebhookError};
use onsale_map::{WEBHOOKS_MAX, WEBHOOKS_PER_ACCOUNT_MAX};
use onsale_proto::channel::v1::webhook_service_server::WebhookService;
use onsale_proto::channel::v1::{self as pb, FailureReason};
use prost::Message as _;
use tonic::{Code, Request, Response, Status};

use crate::{Partners, status};

const RETRY_MS: u32 = 500;

type RpcResult<T> = Result<Response<T>, Status>;

pub(crate) struct Webhooks(pub Partners);

impl Webhooks {
    async fn begin(&self, caller: Caller) -> Result<Requests, Status> {
        let node = self.0.config.notifier.webhooks().cloned();
        let node = node.ok_or_else(|| status::failed(FailureReason::Busy, RETRY_MS))?;
        Requests::begin(node, caller).await.map_err(to_status)
    }
}

#[tonic::async_trait]
impl WebhookService for Webhooks {
    async fn create_webhook(&self, request: Request<pb::CreateWebhookRequest>) -> RpcResult<pb::CreateWebhookResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        respond(requests.create(request.into_inner()).await)
    }

    async fn list_webhooks(&self, request: Request<pb::ListWebhooksRequest>) -> RpcResult<pb::ListWebhooksResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        Ok(Response::new(requests.list()))
    }

    async fn update_webhook(&self, request: Request<pb::UpdateWebhookRequest>) -> RpcResult<pb::UpdateWebhookResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        respond(requests.update(request.into_inner()).await)
    }

    async fn delete_webhook(&self, request: Request<pb::DeleteWebhookRequest>) -> RpcResult<pb::DeleteWebhookResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        respond(requests.delete(request.into_inner()).await)
    }

    async fn rotate_webhook_secret(
        &self,
        request: Request<pb::RotateWebhookSecretRequest>,
    ) -> RpcResult<pb::RotateWebhookSecretResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        respond(requests.rotate(request.into_inner()).await)
    }

    async fn test_webhook(&self, request: Request<pb::TestWebhookRequest>) -> RpcResult<pb::TestWebhookResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        respond(requests.test(request.into_inner()).await)
    }

    async fn redeliver_webhook(
        &self,
        request: Request<pb::RedeliverWebhookRequest>,
    ) -> RpcResult<pb::RedeliverWebhookResponse> {
        let requests = self.begin(self.0.admit(&request)?).await?;
        respond(requests.redeliver(request.into_inner()).await)
    }
}

/// Returns an entry as `ReadFeed` does over JSON.
pub fn feed_entry_json(entry: &pb::FeedEntry) -> Option<serde_json::Value> {
    crate::json::to_value("onsale.channel.v1.FeedEntry", &entry.encode_to_vec()).ok()
}

fn respond<T>(result: Result<T, WebhookError>) -> RpcResult<T> {
    result.map(Response::new).map_err(to_status)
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
        WebhookError::Rejected(rejection) => status::rejected(rejection, 0),
        WebhookError::Failed(reason) => status::failed(reason, RETRY_MS),
        WebhookError::UnknownOutcome => status::unknown_outcome(),
    }
}
