//! Handlers for an event's ledger (`/v1/events/{event_id}/ledger`), and for money owed to buyers.

use actix_web::HttpResponse;
use onsale_admin::logging::STAFF_ACTIONS_TARGET;
use onsale_api::ledger::SetAccountHolder;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, BookTransfer, Collected, DebtPaid, DebtQuery, Period, RefundPaid};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use onsale_domain::after_sale::Creditor;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/ledger", needs(ReadMoney), balances)
        .response::<responses::Balances>()
        .summary("Returns the balance of each ledger account.");
    routes.get("/v1/events/{event_id}/ledger/postings", needs(ReadMoney), postings)
        .query::<Page>().response::<responses::PostingList>()
        .summary("Lists ledger postings, up to 1,000 at a time.");
    routes.get("/v1/events/{event_id}/ledger/settlement", needs(ReadMoney), settlement)
        .query::<Period>().response::<responses::Settlement>()
        .summary("Returns every account for a period, with the amount owed to each party.");
    routes.get("/v1/events/{event_id}/ledger/movements", needs(ReadMoney), movements)
        .query::<Collected>().file_response("application/x-ndjson")
        .summary("Returns the ledger's side of a reconciliation, with one line per order.");
    routes.post("/v1/events/{event_id}/ledger/transfers", needs(KeepBooks), transfer)
        .body::<BookTransfer>().response::<Applied>()
        .summary("Records a money transfer that is not part of an order.");
    routes.post("/v1/events/{event_id}/ledger/close", needs(KeepBooks), close)
        .body::<Period>().response::<Applied>()
        .summary("Closes a settlement period.");
    routes.post("/v1/events/{event_id}/ledger/holders", needs(KeepBooks), set_holder)
        .body::<SetAccountHolder>().response::<responses::HolderChange>()
        .summary("States whether the platform or the organiser holds a payment account or an IBAN.");
    routes.get("/v1/events/{event_id}/debts", needs(ReadMoney), debts)
        .query::<DebtQuery>().response::<responses::DebtList>()
        .summary("Lists unpaid refunds, vouchers and resale profits, up to 1,000 at a time.");
    routes.post("/v1/events/{event_id}/debts/{debt_id}/paid", needs(KeepBooks), debt_paid)
        .body::<DebtPaid>().response::<Applied>()
        .summary("Records that money owed to a buyer was paid.");
    routes.post("/v1/events/{event_id}/orders/{order_id}/refund-paid", needs(ManageOrders), refund_paid)
        .body::<RefundPaid>().response::<Applied>()
        .summary("Records that a counter or a shop paid a refund to the buyer.");
}

async fn debts(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query()?);
    call.reply(move |admin| async move { admin.debts(event_id, query).await }).await
}

async fn debt_paid(call: Call) -> Response {
    let DebtPaid { kind, amount, early } = call.json()?;
    let id = requests::id("debt_id", call.param("debt_id"))?;
    mark_paid(&call, kind.creditor(id), amount, early).await
}

async fn refund_paid(call: Call) -> Response {
    let (order, RefundPaid { amount }) = (call.order_id()?, call.json()?);
    mark_paid(&call, Creditor::Buyer { order }, amount, false).await
}

async fn mark_paid(call: &Call, creditor: Creditor, amount: String, early: bool) -> Response {
    let (event_id, key) = (call.event_id()?, call.key);
    requests::validate_text("amount", &amount, true)?;
    let (operator, path) = (call.caller()?.key_id, call.request.path());
    tracing::info!(target: STAFF_ACTIONS_TARGET, operator, path, amount, "payment to a buyer reported");
    call.reply(move |admin| async move { admin.mark_paid(event_id, key, creditor, &amount, early).await }).await
}

async fn balances(call: Call) -> Response {
    let event_id = call.event_id()?;
    call.reply(move |admin| async move { admin.balances(event_id).await }).await
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Page {
    /// The number of the last posting that the caller received.
    after: u32,
}

async fn postings(call: Call) -> Response {
    let (event_id, Page { after }) = (call.event_id()?, call.query()?);
    call.reply(move |admin| async move { admin.postings(event_id, after).await }).await
}

async fn settlement(call: Call) -> Response {
    let (event_id, period) = (call.event_id()?, call.query()?);
    let caller = call.caller()?;
    call.reply(move |admin| async move { admin.visible_settlement(&caller, event_id, period).await }).await
}

async fn movements(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query()?);
    let lines = call.run(move |admin| async move { admin.movements(event_id, query).await });
    Ok(match lines.await? {
        Handled::Local(lines) => HttpResponse::Ok().content_type("application/x-ndjson").body(lines),
        Handled::Remote(response) => response,
    })
}

async fn transfer(call: Call) -> Response {
    let (event_id, key, request) = (call.event_id()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.book_transfer(event_id, key, request).await }).await
}

async fn close(call: Call) -> Response {
    let (None, until_ms) = call.json::<Period>()?.bounds()? else {
        return Err(Problem::bad_request(
            "from: is not allowed, because a period starts where the last closed period \
             ends",
        ));
    };
    let (event_id, key, until_ms) = (call.event_id()?, call.key, until_ms.unwrap_or(0));
    call.reply(move |admin| async move { admin.close_period(event_id, key, until_ms).await }).await
}

async fn set_holder(call: Call) -> Response {
    let (event_id, key, request) = (call.event_id()?, call.key, call.json()?);
    call.reply(move |admin| async move { admin.set_account_holder(event_id, key, request).await }).await
}
