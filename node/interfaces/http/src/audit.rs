//! Handlers for `/v1/audit`.

use actix_web::HttpResponse;
use actix_web::http::header::ContentType;
use onsale_admin::RecordedTreeHeads;
use onsale_audit::export::{CHECKPOINTS_PATH, LINES_PATH, Lines, SignedCheckpoint};
use onsale_audit::search::{Page, Query};
use onsale_auth::role::Right::*;

use crate::call::{Call, Handled, Response};
use crate::policy::needs;
use crate::reports::report_permit;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/audit", needs(ReadAudit).organiser_scoped(), search)
        .query::<Query>().response::<Page>()
        .summary("Searches the audit log for the changes and ledger postings that the caller may \
             read.");
    routes.post(CHECKPOINTS_PATH, needs(ReadAudit).organiser_scoped(), checkpoint)
        .response::<SignedCheckpoint>()
        .summary("Records the tree heads of all audit logs and returns a signed checkpoint.");
    routes.post("/v1/audit/groups/{group_id}/tree-heads", needs(ReadAudit).organiser_scoped(), record_tree_heads)
        .response::<RecordedTreeHeads>()
        .summary("Records the tree heads of one group's audit logs. This is one step of a \
             checkpoint.");
    routes.get(LINES_PATH, needs(ExportAudit), lines)
        .query::<Lines>().file_response("text/plain")
        .summary("Returns up to 5,000 audit records in export format. The response is empty if none \
             match.");
}

async fn search(call: Call) -> Response {
    let (caller, credentials, query) = (call.caller()?, call.credentials(), call.query()?);
    let _permit = report_permit(&call)?;
    call.reply(move |admin| async move { admin.search_audit(&caller, &credentials, query).await }).await
}

async fn checkpoint(call: Call) -> Response {
    let (_permit, credentials) = (report_permit(&call)?, call.credentials());
    call.reply(move |admin| async move { admin.checkpoint(&credentials).await }).await
}

async fn record_tree_heads(call: Call) -> Response {
    let (_permit, group) = (report_permit(&call)?, call.numeric_param("group_id")?);
    call.reply(move |admin| async move { admin.record_tree_heads(group).await }).await
}

async fn lines(call: Call) -> Response {
    let (_permit, query) = (report_permit(&call)?, call.query()?);
    let lines = call.run(move |admin| async move { admin.audit_lines(query).await });
    Ok(match lines.await? {
        Handled::Local(lines) => HttpResponse::Ok().content_type(ContentType::plaintext()).body(lines),
        Handled::Remote(response) => response,
    })
}
