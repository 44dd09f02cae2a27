//! Handler for `/v1/events/{event_id}/move`.

use onsale_api::requests::MoveEvent;
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/move", needs(ManageNodes), move_event)
        .body::<MoveEvent>().response::<responses::Moved>()
        .summary("Moves an event to another group while it stays on sale.");
}

async fn move_event(call: Call) -> Response {
    let event_id = call.event_id()?;
    let MoveEvent { group } = call.json()?;
    call.reply(move |admin| async move { admin.move_event(event_id, group).await })
        .await
}
