//! Handlers for payment providers' webhooks, and for `/v1/events/{event_id}/payments`.

use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::{Method, StatusCode};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, ResponseError as _};
use onsale_admin::Checkout;
use onsale_admin::money::refunds::provider::{self, ManualRefund, RetryRefund};
use onsale_api::requests::{RefundCharge, id};
use onsale_api::responses;
use onsale_auth::role::Right::*;
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;
use onsale_payments::signature::standard::Headers;
use tokio::time::Instant;

use crate::call::{Body, Call, Response, task_failed};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

/// Providers have no API key. They sign each webhook instead.
pub(crate) const WEBHOOK_PATH: &str = "/payments/{provider}/webhook";
/// The path that nodes give to providers with each payment.
const CALLBACK_PATH: &str = "/payments/{provider}/news";

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.public(Method::POST, WEBHOOK_PATH, |route| route.to(webhook))
        .body::<serde_json::Value>()
        .summary("Receives a payment provider's webhook. Signatures and responses follow that \
             provider's protocol. The sandbox uses Standard Webhooks.");
    routes.public(Method::POST, CALLBACK_PATH, |route| route.to(webhook))
        .body::<serde_json::Value>()
        .summary("Receives a webhook in the same way. Nodes give this URL to providers that take one with each payment.");
    crate::checkout::routes(routes);
    routes.get("/v1/payments", needs(ReadMoney), list_unmatched)
        .response::<responses::Payments>()
        .summary("Lists payments received for unknown events.");
    routes.get("/v1/events/{event_id}/payments", needs(ReadMoney), list)
        .response::<responses::Payments>()
        .summary("Lists pending payments, pending refunds and unmatched funds.");
    routes.post("/v1/events/{event_id}/payments/{order_id}/refund", needs(Refund), refund)
        .body::<RefundCharge>().response::<responses::Applied>()
        .summary("Refunds an unmatched payment.");
    routes.get("/v1/events/{event_id}/payments/{order_id}", needs(ReadMoney), show)
        .response::<responses::Payment>()
        .summary("Returns an order's charges and the state of their refunds.");
    routes.post("/v1/events/{event_id}/payments/{order_id}/retry-refund", needs(Refund), retry_refund)
        .body::<RetryRefund>().response::<responses::Applied>()
        .summary("Asks the provider again for a refund that has stopped.");
    routes.post("/v1/events/{event_id}/payments/{order_id}/record-refund", needs(Refund), record_refund)
        .body::<ManualRefund>().response::<responses::Applied>()
        .summary("Records a refund that was made another way, so that the provider is not asked for it.");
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
    if let Some(account) = app.admin.checkout(provider) {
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
    let (provider, status) = app.admin.verify_webhook(provider, headers, body)?;
    // Staying on this worker lets webhooks cross to the main runtime in batches. Money for an unknown event goes to
    // the root group instead, which must be called from the main runtime.
    let payment = status.payment.parse::<PaymentId>();
    if payment.is_ok_and(|id| app.admin.has_event(id.event)) {
        app.admin.record_status(&provider, status).await?;
        return Ok(HttpResponse::NoContent().finish());
    }
    let admin = std::sync::Arc::clone(&app.admin);
    let record = async move { admin.record_status(&provider, status).await };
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
    let account = admin.webhook_receiver(account, &webhook);
    let handle = async move { admin.handle_webhook(&account, webhook).await };
    let (status, text) = app.runtime.spawn(handle).await.map_err(task_failed)??;
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::OK);
    Ok(HttpResponse::build(status).content_type("text/plain").body(text))
}

async fn list_unmatched(call: Call) -> Response {
    call.reply(move |admin| async move { Ok(admin.unmatched_payments(None)) }).await
}

async fn list(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.payments(event_id).await }).await
}

async fn show(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    call.reply(move |admin| async move {
        let payment = provider::payment(&admin, event_id, order).await?;
        Ok(onsale_admin::payment_list::row(&payment))
    })
    .await
}

async fn retry_refund(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    let (key, request) = (call.key, call.json::<RetryRefund>()?);
    call.reply(move |admin| async move { provider::retry(&admin, event_id, key, order, request).await }).await
}

async fn record_refund(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    let (key, request) = (call.key, call.json::<ManualRefund>()?);
    call.reply(move |admin| async move { provider::record(&admin, event_id, key, order, request).await }).await
}

async fn refund(call: Call) -> Response {
    let event_id = call.event_id()?;
    let order = id("order_id", call.param("order_id"))?;
    let charge = call.json::<RefundCharge>()?.into_reference()?;
    let key = call.key;
    call.reply(move |admin| async move { admin.refund_charge(event_id, key, order, charge).await }).await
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
