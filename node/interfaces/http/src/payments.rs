//! News of payment providers, and handlers of `/v1/events/{event_id}/payments`.

use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::{Method, StatusCode};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, ResponseError as _};
use domain::ids::OrderId;
use onsale_admin::Checkout;
use onsale_admin::money::refunds::provider::{self, ManualRefund, RetryRefund};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{RefundCharge, id};
use onsale_api::responses;
use onsale_auth::role::Right::*;
use payments::PaymentId;
use payments::account::wire::Message;
use payments::signature::standard::Headers;
use tokio::time::Instant;

use crate::call::{Call, Small};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

/// The path to which providers send their news. They have no key: each message is signed.
pub const NEWS: &str = "/payments/{provider}/news";

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.open(Method::POST, NEWS, |route| route.to(news))
        .takes::<serde_json::Value>()
        .says("Receives a payment provider's webhook. Signatures and responses follow that \
             provider's protocol. The sandbox uses Standard Webhooks.");
    crate::checkout::rows(rows);
    rows.get("/v1/payments", needs(ReadMoney), strays)
        .answers::<responses::Payments>()
        .says("Lists payments received for unknown events.");
    rows.get("/v1/events/{event_id}/payments", needs(ReadMoney), list)
        .answers::<responses::Payments>()
        .says("Lists pending payments, pending refunds and unmatched funds.");
    rows.post("/v1/events/{event_id}/payments/{order_id}/refund", needs(Refund), refund)
        .takes::<RefundCharge>().answers::<responses::Applied>()
        .says("Refunds an unmatched payment.");
    rows.get("/v1/events/{event_id}/payments/{order_id}", needs(ReadMoney), show)
        .answers::<responses::Payment>()
        .says("Returns an order's charges and the state of their refunds.");
    rows.post("/v1/events/{event_id}/payments/{order_id}/retry-refund", needs(Refund), retry_refund)
        .takes::<RetryRefund>().answers::<responses::Applied>()
        .says("Asks the provider again for a refund that has stopped.");
    rows.post("/v1/events/{event_id}/payments/{order_id}/record-refund", needs(Refund), record_refund)
        .takes::<ManualRefund>().answers::<responses::Applied>()
        .says("Records a refund that was made another way, so that the provider is not asked for it.");
}

/// Returns the provider in a webhook's path, unless its name may need decoding.
fn plain_provider(path: &str) -> Option<&str> {
    let (provider, rest) = path.strip_prefix("/payments/")?.split_once('/')?;
    let is_plain = !provider.is_empty() && !provider.contains('%');
    (is_plain && matches!(rest, "news" | "webhook")).then_some(provider)
}

pub fn is_plain_webhook(request: &ServiceRequest) -> bool {
    request.method() == Method::POST && plain_provider(request.path()).is_some()
}

/// Serves a webhook without the router, whose regular expressions cost more than the signature check. Every paid
/// order causes one, and it is neither traced nor audited.
pub async fn serve_webhook(mut request: ServiceRequest) -> actix_web::Result<ServiceResponse> {
    let begun = Instant::now();
    let app = request.extract::<Data<AppState>>().await?;
    let body = request.extract::<Small>().await;
    let provider = plain_provider(request.path()).unwrap_or_default();
    let response = match body {
        Ok(Small(body)) => receive(request.request(), &app, provider, &body).await,
        Err(problem) => Err(problem),
    };
    if response.is_err() {
        // A refusal waits for nothing, so a flood of them would keep the worker from other connections.
        tokio::task::yield_now().await;
    }
    let response = response.unwrap_or_else(|problem| problem.error_response());
    app.metrics
        .observe_call("POST", NEWS, response.status().as_u16(), begun.elapsed());
    Ok(request.into_response(response))
}

async fn news(request: HttpRequest, app: Data<AppState>, Small(body): Small) -> Response {
    let provider = request.match_info().get("provider").unwrap_or("");
    receive(&request, &app, provider, &body).await
}

