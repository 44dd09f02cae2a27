//! Handlers for reports and order lists. Each returns JSON, or streams the same rows as a file.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_admin::OrderScan;
use onsale_api::customers::ReturningBuyersQuery;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::{CSV, Format, NDJSON, Report, XLSX};
use onsale_api::requests::{OrderQuery, ReportQuery};
use onsale_api::responses::SeatSales;
use onsale_auth::role::Right::*;
use onsale_auth::shares::Permit;
use onsale_reports::Table;
use onsale_reports::export::Export;
use onsale_reports::lists::List;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio_stream::wrappers::ReceiverStream;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::route_table::{RouteBuilder, RouteTable};

const JSON_ROWS_MAX: usize = 5_000;
/// The number of report rows, or of listed orders, in one chunk of a file.
const CHUNK_ROWS: usize = 2_000;
const CHUNKS_QUEUED: usize = 4;
/// A download is aborted, and its permit released, if the client reads no chunk for this long.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    table_responses(routes.get("/v1/events/{event_id}/reports/{report}", needs(ReadMoney), named_report))
        .query::<ReportQuery>()
        .summary("Returns a report about one event.");
    table_responses(routes.get("/v1/events/{event_id}/gate/entries", needs(CheckTickets), entries))
        .query::<ReportQuery>()
        .summary("Returns the check-in report for gate staff.");
    table_responses(routes.get("/v1/reports/orders", needs(ReadOrders).organiser_scoped(), |call| list_orders(call, List::Orders)))
        .query::<OrderQuery>()
        .summary("Lists orders, starting with the newest order of the newest event.");
    table_responses(routes.get("/v1/reports/tickets", needs(ReadOrders).organiser_scoped(), |call| list_orders(call, List::Tickets)))
        .query::<OrderQuery>()
        .summary("Lists the remaining tickets of the matching orders.");
    table_responses(routes.get("/v1/reports/returning-buyers", needs(ReadMoney).organiser_scoped(), returning_buyers))
        .query::<ReturningBuyersQuery>()
        .summary("Lists the customers who bought for more than one event, by pseudonym or by name.");
    routes.get("/v1/events/{event_id}/seat-sales", needs(ReadEvents), seat_sales)
        .response::<SeatSales>()
        .summary("Returns when and through which channel each seat was sold.");
}

