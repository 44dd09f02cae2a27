//! Handlers for invoices, receipts and credit notes.

use std::sync::Arc;

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use futures::FutureExt as _;
use onsale_admin::money::invoices::{
    self, InvoiceList, InvoiceOwner, InvoiceQuery, InvoiceSettings, OrderInvoices, Pdf,
};
use onsale_api::reports::{CSV, Format, NDJSON, XLSX};
use onsale_api::responses::Applied;
use onsale_auth::role::Right::*;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::reports::reply_table;
use crate::route_table::RouteTable;

const PDF: &str = "application/pdf";

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    let read = needs(ReadMoney).organiser_scoped();
    routes.get("/v1/invoices", read, list)
        .query::<InvoiceQuery>().response::<InvoiceList>()
        .summary("Lists an organiser's invoices, receipts and credit notes.");
    routes.get("/v1/invoices/export", read, export)
        .query::<InvoiceQuery>().file_response(XLSX).file_response(CSV).file_response(NDJSON)
        .summary("Exports a period's documents, oldest first, with one row for each tax rate.");
    routes.put("/v1/invoices/settings", needs(ManageEvents).organiser_scoped(), configure)
        .query::<InvoiceOwner>().body::<InvoiceSettings>().response::<Applied>()
        .summary("Sets the reason that invoices give for a tax rate of 0%.");
    routes.get("/v1/invoices/{invoice_id}/pdf", read, print)
        .query::<InvoiceOwner>().file_response(PDF)
        .summary("Returns a document as a PDF. Its customer is masked unless the caller may read personal data.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/invoices", needs(ReadOrders), of_order)
        .response::<OrderInvoices>()
        .summary("Lists an order's invoices, also in test mode and while its bank transfer is awaited.");
    routes.get("/v1/events/{event_id}/orders/{order_id}/invoices/{invoice_id}/pdf", needs(ReadPersonal), print_of_order)
        .file_response(PDF)
        .summary("Returns one of an order's documents as a PDF.");
}

async fn list(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query()?);
    call.reply(move |admin| async move { invoices::list(&admin, &caller, query).await }).await
}

async fn export(call: Call) -> Response {
    let (caller, query) = (call.caller()?, call.query::<InvoiceQuery>()?);
    let (app, format) = (Arc::clone(&call.app), query.format.unwrap_or(Format::Csv));
    let build = async move { Ok((invoices::export(&app.admin, &caller, query).await?, None)) };
    reply_table(&call, Some(format), build.boxed()).await
}

async fn configure(call: Call) -> Response {
    let (caller, InvoiceOwner { organiser }) = (call.caller()?, call.query()?);
    let (key, settings) = (call.key, call.json()?);
    call.reply(move |admin| async move { invoices::configure(&admin, &caller, key, organiser, settings).await }).await
}

async fn print(call: Call) -> Response {
    let (caller, InvoiceOwner { organiser }) = (call.caller()?, call.query()?);
    let id = call.param("invoice_id").to_owned();
    let pdf = call.run(move |admin| async move { invoices::print(&admin, &caller, organiser, &id).await });
    pdf.await.map(download)
}

async fn of_order(call: Call) -> Response {
    let (event_id, order) = (call.event_id()?, call.order_id()?);
    call.reply(move |admin| async move { invoices::of_order(&admin, event_id, order).await }).await
}

async fn print_of_order(call: Call) -> Response {
    let (caller, order) = (call.caller()?, (call.event_id()?, call.order_id()?));
    let id = call.param("invoice_id").to_owned();
    let pdf = call.run(move |admin| async move { invoices::print_of_order(&admin, &caller, order, &id).await });
    pdf.await.map(download)
}

fn download(pdf: Handled<Pdf>) -> HttpResponse {
    match pdf {
        Handled::Local((name, bytes)) => HttpResponse::Ok()
            .content_type(PDF)
            .insert_header((CACHE_CONTROL, "no-store"))
            .insert_header((CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\"")))
            .body(bytes),
        Handled::Remote(response) => response,
    }
}
