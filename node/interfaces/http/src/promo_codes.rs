//! Handlers for an event's promo codes. Codes travel only in bodies, because paths and queries are logged.

use std::sync::Arc;

use futures::FutureExt as _;
use onsale_api::reports::{CSV, XLSX};
use onsale_api::requests::{FormatQuery, GenerateCodes, ImportCodes, RemoveCodes};
use onsale_api::responses::{CodesAdded, CodesRemoved};
use onsale_api::shared_codes::{ShareCodes, SharedOffers};
use onsale_auth::role::Right::ManageEvents;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::reports::{reply_table, table_responses};
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    table_responses(routes.get("/v1/events/{event_id}/codes", needs(ManageEvents).recorded(), report))
        .query::<FormatQuery>()
        .summary("Lists the promo codes with their uses, orders and discounts.");
    routes.post("/v1/events/{event_id}/codes/generate", needs(ManageEvents), generate)
        .body::<GenerateCodes>().response::<CodesAdded>()
        .summary("Generates promo codes for a rule or ticket type.");
    routes.post("/v1/events/{event_id}/codes/import", needs(ManageEvents).large_body(), import)
        .query::<ImportCodes>().file_body(CSV).file_body(XLSX).response::<CodesAdded>()
        .summary("Imports promo codes for a rule or ticket type from a CSV or XLSX file.");
    routes.post("/v1/events/{event_id}/codes/remove", needs(ManageEvents), remove)
        .body::<RemoveCodes>().response::<CodesRemoved>()
        .summary("Removes generated or imported promo codes.");
    routes.get("/v1/events/{event_id}/codes/shared", needs(ManageEvents), shared)
        .response::<SharedOffers>()
        .summary("Lists the limits that the event's promo codes share with other events, and their total use.");
    routes.put("/v1/events/{event_id}/codes/shared", needs(ManageEvents), share)
        .body::<ShareCodes>().response::<SharedOffers>()
        .summary("Shares the promo codes and limits of a rule or ticket type with a series, or with all of an organiser's events.");
}

async fn shared(call: Call) -> Response {
    with_event(call, |admin, event_id, _| async move { admin.shared_offers(event_id).await }).await
}

async fn share(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json()?);
    with_event(
        call,
        move |admin, event_id, key| async move { admin.share_codes(&caller, event_id, key, request).await },
    )
    .await
}

async fn report(call: Call) -> Response {
    let (event_id, FormatQuery { format }) = (call.event_id()?, call.query()?);
    let admin = Arc::clone(&call.app.admin);
    let build = async move { Ok((admin.code_report(event_id).await?, None)) };
    reply_table(&call, format, build.boxed()).await
}

async fn generate(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json()?);
    with_event(
        call,
        move |admin, event_id, key| async move { admin.generate_codes(&caller, event_id, key, request).await },
    )
    .await
}

async fn import(call: Call) -> Response {
    let (caller, query, file) = (call.caller()?, call.query()?, call.body.clone());
    with_event(call, move |admin, event_id, key| async move {
        admin.import_codes(&caller, event_id, key, query, file).await
    })
    .await
}

async fn remove(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json()?);
    with_event(
        call,
        move |admin, event_id, key| async move { admin.remove_codes(&caller, event_id, key, request).await },
    )
    .await
}
