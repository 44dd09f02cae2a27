//! Handlers of the state of an event's seats, and of blocking them.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::SeatList;
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::Call;
use crate::events::decided;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/seats", needs(ReadEvents), seats)
        .asks::<SeatsQuery>().answers::<responses::Seats>()
        .says("Returns the state of every seat at one revision.");
    rows.post("/v1/events/{event_id}/block", needs(ManageEvents).with_plan(), block)
        .takes::<SeatList>().answers::<Applied>()
        .says("Blocks available seats, which takes them off sale.");
    rows.post("/v1/events/{event_id}/unblock", needs(ManageEvents).with_plan(), unblock)
        .takes::<SeatList>().answers::<Applied>()
        .says("Puts blocked seats back on sale.");
    rows.get("/v1/events/{event_id}/blocked", needs(ReadEvents), blocked)
        .answers::<responses::Blocked>()
        .says("Lists the blocked seats by purpose.");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SeatsQuery {
    /// If true, the leader confirms that the response is up to date.
    #[serde(default)]
    linearizable: bool,
}

async fn seats(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let query: SeatsQuery = call.query()?;
    call.answer(move |admin| async move { admin.read_seats(event_id, query.linearizable).await })
        .await
}

async fn block(call: Call) -> Response {
    let list = call.json::<SeatList>()?;
    decided(call, move |admin, event_id, key| async move {
        admin.block(event_id, key, list).await
    })
    .await
}

async fn unblock(call: Call) -> Response {
    let list = call.json::<SeatList>()?;
    decided(call, move |admin, event_id, key| async move {
        admin.unblock(event_id, key, list).await
    })
    .await
}

async fn blocked(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.read_blocked(event_id).await })
        .await
}
