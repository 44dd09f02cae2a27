//! Receives payment providers' webhooks.

use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::{Method, StatusCode};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, ResponseError as _};
use onsale_api::operation::Operation as _;
use onsale_api::operations::money::payments::{ReceivePaymentCallback, ReceivePaymentWebhook};
use onsale_core::ids::SaleId;
use onsale_money::checkout::Checkout;
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;
use onsale_payments::signature::standard::Headers;
use tokio::time::Instant;

use crate::call::{Body, Response};
use crate::route_table::Handlers;
use crate::state::{AppState, task_failed};

/// Providers have no API key. They sign each webhook instead.
pub(crate) const WEBHOOK_PATH: &str = ReceivePaymentWebhook::PATH;
/// The path that nodes give to providers with each payment.
const CALLBACK_PATH: &str = ReceivePaymentCallback::PATH;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<ReceivePaymentWebhook>(|route| route.to(webhook));
    handlers.add_public::<ReceivePaymentCallback>(|route| route.to(webhook));
}

/// Returns a route's label in metrics, where webhooks count under one path.
pub(crate) fn route_label(pattern: &str) -> &str {
    if pattern == CALLBACK_PATH { WEBHOOK_PATH } else { pattern }
}

/// Returns the provider in a webhook's path, unless its name may need decoding.
fn plain_provider(path: &str) -> Option<&str> {
    let (provider, rest) = path.strip_prefix("/payments/")?.split_once('/')?;
    let is_plain = !provider.is_empty() && !provider.contains('%');
    (is_plain && matches!(rest, "news" | "webhook")).then_some(provider)
}

pub(crate) fn is_plain_webhook(request: &ServiceRequest) -> bool {
    request.method() == Method::POST && plain_provider(request.path()).is_some()
}

/// Serves a webhook without the router, whose regular expressions cost more than the signature check. Every paid
/// order causes one, and it is neither traced nor audited.
pub(crate) async fn serve_webhook(mut request: ServiceRequest) -> actix_web::Result<ServiceResponse> {
    let started = Instant::now();
    let app = request.extract::<Data<AppState>>().await?;
    let body = request.extract::<Body>().await;
    let provider = plain_provider(request.path()).unwrap_or_default();
    let response = match body {
        Ok(Body(body)) => receive(request.request(), &app, provider, &body).await,
        Err(problem) => Err(problem),
    };
    if response.is_err() {
        // A rejection never yields, so a flood of them would starve the worker's other connections.
        tokio::task::yield_now().await;
    }
    let response = response.unwrap_or_else(|problem| problem.error_response());
    app.metrics.observe_call("POST", WEBHOOK_PATH, response.status().as_u16(), started.elapsed());
    Ok(request.into_response(response))
}

async fn webhook(request: HttpRequest, app: Data<AppState>, Body(body): Body) -> Response {
    let provider = request.match_info().get("provider").unwrap_or("");
    receive(&request, &app, provider, &body).await
}

/// Acknowledges a webhook once it is in the log. After an error, the provider sends it again.
async fn receive(request: &HttpRequest, app: &AppState, provider: &str, body: &[u8]) -> Response {
    if let Some(echo) = crate::echo::of_webhook(request, app, body) {
        return Ok(echo);
    }
    // Real providers have a `Checkout` account. The rest of this function serves the sandbox.
    if let Some(account) = app.admin.money.checkout(provider) {
        return Box::pin(receive_native(request, app, account, body.into())).await;
    }
    let header = |name| {
        let value = request.headers().get(name);
        value.and_then(|value| value.to_str().ok()).unwrap_or("")
    };
    let headers = Headers {
        id: header("webhook-id"),
        timestamp: header("webhook-timestamp"),
        signature: header("webhook-signature"),
    };
    let (provider, status) = app.admin.money.verify_webhook(provider, headers, body)?;
    // Staying on this worker lets webhooks cross to the main runtime in batches. Money for an unknown event goes to
    // the root group instead, which must be called from the main runtime.
    let payment = status.payment.parse::<PaymentId>();
    if payment.is_ok_and(|id| app.admin.money.has_event(SaleId(id.event))) {
        app.admin.money.record_status(&provider, status).await?;
        return Ok(HttpResponse::NoContent().finish());
    }
    let admin = std::sync::Arc::clone(&app.admin);
    let record = async move { admin.money.record_status(&provider, status).await };
    app.runtime.spawn(record).await.map_err(task_failed)??;
    Ok(HttpResponse::NoContent().finish())
}

/// Handles a webhook in a real provider's own protocol, which also determines the response.
async fn receive_native(request: &HttpRequest, app: &AppState, account: Checkout, body: Vec<u8>) -> Response {
    let headers = (request.headers().iter())
        .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())))
        .collect();
    let admin = std::sync::Arc::clone(&app.admin);
    let webhook = Message { headers, body };
    let account = admin.money.webhook_receiver(account, &webhook);
    let handle = async move { admin.money.handle_webhook(&account, webhook).await };
    let (status, text) = app.runtime.spawn(handle).await.map_err(task_failed)??;
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::OK);
    Ok(HttpResponse::build(status).content_type("text/plain").body(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_webhook_paths_skip_the_router() {
        for path in [WEBHOOK_PATH, CALLBACK_PATH] {
            assert_eq!(plain_provider(path), Some("{provider}"));
            assert_eq!(route_label(path), WEBHOOK_PATH);
        }
        for rest in ["/news", "a%62/news", "a/news/", "a/back/news", "a"] {
            assert_eq!(plain_provider(&format!("/payments/{rest}")), None, "{rest}");
        }
    }
}
