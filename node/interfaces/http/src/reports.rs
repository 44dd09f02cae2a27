//! Handlers of reports and lists. Each answers JSON, or streams the same rows as a file.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_admin::OrderWalk;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::{CSV, Format, NDJSON, Report, XLSX};
use onsale_api::requests::{FormatQuery, OrderQuery, ReportQuery};
use onsale_api::responses::SeatSales;
use onsale_auth::role::Right::*;
use onsale_auth::shares::Permit;
use onsale_reports::Table;
use onsale_reports::export::Export;
use onsale_reports::lists::List;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio_stream::wrappers::ReceiverStream;

use crate::call::{Call, Reached};
use crate::policy::needs;
use crate::route_table::{Draft, RouteTable};

type Response = Result<HttpResponse, Problem>;

const JSON_ROWS_MAX: usize = 5_000;
/// A file is written in parts of so many rows of a report, or orders of a list. So many parts wait for a slow reader.
const PART: usize = 2_000;
const PARTS_QUEUED: usize = 4;
/// A reader who takes no part for this long loses the file, and frees its place.
const READER_LIMIT: Duration = Duration::from_secs(60);

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    tabled(rows.get("/v1/events/{event_id}/reports/{report}", needs(ReadMoney), of_event))
        .asks::<ReportQuery>()
        .says("Returns a report about one event.");
    tabled(rows.get("/v1/events/{event_id}/gate/entries", needs(CheckTickets), entries))
        .asks::<ReportQuery>()
        .says("Returns the check-in report for gate staff.");
    tabled(rows.get("/v1/reports/orders", needs(ReadOrders).by_organiser(), |call| listed(call, List::Orders)))
        .asks::<OrderQuery>()
        .says("Lists orders, starting with the newest order of the newest event.");
    tabled(rows.get("/v1/reports/tickets", needs(ReadOrders).by_organiser(), |call| listed(call, List::Tickets)))
        .asks::<OrderQuery>()
        .says("Lists the remaining tickets of the matching orders.");
    tabled(rows.get("/v1/reports/returning-buyers", needs(ReadMoney).by_organiser(), returning_buyers))
        .asks::<FormatQuery>()
        .says("Lists the buyers of more than one event, by pseudonym.");
    rows.get("/v1/events/{event_id}/seat-sales", needs(ReadEvents), seat_sales)
        .answers::<SeatSales>()
        .says("Returns when and through which channel each seat was sold.");
}

