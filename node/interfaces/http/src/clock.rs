//! Handlers of `/v1/nodes/{node_id}/clock`.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::requests::ConfirmClock;
use onsale_api::responses::ClockStatus;
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/nodes/{node_id}/clock", needs(ReadNodes), show)
        .answers::<ClockStatus>()
        .says("Returns a node's time, and whether it is confirmed.");
    rows.post("/v1/nodes/{node_id}/clock/confirm", needs(ManageNodes), confirm)
        .takes::<ConfirmClock>().answers::<ClockStatus>()
        .says("Confirms a node's provisional time. Whatever became due in the gap then happens.");
}

async fn show(call: Call) -> Result<HttpResponse, Problem> {
    let node_id = call.number("node_id")?;
    call.answer(move |admin| async move { admin.read_clock(node_id) })
        .await
}

async fn confirm(call: Call) -> Result<HttpResponse, Problem> {
    let node_id = call.number("node_id")?;
    let ConfirmClock { time } = call.json()?;
    call.answer(move |admin| async move { admin.confirm_clock(node_id, &time) })
        .await
}
