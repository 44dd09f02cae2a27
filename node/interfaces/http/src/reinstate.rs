//! Handlers that bring orders back after a restore.

use actix_web::HttpResponse;
use onsale_api::problem::Problem;
use onsale_api::{requests, responses};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.post("/v1/events/{event_id}/reinstatements", needs(ManageNodes), reinstate)
        .takes::<requests::Reinstate>().answers::<responses::Reinstated>()
        .says("Re-applies, on behalf of a partner, an operation that was acknowledged after the \
             restore point. Safe to retry.");
    rows.post("/v1/events/{event_id}/reapply", needs(ManageNodes).with_plan(), reapply)
        .takes::<requests::Reapply>().answers::<responses::Reapplied>()
        .says("Re-applies the orders, refunds and scans that were recorded after a restore point. \
             Safe to retry.");
}

async fn reinstate(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let lost = call.json::<requests::Reinstate>()?.checked()?;
    call.answer(move |admin| async move { admin.reinstate(event_id, key, lost).await })
        .await
}

async fn reapply(call: Call) -> Response {
    let (event_id, ask) = (call.number("event_id")?, call.json::<requests::Reapply>()?);
    call.answer(move |admin| async move { admin.reapply(event_id, ask).await })
        .await
}
