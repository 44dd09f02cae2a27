//! Handlers that search the node's index for orders and holds, and cancel or release them on a partner's behalf.

use onsale_api::requests::{self, SearchQuery};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use onsale_domain::ids::HoldId;

use crate::call::{Call, Response};
use crate::events::with_event;
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/orders", needs(ReadOrders).organiser_scoped(), orders)
        .query::<SearchQuery>().response::<responses::OrderPage>()
        .summary("Searches this node's index for orders, oldest first.");
    routes.get("/v1/orders/{order_id}", needs(ReadOrders).organiser_scoped(), order)
        .response::<responses::OrderRow>()
        .summary("Finds an order by ID in any event.");
    routes.get("/v1/holds", needs(ReadOrders).organiser_scoped(), holds)
        .query::<SearchQuery>().response::<responses::HoldPage>()
        .summary("Searches this node's index for holds, oldest first.");
    routes.get("/v1/holds/{hold_id}", needs(ReadOrders).organiser_scoped(), hold)
        .response::<responses::HoldRow>()
        .summary("Finds a hold by ID in any event.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/cancel", needs(ManageOrders), cancel)
        .response::<Applied>()
        .summary("Cancels an order on behalf of the partner that sold it. A sale at the counter is \
             voided within 30 minutes, regardless of the event policy.");
    routes.post("/v1/events/{event_id}/holds/{hold_id}/release", needs(ManageOrders), release)
        .response::<Applied>()
        .summary("Releases a hold on behalf of the partner that placed it.");
}

const ORDER_STATES: [&str; 2] = ["paid", "cancelled"];
const HOLD_STATES: [&str; 4] = ["held", "released", "expired", "confirmed"];

pub async fn orders(call: Call) -> Response {
    let search = call.query::<SearchQuery>()?.into_search(&ORDER_STATES)?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.find_orders(search, &caller).await }).await
}

pub async fn order(call: Call) -> Response {
    let order_id = requests::id("order_id", call.param("order_id"))?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.find_order(order_id, &caller).await }).await
}

pub async fn holds(call: Call) -> Response {
    let search = call.query::<SearchQuery>()?.into_search(&HOLD_STATES)?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.find_holds(search, &caller).await }).await
}

pub async fn hold(call: Call) -> Response {
    let hold_id = requests::id("hold_id", call.param("hold_id"))?;
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.find_hold(hold_id, &caller).await }).await
}

pub async fn cancel(call: Call) -> Response {
    let order = call.order_id()?;
    let caller = call.caller()?;
    with_event(call, move |admin, event_id, key| async move {
        onsale_admin::money::refunds::counter::cancel(&admin, &caller, event_id, key, order).await
    })
    .await
}

pub async fn release(call: Call) -> Response {
    let hold = HoldId(requests::id("hold_id", call.param("hold_id"))?);
    with_event(call, move |admin, event_id, key| async move { admin.release_hold(event_id, key, hold).await }).await
}
