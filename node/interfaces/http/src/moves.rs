//! Handler of `/v1/events/{event_id}/move`.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::MoveEvent;
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/events/{event_id}/move", needs(ManageNodes), move_event)
        .takes::<MoveEvent>().answers::<responses::Moved>()
        .says("Moves an event to another group while it stays on sale.");
}

async fn move_event(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let MoveEvent { group } = call.json()?;
    call.answer(move |admin| async move { admin.move_event(event_id, group).await })
        .await
}
