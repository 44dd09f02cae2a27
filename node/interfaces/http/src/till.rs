//! Handlers of cash sessions, takings, and refunds that buyers collect at the counter.

use std::sync::Arc;

use actix_web::HttpResponse;
use domain::ids::OrderId;
use onsale_admin::money::refunds::owed::{
    self, EventRefundsOwed, PayOutRefund, RefundOwed, RefundsOwed,
};
use onsale_admin::money::till::events::Caller;
use onsale_admin::money::till::sessions::{
    self, CloseTill, MoveCash, OpenTill, TillList, TillQuery, TillReport, TillSession,
};
use onsale_admin::money::till::takings::{self, EventTakings, Takings, TakingsQuery};
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_auth::role::Right::{ReadOrders, SellAtCounter};

use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/tills", needs(ReadOrders).by_organiser(), list)
        .asks::<TillQuery>().answers::<TillList>()
        .says("Lists cash sessions. A clerk gets their own, and the open ones of their counter.");
    rows.post("/v1/tills", needs(SellAtCounter).by_organiser(), open)
        .takes::<OpenTill>().answers::<TillSession>()
        .says("Opens a cash session, which records the caller's payments from now on. Its ID is the idempotency key.");
    rows.get("/v1/tills/{till_id}", needs(ReadOrders).by_organiser(), report)
        .answers::<TillReport>()
        .says("Returns a cash session with its takings and the cash that the drawer should hold.");
    rows.post("/v1/tills/{till_id}/join", needs(SellAtCounter).by_organiser(), join)
        .answers::<TillSession>()
        .says("Records the caller's payments in this cash session from now on.");
    rows.post("/v1/tills/{till_id}/movements", needs(SellAtCounter).by_organiser(), move_cash)
        .takes::<MoveCash>().answers::<TillSession>()
        .says("Records cash that was put into or taken out of the drawer without an order.");
    rows.post("/v1/tills/{till_id}/close", needs(SellAtCounter).by_organiser(), close)
        .takes::<CloseTill>().answers::<TillSession>()
        .says("Closes a cash session for good, and stores the counted and the expected cash.");
    rows.get("/v1/takings", needs(ReadOrders).by_organiser(), all_takings)
        .asks::<TakingsQuery>().answers::<Takings>()
        .says("Returns the counter's takings by event, clerk and payment method.");
    rows.get("/v1/events/{event_id}/takings", needs(ReadOrders).all_orders(false), event_takings)
        .asks::<TakingsQuery>().answers::<EventTakings>()
        .says("Returns the counter's takings for one event.");
    rows.get("/v1/refunds-owed", needs(ReadOrders).by_organiser(), all_owed)
        .answers::<RefundsOwed>()
        .says("Lists the refunds that buyers have yet to collect at the counter.");
    rows.get("/v1/events/{event_id}/refunds-owed", needs(ReadOrders).all_orders(false), event_owed)
        .answers::<EventRefundsOwed>()
        .says("Lists one event's refunds that buyers have yet to collect at the counter.");
    rows.get("/v1/events/{event_id}/orders/{order_id}/payout", needs(ReadOrders), order_owed)
        .answers::<RefundOwed>()
        .says("Returns the refund that the buyer has yet to collect, and how the buyer paid.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/payout", needs(SellAtCounter), pay_out)
        .takes::<PayOutRefund>().answers::<Applied>()
        .says("Records that the caller paid the buyer the refund that was owed.");
}

pub(crate) fn caller(call: &Call) -> Result<Caller, Problem> {
    Ok(Caller {
        admin: Arc::clone(&call.app.admin),
        by: call.operator()?,
        forward: call.app.forward.clone(),
        credentials: call.credentials(),
    })
}

fn till_id(call: &Call) -> Result<u128, Problem> {
    requests::id("till_id", call.text("till_id"))
}

fn order(call: &Call) -> Result<(u64, OrderId), Problem> {
    let order = requests::id("order_id", call.text("order_id"))?;
    Ok((call.number("event_id")?, OrderId(order)))
}

async fn list(call: Call) -> Response {
    let (by, query) = (call.operator()?, call.query::<TillQuery>()?);
    call.answer(move |admin| async move { sessions::list(&admin, &by, &query) })
        .await
}

async fn open(call: Call) -> Response {
    let (caller, key, body) = (caller(&call)?, call.key, call.json()?);
    call.answer(move |_| async move { sessions::open(&caller, key, body).await })
        .await
}

async fn report(call: Call) -> Response {
    let (caller, id) = (caller(&call)?, till_id(&call)?);
    call.answer(move |_| async move { sessions::report(&caller, id).await })
        .await
}

async fn join(call: Call) -> Response {
    let (caller, key, id) = (caller(&call)?, call.key, till_id(&call)?);
    call.answer(move |_| async move { sessions::join(&caller, key, id).await })
        .await
}

async fn move_cash(call: Call) -> Response {
    let (caller, key, id, body) = (caller(&call)?, call.key, till_id(&call)?, call.json()?);
    call.answer(move |_| async move { sessions::move_cash(&caller, key, id, body).await })
        .await
}

async fn close(call: Call) -> Response {
    let (caller, key, id, body) = (caller(&call)?, call.key, till_id(&call)?, call.json()?);
    call.answer(move |_| async move { sessions::close(&caller, key, id, body).await })
        .await
}

async fn all_takings(call: Call) -> Response {
    let (caller, query) = (caller(&call)?, call.query::<TakingsQuery>()?);
    call.answer(move |_| async move { takings::of_all(&caller, &query).await })
        .await
}

async fn event_takings(call: Call) -> Response {
    let (by, event_id) = (call.operator()?, call.number("event_id")?);
    let query = call.query::<TakingsQuery>()?;
    call.answer(move |admin| async move { takings::of_event(&admin, &by, event_id, &query).await })
        .await
}

async fn all_owed(call: Call) -> Response {
    let caller = caller(&call)?;
    call.answer(move |_| async move { owed::of_all(&caller).await })
        .await
}

async fn event_owed(call: Call) -> Response {
    let (by, event_id) = (call.operator()?, call.number("event_id")?);
    call.answer(move |admin| async move { owed::of_event(&admin, &by, event_id).await })
        .await
}

async fn order_owed(call: Call) -> Response {
    let (event_id, order) = order(&call)?;
    call.answer(move |admin| async move { owed::of_order(&admin, event_id, order).await })
        .await
}

async fn pay_out(call: Call) -> Response {
    let (event_id, order) = order(&call)?;
    let (caller, key, body) = (caller(&call)?, call.key, call.json()?);
    call.answer(move |_| async move { owed::pay_out(&caller, key, event_id, order, body).await })
        .await
}
