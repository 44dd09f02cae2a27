//! Handlers that check and import spreadsheets, and undo imports.

use onsale_api::reports::{CSV, XLSX};
use onsale_auth::role::Right::ManageEvents;
use onsale_imports::history::{ImportList, PastImport};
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
    routes.get("/v1/events/{event_id}/imports", needs(ManageEvents), list)
        .response::<ImportList>()
        .summary("Lists an event's imports, except those of promo codes.");
    routes.post("/v1/events/{event_id}/imports/{import_id}/undo", needs(ManageEvents), undo)
        .response::<PastImport>()
        .summary("Undoes an import in all of its events, unless one of its tickets or vouchers is used. Dates that it changed on older membership cards stay.");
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
    let (caller, file) = (call.caller()?, call.body.clone());
    let query = call.query()?;
    with_event(call, move |admin, event_id, key| async move {
        admin.import_file(&caller, event_id, commit.then_some(key), query, file).await
    })
    .await
}

async fn list(call: Call) -> Response {
    with_event(call, |admin, event_id, _| async move { admin.list_imports(event_id).await }).await
}

async fn undo(call: Call) -> Response {
    let id = onsale_api::requests::id("import_id", call.param("import_id"))?;
    with_event(call, move |admin, event_id, _| async move { admin.undo_import(event_id, id).await }).await
}

async fn seat_list(call: Call) -> Response {
    let (caller, file) = (call.caller()?, call.body.clone());
    let query = call.query()?;
    call.reply(move |admin| async move { admin.read_seat_list(&caller, query, file).await }).await
}
