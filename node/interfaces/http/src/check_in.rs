//! Handlers for check-in at the venue's gates, online and offline.
//!
//! To *redeem* a ticket is to check it in. `pairing::check_gates` limits a paired phone to its own gates.

use onsale_admin::Subject;
use onsale_admin::box_office::{attendance, door_search, pairing};
use onsale_api::requests::{Redeem, Upload};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

/// The sale stores every scan, so requests to this route are left out of the operator log.
pub(crate) const REDEEM: &str = "/v1/events/{event_id}/gate/redeem";

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post(REDEEM, needs(CheckTickets), redeem)
        .body::<Redeem>().response::<onsale_tickets::Verdict>()
        .summary("Checks a ticket in at a gate, or returns the reason for refusing it.");
    routes.post("/v1/events/{event_id}/gate/scans", needs(CheckTickets).all_orders(true), upload)
        .body::<Upload>().response::<responses::Uploaded>()
        .summary("Uploads the scans that a gate made while offline.");
    routes.get("/v1/events/{event_id}/gate/bundle", needs(CheckTickets).all_orders(true), offline_bundle)
        .response::<onsale_tickets::bundle::OfflineBundle>()
        .summary("Returns the offline bundle, which lets a scanner work without a network.");
    routes.get("/v1/events/{event_id}/gate", needs(CheckTickets), report)
        .response::<responses::GateReport>()
        .summary("Returns check-in counts, the people inside each area, and conflicts between offline scans.");
}

async fn redeem(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let (request, metrics) = (call.json::<Redeem>()?.checked()?, call.app.metrics.clone());
    pairing::check_gates(&call.app.admin, &call.caller()?, [request.gate.as_str()])?;
    // The console, the door page and `onsale gate` mark what a person has typed.
    let is_typed = call.request.query_string() == "typed=true";
    let typed = request.number.clone().filter(|_| is_typed || !call.app.admin.accepts_bare_numbers());
    // A code or a wristband shows that the visitor is present. A name or a number would search others' orders.
    let searcher = if request.name.is_some() || request.number.is_some() { Some(call.caller()?) } else { None };
    let response = call.reply(move |admin| async move {
        if let Some(caller) = searcher {
            admin.check_in_scope(&caller, event_id, Subject::AllOrders).await?;
        }
        let verdict = match admin.bare_number_refusal(event_id, typed).await? {
            Some(refusal) => refusal,
            None => door_search::redeem(&admin, event_id, key, request).await?,
        };
        metrics.observe_scan(verdict.passes);
        Ok(verdict)
    });
    response.await
}

async fn upload(call: Call) -> Response {
    let (event_id, upload) = (call.event_id()?, call.json::<Upload>()?.checked()?);
    let gates = upload.scans.iter().map(|scan| scan.passage.gate.as_str());
    pairing::check_gates(&call.app.admin, &call.caller()?, gates)?;
    call.reply(move |admin| async move { admin.upload_scans(event_id, upload).await }).await
}

async fn offline_bundle(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    call.reply(move |admin| async move { admin.scanner_bundle(event_id, key).await }).await
}

async fn report(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { attendance::report(&admin, event_id).await }).await
}
