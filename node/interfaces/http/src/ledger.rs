//! Handlers of `/v1/events/{event_id}/books`, and of the money owed to buyers.

use actix_web::HttpResponse;
use domain::after_sale::Creditor;
use domain::command::Service;
use onsale_admin::logging::OPERATORS;
use onsale_api::problem::Problem;
use onsale_api::requests::{
    self, BookTransfer, Collected, DebtPaid, DebtQuery, Period, RefundPaid,
};
use onsale_api::responses::{self, Applied};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::after_sale::{order, serve};
use crate::call::{Call, Reached};
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/books", needs(ReadMoney), balances)
        .answers::<responses::Balances>()
        .says("Returns the balance of each ledger account.");
    rows.get("/v1/events/{event_id}/books/postings", needs(ReadMoney), postings)
        .asks::<Page>().answers::<responses::PostingList>()
        .says("Lists ledger postings, up to 1,000 at a time.");
    rows.get("/v1/events/{event_id}/books/settlement", needs(ReadMoney), settlement)
        .asks::<Period>().answers::<responses::Settlement>()
        .says("Returns every account for a period, with the amount owed to each party.");
    rows.get("/v1/events/{event_id}/books/movements", needs(ReadMoney), movements)
        .asks::<Collected>().answers_file("application/x-ndjson")
        .says("Returns the ledger's side of a reconciliation, with one line per order.");
    rows.post("/v1/events/{event_id}/books/transfers", needs(KeepBooks), transfer)
        .takes::<BookTransfer>().answers::<Applied>()
        .says("Records a money transfer that is not part of an order.");
    rows.post("/v1/events/{event_id}/books/close", needs(KeepBooks), close)
        .takes::<Period>().answers::<Applied>()
        .says("Closes a settlement period.");
    rows.get("/v1/events/{event_id}/debts", needs(ReadMoney), debts)
        .asks::<DebtQuery>().answers::<responses::DebtList>()
        .says("Lists unpaid refunds, vouchers and resale profits, up to 1,000 at a time.");
    rows.post("/v1/events/{event_id}/debts/{debt_id}/paid", needs(KeepBooks), debt_paid)
        .takes::<DebtPaid>().answers::<Applied>()
        .says("Records that money owed to a buyer was paid.");
    rows.post("/v1/events/{event_id}/orders/{order_id}/refund-paid", needs(ManageOrders), refund_paid)
        .takes::<RefundPaid>().answers::<Applied>()
        .says("Records that a counter or a shop paid a refund to the buyer.");
}

async fn debts(call: Call) -> Response {
    let (event_id, query) = (call.number("event_id")?, call.query()?);
    call.answer(move |admin| async move { admin.debts(event_id, query).await })
        .await
}

async fn debt_paid(call: Call) -> Response {
    let DebtPaid { kind, amount } = call.json()?;
    let id = requests::id("debt_id", call.text("debt_id"))?;
    mark_paid(&call, kind.creditor(id), amount).await
}

async fn refund_paid(call: Call) -> Response {
    let (order, RefundPaid { amount }) = (order(&call)?, call.json()?);
    mark_paid(&call, Creditor::Buyer { order }, amount).await
}

async fn mark_paid(call: &Call, creditor: Creditor, amount: String) -> Response {
    let (event_id, key) = (call.number("event_id")?, call.key);
    requests::text("amount", &amount, true)?;
    let (operator, path) = (call.operator()?.key_id, call.request.path());
    tracing::info!(target: OPERATORS, operator, path, amount, "payment to a buyer reported");
    call.answer(move |admin| async move { admin.mark_paid(event_id, key, creditor, &amount).await })
        .await
}

async fn balances(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.balances(event_id).await })
        .await
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Page {
    /// The number of the last posting that the caller received.
    after: u32,
}

async fn postings(call: Call) -> Response {
    let (event_id, Page { after }) = (call.number("event_id")?, call.query()?);
    call.answer(move |admin| async move { admin.postings(event_id, after).await })
        .await
}

async fn settlement(call: Call) -> Response {
    let (event_id, period) = (call.number("event_id")?, call.query()?);
    call.answer(move |admin| async move { admin.settlement(event_id, period).await })
        .await
}

async fn movements(call: Call) -> Response {
    let (event_id, by) = (call.number("event_id")?, call.query()?);
    Ok(
        match call
            .run(move |admin| async move { admin.movements(event_id, by).await })
            .await?
        {
            Reached::Here(lines) => HttpResponse::Ok()
                .content_type("application/x-ndjson")
                .body(lines),
            Reached::There(response) => response,
        },
    )
}

async fn transfer(call: Call) -> Response {
    let (event_id, key, ask) = (call.number("event_id")?, call.key, call.json()?);
    call.answer(move |admin| async move { admin.book_transfer(event_id, key, ask).await })
        .await
}

async fn close(call: Call) -> Response {
    let (None, until_ms) = call.json::<Period>()?.bounds()? else {
        return Err(Problem::bad_request(
            "from: is not allowed, because a period starts where the last closed period \
             ends",
        ));
    };
    serve(
        &call,
        Service::ClosePeriod {
            until_ms: until_ms.unwrap_or(0),
        },
    )
    .await
}
