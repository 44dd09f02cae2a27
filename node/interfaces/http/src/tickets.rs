//! Handlers of `/v1/events/{event_id}/tickets`.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::TicketCode;
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/events/{event_id}/tickets/check", needs(CheckTickets), check)
        .takes::<TicketCode>().answers::<responses::TicketCheck>()
        .says("Checks whether a ticket code is valid, without checking it in.");
    rows.get("/v1/events/{event_id}/tickets/key", needs(CheckTickets), key)
        .answers::<responses::ScannerKey>()
        .says("Returns the public key that scanners use to verify the event's ticket codes.");
}

async fn check(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let code = call.json::<TicketCode>()?.into_text()?;
    call.answer(move |admin| async move { admin.check_ticket(event_id, code).await })
        .await
}

async fn key(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let key = call.key;
    call.answer(move |admin| async move { admin.scanner_key(event_id, key).await })
        .await
}