/// Answers with success once the webhook is in the log. A provider that is refused sends it again.
async fn receive(request: &HttpRequest, app: &AppState, provider: &str, body: &[u8]) -> Response {
    if let Some(at) = app.admin.checkout(provider) {
        return Box::pin(callback(request, app, at, body.into())).await;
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
    let (provider, standing) = app.admin.read_news(provider, headers, body)?;
    // Staying on this worker lets webhooks cross to the main runtime in batches. Money for an unknown event goes to
    // the root group instead, which must be called from the main runtime.
    if standing
        .payment
        .parse()
        .is_ok_and(|id: PaymentId| app.admin.knows(id.event))
    {
        app.admin.record_standing(&provider, standing).await?;
        return Ok(HttpResponse::NoContent().finish());
    }
    let admin = std::sync::Arc::clone(&app.admin);
    let recorded = app
        .runtime
        .spawn(async move { admin.record_standing(&provider, standing).await });
    match recorded.await {
        Ok(recorded) => recorded.map(|()| HttpResponse::NoContent().finish()),
        Err(_panicked) => Err(Problem::new(
            Reason::Internal,
            "the request failed unexpectedly: check the node's log",
        )),
    }
}

/// Takes the news of a real provider, each of which wants an answer of its own.
async fn callback(request: &HttpRequest, app: &AppState, at: Checkout, body: Vec<u8>) -> Response {
    let headers = (request.headers().iter())
        .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())))
        .collect();
    let admin = std::sync::Arc::clone(&app.admin);
    let webhook = Message { headers, body };
    let at = admin.webhook_receiver(at, &webhook);
    let taken = async move { admin.take_callback(&at, webhook).await };
    let taken = app.runtime.spawn(taken).await;
    let (status, text) = taken.map_err(|_panicked| {
        Problem::new(
            Reason::Internal,
            "the request failed unexpectedly: check the node's log",
        )
    })??;
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::OK);
    Ok(HttpResponse::build(status)
        .content_type("text/plain")
        .body(text))
}

/// Money for events that there are not.
async fn strays(call: Call) -> Response {
    call.answer(move |admin| async move { Ok(admin.strays(None)) })
        .await
}

async fn list(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.payments(event_id).await })
        .await
}

fn named_order(call: &Call) -> Result<(u64, OrderId), Problem> {
    Ok((
        call.number("event_id")?,
        OrderId(id("order_id", call.text("order_id"))?),
    ))
}

async fn show(call: Call) -> Response {
    let (event_id, order) = named_order(&call)?;
    call.answer(move |admin| async move {
        let payment = provider::payment(&admin, event_id, order).await?;
        Ok(onsale_admin::payment_list::row(&payment))
    })
    .await
}

async fn retry_refund(call: Call) -> Response {
    let (event_id, order) = named_order(&call)?;
    let (key, ask) = (call.key, call.json::<RetryRefund>()?);
    call.answer(
        move |admin| async move { provider::retry(&admin, event_id, key, order, ask).await },
    )
    .await
}

async fn record_refund(call: Call) -> Response {
    let (event_id, order) = named_order(&call)?;
    let (key, ask) = (call.key, call.json::<ManualRefund>()?);
    call.answer(
        move |admin| async move { provider::record(&admin, event_id, key, order, ask).await },
    )
    .await
}

async fn refund(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let order = id("order_id", call.text("order_id"))?;
    let charge = call.json::<RefundCharge>()?.into_reference()?;
    let key = call.key;
    call.answer(move |admin| async move { admin.refund_charge(event_id, key, order, charge).await })
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_webhook_paths_skip_the_router() {
        for path in [NEWS, onsale_api::aliases::standard_route(NEWS).unwrap()] {
            assert_eq!(plain_provider(path), Some("{provider}"));
        }
        for rest in ["/news", "a%62/news", "a/news/", "a/back/news", "a"] {
            assert_eq!(plain_provider(&format!("/payments/{rest}")), None, "{rest}");
        }
    }
}
