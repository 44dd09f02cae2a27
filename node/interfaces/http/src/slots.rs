//! The handler that lists an event's time slots.

use onsale_admin::slots::{self, SlotList, SlotQuery};
use onsale_auth::role::Right::ReadEvents;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/slots", needs(ReadEvents), list)
        .query::<SlotQuery>().response::<SlotList>()
        .summary("Lists the time slots of one day.");
}

async fn list(call: Call) -> Response {
    let (caller, event_id, query) = (call.caller()?, call.event_id()?, call.query()?);
    call.reply(move |admin| async move { slots::list(&admin, &caller, event_id, query).await }).await
}
