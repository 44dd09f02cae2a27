//! Handlers that re-apply the orders that a restore from backup has lost.

use onsale_api::{requests, responses};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.post("/v1/events/{event_id}/reinstatements", needs(ManageNodes), reinstate)
        .body::<requests::Reinstate>().response::<responses::Reinstated>()
        .summary("Re-applies, on behalf of a partner, an operation that was acknowledged after the \
             restore point. Safe to retry.");
    routes.post("/v1/events/{event_id}/reapply", needs(ManageNodes).large_body(), reapply)
        .body::<requests::Reapply>().response::<responses::Reapplied>()
        .summary("Re-applies the orders, refunds and scans that were recorded after a restore point. \
             Safe to retry.");
}

async fn reinstate(call: Call) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    let request = call.json::<requests::Reinstate>()?.checked()?;
    call.reply(move |admin| async move { admin.reinstate(event_id, key, request).await }).await
}

async fn reapply(call: Call) -> Response {
    let (event_id, request) = (call.event_id()?, call.json::<requests::Reapply>()?);
    call.reply(move |admin| async move { admin.reapply(event_id, request).await }).await
}
