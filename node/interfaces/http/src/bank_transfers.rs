//! Handlers for `/v1/events/{event_id}/bank-transfers`.

use onsale_admin::money::bank_statements::{self, StatementQuery, StatementReport};
use onsale_admin::money::bank_transfers::{
    self, BankReceipt, BankTransfer, BankTransferSearch, BankTransfers,
};
use onsale_api::reports::{CSV, XLSX};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/events/{event_id}/bank-transfers", needs(ReadMoney), list)
        .query::<BankTransferSearch>().response::<BankTransfers>()
        .summary("Lists awaited bank transfers, or finds one by its reference.");
    routes.post("/v1/events/{event_id}/bank-transfers/statement", needs(Refund).large_body().all_orders(true), import)
        .query::<StatementQuery>().file_body(CSV).file_body(XLSX).file_body("application/xml")
        .response::<StatementReport>()
        .summary("Pays orders from a bank statement, and skips the bookings that were recorded before.");
    routes.post("/v1/events/{event_id}/bank-transfers/{order_id}/receipts", needs(Refund), record)
        .body::<BankReceipt>().response::<BankTransfer>()
        .summary("Records money that has arrived for a bank transfer.");
}

async fn list(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query()?);
    let reads_personal = call.caller()?.role.may(ReadPersonal);
    call.reply(move |admin| async move {
        bank_transfers::list(&admin, event_id, query, reads_personal).await
    })
    .await
}

async fn import(call: Call) -> Response {
    let (event_id, query, file) = (call.event_id()?, call.query()?, call.body.clone());
    call.reply(
        move |admin| async move { bank_statements::import(&admin, event_id, query, file).await },
    )
    .await
}

async fn record(call: Call) -> Response {
    let order = (call.event_id()?, call.order_id()?);
    let (key, receipt) = (call.key, call.json()?);
    call.reply(move |admin| async move {
        bank_transfers::record_by_hand(&admin, order, key, receipt).await
    })
    .await
}
