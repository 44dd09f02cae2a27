//! The handler that moves an event to another hall.

use onsale_api::hall_move::{HallMove, MoveToHall};
use onsale_auth::role::Right::ManageEvents;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/plan/moves", needs(ManageEvents).large_body(), move_to_hall)
        .body::<MoveToHall>().response::<HallMove>()
        .summary("Proposes or confirms new places in another hall. Buyers keep their prices and codes, and are offered a refund.");
}

async fn move_to_hall(call: Call) -> Response {
    let (caller, request) = (call.caller()?, call.json::<MoveToHall>()?);
    with_event(call, move |admin, event_id, key| async move {
        Box::pin(admin.move_to_hall(&caller, event_id, key, request)).await
    })
    .await
}
