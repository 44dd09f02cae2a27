//! Handlers for `/v1/nodes/{node_id}/clock`. After a jump in the host's clock, a node's time is *provisional*: sales do
//! not follow the jump until it is confirmed.

use onsale_api::requests::ConfirmClock;
use onsale_api::responses::ClockStatus;
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/nodes/{node_id}/clock", needs(ReadNodes), show)
        .response::<ClockStatus>()
        .summary("Returns a node's time, and whether it is confirmed.");
    routes.post("/v1/nodes/{node_id}/clock/confirm", needs(ManageNodes), confirm)
        .body::<ConfirmClock>().response::<ClockStatus>()
        .summary("Confirms a node's provisional time. Whatever became due in the gap then happens.");
}

async fn show(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    call.reply(move |admin| async move { admin.read_clock(node_id) }).await
}

async fn confirm(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    let ConfirmClock { time } = call.json()?;
    call.reply(move |admin| async move { admin.confirm_clock(node_id, &time) }).await
}
