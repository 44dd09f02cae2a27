//! Handlers for `/v1/events/{event_id}/leases`: seats that a box office sells offline.

use onsale_api::requests::{self, EndLease, ReportLease, TakeLease};
use onsale_api::responses;
use onsale_auth::role::Right::*;
use onsale_domain::command::Service;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/leases", needs(ReadOrders).all_orders(false), leases)
        .response::<responses::LeaseList>()
        .summary("Lists the blocks of seats that are leased to offline box offices.");
    routes.post("/v1/events/{event_id}/leases", needs(ManageEvents), take_lease)
        .body::<TakeLease>().response::<responses::Leased>()
        .summary("Leases seats to a box office, and returns their tickets.");
    routes.post("/v1/events/{event_id}/leases/{order_id}/report", needs(ManageOrders), report_lease)
        .body::<ReportLease>().response::<responses::LeaseList>()
        .summary("Reports which tickets of a lease were sold.");
    routes.post("/v1/events/{event_id}/leases/{order_id}/end", needs(ManageEvents), end_lease)
        .body::<EndLease>().response::<responses::LeaseList>()
        .summary("Ends a lease without its final report.");
}

async fn take_lease(call: Call) -> Response {
    let (event_id, key, request) = (call.event_id()?, call.key, call.json::<TakeLease>()?);
    call.reply(move |admin| async move { admin.take_lease(event_id, key, request).await }).await
}

async fn report_lease(call: Call) -> Response {
    let (order, ReportLease { sold, is_last }) = (call.order_id()?, call.json()?);
    let sold = requests::ticket_indexes("sold", &sold)?;
    let report = Service::ReportLease { order, sold, is_last };
    change_lease(&call, report).await
}

async fn end_lease(call: Call) -> Response {
    let (order, unreported) = (call.order_id()?, call.json::<EndLease>()?.accept_unreported);
    change_lease(&call, Service::EndLease { order, unreported }).await
}

async fn change_lease(call: &Call, change: Service) -> Response {
    let (event_id, key, order) = (call.event_id()?, call.key, call.order_id()?);
    call.reply(move |admin| async move { admin.change_lease(event_id, key, order, change).await }).await
}

async fn leases(call: Call) -> Response {
    let event_id = call.event_id()?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.leases(&caller, event_id).await }).await
}
