//! Handlers for `/v1/events/{event_id}/tickets`.

use onsale_api::requests::TicketCode;
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/tickets/check", needs(CheckTickets), check)
        .body::<TicketCode>().response::<responses::TicketCheck>()
        .summary("Checks whether a ticket code is valid, without checking it in.");
    routes.get("/v1/events/{event_id}/tickets/key", needs(CheckTickets), key)
        .response::<responses::ScannerKey>()
        .summary("Returns the public key that scanners use to verify the event's ticket codes.");
}

async fn check(call: Call) -> Response {
    let event_id = call.event_id()?;
    let code = call.json::<TicketCode>()?.into_text()?;
    call.reply(move |admin| async move { admin.check_ticket(event_id, code).await }).await
}

async fn key(call: Call) -> Response {
    let event_id = call.event_id()?;
    let key = call.key;
    call.reply(move |admin| async move { admin.scanner_key(event_id, key).await }).await
}
