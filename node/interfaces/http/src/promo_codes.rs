//! Handlers of an event's promo codes. Codes travel only in bodies, because paths and queries are logged.

use std::sync::Arc;

use actix_web::HttpResponse;
use futures::FutureExt as _;
use onsale_api::problem::Problem;
use onsale_api::reports::{CSV, XLSX};
use onsale_api::requests::{FormatQuery, GenerateCodes, ImportCodes, RemoveCodes};
use onsale_api::responses::{CodesAdded, CodesRemoved};
use onsale_auth::role::Right::ManageEvents;

use crate::call::Call;
use crate::events::decided;
use crate::policy::needs;
use crate::reports::{answer, tabled};
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    tabled(rows.get("/v1/events/{event_id}/codes", needs(ManageEvents).recorded(), report))
        .asks::<FormatQuery>()
        .says("Lists the promo codes with their uses, orders and discounts.");
    rows.post("/v1/events/{event_id}/codes/generate", needs(ManageEvents), generate)
        .takes::<GenerateCodes>().answers::<CodesAdded>()
        .says("Generates promo codes for a rule or ticket type.");
    rows.post("/v1/events/{event_id}/codes/import", needs(ManageEvents).with_plan(), import)
        .asks::<ImportCodes>().takes_file(CSV).takes_file(XLSX).answers::<CodesAdded>()
        .says("Imports promo codes for a rule or ticket type from a CSV or XLSX file.");
    rows.post("/v1/events/{event_id}/codes/remove", needs(ManageEvents), remove)
        .takes::<RemoveCodes>().answers::<CodesRemoved>()
        .says("Removes generated or imported promo codes.");
}

async fn report(call: Call) -> Response {
    let (event_id, FormatQuery { format }) = (call.number("event_id")?, call.query()?);
    let admin = Arc::clone(&call.app.admin);
    let make = async move { Ok((admin.code_report(event_id).await?, None)) };
    answer(&call, format, make.boxed()).await
}

async fn generate(call: Call) -> Response {
    let (by, ask) = (call.operator()?, call.json()?);
    decided(call, move |admin, event_id, key| async move {
        admin.generate_codes(&by, event_id, key, ask).await
    })
    .await
}

async fn import(call: Call) -> Response {
    let (by, ask, file) = (call.operator()?, call.query()?, call.body.clone());
    decided(call, move |admin, event_id, key| async move {
        admin.import_codes(&by, event_id, key, ask, file).await
    })
    .await
}

async fn remove(call: Call) -> Response {
    let (by, ask) = (call.operator()?, call.json()?);
    decided(call, move |admin, event_id, key| async move {
        admin.remove_codes(&by, event_id, key, ask).await
    })
    .await
}