pub(crate) fn tabled(row: Draft<'_>) -> Draft<'_> {
    row.answers::<Table>()
        .answers_file(XLSX)
        .answers_file(CSV)
        .answers_file(NDJSON)
}

/// A table, and for a list the orders that follow its rows.
type Made = (Table, Option<OrderWalk>);

async fn of_event(call: Call) -> Response {
    let report = serde_json::from_value(call.text("report").into());
    let report = report
        .map_err(|unknown| Problem::new(Reason::UnknownPath, format!("report: {unknown}")))?;
    reported(call, report).await
}

async fn entries(call: Call) -> Response {
    reported(call, Report::Entries).await
}

async fn reported(call: Call, report: Report) -> Response {
    let (event_id, by, query) = (
        call.number("event_id")?,
        call.operator()?,
        call.query::<ReportQuery>()?,
    );
    let (admin, format) = (Arc::clone(&call.app.admin), query.format);
    answer(
        &call,
        format,
        async move {
            Ok((
                admin.event_report(&by, event_id, report, query).await?,
                None,
            ))
        }
        .boxed(),
    )
    .await
}

async fn returning_buyers(call: Call) -> Response {
    let (admin, by, FormatQuery { format }) =
        (Arc::clone(&call.app.admin), call.operator()?, call.query()?);
    answer(
        &call,
        format,
        async move { Ok((admin.returning_buyers(&by).await?, None)) }.boxed(),
    )
    .await
}

async fn listed(call: Call, list: List) -> Response {
    let (admin, by, query) = (
        Arc::clone(&call.app.admin),
        call.operator()?,
        call.query::<OrderQuery>()?,
    );
    let (filter, (size, start), format) = (query.filter()?, query.page()?, query.format);
    let make = async move {
        let mut walk = admin
            .walk_orders(&by, (list, filter), query.event, start)
            .await?;
        let rows = walk.step(size).await?;
        let table = Table {
            rows_in_all: None,
            next_page: walk
                .position()
                .map(|(event_id, below)| format!("{event_id}.{below}")),
            ..Table::new(walk.about.clone(), &walk.list.columns(), rows)
        };
        Ok((table, Some(walk)))
    };
    answer(&call, format, make.boxed()).await
}

async fn seat_sales(call: Call) -> Response {
    let (event_id, _turn) = (call.number("event_id")?, turn(&call)?);
    call.answer(move |admin| async move { admin.seat_sales(event_id).await })
        .await
}

pub(crate) fn turn(call: &Call) -> Result<Permit, Problem> {
    let by = call.operator()?;
    call.app
        .reports
        .take(by.tenant(), &by.key_id)
        .map_err(|limit| {
            let why = format!("{limit} of concurrent reports and exports: try again shortly");
            Problem::new(Reason::Busy, why)
        })
}

pub(crate) async fn answer(
    call: &Call,
    format: Option<Format>,
    make: BoxFuture<'static, Answer<Made>>,
) -> Response {
    let turn = turn(call)?;
    let (mut table, walk) = match call.run(|_| make).await? {
        Reached::Here(made) => made,
        Reached::There(response) => return Ok(response),
    };
    table.about.filter = call.request.query_string().into();
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store"));
    let Some(format) = format else {
        // A page of a list stays whole: the next begins behind it.
        table.rows.truncate(if walk.is_some() {
            usize::MAX
        } else {
            JSON_ROWS_MAX
        });
        return Ok(response.json(table));
    };
    if table.about.events_elsewhere > 0 {
        let why = format!(
            "the export would be incomplete, because {} events are on other nodes: export \
             one event at a time",
            table.about.events_elsewhere
        );
        return Err(Problem::new(Reason::Conflict, why));
    }
    table.prepare_for(format);
    let (content_type, ending) = format.names();
    let day = table.about.made_at.get(..10).unwrap_or_default();
    let name = format!(
        "attachment; filename=\"{}-{day}.{ending}\"",
        table.about.report
    );
    let (parts, queue) = mpsc::channel(PARTS_QUEUED);
    call.app.runtime.spawn(async move {
        // The place of the error is kept from the start, so that a broken file never ends like a whole one.
        let Ok(last) = parts.clone().reserve_owned().await else {
            return;
        };
        if let Err(fault) = export(format, (table, walk), &parts).await {
            last.send(Err(fault));
        }
        drop(turn);
    });
    Ok(response
        .content_type(content_type)
        .insert_header((CONTENT_DISPOSITION, name))
        .streaming(ReceiverStream::new(queue)))
}

async fn export(
    format: Format,
    (table, mut walk): Made,
    parts: &mpsc::Sender<io::Result<Bytes>>,
) -> io::Result<()> {
    let send = async |bytes: Vec<u8>| {
        // An empty chunk would end the body.
        let sent = bytes.is_empty()
            || parts
                .send_timeout(Ok(bytes.into()), READER_LIMIT)
                .await
                .is_ok();
        sent.then_some(()).ok_or(io::ErrorKind::TimedOut)
    };
    let (mut file, mut made) = (
        Export::new(format, &table.about, &table.columns)?,
        table.rows.into_iter(),
    );
    loop {
        let rows: Vec<_> = match &mut walk {
            _ if made.len() > 0 => made.by_ref().take(PART).collect(),
            Some(walk) if walk.position().is_some() => {
                walk.step(PART).await.map_err(|refusal| match refusal {
                    Refusal::Problem(problem) => io::Error::other(problem),
                    Refusal::Elsewhere { .. } => {
                        io::Error::other("the event has moved to another node: try again")
                    }
                })?
            }
            _ => break,
        };
        let bytes;
        (bytes, file) = spawn_blocking(move || (file.write(&rows), file)).await?;
        send(bytes?).await?;
    }
    Ok(send(file.finish()?).await?)
}
