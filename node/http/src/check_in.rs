//! Handlers of `/v1/events/{event_id}/gate`, and the page that makes a phone a scanner.

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY};
use onsale_api::problem::Problem;
use onsale_api::requests::{Redeem, Upload};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

/// The sale keeps each scan, so calls of this route need no line in the operators' log.
pub const REDEEM: &str = "/v1/events/{event_id}/gate/redeem";

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post(REDEEM, needs(CheckTickets), redeem)
        .takes::<Redeem>().answers::<tickets::Verdict>()
        .says("Checks a ticket in at a gate, or returns the reason for refusing it.");
    rows.post("/v1/events/{event_id}/gate/scans", needs(CheckTickets), upload)
        .takes::<Upload>().answers::<responses::Uploaded>()
        .says("Uploads the scans that a gate made while offline.");
    rows.get("/v1/events/{event_id}/gate/kit", needs(CheckTickets).all_orders(true), kit)
        .answers::<tickets::kit::Kit>()
        .says("Returns the offline bundle, which lets a scanner work without a network.");
    rows.get("/v1/events/{event_id}/gate", needs(CheckTickets), report)
        .answers::<responses::GateReport>()
        .says("Returns check-in counts and conflicts between offline scans.");
}

async fn redeem(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (ask, metrics) = (call.json::<Redeem>()?.checked()?, call.app.metrics.clone());
    let redeemed = call.answer(move |admin| async move {
        let verdict = admin.redeem(event_id, key, ask).await?;
        metrics.observe_scan(verdict.passes);
        Ok(verdict)
    });
    redeemed.await
}

async fn upload(call: Call) -> Response {
    let (event_id, upload) = (call.number("event_id")?, call.json::<Upload>()?.checked()?);
    call.answer(move |admin| async move { admin.upload_scans(event_id, upload).await })
        .await
}

async fn kit(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    call.answer(move |admin| async move { admin.kit(event_id, key).await })
        .await
}

async fn report(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.gate_report(event_id).await })
        .await
}

pub async fn page() -> HttpResponse {
    file(
        "text/html; charset=utf-8",
        include_str!("../scanner/page.html"),
    )
}

pub async fn script() -> HttpResponse {
    file(
        "text/javascript; charset=utf-8",
        include_str!("../scanner/gate.js"),
    )
}

fn file(kind: &'static str, text: &'static str) -> HttpResponse {
    let policy = "default-src 'none'; script-src 'self'; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; \
                  form-action 'none'; frame-ancestors 'none'";
    HttpResponse::Ok()
        .content_type(kind)
        .insert_header((CONTENT_SECURITY_POLICY, policy))
        .insert_header((CACHE_CONTROL, "no-cache"))
        .body(text)
}
