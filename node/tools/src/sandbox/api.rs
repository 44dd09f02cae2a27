//! The sandbox provider's HTTP API: the routes that nodes call, and those with which a tester injects faults.

use std::time::Duration;

use actix_web::http::header::AUTHORIZATION;
use actix_web::web::{Data, Json, Path, Query};
use actix_web::{HttpRequest, HttpResponse};
use onsale_payments::sandbox::{ChangesQuery, CreateRefund, DisputeState, PaymentStatus, RefundState};
use serde_json::json;

use super::ledger::{Delivery, Ledger};
use super::{Sandbox, Switches};

/// The delay after which a refund fails under the `refund_returns` fault.
const RETURNS_AFTER: Duration = Duration::from_secs(5);

fn authenticate(request: &HttpRequest, sandbox: &Sandbox) -> Result<(), HttpResponse> {
    let token = request.headers().get(AUTHORIZATION);
    let token = token.and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    if token != Some(sandbox.secret.as_str()) {
        let detail = "send the provider's secret as `authorization: Bearer <secret>`";
        return Err(HttpResponse::Unauthorized().json(json!({ "detail": detail })));
    }
    Ok(())
}

/// Authenticates a request, and then applies the injected outage or rate limit.
fn authenticate_and_inject_faults(request: &HttpRequest, sandbox: &Sandbox) -> Result<(), HttpResponse> {
    authenticate(request, sandbox)?;
    let switches = &mut sandbox.ledger().switches;
    if switches.is_down {
        return Err(HttpResponse::ServiceUnavailable().finish());
    }
    if switches.rate_limited > 0 {
        switches.rate_limited -= 1;
        return Err(HttpResponse::TooManyRequests().finish());
    }
    Ok(())
}

pub async fn get_payment(request: HttpRequest, sandbox: Data<Sandbox>, payment: Path<String>) -> HttpResponse {
    match authenticate_and_inject_faults(&request, &sandbox) {
        Ok(()) => HttpResponse::Ok().json(sandbox.ledger().status(&payment)),
        Err(error) => error,
    }
}

pub async fn changes(request: HttpRequest, sandbox: Data<Sandbox>, query: Query<ChangesQuery>) -> HttpResponse {
    match authenticate_and_inject_faults(&request, &sandbox) {
        Ok(()) => HttpResponse::Ok().json(sandbox.ledger().changes(*query)),
        Err(error) => error,
    }
}

pub async fn close(request: HttpRequest, sandbox: Data<Sandbox>, payment: Path<String>) -> HttpResponse {
    match authenticate_and_inject_faults(&request, &sandbox) {
        Ok(()) => HttpResponse::Ok().json(sandbox.ledger().close(&payment)),
        Err(error) => error,
    }
}

pub async fn refund(request: HttpRequest, sandbox: Data<Sandbox>, body: Json<CreateRefund>) -> HttpResponse {
    if let Err(error) = authenticate_and_inject_faults(&request, &sandbox) {
        return error;
    }
    let Some(status) = sandbox.ledger().refund(&body) else {
        let detail = format!("{} has no charge {}", body.payment, body.charge);
        return HttpResponse::NotFound().json(json!({ "detail": detail }));
    };
    if has_pending_refund(&status) {
        let (sandbox, payment) = (Data::clone(&sandbox), body.payment.clone());
        actix_web::rt::spawn(async move {
            tokio::time::sleep(RETURNS_AFTER).await;
            let status = sandbox.ledger().fail_pending_refunds(&payment);
            let delivery = sandbox.ledger().next_delivery();
            sandbox.webhooks.notify(&status, delivery);
        });
    }
    HttpResponse::Ok().json(status)
}

#[derive(serde::Deserialize)]
pub struct DisputeQuery {
    amount: Option<std::num::NonZeroU32>,
}

/// Acts as the buyer's bank. The body is `"open"`, `"won"` or `"lost"`.
pub async fn dispute(
    request: HttpRequest,
    sandbox: Data<Sandbox>,
    payment: Path<String>,
    state: Json<DisputeState>,
    query: Query<DisputeQuery>,
) -> HttpResponse {
    let max = query.amount.map_or(i64::MAX, |amount| amount.get().into());
    let missing = format!("{payment} has no charge");
    change(&request, &sandbox, &missing, |ledger| ledger.dispute(&payment, *state, max))
}

pub async fn end_debit(
    request: HttpRequest,
    sandbox: Data<Sandbox>,
    payment: Path<String>,
    clears: Json<bool>,
) -> HttpResponse {
    let missing = format!("{payment} has no pending debit");
    change(&request, &sandbox, &missing, |ledger| ledger.end_debit(&payment, *clears))
}

pub async fn refund_outside(
    request: HttpRequest,
    sandbox: Data<Sandbox>,
    payment: Path<String>,
    amount: Json<i64>,
) -> HttpResponse {
    let missing = format!("{payment} has no charge from which {amount} can be refunded");
    change(&request, &sandbox, &missing, |ledger| ledger.refund_outside(&payment, *amount))
}

/// Makes a change that no node has asked for. Nodes poll such a payment rarely or never, so the webhook must arrive.
fn change(
    request: &HttpRequest,
    sandbox: &Sandbox,
    missing: &str,
    update: impl FnOnce(&mut Ledger) -> Option<PaymentStatus>,
) -> HttpResponse {
    if let Err(error) = authenticate(request, sandbox) {
        return error;
    }
    let Some(status) = update(&mut sandbox.ledger()) else {
        return HttpResponse::NotFound().json(json!({ "detail": missing }));
    };
    sandbox.webhooks.notify(&status, Delivery::Normal);
    HttpResponse::Ok().json(status)
}

fn has_pending_refund(status: &PaymentStatus) -> bool {
    let mut refunds = status.charges.iter().flat_map(|charge| &charge.refunds);
    refunds.any(|refund| refund.state == RefundState::Pending)
}

pub async fn switches(request: HttpRequest, sandbox: Data<Sandbox>) -> HttpResponse {
    match authenticate(&request, &sandbox) {
        Ok(()) => HttpResponse::Ok().json(sandbox.ledger().switches),
        Err(error) => error,
    }
}

pub(crate) async fn set_switches(
    request: HttpRequest,
    sandbox: Data<Sandbox>,
    switches: Json<Switches>,
) -> HttpResponse {
    if let Err(error) = authenticate(&request, &sandbox) {
        return error;
    }
    if let Some(name) = switches.out_of_range() {
        let detail = format!("{name} must be between 0 and 1");
        return HttpResponse::BadRequest().json(json!({ "detail": detail }));
    }
    sandbox.ledger().switches = *switches;
    HttpResponse::Ok().json(*switches)
}

pub async fn statement(request: HttpRequest, sandbox: Data<Sandbox>) -> HttpResponse {
    match authenticate(&request, &sandbox) {
        Ok(()) => HttpResponse::Ok().content_type("text/csv; charset=utf-8").body(sandbox.ledger().statement()),
        Err(error) => error,
    }
}
