//! Handlers of orders and holds: searches in the node's index, and what an operator does in a partner's name.

use actix_web::HttpResponse;
use domain::ids::{HoldId, OrderId};

use super::bodies::{self, SearchQuery};
use super::door::Call;
use super::events::decided;
use super::problem::Problem;
use super::rows::{Rows, needs};
use crate::access::role::Right;

type Response = Result<HttpResponse, Problem>;

pub fn rows(rows: &mut Rows) {
    rows.get(
        "/v1/orders",
        needs(Right::ReadOrders).by_organiser(),
        orders,
    );
    rows.get(
        "/v1/orders/{order_id}",
        needs(Right::ReadOrders).by_organiser(),
        order,
    );
    rows.get("/v1/holds", needs(Right::ReadOrders).by_organiser(), holds);
    rows.get(
        "/v1/holds/{hold_id}",
        needs(Right::ReadOrders).by_organiser(),
        hold,
    );
    rows.post(
        "/v1/events/{event_id}/orders/{order_id}/cancel",
        needs(Right::ManageOrders),
        cancel,
    );
    rows.post(
        "/v1/events/{event_id}/holds/{hold_id}/release",
        needs(Right::ManageOrders),
        release,
    );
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
