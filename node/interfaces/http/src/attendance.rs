//! Handlers that let door staff find tickets, undo scans and check attendees out.

use onsale_admin::box_office::{attendance, door_search};
use onsale_api::attendance::{CheckedOut, DoorMatches, DoorSearch, UndoScan};
use onsale_auth::role::Right::CheckTickets;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let staff = needs(CheckTickets).all_orders(true);
    routes.post("/v1/events/{event_id}/gate/search", staff, search)
        .body::<DoorSearch>().response::<DoorMatches>()
        .summary("Finds tickets by barcode, number or any part of a buyer's or holder's name, without checking them in.");
    routes.post("/v1/events/{event_id}/gate/undo", staff.recorded(), undo)
        .body::<UndoScan>()
        .summary("Undoes a scan that was made by mistake, even if it is uploaded only later.");
    routes.post("/v1/events/{event_id}/gate/check-out", staff.recorded(), check_out)
        .response::<CheckedOut>()
        .summary("Records an exit for everybody who is inside.");
}

async fn search(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.json::<DoorSearch>()?.q);
    call.reply(move |admin| async move { door_search::search(&admin, event_id, query).await }).await
}

async fn undo(call: Call) -> Response {
    let (caller, event_id, key) = (call.caller()?, call.event_id()?, call.key);
    let request = call.json::<UndoScan>()?;
    call.reply_empty(move |admin| async move { attendance::undo(&admin, &caller, event_id, key, request).await }).await
}

async fn check_out(call: Call) -> Response {
    let (caller, event_id) = (call.caller()?, call.event_id()?);
    call.reply(move |admin| async move { attendance::check_out(&admin, &caller, event_id).await }).await
}