pub(crate) fn table_responses(route: RouteBuilder<'_>) -> RouteBuilder<'_> {
    route.response::<Table>().file_response(XLSX).file_response(CSV).file_response(NDJSON)
}

/// A table and, for an order list, a cursor over the orders after the table's rows.
type Contents = (Table, Option<OrderScan>);

async fn named_report(call: Call) -> Response {
    let report = serde_json::from_value(call.param("report").into());
    let report = report.map_err(|unknown| Problem::new(Reason::UnknownPath, format!("report: {unknown}")))?;
    event_report(call, report).await
}

async fn entries(call: Call) -> Response {
    event_report(call, Report::Entries).await
}

async fn event_report(call: Call, report: Report) -> Response {
    let event_id = call.event_id()?;
    let caller = call.caller()?;
    let query = call.query::<ReportQuery>()?;
    let (admin, format) = (Arc::clone(&call.app.admin), query.format);
    let build = async move {
        let table = admin.event_report(&caller, event_id, report, query).await?;
        Ok((table, None))
    };
    reply_table(&call, format, build.boxed()).await
}

async fn returning_buyers(call: Call) -> Response {
    let (admin, caller, ReturningBuyersQuery { format, names }) =
        (Arc::clone(&call.app.admin), call.caller()?, call.query()?);
    let build = async move { Ok((admin.returning_buyers(&caller, names).await?, None)) };
    reply_table(&call, format, build.boxed()).await
}

async fn list_orders(call: Call, list: List) -> Response {
    let admin = Arc::clone(&call.app.admin);
    let caller = call.caller()?;
    let query = call.query::<OrderQuery>()?;
    let (filter, (size, start), format) = (query.filter()?, query.page()?, query.format);
    let build = async move {
        let mut cursor = admin.walk_orders(&caller, (list, filter), query.event, start).await?;
        let rows = cursor.step(size).await?;
        let table = Table {
            rows_in_all: None,
            next_page: cursor.position().map(|(event_id, below)| format!("{event_id}.{below}")),
            ..Table::new(cursor.about.clone(), &cursor.columns(), rows)
        };
        Ok((table, Some(cursor)))
    };
    reply_table(&call, format, build.boxed()).await
}

async fn seat_sales(call: Call) -> Response {
    let (event_id, _permit) = (call.event_id()?, report_permit(&call)?);
    call.reply(move |admin| async move { admin.seat_sales(event_id).await }).await
}

pub(crate) fn report_permit(call: &Call) -> Result<Permit, Problem> {
    let caller = call.caller()?;
    call.app.reports.take(caller.tenant(), &caller.key_id).map_err(|limit| {
        let detail = format!("{limit} of concurrent reports and exports: try again shortly");
        Problem::new(Reason::Busy, detail)
    })
}

/// Replies with the table as JSON, or streams it as a file if there is a `format`.
pub(crate) async fn reply_table(
    call: &Call,
    format: Option<Format>,
    build: BoxFuture<'static, Answer<Contents>>,
) -> Response {
    let permit = report_permit(call)?;
    let (mut table, cursor) = match call.run(|_| build).await? {
        Handled::Local(contents) => contents,
        Handled::Remote(response) => return Ok(response),
    };
    table.about.filter = call.request.query_string().into();
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store"));
    let Some(format) = format else {
        // A page of a list is never truncated, because the next page starts after its last row.
        if cursor.is_none() {
            table.rows.truncate(JSON_ROWS_MAX);
        }
        return Ok(response.json(table));
    };
    if table.about.events_elsewhere > 0 {
        let detail = format!(
            "the export would be incomplete, because {} events are on other nodes: export \
             one event at a time",
            table.about.events_elsewhere
        );
        return Err(Problem::new(Reason::Conflict, detail));
    }
    table.prepare_for(format);
    let (content_type, extension) = format.names();
    let day = table.about.made_at.get(..10).unwrap_or_default();
    let disposition = format!("attachment; filename=\"{}-{day}.{extension}\"", table.about.report);
    let (chunks, queue) = mpsc::channel(CHUNKS_QUEUED);
    call.app.runtime.spawn(async move {
        // Reserve room for an error first, so that a failed download never looks complete.
        let Ok(error_slot) = chunks.clone().reserve_owned().await else {
            return;
        };
        if let Err(error) = export(format, (table, cursor), &chunks).await {
            error_slot.send(Err(error));
        }
        drop(permit);
    });
    Ok(response
        .content_type(content_type)
        .insert_header((CONTENT_DISPOSITION, disposition))
        .streaming(ReceiverStream::new(queue)))
}

/// Encodes and sends the table's rows, and then those that remain in the cursor.
async fn export(
    format: Format,
    (table, mut cursor): Contents,
    chunks: &mpsc::Sender<io::Result<Bytes>>,
) -> io::Result<()> {
    let send = async |bytes: Vec<u8>| {
        // An empty chunk would end the body.
        let sent = bytes.is_empty() || chunks.send_timeout(Ok(bytes.into()), SEND_TIMEOUT).await.is_ok();
        sent.then_some(()).ok_or(io::ErrorKind::TimedOut)
    };
    let mut file = Export::new(format, &table.about, &table.columns)?;
    let mut first_rows = table.rows.into_iter();
    loop {
        let rows: Vec<_> = match &mut cursor {
            _ if first_rows.len() > 0 => first_rows.by_ref().take(CHUNK_ROWS).collect(),
            Some(cursor) if cursor.position().is_some() => cursor.step(CHUNK_ROWS).await.map_err(to_io_error)?,
            _ => break,
        };
        let bytes;
        (bytes, file) = spawn_blocking(move || (file.write(&rows), file)).await?;
        send(bytes?).await?;
    }
    Ok(send(file.finish()?).await?)
}

fn to_io_error(refusal: Refusal) -> io::Error {
    match refusal {
        Refusal::Problem(problem) => io::Error::other(problem),
        Refusal::Elsewhere { .. } => io::Error::other("the event has moved to another node: try again"),
    }
}
