//! Handlers of `/v1/events/{event_id}/bank-transfers`.

use actix_web::HttpResponse;
use onsale_admin::money::bank_statements::{self, StatementQuery, StatementReport};
use onsale_admin::money::bank_transfers::{
    self, BankReceipt, BankTransfer, BankTransferSearch, BankTransfers,
};
use onsale_api::problem::Problem;
use onsale_api::reports::{CSV, XLSX};
use onsale_auth::role::Right::*;

use crate::after_sale::order;
use crate::call::Call;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/bank-transfers", needs(ReadMoney), list)
        .asks::<BankTransferSearch>().answers::<BankTransfers>()
        .says("Lists awaited bank transfers, or finds one by its reference.");
    rows.post("/v1/events/{event_id}/bank-transfers/statement", needs(Refund).with_plan().all_orders(true), import)
        .asks::<StatementQuery>().takes_file(CSV).takes_file(XLSX).takes_file("application/xml")
        .answers::<StatementReport>()
        .says("Pays orders from a bank statement, and skips the bookings that were recorded before.");
    rows.post("/v1/events/{event_id}/bank-transfers/{order_id}/receipts", needs(Refund), record)
        .takes::<BankReceipt>().answers::<BankTransfer>()
        .says("Records money that has arrived for a bank transfer.");
}

async fn list(call: Call) -> Response {
    let (event_id, asked) = (call.number("event_id")?, call.query()?);
    let reads_personal = call.operator()?.role.may(ReadPersonal);
    call.answer(move |admin| async move {
        bank_transfers::list(&admin, event_id, asked, reads_personal).await
    })
    .await
}

async fn import(call: Call) -> Response {
    let (event_id, query, file) = (call.number("event_id")?, call.query()?, call.body.clone());
    call.answer(
        move |admin| async move { bank_statements::import(&admin, event_id, query, file).await },
    )
    .await
}

async fn record(call: Call) -> Response {
    let order = (call.number("event_id")?, order(&call)?);
    let (key, receipt) = (call.key, call.json()?);
    call.answer(move |admin| async move {
        bank_transfers::record_by_hand(&admin, order, key, receipt).await
    })
    .await
}
