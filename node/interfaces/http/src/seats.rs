//! Handlers that read the state of an event's seats, and block or unblock them.

use onsale_api::requests::SeatList;
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/seats", needs(ReadEvents), seats)
        .query::<SeatsQuery>().response::<responses::Seats>()
        .summary("Returns the state of every seat at one revision.");
    routes.post("/v1/events/{event_id}/block", needs(ManageEvents).large_body(), block)
        .body::<SeatList>().response::<Applied>()
        .summary("Blocks available seats, which takes them off sale.");
    routes.post("/v1/events/{event_id}/unblock", needs(ManageEvents).large_body(), unblock)
        .body::<SeatList>().response::<Applied>()
        .summary("Puts blocked seats back on sale.");
    routes.get("/v1/events/{event_id}/blocked", needs(ReadEvents), blocked)
        .response::<responses::Blocked>()
        .summary("Lists the blocked seats by purpose.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SeatsQuery {
    /// If true, the leader confirms that the response is up to date.
    #[serde(default)]
    linearizable: bool,
}

async fn seats(call: Call) -> Response {
    let event_id = call.event_id()?;
    let query: SeatsQuery = call.query()?;
    call.reply(move |admin| async move { admin.read_seats(event_id, query.linearizable).await }).await
}

async fn block(call: Call) -> Response {
    let list = call.json::<SeatList>()?;
    with_event(call, move |admin, event_id, key| async move { admin.block(event_id, key, list).await }).await
}

async fn unblock(call: Call) -> Response {
    let list = call.json::<SeatList>()?;
    with_event(call, move |admin, event_id, key| async move { admin.unblock(event_id, key, list).await }).await
}

async fn blocked(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.read_blocked(event_id).await }).await
}
