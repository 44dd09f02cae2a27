//! What nodes ask of the provider, and what a person switches.

use std::time::Duration;

use actix_web::http::header::AUTHORIZATION;
use actix_web::web::{Data, Json, Path, Query};
use actix_web::{HttpRequest, HttpResponse};
use payments::sandbox::{AskRefund, DisputeState, RefundState, Standing};
use serde_json::json;

use super::books::{Books, Way};
use super::{Desk, Switches};

/// A refund that does not arrive comes back after this.
const RETURNS_AFTER: Duration = Duration::from_secs(5);

/// Lets in who knows the secret, unless the provider is down.
fn check(request: &HttpRequest, desk: &Desk) -> Result<(), HttpResponse> {
    let token = request.headers().get(AUTHORIZATION);
    let token = token.and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    if token != Some(desk.secret.as_str()) {
        let why = "send the provider's secret as `authorization: Bearer <secret>`";
        return Err(HttpResponse::Unauthorized().json(json!({ "detail": why })));
    }
    Ok(())
}

fn check_up(request: &HttpRequest, desk: &Desk) -> Result<(), HttpResponse> {
    check(request, desk)?;
    let switches = &mut desk.books().switches;
    if switches.is_down {
        return Err(HttpResponse::ServiceUnavailable().finish());
    }
    if switches.rate_limited > 0 {
        switches.rate_limited -= 1;
        return Err(HttpResponse::TooManyRequests().finish());
    }
    Ok(())
}

pub async fn stands(request: HttpRequest, desk: Data<Desk>, payment: Path<String>) -> HttpResponse {
    match check_up(&request, &desk) {
        Ok(()) => HttpResponse::Ok().json(desk.books().standing(&payment)),
        Err(refused) => refused,
    }
}

pub async fn close(request: HttpRequest, desk: Data<Desk>, payment: Path<String>) -> HttpResponse {
    match check_up(&request, &desk) {
        Ok(()) => HttpResponse::Ok().json(desk.books().close(&payment)),
        Err(refused) => refused,
    }
}

pub async fn refund(request: HttpRequest, desk: Data<Desk>, ask: Json<AskRefund>) -> HttpResponse {
    if let Err(refused) = check_up(&request, &desk) {
        return refused;
    }
    let Some(standing) = desk.books().refund(&ask) else {
        let why = format!("{} has no charge {}", ask.payment, ask.charge);
        return HttpResponse::NotFound().json(json!({ "detail": why }));
    };
    if is_under_way(&standing) {
        let (desk, payment) = (Data::clone(&desk), ask.payment.clone());
        actix_web::rt::spawn(async move {
            tokio::time::sleep(RETURNS_AFTER).await;
            let standing = desk.books().return_refunds(&payment);
            let way = desk.books().way();
            desk.news.tell(&standing, way);
        });
    }
    HttpResponse::Ok().json(standing)
}

#[derive(serde::Deserialize)]
pub struct Part {
    amount: Option<std::num::NonZeroU32>,
}

/// Plays the buyer's bank. The body is `"open"`, `"won"` or `"lost"`.
pub async fn dispute(
    request: HttpRequest,
    desk: Data<Desk>,
    payment: Path<String>,
    state: Json<DisputeState>,
    part: Query<Part>,
) -> HttpResponse {
    let most = part.amount.map_or(i64::MAX, |amount| amount.get().into());
    let missing = format!("{payment} has no charge");
    change(&request, &desk, &missing, |books| {
        books.dispute(&payment, *state, most)
    })
}

pub async fn end_debit(
    request: HttpRequest,
    desk: Data<Desk>,
    payment: Path<String>,
    clears: Json<bool>,
) -> HttpResponse {
    let missing = format!("{payment} has no pending debit");
    change(&request, &desk, &missing, |books| {
        books.end_debit(&payment, *clears)
    })
}

pub async fn refund_outside(
    request: HttpRequest,
    desk: Data<Desk>,
    payment: Path<String>,
    amount: Json<i64>,
) -> HttpResponse {
    let missing = format!("{payment} has no charge from which {amount} can be refunded");
    change(&request, &desk, &missing, |books| {
        books.refund_outside(&payment, *amount)
    })
}

/// Makes a change that no node has asked for. Nodes poll such a payment rarely or never, so the webhook must arrive.
fn change(
    request: &HttpRequest,
    desk: &Desk,
    missing: &str,
    make: impl FnOnce(&mut Books) -> Option<Standing>,
) -> HttpResponse {
    if let Err(refused) = check(request, desk) {
        return refused;
    }
    let Some(standing) = make(&mut desk.books()) else {
        return HttpResponse::NotFound().json(json!({ "detail": missing }));
    };
    desk.news.tell(&standing, Way::Straight);
    HttpResponse::Ok().json(standing)
}

fn is_under_way(standing: &Standing) -> bool {
    let mut refunds = standing.charges.iter().flat_map(|charge| &charge.refunds);
    refunds.any(|refund| refund.state == RefundState::Pending)
}

pub async fn switches(request: HttpRequest, desk: Data<Desk>) -> HttpResponse {
    match check(&request, &desk) {
        Ok(()) => HttpResponse::Ok().json(desk.books().switches),
        Err(refused) => refused,
    }
}

pub async fn switch(
    request: HttpRequest,
    desk: Data<Desk>,
    switches: Json<Switches>,
) -> HttpResponse {
    if let Err(refused) = check(&request, &desk) {
        return refused;
    }
    if let Some(name) = switches.fault() {
        let why = format!("{name} must be between 0 and 1");
        return HttpResponse::BadRequest().json(json!({ "detail": why }));
    }
    desk.books().switches = *switches;
    HttpResponse::Ok().json(*switches)
}

pub async fn statement(request: HttpRequest, desk: Data<Desk>) -> HttpResponse {
    match check(&request, &desk) {
        Ok(()) => HttpResponse::Ok()
            .content_type("text/csv; charset=utf-8")
            .body(desk.books().statement()),
        Err(refused) => refused,
    }
}
