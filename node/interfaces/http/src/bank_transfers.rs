//! Handlers for `/v1/events/{event_id}/bank-transfers` and `/v1/bank`.

use onsale_admin::money::bank_bookings::{self, BankBooking, BankBookings, BookingDecision, BookingQuery};
use onsale_admin::money::bank_statements::{self, StatementOptions, StatementResult};
use onsale_admin::money::bank_transfers::{self, BankReceipt, BankTransfer, BankTransferSearch, BankTransfers};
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
        .query::<StatementOptions>().file_body(CSV).file_body(XLSX).file_body("application/xml")
        .response::<StatementResult>()
        .summary("Pays orders from a bank statement, and skips the bookings that were recorded before.");
    routes.post("/v1/events/{event_id}/bank-transfers/{order_id}/receipts", needs(Refund), record)
        .body::<BankReceipt>().response::<BankTransfer>()
        .summary("Records money that has arrived for a bank transfer.");
    routes.post("/v1/bank/statements", needs(Refund).large_body().organiser_scoped(), upload)
        .query::<StatementOptions>().file_body(CSV).file_body(XLSX).file_body("application/xml")
        .response::<StatementResult>()
        .summary("Adds a statement to an organiser's bank book, and pays the orders of all its events.");
    routes.get("/v1/bank/bookings", needs(ReadMoney).organiser_scoped().recorded(), bookings)
        .query::<BookingQuery>().response::<BankBookings>()
        .summary("Lists the bank bookings that wait for a decision, or all of them.");
    routes.post("/v1/bank/bookings/{booking_id}/decision", needs(Refund).organiser_scoped(), decide)
        .body::<BookingDecision>().response::<BankBooking>()
        .summary("Assigns, pays back or dismisses an open booking, or accepts a reversal.");
}

async fn upload(call: Call) -> Response {
    let (caller, query, file) = (call.caller()?, call.query()?, call.body.clone());
    call.reply(move |admin| async move { bank_statements::upload(&admin, &caller, query, file).await }).await
}

async fn bookings(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query()?);
    call.reply(move |admin| async move { bank_bookings::list(&admin, &caller, query).await }).await
}

async fn decide(call: Call) -> Response {
    let id = onsale_api::requests::id("booking_id", call.param("booking_id"))?;
    let (caller, key, request) = (call.caller()?, call.key, call.json()?);
    call.reply(move |admin| async move { bank_bookings::decide(&admin, &caller, (id, key), request).await }).await
}

async fn list(call: Call) -> Response {
    let (event_id, query) = (call.event_id()?, call.query()?);
    let reads_personal = call.caller()?.role.may(ReadPersonal);
    call.reply(move |admin| async move { bank_transfers::list(&admin, event_id, query, reads_personal).await }).await
}

async fn import(call: Call) -> Response {
    let (event_id, query, file) = (call.event_id()?, call.query()?, call.body.clone());
    call.reply(move |admin| async move { bank_statements::upload_to_event(&admin, event_id, query, file).await }).await
}

async fn record(call: Call) -> Response {
    let order = (call.event_id()?, call.order_id()?);
    let (key, receipt) = (call.key, call.json()?);
    call.reply(move |admin| async move { bank_transfers::record_by_hand(&admin, order, key, receipt).await }).await
}
