//! Handlers for editors of an event's price list, policy and sales window.

use actix_web::HttpResponse;
use onsale_api::problem::{Problem, Reason};
use onsale_api::terms::{ChangeTerms, Terms, TermsCheck, TermsPreview, TermsSaved};
use onsale_auth::role::Right::ManageEvents;

use crate::call::Call;
use crate::events::decided;
use crate::policy::needs;
use crate::route_table::RouteTable;

type Response = Result<HttpResponse, Problem>;

/// Room for the longest files as base, text and values.
const BODY_BYTES_MAX: usize = 4 * prices::BYTES_MAX;

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.get("/v1/events/{event_id}/terms", needs(ManageEvents), show)
        .answers::<Terms>()
        .says("Returns the price list and the policy, as text and as JSON, and the sales window.");
    rows.patch("/v1/events/{event_id}/terms", needs(ManageEvents).with_plan(), change)
        .takes::<ChangeTerms>().answers::<TermsSaved>()
        .says("Merges edits into the saved terms, and keeps other settings and comments. It is safe to repeat.");
    rows.post("/v1/events/{event_id}/terms/check", needs(ManageEvents).with_plan(), check)
        .takes::<ChangeTerms>().answers::<TermsCheck>()
        .says("Lists the errors and conflicts that would prevent edits from being saved.");
    rows.post("/v1/events/{event_id}/terms/preview", needs(ManageEvents).with_plan(), preview)
        .takes::<ChangeTerms>().answers::<TermsPreview>()
        .says("Returns the edited files, and the price, refunds and entry of an example order under them.");
}

fn edits(call: &Call) -> Result<ChangeTerms, Problem> {
    if call.body.len() > BODY_BYTES_MAX {
        let why = format!("the request body must not exceed {BODY_BYTES_MAX} bytes");
        return Err(Problem::new(Reason::TooLarge, why).with("max_bytes", BODY_BYTES_MAX));
    }
    call.json()
}

async fn show(call: Call) -> Response {
    let event_id = call.number("event_id")?;
    call.answer(move |admin| async move { admin.terms(event_id).await })
        .await
}

async fn change(call: Call) -> Response {
    let (by, edits) = (call.operator()?, edits(&call)?);
    decided(call, move |admin, event_id, key| async move {
        admin.change_terms(&by, event_id, key, edits).await
    })
    .await
}

async fn check(call: Call) -> Response {
    let (event_id, edits) = (call.number("event_id")?, edits(&call)?);
    call.answer(move |admin| async move { admin.check_terms(event_id, edits).await })
        .await
}

async fn preview(call: Call) -> Response {
    let (event_id, edits) = (call.number("event_id")?, edits(&call)?);
    call.answer(move |admin| async move { admin.preview_terms(event_id, edits).await })
        .await
}
