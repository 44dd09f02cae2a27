//! Handlers for tills (cash sessions at the counter), their takings, and refunds that buyers collect there.

use std::sync::Arc;

use onsale_admin::money::refunds::owed::{self, EventRefundsOwed, PayOutRefund, RefundOwed, RefundsOwed};
use onsale_admin::money::till::events::Caller;
use onsale_admin::money::till::sessions::{
    self, CloseTill, MoveCash, OpenTill, TillList, TillQuery, TillReport, TillSession,
};
use onsale_admin::money::till::takings::{self, EventTakings, Takings, TakingsQuery};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_auth::role::Right::{ReadOrders, SellAtCounter};

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/tills", needs(ReadOrders).organiser_scoped(), list)
        .query::<TillQuery>().response::<TillList>()
        .summary("Lists cash sessions. A clerk gets their own, and the open ones of their counter.");
    routes.post("/v1/tills", needs(SellAtCounter).organiser_scoped(), open)
        .body::<OpenTill>().response::<TillSession>()
        .summary("Opens a cash session, which records the caller's payments from now on. Its ID is the idempotency key.");
    routes.get("/v1/tills/{till_id}", needs(ReadOrders).organiser_scoped(), report)
        .response::<TillReport>()
        .summary("Returns a cash session with its takings and the cash that the drawer should hold.");
    routes.post("/v1/tills/{till_id}/join", needs(SellAtCounter).organiser_scoped(), join)
        .response::<TillSession>()
        .summary("Records the caller's payments in this cash session from now on.");
    routes.post("/v1/tills/{till_id}/movements", needs(SellAtCounter).organiser_scoped(), move_cash)
        .body::<MoveCash>().response::<TillSession>()
        .summary("Records cash that was put into or taken out of the drawer without an order.");
    routes.post("/v1/tills/{till_id}/close", needs(SellAtCounter).organiser_scoped(), close)
        .body::<CloseTill>().response::<TillSession>()
        .summary("Closes a cash session for good, and stores the counted and the expected cash.");
    routes.get("/v1/takings", needs(ReadOrders).organiser_scoped(), all_takings)
        .query::<TakingsQuery>().response::<Takings>()
        .summary("Returns the counter's takings by event, clerk and payment method.");
    routes.get("/v1/events/{event_id}/takings", needs(ReadOrders).all_orders(false), event_takings)
        .query::<TakingsQuery>().response::<EventTakings>()
        .summary("Returns the counter's takings for one event.");
    routes.get("/v1/refunds-owed", needs(ReadOrders).organiser_scoped(), all_owed)
        .response::<RefundsOwed>()
        .summary("Lists the refunds that buyers have yet to collect at the counter.");
    routes.get("/v1/events/{event_id}/refunds-owed", needs(ReadOrders).all_orders(false), event_owed)
        .response::<EventRefundsOwed>()
        .summary("Lists one event's refunds that buyers have yet to collect at the counter.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/payout", needs(ReadOrders), order_owed)
        .response::<RefundOwed>()
        .summary("Returns the refund that the buyer has yet to collect, and how the buyer paid.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/payout", needs(SellAtCounter), pay_out)
        .body::<PayOutRefund>().response::<Applied>()
        .summary("Records that the caller paid the buyer the refund that was owed.");
}

/// Returns the caller together with the means to query other nodes on their behalf.
pub(crate) fn cluster_caller(call: &Call) -> Result<Caller, Problem> {
    Ok(Caller {
        admin: Arc::clone(&call.app.admin),
        by: call.caller()?,
        forward: call.app.forward.clone(),
        credentials: call.credentials(),
    })
}

fn till_id(call: &Call) -> Result<u128, Problem> {
    requests::id("till_id", call.param("till_id"))
}

async fn list(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query::<TillQuery>()?);
    call.reply(move |admin| async move { sessions::page(&admin, &caller, &query).await }).await
}

async fn open(call: Call) -> Response {
    let (caller, key, body) = (cluster_caller(&call)?, call.key, call.json()?);
    call.reply(move |_| async move { sessions::open(&caller, key, body).await }).await
}

async fn report(call: Call) -> Response {
    let (caller, id) = (cluster_caller(&call)?, till_id(&call)?);
    call.reply(move |_| async move { sessions::report(&caller, id).await }).await
}

async fn join(call: Call) -> Response {
    let (caller, key, id) = (cluster_caller(&call)?, call.key, till_id(&call)?);
    call.reply(move |_| async move { sessions::join(&caller, key, id).await }).await
}

async fn move_cash(call: Call) -> Response {
    let (caller, key) = (cluster_caller(&call)?, call.key);
    let (id, body) = (till_id(&call)?, call.json()?);
    call.reply(move |_| async move { sessions::move_cash(&caller, key, id, body).await }).await
}

async fn close(call: Call) -> Response {
    let (caller, key) = (cluster_caller(&call)?, call.key);
    let (id, body) = (till_id(&call)?, call.json()?);
    call.reply(move |_| async move { sessions::close(&caller, key, id, body).await }).await
}

async fn all_takings(call: Call) -> Response {
    let (caller, query) = (cluster_caller(&call)?, call.query::<TakingsQuery>()?);
    call.reply(move |_| async move { takings::of_all(&caller, &query).await }).await
}

async fn event_takings(call: Call) -> Response {
    let (caller, event_id) = (call.caller()?, call.event_id()?);
    let query = call.query::<TakingsQuery>()?;
    call.reply(move |admin| async move { takings::of_event(&admin, &caller, event_id, &query).await }).await
}

async fn all_owed(call: Call) -> Response {
    let caller = cluster_caller(&call)?;
    call.reply(move |_| async move { owed::list_all(&caller).await }).await
}

async fn event_owed(call: Call) -> Response {
    let (caller, event_id) = (call.caller()?, call.event_id()?);
    call.reply(move |admin| async move { owed::of_event(&admin, &caller, event_id).await }).await
}

async fn order_owed(call: Call) -> Response {
    let (order, event_id) = (call.order_id()?, call.event_id()?);
    let caller = cluster_caller(&call)?;
    call.reply(move |_| async move { owed::payable(&caller, event_id, order).await }).await
}

async fn pay_out(call: Call) -> Response {
    let (order, event_id) = (call.order_id()?, call.event_id()?);
    let (caller, key, body) = (cluster_caller(&call)?, call.key, call.json()?);
    call.reply(move |_| async move { owed::pay_out(&caller, key, event_id, order, body).await }).await
}
