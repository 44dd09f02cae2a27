//! Handlers of orders and holds: searches in the node's index, and what an operator does in a partner's name.

use actix_web::HttpResponse;
use domain::ids::{HoldId, OrderId};
use onsale_api::problem::Problem;
use onsale_api::requests::{self, SearchQuery};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;

use crate::call::Call;
use crate::events::decided;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/orders", needs(ReadOrders).by_organiser(), orders)
        .asks::<SearchQuery>().answers::<responses::OrderPage>()
        .says("Searches this node's index for orders, oldest first.");
    rows.get("/v1/orders/{order_id}", needs(ReadOrders).by_organiser(), order)
        .answers::<responses::OrderRow>()
        .says("Finds an order by ID in any event.");
    rows.get("/v1/holds", needs(ReadOrders).by_organiser(), holds)
        .asks::<SearchQuery>().answers::<responses::HoldPage>()
        .says("Searches this node's index for holds, oldest first.");
    rows.get("/v1/holds/{hold_id}", needs(ReadOrders).by_organiser(), hold)
        .answers::<responses::HoldRow>()
        .says("Finds a hold by ID in any event.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/cancel", needs(ManageOrders), cancel)
        .answers::<Applied>()
        .says("Cancels an order on behalf of the partner that sold it. A sale at the counter is \
             voided within 30 minutes, regardless of the event policy.");
    rows.post("/v1/events/{event_id}/holds/{hold_id}/release", needs(ManageOrders), release)
        .answers::<Applied>()
        .says("Releases a hold on behalf of the partner that placed it.");
}

const ORDER_STATES: [&str; 2] = ["paid", "cancelled"];
const HOLD_STATES: [&str; 4] = ["held", "released", "expired", "confirmed"];

pub async fn orders(call: Call) -> Response {
    let search = call.query::<SearchQuery>()?.into_search(&ORDER_STATES)?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.find_orders(search, &by).await })
        .await
}

pub async fn order(call: Call) -> Response {
    let order_id = requests::id("order_id", call.text("order_id"))?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.find_order(order_id, &by).await })
        .await
}

pub async fn holds(call: Call) -> Response {
    let search = call.query::<SearchQuery>()?.into_search(&HOLD_STATES)?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.find_holds(search, &by).await })
        .await
}

pub async fn hold(call: Call) -> Response {
    let hold_id = requests::id("hold_id", call.text("hold_id"))?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.find_hold(hold_id, &by).await })
        .await
}

pub async fn cancel(call: Call) -> Response {
    let order = OrderId(requests::id("order_id", call.text("order_id"))?);
    let by = call.operator()?;
    decided(call, move |admin, event_id, key| async move {
        onsale_admin::money::refunds::counter::cancel(&admin, &by, event_id, key, order).await
    })
    .await
}

pub async fn release(call: Call) -> Response {
    let hold = HoldId(requests::id("hold_id", call.text("hold_id"))?);
    decided(call, move |admin, event_id, key| async move {
        admin.release_hold(event_id, key, hold).await
    })
    .await
}
