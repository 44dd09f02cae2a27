//! Handlers of `/v1/events/{event_id}/leases`: seats that a box office sells offline.

use actix_web::HttpResponse;
use domain::command::Service;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, EndLease, ReportLease, TakeLease};
use onsale_api::responses;
use onsale_auth::role::Right::*;

use crate::after_sale::order;
use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/leases", needs(ReadOrders).all_orders(false), leases)
        .answers::<responses::LeaseList>()
        .says("Lists the blocks of seats that are leased to offline box offices.");
    rows.post("/v1/events/{event_id}/leases", needs(ManageEvents), take_lease)
        .takes::<TakeLease>().answers::<responses::Leased>()
        .says("Leases seats to a box office, and returns their tickets.");
    rows.post("/v1/events/{event_id}/leases/{order_id}/report", needs(ManageOrders), report_lease)
        .takes::<ReportLease>().answers::<responses::LeaseList>()
        .says("Reports which tickets of a lease were sold.");
    rows.post("/v1/events/{event_id}/leases/{order_id}/end", needs(ManageEvents), end_lease)
        .takes::<EndLease>().answers::<responses::LeaseList>()
        .says("Ends a lease without its final report.");
}

async fn take_lease(call: Call) -> Response {
    let (event_id, key, ask) = (
        call.number("event_id")?,
        call.key,
        call.json::<TakeLease>()?,
    );
    call.answer(move |admin| async move { admin.take_lease(event_id, key, ask).await })
        .await
}

async fn report_lease(call: Call) -> Response {
    let (order, ReportLease { sold, is_last }) = (order(&call)?, call.json()?);
    change_lease(
        &call,
        Service::ReportLease {
            order,
            sold: requests::places("sold", &sold)?,
            is_last,
        },
    )
    .await
}

async fn end_lease(call: Call) -> Response {
    let (order, unreported) = (order(&call)?, call.json::<EndLease>()?.accept_unreported);
    change_lease(&call, Service::EndLease { order, unreported }).await
}

async fn change_lease(call: &Call, change: Service) -> Response {
    let (event_id, key, order) = (call.number("event_id")?, call.key, order(call)?);
    call.answer(move |admin| async move { admin.change_lease(event_id, key, order, change).await })
        .await
}

async fn leases(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.leases(&by, event_id).await })
        .await
}
