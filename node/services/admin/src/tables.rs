//! Answers a request for a table with JSON, or streams the same rows as a file.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operation::{MessageIds, Reply};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Format;
use onsale_api::table::{JSON_ROWS_MAX, Row, Table};
use onsale_auth::shares::Permit;
use onsale_reports::export::Export;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use crate::LocalNode;
use crate::routes::Call;
use crate::type_erased::spawn_blocking;

/// The maximum number of concurrent reports and exports on one node.
pub(crate) const REPORTS_MAX: usize = 12;
/// The number of report rows, or of listed orders, in one chunk of a file.
const CHUNK_ROWS: usize = 2_000;
const CHUNKS_QUEUED: usize = 4;
/// A download is aborted, and its permit released, if the client reads no chunk for this long.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);

/// The rows of a list that follow its first page.
pub trait RemainingRows: Send {
    /// Returns the rows of up to `count` further items, or `None` at the end.
    fn next_rows(&mut self, count: usize) -> BoxFuture<'_, Answer<Option<Vec<Row>>>>;
}

/// A request for a table, which counts as a running report until its last row is sent.
pub struct TableRequest {
    permit: Permit,
    /// `None` asks for JSON.
    format: Option<Format>,
    filter: String,
}

impl LocalNode {
    pub fn report_permit(&self, caller: &Caller) -> Result<Permit, Problem> {
        self.reports.take(caller.tenant(), &caller.key_id).map_err(|limit| {
            Problem::new(Reason::Busy, format!("{limit} of concurrent reports and exports: try again shortly"))
        })
    }

    /// Call this before the table is built.
    pub fn admit_table(&self, call: &Call, format: Option<Format>) -> Result<TableRequest, Problem> {
        Ok(TableRequest { permit: self.report_permit(&call.caller)?, format, filter: call.query_string.clone() })
    }
}

impl TableRequest {
    pub fn reply(self, mut table: Table) -> Answer<Reply> {
        if self.format.is_none() {
            table.rows.truncate(JSON_ROWS_MAX);
        }
        self.reply_with_page(table, None)
    }

    /// Replies with a page of a list. An export continues with the remaining rows.
    pub fn reply_with_page(self, mut table: Table, remaining: Option<Box<dyn RemainingRows>>) -> Answer<Reply> {
        let TableRequest { permit, format, filter } = self;
        table.about.filter = filter;
        let Some(format) = format else {
            return Ok(Reply::json(&table, MessageIds::Omitted)?.uncached());
        };
        if table.about.events_elsewhere > 0 {
            let detail = format!(
                "the export would be incomplete, because {} events are unavailable at the moment. Try again shortly",
                table.about.events_elsewhere
            );
            return Err(Problem::new(Reason::NoLeader, detail).into());
        }
        onsale_reports::export::prepare(&mut table, format);
        let (content_type, extension) = format.names();
        let day = table.about.made_at.get(..10).unwrap_or_default();
        let file_name = format!("{}-{day}.{extension}", table.about.report);
        let (chunks, queue) = mpsc::channel(CHUNKS_QUEUED);
        tokio::spawn(async move {
            // Reserve room for an error first, so that a failed download never looks complete.
            let Ok(error_slot) = chunks.clone().reserve_owned().await else {
                return;
            };
            if let Err(error) = export(format, table, remaining, &chunks).await {
                error_slot.send(Err(error));
            }
            drop(permit);
        });
        Ok(Reply::stream(content_type, Box::pin(ReceiverStream::new(queue))).uncached().saved_as(&file_name))
    }
}

async fn export(
    format: Format,
    table: Table,
    mut remaining: Option<Box<dyn RemainingRows>>,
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
        let rows: Option<Vec<Row>> = if first_rows.len() > 0 {
            Some(first_rows.by_ref().take(CHUNK_ROWS).collect())
        } else if let Some(remaining) = &mut remaining {
            remaining.next_rows(CHUNK_ROWS).await.map_err(to_io_error)?
        } else {
            None
        };
        let Some(rows) = rows else {
            return Ok(send(file.finish()?).await?);
        };
        let bytes;
        (bytes, file) = spawn_blocking(move || (file.write(&rows), file)).await?;
        send(bytes?).await?;
    }
}

fn to_io_error(refusal: Refusal) -> io::Error {
    match refusal {
        Refusal::Problem(problem) => io::Error::other(problem),
        Refusal::Elsewhere { .. } => io::Error::other("the event has moved to another node: try again"),
    }
}
