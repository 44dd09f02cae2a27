//! Handlers of `/v1/audit`.

use actix_web::HttpResponse;
use actix_web::http::header::ContentType;
use onsale_admin::Sealed;
use onsale_api::problem::Problem;
use onsale_audit::export::{CHECKPOINTS_PATH, LINES_PATH, Lines, Signed};
use onsale_audit::search::{Page, Query};
use onsale_auth::role::Right::*;

use crate::call::{Call, Reached};
use crate::policy::needs;
use crate::reports::turn;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/audit", needs(ReadAudit).by_organiser(), search)
        .asks::<Query>().answers::<Page>()
        .says("Searches the audit log for the changes and ledger postings that the caller may \
             read.");
    rows.post(CHECKPOINTS_PATH, needs(ReadAudit).by_organiser(), checkpoint)
        .answers::<Signed>()
        .says("Records the tree heads of all audit logs and returns a signed checkpoint.");
    rows.post("/v1/audit/groups/{group_id}/seals", needs(ReadAudit).by_organiser(), seal)
        .answers::<Sealed>()
        .says("Records the tree heads of one group's audit logs. This is one step of a \
             checkpoint.");
    rows.get(LINES_PATH, needs(ExportAudit), lines)
        .asks::<Lines>().answers_file("text/plain")
        .says("Returns up to 5,000 audit records in export format. The response is empty if none \
             match.");
}

async fn search(call: Call) -> Response {
    let (by, credentials, query) = (call.operator()?, call.credentials(), call.query()?);
    let _turn = turn(&call)?;
    call.answer(move |admin| async move { admin.search_audit(&by, &credentials, query).await })
        .await
}

async fn checkpoint(call: Call) -> Response {
    let (_turn, credentials) = (turn(&call)?, call.credentials());
    call.answer(move |admin| async move { admin.checkpoint(&credentials).await })
        .await
}

async fn seal(call: Call) -> Response {
    let (_turn, group) = (turn(&call)?, call.number("group_id")?);
    call.answer(move |admin| async move { admin.seal_trails(group).await })
        .await
}

async fn lines(call: Call) -> Response {
    let (_turn, asked) = (turn(&call)?, call.query()?);
    let lines = call.run(move |admin| async move { admin.audit_lines(asked).await });
    Ok(match lines.await? {
        Reached::Here(lines) => HttpResponse::Ok()
            .content_type(ContentType::plaintext())
            .body(lines),
        Reached::There(response) => response,
    })
}
