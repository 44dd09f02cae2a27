//! Handlers of orders and holds: searches in the node's index, and what an operator does in a partner's name.

use actix_web::HttpResponse;
use domain::ids::{HoldId, OrderId};

use super::bodies::{self, SearchQuery};
use super::door::Call;
use super::events::decided;
use super::problem::Problem;
use super::rows::{Rows, needs};
use super::views::{self, Applied};
use crate::access::role::Right::*;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut Rows) {
    rows.get("/v1/orders", needs(ReadOrders).by_organiser(), orders)
        .asks::<SearchQuery>().answers::<views::OrderPage>()
        .says("Searches this node's index for orders, the oldest first.");
    rows.get("/v1/orders/{order_id}", needs(ReadOrders).by_organiser(), order)
        .answers::<views::OrderRow>()
        .says("Finds an order of any event.");
    rows.get("/v1/holds", needs(ReadOrders).by_organiser(), holds)
        .asks::<SearchQuery>().answers::<views::HoldPage>()
        .says("Searches this node's index for holds, the oldest first.");
    rows.get("/v1/holds/{hold_id}", needs(ReadOrders).by_organiser(), hold)
        .answers::<views::HoldRow>()
        .says("Finds a hold of any event.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/cancel", needs(ManageOrders), cancel)
        .answers::<Applied>()
        .says("Cancels an order in the name of the partner that sold it.");
    rows.post("/v1/events/{event_id}/holds/{hold_id}/release", needs(ManageOrders), release)
        .answers::<Applied>()
        .says("Releases a hold in the name of the partner that placed it.");
    rows.post("/v1/events/{event_id}/reinstatements", needs(ManageNodes), reinstate)
        .takes::<bodies::Reinstate>().answers::<views::Reinstated>()
        .says("Repeats in a partner's name what it was told after the moment of a restore. Repeating the call is safe.");
    rows.post("/v1/events/{event_id}/reapply", needs(ManageNodes).with_plan(), reapply)
        .takes::<bodies::Reapply>().answers::<views::Reapplied>()
        .says("Brings back the recorded orders, refunds and scans from after a restore point. Repeating the call is safe.");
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
    let order_id = bodies::id("order_id", call.text("order_id"))?;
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
    let hold_id = bodies::id("hold_id", call.text("hold_id"))?;
    let by = call.operator()?;
    call.answer(move |admin| async move { admin.find_hold(hold_id, &by).await })
        .await
}

pub async fn cancel(call: Call) -> Response {
    let order = OrderId(bodies::id("order_id", call.text("order_id"))?);
    decided(call, move |admin, event_id, key| async move {
        admin.cancel_order(event_id, key, order).await
    })
    .await
}

pub async fn release(call: Call) -> Response {
    let hold = HoldId(bodies::id("hold_id", call.text("hold_id"))?);
    decided(call, move |admin, event_id, key| async move {
        admin.release_hold(event_id, key, hold).await
    })
    .await
}

async fn reinstate(call: Call) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    let lost = call.json::<bodies::Reinstate>()?.checked()?;
    call.answer(move |admin| async move { admin.reinstate(event_id, key, lost).await })
        .await
}

async fn reapply(call: Call) -> Response {
    let (event_id, ask) = (call.number("event_id")?, call.json::<bodies::Reapply>()?);
    call.answer(move |admin| async move { admin.reapply(event_id, ask).await })
        .await
}
