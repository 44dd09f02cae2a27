//! Handlers that check and import spreadsheets.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::reports::{CSV, XLSX};
use onsale_auth::role::Right::ManageEvents;
use onsale_imports::{ImportQuery, ImportReport, SeatListQuery};

use crate::call::Call;
use crate::events::decided;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/events/{event_id}/imports", needs(ManageEvents).with_plan(), import)
        .asks::<ImportQuery>().takes_file(CSV).takes_file(XLSX).answers::<ImportReport>()
        .says("Imports all rows of a spreadsheet or none, and skips those that were imported before.");
    rows.post("/v1/events/{event_id}/imports/check", needs(ManageEvents).with_plan(), check)
        .asks::<ImportQuery>().takes_file(CSV).takes_file(XLSX).answers::<ImportReport>()
        .says("Previews an import, and lists its errors by row.");
    rows.post("/v1/plans/seat-list", needs(ManageEvents).by_organiser().with_plan(), seat_list)
        .asks::<SeatListQuery>().takes_file(CSV).takes_file(XLSX).answers::<ImportReport>()
        .says("Draws a seating plan from a spreadsheet of seats, or lists its errors by row.");
}

async fn import(call: Call) -> Response {
    run(call, true).await
}

async fn check(call: Call) -> Response {
    run(call, false).await
}

async fn run(call: Call, writes: bool) -> Response {
    let (by, query, file) = (call.operator()?, call.query()?, call.body.clone());
    decided(call, move |admin, event_id, key| async move {
        admin
            .import_file(&by, event_id, writes.then_some(key), query, file)
            .await
    })
    .await
}

async fn seat_list(call: Call) -> Response {
    let (by, query, file) = (call.operator()?, call.query()?, call.body.clone());
    call.answer(move |admin| async move { admin.read_seat_list(&by, query, file).await })
        .await
}
