//! Handlers with which door staff find tickets and correct who is inside.

use actix_web::HttpResponse;
use onsale_admin::box_office::{attendance, door_search};
use onsale_api::attendance::{CheckedOut, DoorMatches, DoorSearch, UndoScan};
use onsale_api::problem::Problem;
use onsale_auth::role::Right::CheckTickets;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    let staff = needs(CheckTickets).all_orders(true);
    rows.post("/v1/events/{event_id}/gate/search", staff, search)
        .takes::<DoorSearch>().answers::<DoorMatches>()
        .says("Finds tickets by barcode, number or any part of a buyer's or holder's name, without checking them in.");
    rows.post("/v1/events/{event_id}/gate/undo", staff.recorded(), undo)
        .takes::<UndoScan>()
        .says("Undoes a scan that was made by mistake, even if it is uploaded only later.");
    rows.post("/v1/events/{event_id}/gate/check-out", staff.recorded(), check_out)
        .answers::<CheckedOut>()
        .says("Records an exit for everybody who is inside.");
}

async fn search(call: Call) -> Response {
    let (event_id, query) = (call.number("event_id")?, call.json::<DoorSearch>()?.q);
    call.answer(move |admin| async move { door_search::search(&admin, event_id, query).await })
        .await
}

async fn undo(call: Call) -> Response {
    let (by, event_id, key) = (call.operator()?, call.number("event_id")?, call.key);
    let request = call.json::<UndoScan>()?;
    call.done(
        move |admin| async move { attendance::undo(&admin, &by, event_id, key, request).await },
    )
    .await
}

async fn check_out(call: Call) -> Response {
    let (by, event_id) = (call.operator()?, call.number("event_id")?);
    call.answer(move |admin| async move { attendance::check_out(&admin, &by, event_id).await })
        .await
}
