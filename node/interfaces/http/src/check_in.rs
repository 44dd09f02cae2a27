//! Handlers of `/v1/events/{event_id}/gate`.

use actix_web::HttpResponse;
use onsale_admin::box_office::{attendance, door_search, pairing};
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
        .says("Returns check-in counts, the people inside each area, and conflicts between offline scans.");
}

async fn redeem(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let (ask, metrics) = (call.json::<Redeem>()?.checked()?, call.app.metrics.clone());
    pairing::must_be_at(&call.app.admin, &call.operator()?, [ask.gate.as_str()])?;
    let redeemed = call.answer(move |admin| async move {
        let verdict = door_search::redeem(&admin, event_id, key, ask).await?;
        metrics.observe_scan(verdict.passes);
        Ok(verdict)
    });
    redeemed.await
}

async fn upload(call: Call) -> Response {
    let (event_id, upload) = (call.number("event_id")?, call.json::<Upload>()?.checked()?);
    let gates = upload.scans.iter().map(|scan| scan.passage.gate.as_str());
    pairing::must_be_at(&call.app.admin, &call.operator()?, gates)?;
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
    call.answer(move |admin| async move { attendance::report(&admin, event_id).await })
        .await
}
