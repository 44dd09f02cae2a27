//! Handlers that check and import spreadsheets.

use onsale_api::reports::{CSV, XLSX};
use onsale_auth::role::Right::ManageEvents;
use onsale_imports::{ImportQuery, ImportReport, SeatListQuery};

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/imports", needs(ManageEvents).large_body(), import)
        .query::<ImportQuery>().file_body(CSV).file_body(XLSX).response::<ImportReport>()
        .summary("Imports all rows of a spreadsheet or none, and skips those that were imported before.");
    routes.post("/v1/events/{event_id}/imports/check", needs(ManageEvents).large_body(), check)
        .query::<ImportQuery>().file_body(CSV).file_body(XLSX).response::<ImportReport>()
        .summary("Previews an import, and lists its errors by row.");
    routes.post("/v1/plans/seat-list", needs(ManageEvents).organiser_scoped().large_body(), seat_list)
        .query::<SeatListQuery>().file_body(CSV).file_body(XLSX).response::<ImportReport>()
        .summary("Draws a seating plan from a spreadsheet of seats, or lists its errors by row.");
}

async fn import(call: Call) -> Response {
    run(call, true).await
}

async fn check(call: Call) -> Response {
    run(call, false).await
}

async fn run(call: Call, commit: bool) -> Response {
    let (caller, query, file) = (call.caller()?, call.query()?, call.body.clone());
    with_event(call, move |admin, event_id, key| async move {
        admin
            .import_file(&caller, event_id, commit.then_some(key), query, file)
            .await
    })
    .await
}

async fn seat_list(call: Call) -> Response {
    let (caller, query, file) = (call.caller()?, call.query()?, call.body.clone());
    call.reply(move |admin| async move { admin.read_seat_list(&caller, query, file).await })
        .await
}
